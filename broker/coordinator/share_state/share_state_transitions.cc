#include "broker/coordinator/share_state/share_state_transitions.h"

#include <algorithm>
#include <utility>

#include "broker/share/persister/state_merge.h"

namespace dohle::coordinator {
namespace {

using kafka::ErrorCode;
using CallKind = ShareStateCall::Kind;

// The epoch wraps around as in Java. Nothing compares it.
int32_t NextSnapshotEpoch(const StoredShareState& stored) {
  return static_cast<int32_t>(static_cast<uint32_t>(stored.snapshot.snapshot_epoch) + 1);
}

// The order of the checks is that of Apache Kafka.
share::PersisterResult CheckShareCall(const ShareStateCall& call, const StoredShareState* stored,
                                      const ShareStateContext& context) {
  if (call.key.partition < PartitionIndex(0))
    return {ErrorCode::kInvalidRequest, "The partition id cannot be a negative number."};
  const share::ShareState& state = call.state;
  const bool has_leader_epoch = call.kind == CallKind::kRead || call.kind == CallKind::kWrite;
  const bool has_state_epoch = call.kind == CallKind::kInitialize || call.kind == CallKind::kWrite;
  if (has_leader_epoch && state.leader_epoch < LeaderEpoch(0))
    return {ErrorCode::kInvalidRequest, "The leader epoch cannot be a negative number."};
  if (has_state_epoch && state.state_epoch < 0)
    return {ErrorCode::kInvalidRequest, "The state epoch cannot be a negative number."};
  if (call.kind == CallKind::kRead && stored == nullptr)
    return {ErrorCode::kInvalidRequest, "Read operation on uninitialized share partition not allowed."};
  if (call.kind == CallKind::kWrite && stored == nullptr)
    return {ErrorCode::kInvalidRequest, "Write operation on uninitialized share partition not allowed."};
  if (has_leader_epoch && state.leader_epoch < stored->highest_leader_epoch)
    return ShareStateError(ErrorCode::kFencedLeaderEpoch);
  if (has_state_epoch && stored != nullptr && state.state_epoch < stored->highest_state_epoch)
    return ShareStateError(ErrorCode::kFencedStateEpoch);
  if (!context.partition_exists) return ShareStateError(ErrorCode::kUnknownTopicOrPartition);
  return {};
}

std::optional<ShareStateRecord> InitialSnapshot(const share::ShareState& wanted,
                                                const StoredShareState* stored, int64_t now_ms) {
  const bool resolved = wanted.start_offset != kNoOffset;
  if (stored != nullptr && !resolved && wanted.state_epoch == stored->snapshot.state.state_epoch &&
      stored->snapshot.state.start_offset != kNoOffset)
    return std::nullopt;
  // A replacement has a higher state epoch instead. Apache Kafka may not store the epoch of its next reader.
  const bool unread = stored == nullptr || stored->snapshot.state.leader_epoch == kNoLeaderEpoch;
  return ShareStateRecord{ShareStateRecord::Type::kSnapshot,
                          stored == nullptr ? 0 : NextSnapshotEpoch(*stored),
                          {wanted.state_epoch,
                           unread ? kNoLeaderEpoch : LeaderEpoch(0),
                           wanted.start_offset,
                           resolved ? 0 : -1,
                           {},
                           wanted.log_epoch},
                          now_ms,
                          now_ms};
}

ShareStateRecord RecordOfChange(share::ShareState change, const StoredShareState& stored,
                                const ShareStateContext& context) {
  if (stored.updates < context.updates_per_snapshot)
    return {ShareStateRecord::Type::kUpdate, stored.snapshot.snapshot_epoch, std::move(change)};
  ShareStateRecord snapshot = RepeatedSnapshot(stored, context.now_ms);
  snapshot.create_ms = context.now_ms;
  share::ApplyUpdate(change, &snapshot.state);
  return snapshot;
}

ShareStateTransition DecideShareRead(LeaderEpoch leader_epoch, const StoredShareState& stored,
                                     const ShareStateContext& context) {
  const share::ShareState& state = stored.snapshot.state;
  ShareStateTransition transition;
  transition.result.state = {state.state_epoch, kNoLeaderEpoch, state.start_offset, -1,
                             state.batches,     state.log_epoch};
  // The comparison uses the epoch that the next snapshot would have, so that the fence outlasts the pruning.
  if (leader_epoch != state.leader_epoch) {
    transition.record = RecordOfChange(
        {0, leader_epoch, state.start_offset, state.delivery_complete_count, {}, state.log_epoch}, stored,
        context);
  }
  return transition;
}

ShareStateRecord RecordOfWrite(const share::ShareState& update, const StoredShareState& stored,
                               const ShareStateContext& context) {
  const share::ShareState& state = stored.snapshot.state;
  // Only a read raises the leader epoch.
  share::ShareState change{0, state.leader_epoch, update.start_offset, update.delivery_complete_count};
  if (update.start_offset < state.start_offset) {
    change.start_offset = state.start_offset;
    change.delivery_complete_count = state.delivery_complete_count;
  } else if (update.start_offset == state.start_offset) {
    change.delivery_complete_count = std::max(update.delivery_complete_count, state.delivery_complete_count);
  }
  change.batches = share::MergeBatches(update.batches, change.start_offset);
  // A late write must not lower the log epoch. A write without one can refer to any epoch.
  if (update.log_epoch != kNoLeaderEpoch) change.log_epoch = std::max(update.log_epoch, state.log_epoch);
  return RecordOfChange(std::move(change), stored, context);
}

share::ShareState SummaryOf(const StoredShareState* stored) {
  if (stored == nullptr) return {.leader_epoch = LeaderEpoch(0)};
  const share::ShareState& state = stored->snapshot.state;
  return {state.state_epoch, state.leader_epoch, state.start_offset, state.delivery_complete_count};
}

}  // namespace

ShareStateTransition DecideShareCall(const ShareStateCall& call, const StoredShareState* stored,
                                     const ShareStateContext& context) {
  ShareStateTransition transition{CheckShareCall(call, stored, context)};
  if (transition.result.error != ErrorCode::kNone) return transition;
  switch (call.kind) {
    case CallKind::kInitialize:
      transition.record = InitialSnapshot(call.state, stored, context.now_ms);
      break;
    case CallKind::kRead:
      return DecideShareRead(call.state.leader_epoch, *stored, context);
    case CallKind::kWrite:
      transition.record = RecordOfWrite(call.state, *stored, context);
      break;
    case CallKind::kDelete:
      if (stored != nullptr) transition.record.emplace();
      break;
    case CallKind::kSummary:
      transition.result.state = SummaryOf(stored);
      break;
  }
  return transition;
}

ShareStateRecord RepeatedSnapshot(const StoredShareState& stored, int64_t now_ms) {
  ShareStateRecord snapshot = stored.snapshot;
  snapshot.snapshot_epoch = NextSnapshotEpoch(stored);
  snapshot.write_ms = now_ms;
  return snapshot;
}

share::PersisterResult ShareStateError(ErrorCode error) {
  switch (error) {
    case ErrorCode::kFencedLeaderEpoch:
      return {error, "The leader epoch in the request is older than the epoch on the broker."};
    case ErrorCode::kFencedStateEpoch:
      return {error, "The coordinator rejected the request because the state epoch did not match."};
    case ErrorCode::kUnknownTopicOrPartition:
      return {error, "This server does not host this topic-partition."};
    case ErrorCode::kNotCoordinator:
      return {error, "This is not the correct coordinator."};
    case ErrorCode::kCoordinatorLoadInProgress:
      return {error, "The coordinator is loading and hence can't process requests."};
    case ErrorCode::kCoordinatorNotAvailable:
      return {error, "The coordinator is not available."};
    default:
      return {error};
  }
}

}  // namespace dohle::coordinator
