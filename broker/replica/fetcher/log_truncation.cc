#include "broker/replica/fetcher/log_truncation.h"

#include "absl/container/flat_hash_map.h"
#include "broker/replica/tiered/starting_state.h"
#include "broker/storage/segment/batch_header.h"
#include "broker/storage/tiered/remote_prefix.h"
#include "lib/base/log.h"

namespace dohle::replica {
namespace {

// If the leader keeps returning OFFSET_OUT_OF_RANGE although the fetch offset is within its log, it knows
// neither the follower's last epoch nor an older one. The logs then have nothing in common, so the follower
// discards its log after this many errors.
constexpr int kMaxOutOfRangeAttempts = 3;

void AddBoundToRequest(const PendingTruncation& pending, LogBound bound, kafka::ListOffsetsRequest& request) {
  const TopicPartition& name = pending.partition->name();
  if (request.topics.empty() || request.topics.back().name != name.topic)
    request.topics.emplace_back().name = std::string_view(name.topic);
  auto& partition = request.topics.back().partitions.emplace_back();
  partition.partition_index = name.partition.value();
  partition.current_leader_epoch = pending.action.leader_epoch.value();
  partition.timestamp = static_cast<int64_t>(bound);
}

}  // namespace

kafka::ListOffsetsRequest MakeBoundsRequest(NodeId self, const std::vector<PendingTruncation>& truncations,
                                            LogBound bound) {
  kafka::ListOffsetsRequest request;
  request.replica_id = self.value();
  for (const PendingTruncation& pending : truncations) {
    if (pending.needs_offsets()) AddBoundToRequest(pending, bound, request);
  }
  return request;
}

void ApplyBoundsResponse(const kafka::ListOffsetsResponse& response, LogBound bound,
                         std::vector<PendingTruncation>& truncations) {
  absl::flat_hash_map<TopicPartition, Offset*> requested;
  for (PendingTruncation& pending : truncations) {
    if (pending.needs_offsets())
      requested[pending.partition->name()] =
          bound == LogBound::kEnd ? &pending.log_end_offset : &pending.log_start_offset;
  }
  for (const auto& topic : response.topics) {
    for (const auto& partition : topic.partitions) {
      const auto found =
          requested.find(TopicPartition{std::string(topic.name), PartitionIndex(partition.partition_index)});
      if (found != requested.end() && partition.error_code == 0) *found->second = Offset(partition.offset);
    }
  }
}

kafka::ListOffsetsRequest MakeStartRequest(NodeId self, std::span<const PendingTruncation> starts) {
  kafka::ListOffsetsRequest request;
  request.replica_id = self.value();
  request.history_format = kafka::Text(kStartingStateFormat);
  for (const PendingTruncation& start : starts)
    AddBoundToRequest(start, start.partition->config()->skips_uploaded() ? LogBound::kEnd : LogBound::kStart,
                      request);
  return request;
}

void ApplyStartResponse(const kafka::ListOffsetsResponse& response, std::span<PendingTruncation> starts) {
  for (PendingTruncation& start : starts) {
    const TopicPartition& name = start.partition->name();
    start.starting_state = MakeStatus(StatusCode::kAborted, "the leader has not sent a starting state");
    for (const auto& topic : response.topics) {
      for (const auto& result : topic.partitions) {
        if (result.partition_index != name.partition.value() || topic.name.view() != name.topic) continue;
        const auto error = static_cast<kafka::ErrorCode>(result.error_code);
        if (error == kafka::ErrorCode::kOffsetNotAvailable) {
          start.starting_state = UnavailableError("the leader is uploading or verifying its newest records");
        } else if (error != kafka::ErrorCode::kNone) {
          start.starting_state = Refusal(error);
        } else if (result.history) {
          start.starting_state = std::string(result.history->view());
        }
      }
    }
  }
}

env::Task<Status> TruncateLog(const PendingTruncation& pending) {
  ReplicaFollower& follower = pending.partition->follower();
  const LeaderEpoch epoch = pending.action.leader_epoch;
  DOHLE_CHECK(epoch == pending.before.leader_epoch);
  if (pending.action.kind == FetchAction::Kind::kFindStart) {
    const StatusOr<storage::RemotePrefix> prefix =
        storage::ParseRemotePrefix(pending.starting_state.value_or(""));
    if (!prefix.ok()) co_return prefix.status();
    co_return co_await follower.StartAfter(epoch, *prefix, pending.diverged, pending.owner);
  }
  if (!pending.needs_offsets())
    co_return co_await follower.TruncateToDiverging(epoch, pending.action.diverging_epoch, pending.owner);
  DOHLE_CHECK(pending.log_start_offset != kNoOffset && pending.log_end_offset != kNoOffset);
  const Offset end = pending.before.fetch_offset;
  log::Info("replica", "The fetch offset {1} of {0} is out of range. Leader {2} has the offsets {3} to {4}.",
            ToString(pending.partition->name()), end.value(), pending.before.leader.value(),
            pending.log_start_offset.value(), pending.log_end_offset.value());
  if (pending.log_end_offset < end) {
    const storage::EpochEnd leader_end{kNoLeaderEpoch, pending.log_end_offset};
    co_return co_await follower.TruncateToDiverging(epoch, leader_end, pending.owner);
  }
  if (pending.log_start_offset <= end && pending.action.out_of_range <= kMaxOutOfRangeAttempts)
    co_return OkStatus();
  co_return co_await follower.RestartAt(epoch, pending.log_start_offset, pending.owner);
}

env::Task<Status> RestartAtFirstBatch(ReplicaFollower& follower, LeaderEpoch leader_epoch,
                                      std::string_view records, Offset leader_log_start, FetchOwner owner) {
  const FetchPosition position = co_await follower.Position();
  Status refused = InvalidArgumentError("the fetched records do not continue at the log end offset {}",
                                        position.fetch_offset.value());
  if (records.size() < storage::kBatchHeaderBytes) co_return refused;
  const storage::BatchHeader first = storage::DecodeBatchHeader(records.data());
  const bool within =
      first.base_offset < position.fetch_offset && first.last_offset() >= position.fetch_offset;
  // The local records may be discarded if they are all below the leader's log start offset, because they
  // would be deleted anyway.
  const bool nothing_in_common =
      position.log_start_offset == position.fetch_offset || leader_log_start >= position.fetch_offset;
  // A leader that has recovered its log from the object store can have one empty batch in the place of
  // several removed ones. If the local log ends within that batch, it is truncated to the start of the batch.
  if (within && !nothing_in_common && first.record_count == 0) {
    const storage::EpochEnd before_batch{kNoLeaderEpoch, first.base_offset};
    co_return co_await follower.TruncateToDiverging(leader_epoch, before_batch, owner);
  }
  if (!within || !nothing_in_common) co_return refused;
  co_return co_await follower.RestartAt(leader_epoch, first.base_offset, owner);
}

}  // namespace dohle::replica
