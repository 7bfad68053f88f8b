// Implements the methods of ReplicaFetcher that truncate or reset a log that is not a prefix of the leader's.
#include <algorithm>
#include <map>

#include "broker/replica/replica_fetcher.h"
#include "broker/storage/batch_header.h"
#include "lib/base/log.h"
#include "lib/kafka/messages/list_offsets_request.h"
#include "lib/kafka/messages/list_offsets_response.h"

namespace dohle::replica {
namespace {

using kafka::ErrorCode;
using kafka::ListOffsetsRequest;
using kafka::ListOffsetsResponse;
using Kind = FetchAction::Kind;

constexpr int64_t kLatest = -1, kEarliest = -2;  // The special timestamps of ListOffsets.
// If the leader keeps returning OFFSET_OUT_OF_RANGE although the fetch offset is within its log, it knows
// neither the follower's last epoch nor an older one. The logs then have nothing in common, so the follower
// discards its log after this many errors.
constexpr int kMaxOutOfRangeAttempts = 3;

bool SameTail(const FetchPosition& a, const FetchPosition& b) {
  return a.fetch_offset == b.fetch_offset && a.last_fetched_epoch == b.last_fetched_epoch &&
         a.log_start_offset == b.log_start_offset;
}

}  // namespace

env::Task<void> ReplicaFetcher::RunTruncations(std::shared_ptr<ReplicaFetcher> self) {
  while (!self->pending_truncations_.empty() && !self->stopped_) {
    std::vector<PendingTruncation> truncations = std::exchange(self->pending_truncations_, {});
    co_await self->TruncateLogs(std::move(truncations));
    if (self->change_ != nullptr) self->change_->Set(true);
  }
  self->truncating_ = false;
  self->Ended();
}

env::Task<void> ReplicaFetcher::TruncateLogs(std::vector<PendingTruncation> truncations) {
  Status found = co_await FindOffsets(truncations);
  std::vector<const PendingTruncation*> finished_truncations;
  for (const PendingTruncation& pending : truncations) {
    const bool unknown = pending.verdict.kind == Kind::kFindOffsets &&
                         (pending.log_end_offset == kNoOffset || pending.log_start_offset == kNoOffset);
    if (unknown) {
      if (!stopped_ && refusals_.Admit(NowMs())) {
        log::Warning(
            "replica", "The ListOffsets request for {} to leader {} failed and will be retried: {}",
            ToString(pending.partition->name()), leader_.value(),
            found.ok() ? std::string_view("the response has no offset for the partition") : Message(found));
      }
      plan_.Delay(pending.key, pending.verdict.leader_epoch, NowMs());
      continue;
    }
    auto truncated = co_await TruncateLog(pending);
    if (truncated.ok()) {
      finished_truncations.push_back(&pending);
    } else {
      ReportFailure(pending.key, *pending.partition, pending.verdict.leader_epoch, "truncation",
                    truncated.status());
    }
  }
  std::map<DirectoryId, Status> checkpoint_results;
  for (const PendingTruncation* pending : finished_truncations) {
    const DirectoryId directory = pending->partition->directory_id();
    if (!checkpoint_results.contains(directory)) {
      Status written = co_await WritePendingCheckpoints(directory);
      checkpoint_results.emplace(directory, std::move(written));
    }
    if (const Status& written = checkpoint_results.at(directory);
        !written.ok() && pending->partition->pending_checkpoint_token() != 0) {
      ReportFailure(pending->key, *pending->partition, pending->verdict.leader_epoch, "checkpoint", written);
      continue;
    }
    const FetchPosition position = co_await pending->partition->FollowPosition();
    // If the log has not changed, the same fetch would fail again, so it is retried with backoff.
    if (position.leader == leader_ && !SameTail(position, pending->before)) {
      plan_.MoveTo(pending->key, position, kNoOffset);
    } else {
      plan_.Delay(pending->key, pending->verdict.leader_epoch, NowMs());
    }
  }
}

// One write covers all partitions in the directory, because a leader failure can truncate thousands of logs.
env::Task<Status> ReplicaFetcher::WritePendingCheckpoints(DirectoryId directory) {
  std::vector<std::pair<std::shared_ptr<Partition>, uint64_t>> awaiting_checkpoint;
  for (const auto& [key, partition] : partitions_) {
    const uint64_t token = partition->pending_checkpoint_token();
    if (token != 0 && partition->directory_id() == directory)
      awaiting_checkpoint.emplace_back(partition, token);
  }
  if (awaiting_checkpoint.empty()) co_return OkStatus();
  Status written = co_await options_.write_checkpoints(directory);
  if (!written.ok()) co_return written;
  for (const auto& [partition, token] : awaiting_checkpoint) partition->MarkCheckpointWritten(token);
  co_return written;
}

env::Task<Status> ReplicaFetcher::FindOffsets(std::vector<PendingTruncation>& truncations) {
  const bool any = std::any_of(truncations.begin(), truncations.end(), [](const PendingTruncation& pending) {
    return pending.verdict.kind == Kind::kFindOffsets;
  });
  if (!any) co_return OkStatus();
  Status latest = co_await ListOffsets(truncations, kLatest);
  if (!latest.ok()) co_return latest;
  co_return co_await ListOffsets(truncations, kEarliest);
}

env::Task<Status> ReplicaFetcher::ListOffsets(std::vector<PendingTruncation>& truncations,
                                              int64_t timestamp) {
  if (connection_ == nullptr)
    co_return MakeStatus(StatusCode::kUnavailable, "there is no connection to the leader");
  ListOffsetsRequest request;
  request.replica_id = options_.plan.node_id.value();
  absl::flat_hash_map<TopicPartition, PendingTruncation*> asked;
  for (PendingTruncation& pending : truncations) {
    if (pending.verdict.kind != Kind::kFindOffsets) continue;
    const TopicPartition& name = pending.partition->name();
    asked[name] = &pending;
    if (request.topics.empty() || request.topics.back().name != name.topic) {
      request.topics.emplace_back().name = std::string_view(name.topic);
    }
    auto& partition = request.topics.back().partitions.emplace_back();
    partition.partition_index = name.partition.value();
    partition.current_leader_epoch = pending.verdict.leader_epoch.value();
    partition.timestamp = timestamp;
  }
  const int16_t version = ReplicaListOffsetsVersion(options_.metadata_version());
  auto answer = co_await connection_->Call<ListOffsetsResponse>(std::move(request), version);
  if (!answer.ok()) co_return answer.status();
  for (const auto& topic : answer->message.topics) {
    for (const auto& partition : topic.partitions) {
      const TopicPartition name{std::string(topic.name), PartitionIndex(partition.partition_index)};
      const auto found = asked.find(name);
      if (found == asked.end() || partition.error_code != 0) continue;
      PendingTruncation& pending = *found->second;
      (timestamp == kLatest ? pending.log_end_offset : pending.log_start_offset) = Offset(partition.offset);
    }
  }
  co_return OkStatus();
}

env::Task<Status> ReplicaFetcher::RestartAtFirstBatch(Partition& partition, LeaderEpoch leader_epoch,
                                                      const kafka::FetchResponse::PartitionData& data) {
  const std::string_view records = data.records ? data.records->contiguous() : std::string_view();
  const FetchPosition position = co_await partition.FollowPosition();
  Status refused =
      MakeStatus(StatusCode::kInvalidArgument, "the fetched records do not continue at the log end offset {}",
                 position.fetch_offset.value());
  if (records.size() < storage::kBatchHeaderBytes) co_return refused;
  const storage::BatchHeader first = storage::DecodeBatchHeader(records.data());
  const bool within =
      first.base_offset < position.fetch_offset && first.last_offset() >= position.fetch_offset;
  // The local records may be discarded if they are all below the leader's log start offset, because they
  // would be deleted anyway.
  const Offset leader_start(data.log_start_offset);
  const bool nothing_in_common =
      position.log_start_offset == position.fetch_offset || leader_start >= position.fetch_offset;
  if (!within || !nothing_in_common) co_return refused;
  auto begun = co_await partition.RestartAt(leader_epoch, first.base_offset);
  if (!begun.ok()) co_return begun.status();
  co_return co_await WritePendingCheckpoints(partition.directory_id());
}

env::Task<StatusOr<Truncation>> ReplicaFetcher::TruncateLog(const PendingTruncation& pending) {
  const LeaderEpoch leader_epoch = pending.verdict.leader_epoch;
  if (pending.verdict.kind == Kind::kTruncate) {
    co_return co_await pending.partition->TruncateToDiverging(leader_epoch, pending.verdict.diverging_epoch);
  }
  const Offset end = pending.before.fetch_offset;
  log::Info("replica", "The fetch offset {1} of {0} is out of range. Leader {2} has the offsets {3} to {4}.",
            ToString(pending.partition->name()), end.value(), leader_.value(),
            pending.log_start_offset.value(), pending.log_end_offset.value());
  if (pending.log_end_offset < end) {
    const storage::EpochEnd leaders_end{kNoLeaderEpoch, pending.log_end_offset};
    co_return co_await pending.partition->TruncateToDiverging(leader_epoch, leaders_end);
  }
  if (pending.log_start_offset > end || pending.verdict.out_of_range > kMaxOutOfRangeAttempts) {
    co_return co_await pending.partition->RestartAt(leader_epoch, pending.log_start_offset);
  }
  Truncation nothing;
  nothing.log_end_offset = end;
  co_return nothing;
}

}  // namespace dohle::replica
