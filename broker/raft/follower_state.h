// FollowerState holds what a follower has learned from its current leader, and decides whether the follower
// may do what a fetch response asks for (KIP-595, KIP-630). A follower never gives up a committed record,
// whatever the leader requests.
//
// The state is discarded when the node stops following that leader. The class is not thread-safe.
#pragma once

#include <algorithm>
#include <optional>

#include "broker/raft/log_view.h"

namespace dohle::raft {

class FollowerState {
 public:
  // `log` must outlive this object.
  explicit FollowerState(const LogView& log) : log_(log) {}

  // Returns the offset to which the log must be truncated because the leader reported `diverging`, and forgets
  // the leader's high watermark and any requested snapshot. Returns nullopt and changes nothing if the
  // truncation would remove no records, or if it would remove committed records.
  std::optional<Offset> BeginTruncation(const OffsetAndEpoch& diverging, Offset high_watermark);
  // Returns whether the snapshot `id` from the leader of `epoch` may replace the log. If it may, it becomes
  // the requested snapshot.
  bool BeginSnapshot(const OffsetAndEpoch& id, LeaderEpoch epoch, Offset high_watermark);
  // Returns the end offset of the requested snapshot and forgets the request, if the log has reached that
  // offset. Otherwise, it returns nullopt.
  std::optional<Offset> TakeInstalledSnapshot();
  void AbandonSnapshot() { snapshot_end_.reset(); }

  // Records the high watermark of a response that accepted this node's fetch position.
  void RecordLeaderHighWatermark(Offset offset) { leader_committed_ = std::max(leader_committed_, offset); }
  // Returns the end of the local records that the leader has reported as committed, or kNoOffset.
  Offset CommittedEnd() const { return std::min(leader_committed_, log_.End().offset); }

  // True if a fetch from the leader has succeeded, and there has been no sign since then that the leader has
  // resigned or died. Such a follower rejects pre-votes (KIP-996).
  bool has_fetched() const { return has_fetched_; }
  void set_has_fetched(bool fetched) { has_fetched_ = fetched; }
  // True if the next fetch should go to a bootstrap server, to discover the current leader.
  bool doubts_leader() const { return doubts_leader_; }
  void set_doubts_leader(bool doubts) { doubts_leader_ = doubts; }

 private:
  // Returns the offset below which no record may be lost.
  Offset ProtectedEnd(Offset high_watermark) const;

  const LogView& log_;
  Offset leader_committed_ = kNoOffset;
  std::optional<Offset> snapshot_end_;  // The end offset of the snapshot that is being fetched.
  bool has_fetched_ = false;
  bool doubts_leader_ = false;
};

}  // namespace dohle::raft
