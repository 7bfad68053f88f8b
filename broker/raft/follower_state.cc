#include "broker/raft/follower_state.h"

#include <utility>

#include "broker/raft/divergence.h"

namespace dohle::raft {

Offset FollowerState::ProtectedEnd(Offset high_watermark) const {
  return std::max(high_watermark, log_.LatestSnapshot().value_or(OffsetAndEpoch()).offset);
}

std::optional<Offset> FollowerState::BeginTruncation(const OffsetAndEpoch& diverging, Offset high_watermark) {
  const Offset offset = TruncationOffset(log_, diverging);
  // Truncation may also remove an empty epoch. This node can have one if it became the leader and then lost
  // the records of that epoch in a power failure.
  const OffsetAndEpoch end = log_.End();
  const bool cuts = offset < end.offset || (offset == end.offset && diverging.epoch < end.epoch);
  if (offset < ProtectedEnd(high_watermark) || !cuts) return std::nullopt;
  leader_committed_ = kNoOffset;
  AbandonSnapshot();  // Otherwise, the truncation could be mistaken for the installation of that snapshot.
  return offset;
}

bool FollowerState::BeginSnapshot(const OffsetAndEpoch& id, LeaderEpoch epoch, Offset high_watermark) {
  // No log reaches this offset, and arithmetic on smaller offsets cannot overflow.
  constexpr Offset kMaxOffset{INT64_MAX / 2};
  // A snapshot replaces the whole log, so it must contain every committed record.
  if (id.offset < ProtectedEnd(high_watermark) || id.offset > kMaxOffset) return false;
  if (id.epoch < LeaderEpoch(0) || id.epoch > epoch) return false;
  snapshot_end_ = id.offset;
  return true;
}

std::optional<Offset> FollowerState::TakeInstalledSnapshot() {
  if (!snapshot_end_.has_value() || log_.End().offset < *snapshot_end_) return std::nullopt;
  return std::exchange(snapshot_end_, std::nullopt);
}

}  // namespace dohle::raft
