// Decides how a follower truncates or resets a log that is not a prefix of the leader's log. The functions
// keep no state, and ReplicaFetcher sends the ListOffsets requests for them.
#pragma once

#include "broker/replica/fetcher/fetch_plan.h"
#include "broker/replica/partition/partition.h"
#include "lib/kafka/messages/list_offsets_request.h"
#include "lib/kafka/messages/list_offsets_response.h"

namespace dohle::replica {

// A log that must be truncated or reset because of the leader's response.
struct PendingTruncation {
  std::shared_ptr<Partition> partition;
  FetchPosition before;  // The position of the fetch that received the response.
  FetchAction action;
  FetchOwner owner = FetchOwner::kUnchecked;  // The fetcher's token at the time of that fetch.
  // The leader's offsets, or -1 while they are unknown. They are needed only if needs_offsets() is true.
  Offset log_start_offset{-1};
  Offset log_end_offset{-1};
  // The leader's response if the action is kFindStart. It is kUnavailable as long as the request must be
  // repeated.
  StatusOr<std::string> starting_state = UnavailableError("the leader has not responded yet");
  bool diverged = false;  // See ReplicaFollower::StartAfter().

  bool needs_offsets() const { return action.kind == FetchAction::Kind::kFindOffsets; }
};

// The special timestamps of ListOffsets.
enum class LogBound : int8_t { kEnd = -1, kStart = -2 };

// Returns the request for one bound of the leader's logs, for all truncations that need it. The request
// refers to the names of the partitions.
kafka::ListOffsetsRequest MakeBoundsRequest(NodeId self, const std::vector<PendingTruncation>& truncations,
                                            LogBound bound);
// Stores the offsets in the response to that request. Entries with errors or unknown names are ignored.
void ApplyBoundsResponse(const kafka::ListOffsetsResponse& response, LogBound bound,
                         std::vector<PendingTruncation>& truncations);

// These two functions build the ListOffsets request for the starting states of tiered logs, and store its
// response in `starts` (see tiered/starting_state.h).
kafka::ListOffsetsRequest MakeStartRequest(NodeId self, std::span<const PendingTruncation> starts);
void ApplyStartResponse(const kafka::ListOffsetsResponse& response, std::span<PendingTruncation> starts);

// Performs the truncation, and returns the errors of ReplicaFollower. `pending` must outlive the task. If
// the action is kTruncate, the log is truncated to the point at which it diverges from the leader's log. If
// it is kFindStart, the log adopts the starting state.
//
// If needs_offsets() is true, both of the leader's offsets must be known. A log that ends after the leader's
// log is truncated to the leader's log end offset. A log that ends before the leader's log start offset is
// discarded and restarts at that offset.
//
// Otherwise, the fetch offset is within the leader's log again, and the function succeeds without a change.
// If the leader has nevertheless reported that offset as out of range more than three times in a row, the
// logs have nothing in common, and this log also restarts at the leader's log start offset.
env::Task<Status> TruncateLog(const PendingTruncation& pending);

// Handles a fetch response whose first batch begins before the local log end and extends beyond it, so that
// `records` cannot be appended. There are two valid cases:
// - The log has no records in common with the leader's, whose log starts in the middle of that batch. The log
//   is then discarded, and restarts at the base offset of the batch.
// - The batch contains no records. The log is then truncated to the base offset of the batch.
//
// Returns kInvalidArgument in any other situation.
env::Task<Status> RestartAtFirstBatch(ReplicaFollower& follower, LeaderEpoch leader_epoch,
                                      std::string_view records, Offset leader_log_start,
                                      FetchOwner owner = FetchOwner::kUnchecked);

}  // namespace dohle::replica
