// Serves the requests that change offsets. OffsetFetch is in offset_fetch_requests.cc.
#include "broker/coordinator/offset_requests.h"

#include <algorithm>

#include "broker/coordinator/offset_request_topics.h"
#include "broker/coordinator/state/group_limits.h"
#include "lib/env/time_slice.h"

namespace dohle::coordinator {
namespace {

using CommitTopic = kafka::OffsetCommitResponse::OffsetCommitResponseTopic;

constexpr int16_t kFirstCommitWithTopicIds = 10;

CommitTopic& CommitEntryFor(TopicEntries<CommitTopic>& entries, std::string_view name, const Uuid& id,
                            bool by_id) {
  CommitTopic& topic = entries.Get(name, by_id ? id : Uuid());
  topic.topic_id = id;
  return topic;
}

// Counts the topics and partitions of an OffsetCommit or OffsetDelete request.
template <typename Request>
size_t CountElements(const Request& request) {
  size_t count = request.topics.size();
  for (const auto& topic : request.topics) count += topic.partitions.size();
  return count;
}

kafka::OffsetCommitResponse RefuseOversizedCommit(const kafka::OffsetCommitRequest& request) {
  kafka::OffsetCommitResponse response;
  const auto first =
      std::ranges::find_if(request.topics, [](const auto& topic) { return !topic.partitions.empty(); });
  if (first == request.topics.end()) return response;
  CommitTopic& refused = response.topics.emplace_back();
  refused.name = Own(first->name);
  refused.topic_id = first->topic_id;
  refused.partitions.push_back({first->partitions.front().partition_index, Code(ErrorCode::kInvalidRequest)});
  return response;
}

// Returns the part of a commit that can go to the shard, and adds the errors for the rest to `rejected`.
env::Task<kafka::OffsetCommitRequest> CheckCommit(const kafka::OffsetCommitRequest& request, int16_t version,
                                                  bool announcement, const TopicLookup& topics,
                                                  const TopicFilter& may_read,
                                                  TopicEntries<CommitTopic>* rejected) {
  const bool by_id = version >= kFirstCommitWithTopicIds;
  kafka::OffsetCommitRequest accepted;
  accepted.group_id = request.group_id;
  accepted.generation_id_or_member_epoch = request.generation_id_or_member_epoch;
  accepted.member_id = request.member_id;
  accepted.group_instance_id = request.group_instance_id;
  accepted.retention_time_ms = request.retention_time_ms;
  auto slice = env::TimeSlice::WithMaxWork(kElementsPerTurn);
  for (const auto& topic : request.topics) {
    if (slice.IsOver(1 + topic.partitions.size())) co_await slice.Pause();
    std::string name(topic.name.view());
    if (by_id) name = topics.NameOf(topic.topic_id).value_or("");
    const std::optional<TopicLookup::Topic> found = name.empty() ? std::nullopt : topics.Find(name);
    const Uuid id = by_id ? topic.topic_id : (found ? found->id : Uuid());
    ErrorCode error = ErrorCode::kNone;
    if (by_id && name.empty()) {
      error = ErrorCode::kUnknownTopicId;
    } else if (!Allowed(may_read, name)) {
      error = ErrorCode::kTopicAuthorizationFailed;
    } else if (!found) {
      error = announcement ? ErrorCode::kUnknownTopicId : ErrorCode::kUnknownTopicOrPartition;
    }
    kafka::OffsetCommitRequest::OffsetCommitRequestTopic good;
    CommitTopic* refused = nullptr;  // Looked up once, because the name can be long.
    for (const auto& partition : topic.partitions) {
      const bool exists =
          found && partition.partition_index >= 0 && partition.partition_index < found->partition_count;
      const bool valid = announcement ? partition.partition_index == kafka::kGrowthPartitionIndex : exists;
      if (error == ErrorCode::kNone && valid) {
        good.partitions.push_back(partition);
        continue;
      }
      if (refused == nullptr) refused = &CommitEntryFor(*rejected, name, id, by_id);
      auto& result = refused->partitions.emplace_back();
      result.partition_index = partition.partition_index;
      result.error_code = Code(error == ErrorCode::kNone ? ErrorCode::kUnknownTopicOrPartition : error);
    }
    if (good.partitions.empty()) continue;
    good.name = kafka::Text(std::move(name));
    good.topic_id = id;
    accepted.topics.push_back(std::move(good));
  }
  co_return accepted;
}

// The result borrows from `request`.
kafka::OffsetCommitRequest ToOffsetCommit(const kafka::TxnOffsetCommitRequest& request) {
  kafka::OffsetCommitRequest commit;
  commit.group_id = request.group_id;
  commit.generation_id_or_member_epoch = request.generation_id;
  commit.member_id = request.member_id;
  commit.group_instance_id = request.group_instance_id;
  for (const auto& topic : request.topics) {
    auto& converted = commit.topics.emplace_back();
    converted.name = topic.name;
    for (const auto& partition : topic.partitions) {
      converted.partitions.push_back({partition.partition_index, partition.committed_offset,
                                      partition.committed_leader_epoch, partition.committed_metadata});
    }
  }
  return commit;
}

kafka::TxnOffsetCommitResponse ToTxnOffsetCommit(kafka::OffsetCommitResponse response, int16_t version) {
  // Older clients treat COORDINATOR_LOAD_IN_PROGRESS as fatal (KAFKA-7296).
  constexpr int16_t kFirstVersionWithLoadInProgress = 2;
  kafka::TxnOffsetCommitResponse converted;
  for (auto& topic : response.topics) {
    auto& result = converted.topics.emplace_back();
    result.name = std::move(topic.name);
    for (auto& partition : topic.partitions) {
      if (version < kFirstVersionWithLoadInProgress &&
          partition.error_code == Code(ErrorCode::kCoordinatorLoadInProgress))
        partition.error_code = Code(ErrorCode::kCoordinatorNotAvailable);
      result.partitions.push_back({partition.partition_index, partition.error_code});
    }
  }
  return converted;
}

// The producer of a transactional commit, and the function that verifies its transaction.
struct CommitTransaction {
  std::shared_ptr<TransactionalWrite> write;  // Null for an ordinary commit.
  TransactionCheck check;
};

env::Task<kafka::OffsetCommitResponse> CommitOffsets(const GroupShards& shards, const TopicLookup& topics,
                                                     const kafka::OffsetCommitRequest& request,
                                                     int16_t version, TopicFilter may_read,
                                                     RequestOrigin origin, CommitTransaction transaction) {
  if (CountElements(request) > kMaxGroupRequestElements) co_return RefuseOversizedCommit(request);
  kafka::OffsetCommitResponse response;
  TopicEntries<CommitTopic> entries(&response.topics);
  const bool announcement = transaction.write == nullptr && kafka::IsGrowthGroup(request.group_id);
  const kafka::OffsetCommitRequest accepted =
      co_await CheckCommit(request, version, announcement, topics, may_read, &entries);
  if (accepted.topics.empty()) co_return response;
  GroupDriver::OperationResult outcome;
  if (transaction.write != nullptr) {
    outcome.error = ErrorCode::kInvalidGroupId;
    if (!request.group_id.empty() && !kafka::IsGrowthGroup(request.group_id))
      outcome.error = co_await transaction.check(&transaction.write->verification);
  }
  GroupDriver::Operation operation = [&, version](GroupShard& shard, RequestId id, Instant now) {
    return shard.Commit({id, version, origin.client_id, origin.client_host}, accepted, now,
                        transaction.write);
  };
  if (outcome.error == ErrorCode::kNone)
    outcome = co_await shards.For(request.group_id).Execute(std::move(operation), /*writes=*/true);
  kafka::OffsetCommitResponse decided;
  if (outcome.error == ErrorCode::kNone) {
    decided = std::get<kafka::OffsetCommitResponse>(*std::move(outcome.response));
  } else {
    for (const auto& topic : accepted.topics) {
      auto& failed = decided.topics.emplace_back();
      failed.name = Own(topic.name);
      failed.topic_id = topic.topic_id;
      for (const auto& partition : topic.partitions) {
        failed.partitions.push_back({partition.partition_index, Code(ToGroupError(outcome.error))});
      }
    }
  }
  DOHLE_CHECK(decided.topics.size() == accepted.topics.size());
  if (response.topics.empty()) co_return decided;
  for (CommitTopic& topic : decided.topics) {
    CommitTopic& merged =
        CommitEntryFor(entries, topic.name, topic.topic_id, version >= kFirstCommitWithTopicIds);
    merged.partitions.insert(merged.partitions.end(), topic.partitions.begin(), topic.partitions.end());
  }
  co_return response;
}

}  // namespace

env::Task<kafka::OffsetCommitResponse> ServeOffsetCommit(const GroupShards& shards, const TopicLookup& topics,
                                                         const kafka::OffsetCommitRequest& request,
                                                         int16_t version, TopicFilter may_read,
                                                         RequestOrigin origin) {
  return CommitOffsets(shards, topics, request, version, std::move(may_read), origin, CommitTransaction());
}

env::Task<kafka::TxnOffsetCommitResponse> ServeTxnOffsetCommit(const GroupShards& shards,
                                                               const TopicLookup& topics,
                                                               const kafka::TxnOffsetCommitRequest& request,
                                                               int16_t version, TopicFilter may_read,
                                                               TransactionCheck check, RequestOrigin origin) {
  // This version of OffsetCommit has the same fields and error codes as TxnOffsetCommit.
  constexpr int16_t kEquivalentCommitVersion = 8;
  CommitTransaction transaction{std::make_shared<TransactionalWrite>(), std::move(check)};
  transaction.write->producer_id = ProducerId(request.producer_id);
  transaction.write->producer_epoch = ProducerEpoch(request.producer_epoch);
  const kafka::OffsetCommitRequest commit = ToOffsetCommit(request);
  kafka::OffsetCommitResponse response = co_await CommitOffsets(
      shards, topics, commit, kEquivalentCommitVersion, std::move(may_read), origin, std::move(transaction));
  co_return ToTxnOffsetCommit(std::move(response), version);
}

env::Task<kafka::OffsetDeleteResponse> ServeOffsetDelete(const GroupShards& shards, const TopicLookup& topics,
                                                         const kafka::OffsetDeleteRequest& request,
                                                         TopicFilter may_read) {
  kafka::OffsetDeleteResponse rejected;
  if (CountElements(request) > kMaxGroupRequestElements) {
    rejected.error_code = Code(ErrorCode::kInvalidRequest);
    co_return rejected;
  }
  using DeleteTopic = kafka::OffsetDeleteResponse::OffsetDeleteResponseTopic;
  TopicEntries<DeleteTopic> entries(&rejected.topics);
  kafka::OffsetDeleteRequest accepted;
  accepted.group_id = request.group_id;
  auto slice = env::TimeSlice::WithMaxWork(kElementsPerTurn);
  for (const auto& topic : request.topics) {
    if (slice.IsOver(1 + topic.partitions.size())) co_await slice.Pause();
    const std::optional<TopicLookup::Topic> found = topics.Find(topic.name);
    const bool allowed = Allowed(may_read, topic.name);
    kafka::OffsetDeleteRequest::OffsetDeleteRequestTopic good;
    DeleteTopic* refused = nullptr;
    for (const auto& partition : topic.partitions) {
      if (allowed && found && partition.partition_index >= 0 &&
          partition.partition_index < found->partition_count) {
        good.partitions.push_back(partition);
        continue;
      }
      if (refused == nullptr) refused = &entries.Get(topic.name);
      auto& result = refused->partitions.emplace_back();
      result.partition_index = partition.partition_index;
      result.error_code =
          Code(allowed ? ErrorCode::kUnknownTopicOrPartition : ErrorCode::kTopicAuthorizationFailed);
    }
    if (good.partitions.empty()) continue;
    good.name = topic.name;
    accepted.topics.push_back(std::move(good));
  }
  if (accepted.group_id.empty()) {
    kafka::OffsetDeleteResponse invalid;
    invalid.error_code = Code(ErrorCode::kInvalidGroupId);
    co_return invalid;
  }
  GroupDriver::Operation operation = [&accepted](GroupShard& shard, RequestId id, Instant now) {
    return shard.Delete({id, 0, {}, {}}, accepted, now);
  };
  auto outcome = co_await shards.For(request.group_id).Execute(std::move(operation), /*writes=*/true);
  auto response = Unwrap<kafka::OffsetDeleteResponse>(std::move(outcome));
  if (response.error_code != 0) co_return response;
  DOHLE_CHECK(response.topics.size() == accepted.topics.size());
  for (auto& topic : response.topics) {
    auto& merged = entries.Get(topic.name);
    merged.partitions.insert(merged.partitions.end(), topic.partitions.begin(), topic.partitions.end());
  }
  co_return rejected;
}

}  // namespace dohle::coordinator
