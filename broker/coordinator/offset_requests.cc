#include "broker/coordinator/offset_requests.h"

#include <algorithm>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "broker/coordinator/group_driver.h"
#include "broker/coordinator/state/group_limits.h"
#include "broker/coordinator/txn_offset_commit.h"
#include "lib/env/sleep.h"
#include "lib/env/time_slice.h"

namespace dohle::coordinator {
namespace {

bool Allowed(const TopicFilter& filter, std::string_view name) { return !filter || filter(name); }

// A loop over a request yields its executor after this many elements.
constexpr size_t kElementsPerTurn = 512;

// Gives each topic one entry in a response, in the order in which the topics are first mentioned.
template <typename Topic>
class TopicEntries {
 public:
  // `entries` must be empty and must outlive this object.
  explicit TopicEntries(std::vector<Topic>* entries) : entries_(*entries) {}

  // Returns the entry for the pair of `name` and `id`, and adds it if it is missing.
  Topic& Get(std::string_view name, const Uuid& id = Uuid()) {
    const auto found = indexes_.find(std::pair(kafka::Text(name), id));
    if (found != indexes_.end()) return entries_[found->second];
    Topic& added = entries_.emplace_back();
    added.name = Own(name);
    // The key borrows the bytes of the name, which do not move when the vector grows.
    indexes_.emplace(std::pair(kafka::Text(added.name.view()), id), entries_.size() - 1);
    return added;
  }

 private:
  std::vector<Topic>& entries_;
  absl::flat_hash_map<std::pair<kafka::Text, Uuid>, size_t> indexes_;
};

// ---- OffsetCommit and OffsetDelete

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
  // The id and the name must refer to the same topic, even if it is recreated during the request.
  const std::shared_ptr<const TopicLookup> pinned = topics.Pin();
  auto slice = env::TimeSlice::WithMaxWork(kElementsPerTurn);
  for (const auto& topic : request.topics) {
    if (slice.IsOver(1 + topic.partitions.size())) co_await slice.Pause();
    std::string name(topic.name.view());
    if (by_id) name = pinned->NameOf(topic.topic_id).value_or("");
    const std::optional<TopicLookup::Topic> found = name.empty() ? std::nullopt : pinned->Find(name);
    const Uuid id = by_id ? topic.topic_id : (found ? found->id : Uuid());
    ErrorCode error = ErrorCode::kNone;
    if (by_id && name.empty()) {
      error = ErrorCode::kUnknownTopicId;
    } else if (!Allowed(may_read, name)) {
      error = ErrorCode::kTopicAuthorizationFailed;
    } else if (!found) {
      error = announcement ? ErrorCode::kUnknownTopicId : ErrorCode::kUnknownTopicOrPartition;
    } else if (found->restoring) {
      error = ErrorCode::kCoordinatorLoadInProgress;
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

// ---- OffsetFetch

using RequestedTopic = kafka::OffsetFetchRequest::OffsetFetchRequestTopics;
using FetchedTopic = kafka::OffsetFetchResponse::OffsetFetchResponseTopics;

constexpr int16_t kFirstFetchWithTopicIds = 10;
constexpr int16_t kFirstFetchOfManyGroups = 8;
constexpr int16_t kFirstFetchWithUnstableOffsets = 7;
constexpr int16_t kFirstFetchWithGroupError = 2;
// Sarama and Platformatic give up after four errors, so a fetch that must wait is held for this long. The heartbeats on
// its connection wait too. Several libraries have a session timeout or a read timeout of ten seconds.
constexpr absl::Duration kMaxFetchHold = absl::Seconds(9), kHeldFetchInterval = absl::Milliseconds(250);
// If its assignment has changed during the request, librdkafka uses the offset beside UNSTABLE_OFFSET_COMMIT. It resets
// its position after -1, whereas this value (RD_KAFKA_OFFSET_STORED) makes it ask again.
constexpr int64_t kAskAgainOffset = -1000;

template <typename Topics>
size_t CountFetchElements(const std::optional<Topics>& topics) {
  if (!topics) return 0;
  size_t count = topics->size();
  for (const auto& topic : *topics) count += topic.partition_indexes.size();
  return count;
}

// Returns the entry that reports `error` for all requested partitions of `topic`.
FetchedTopic TopicFailed(const RequestedTopic& topic, ErrorCode error) {
  FetchedTopic failed;
  failed.name = Own(topic.name);
  failed.topic_id = topic.topic_id;
  for (const int32_t index : topic.partition_indexes) {
    failed.partitions.push_back(
        {.partition_index = index,
         .committed_offset = error == ErrorCode::kUnstableOffsetCommit ? kAskAgainOffset : -1,
         .error_code = Code(error)});
  }
  return failed;
}

FetchedGroup GroupFailed(const FetchGroupRequest& request, ErrorCode error, int16_t version) {
  FetchedGroup failed;
  failed.group_id = Own(request.group_id);
  if (version >= kFirstFetchWithGroupError) failed.error_code = Code(error);
  // aiokafka ignores the group's error, and resets its position unless a partition has a retriable error.
  const bool is_temporary =
      error == ErrorCode::kCoordinatorLoadInProgress || error == ErrorCode::kNotCoordinator;
  const bool in_partitions =
      version < kFirstFetchWithGroupError || (is_temporary && version < kFirstFetchWithUnstableOffsets);
  if (!in_partitions || !request.topics) return failed;
  for (const auto& topic : *request.topics) failed.topics.push_back(TopicFailed(topic, error));
  return failed;
}

std::vector<FetchGroupRequest> ToGroups(const kafka::OffsetFetchRequest& request, int16_t version) {
  if (version >= kFirstFetchOfManyGroups) return request.groups;
  std::vector<FetchGroupRequest> groups(1);
  groups[0].group_id = request.group_id;
  if (!request.topics) {
    groups[0].topics.reset();
    return groups;
  }
  for (const auto& topic : *request.topics) {
    groups[0].topics->push_back({.name = topic.name, .partition_indexes = topic.partition_indexes});
  }
  return groups;
}

kafka::OffsetFetchResponse RefuseOversizedFetch(const kafka::OffsetFetchRequest& request, int16_t version) {
  kafka::OffsetFetchResponse response;
  response.error_code = Code(ErrorCode::kInvalidRequest);
  if (version >= kFirstFetchOfManyGroups) {
    response.groups.push_back(GroupFailed(request.groups.front(), ErrorCode::kInvalidRequest, version));
  } else if (version < kFirstFetchWithGroupError && !request.topics->front().partition_indexes.empty()) {
    response.topics.emplace_back().name = Own(request.topics->front().name);
    response.topics.back().partitions.push_back(
        {.partition_index = request.topics->front().partition_indexes.front(),
         .committed_offset = -1,
         .error_code = response.error_code});
  }
  return response;
}

// Merges the entries of the same topic and removes repeated partitions. The order is otherwise unchanged.
void RemoveRepeatedPartitions(std::vector<RequestedTopic>& topics) {
  std::vector<RequestedTopic> distinct;
  TopicEntries entries(&distinct);
  absl::flat_hash_set<std::pair<ptrdiff_t, int32_t>> seen;
  for (const auto& topic : topics) {
    auto& entry = entries.Get(topic.name, topic.topic_id);
    entry.topic_id = topic.topic_id;
    for (const int32_t partition : topic.partition_indexes) {
      if (seen.emplace(&entry - distinct.data(), partition).second)
        entry.partition_indexes.push_back(partition);
    }
  }
  topics = std::move(distinct);
}

// Merges the entries of the same group. An entry for all topics stays separate from an entry that lists
// topics.
std::vector<FetchGroupRequest> MergeRepeatedGroups(std::vector<FetchGroupRequest> groups) {
  if (groups.size() <= 1) return groups;
  std::vector<FetchGroupRequest> merged;
  absl::flat_hash_map<std::pair<kafka::Text, bool>, size_t> indexes;
  for (FetchGroupRequest& group : groups) {
    const auto [index, is_first] =
        indexes.try_emplace(std::pair(group.group_id, !group.topics), merged.size());
    if (is_first) {
      merged.push_back(std::move(group));
    } else if (group.topics) {
      std::move(group.topics->begin(), group.topics->end(),
                std::back_inserter(*merged[index->second].topics));
    }
  }
  return merged;
}

size_t FetchedBytes(const FetchedGroup& group) {
  size_t bytes = 0;
  for (const auto& topic : group.topics) {
    bytes += sizeof(topic) + topic.name.size();
    for (const auto& partition : topic.partitions) {
      bytes += sizeof(partition) + (partition.metadata ? partition.metadata->size() : 0);
    }
  }
  return bytes;
}

kafka::OffsetFetchResponse ToResponse(std::vector<FetchedGroup> groups, int16_t version) {
  kafka::OffsetFetchResponse response;
  if (version >= kFirstFetchOfManyGroups) {
    response.groups = std::move(groups);
    return response;
  }
  DOHLE_CHECK(groups.size() == 1);
  response.error_code = groups[0].error_code;
  for (auto& topic : groups[0].topics) {
    auto& converted = response.topics.emplace_back();
    converted.name = std::move(topic.name);
    for (auto& partition : topic.partitions) {
      converted.partitions.push_back({partition.partition_index, partition.committed_offset,
                                      partition.committed_leader_epoch, std::move(partition.metadata),
                                      partition.error_code});
    }
  }
  return response;
}

// Resolves the topic names in `request` and removes the topics that are unknown, unauthorized, being restored or
// `held`. Returns the error entries for the removed topics.
std::vector<FetchedTopic> TakeUnreadable(FetchGroupRequest& request, int16_t version,
                                         const TopicLookup& topics, const TopicFilter& may_describe,
                                         const std::vector<std::string>& held = {}) {
  std::vector<FetchedTopic> unreadable;
  std::vector<RequestedTopic> readable;
  for (auto& topic : *request.topics) {
    if (version >= kFirstFetchWithTopicIds && !topic.topic_id.is_zero()) {
      topic.name = kafka::Text(topics.NameOf(topic.topic_id).value_or(""));
    }
    ErrorCode error = ErrorCode::kNone;
    if (version >= kFirstFetchWithTopicIds && topic.name.empty()) {
      error = ErrorCode::kUnknownTopicId;
    } else if (!Allowed(may_describe, topic.name)) {
      error = ErrorCode::kTopicAuthorizationFailed;
    } else if (const auto found = topics.Find(topic.name);
               (found && found->restoring) || std::ranges::count(held, topic.name.view()) > 0) {
      // A consumer that finds no offset would reset its position.
      error = ErrorCode::kUnstableOffsetCommit;
    }
    if (error == ErrorCode::kNone) {
      readable.push_back(std::move(topic));
    } else {
      unreadable.push_back(TopicFailed(topic, error));
    }
  }
  request.topics = std::move(readable);
  return unreadable;
}

// Filters the response to a fetch of all topics. It keeps the topics that the client may describe and that
// this version can name. It omits the start offsets of partitions that are announced but do not exist yet,
// because tools would look for the leaders of those partitions.
void KeepDescribable(FetchedGroup& fetched, int16_t version, const TopicLookup& topics,
                     const TopicFilter& may_describe) {
  std::erase_if(fetched.topics, [&](auto& topic) {
    if (!Allowed(may_describe, topic.name)) return true;
    const std::optional<TopicLookup::Topic> found = topics.Find(topic.name);
    std::erase_if(topic.partitions, [&found](const auto& partition) {
      return found && partition.partition_index >= found->partition_count && partition.committed_offset == 0;
    });
    if (topic.partitions.empty()) return true;
    if (version < kFirstFetchWithTopicIds) return false;
    if (found) topic.topic_id = found->id;
    return topic.topic_id.is_zero();
  });
}

// Sets `waits` to whether a topic is being restored or is `held`.
env::Task<FetchedGroup> FetchGroup(GroupDriver& shard, const TopicLookup& topics, FetchGroupRequest request,
                                   int16_t version, bool require_stable, const TopicFilter* may_describe,
                                   const std::vector<std::string>& held, bool* waits) {
  const bool all = !request.topics;
  std::vector<FetchedTopic> unreadable;
  if (!all) RemoveRepeatedPartitions(*request.topics);
  const FetchGroupRequest original = request;
  if (!all) unreadable = TakeUnreadable(request, version, topics, *may_describe, held);
  const auto is_unstable = [](const FetchedTopic& topic) {
    return !topic.partitions.empty() &&
           topic.partitions[0].error_code == Code(ErrorCode::kUnstableOffsetCommit);
  };
  *waits = std::ranges::any_of(unreadable, is_unstable);
  if (version < kFirstFetchWithUnstableOffsets && *waits)
    co_return GroupFailed(original, ErrorCode::kCoordinatorLoadInProgress, version);
  GroupDriver::Operation operation = [&request, version, require_stable](GroupShard& of_group, RequestId id,
                                                                         Instant now) {
    return of_group.Fetch({id, version, {}, {}}, request, require_stable, now);
  };
  auto outcome = co_await shard.Execute(std::move(operation));
  if (outcome.error != ErrorCode::kNone) co_return GroupFailed(original, outcome.error, version);
  FetchedGroup fetched = std::get<FetchedGroup>(*std::move(outcome.response));
  if (fetched.error_code != 0) {
    co_return GroupFailed(original, static_cast<ErrorCode>(fetched.error_code), version);
  }
  if (all) {
    KeepDescribable(fetched, version, topics, *may_describe);
  } else {
    std::move(unreadable.begin(), unreadable.end(), std::back_inserter(fetched.topics));
  }
  co_return fetched;
}

bool LacksOffset(const FetchedTopic& topic) {
  return std::ranges::any_of(topic.partitions, [](const auto& partition) {
    return partition.error_code == 0 && partition.committed_offset < 0;
  });
}

// A consumer that finds no offset resets its position. It may have learned of a restored topic or a mirror from a
// broker whose metadata is newer, so that answer needs current metadata. Sets `waits` if the consumer must ask again.
env::Task<FetchedGroup> FetchGroupBehindBarrier(GroupDriver& shard, const TopicLookup& topics,
                                                const RestoreBarrier& barrier, const ImportGate& gate,
                                                const FetchGroupRequest& request, int16_t version,
                                                bool require_stable, const TopicFilter* may_describe,
                                                bool* waits) {
  std::vector<std::string> held;
  FetchedGroup fetched =
      co_await FetchGroup(shard, topics, request, version, require_stable, may_describe, held, waits);
  if (!request.topics || fetched.error_code != 0) co_return fetched;
  const bool needs_barrier = barrier && std::ranges::any_of(fetched.topics, LacksOffset);
  if (needs_barrier) {
    const bool knows_topics = std::ranges::all_of(fetched.topics, [&topics](const FetchedTopic& topic) {
      if (!LacksOffset(topic)) return true;
      const std::optional<TopicLookup::Topic> known = topics.Find(topic.name);
      return known && !known->may_be_replaced;
    });
    const bool current = co_await barrier(knows_topics);
    *waits |= !current;
    if (!current) co_return GroupFailed(request, ErrorCode::kCoordinatorLoadInProgress, version);
  }
  // The final import of a promotion may have followed the first read, so a former mirror is read again too.
  const bool linked = gate && std::ranges::any_of(fetched.topics, [&topics](const FetchedTopic& topic) {
                        return topics.Find(topic.name).value_or(TopicLookup::Topic()).linked;
                      });
  if (!needs_barrier && !linked) co_return fetched;
  std::vector<AwaitedMirror> awaited;
  if (linked) {
    FetchGroupRequest readable = request;
    RemoveRepeatedPartitions(*readable.topics);
    TakeUnreadable(readable, version, topics, *may_describe);
    absl::AnyInvocable<void(const GroupShard&)> find = [&](const GroupShard& groups) {
      awaited = groups.FindAwaitedMirrors(readable);
    };
    const ErrorCode error = co_await shard.Inspect(std::move(find));
    if (error != ErrorCode::kNone) co_return GroupFailed(request, error, version);
  }
  std::string group(request.group_id.view());
  if (!awaited.empty()) held = co_await gate(std::move(group), /*is_share_group=*/false, std::move(awaited));
  co_return co_await FetchGroup(shard, topics, request, version, require_stable, may_describe, held, waits);
}

// Repeats FetchGroupBehindBarrier() while the consumer must wait, and while another attempt fits into `max_hold`.
env::Task<FetchedGroup> FetchGroupPatiently(GroupDriver& shard, const TopicLookup& topics,
                                            const RestoreBarrier& barrier, const ImportGate& gate,
                                            const FetchGroupRequest& request, int16_t version,
                                            bool require_stable, const TopicFilter* may_describe,
                                            absl::Duration max_hold) {
  const env::Clock& clock = env::Executor::Current()->clock();
  const env::MonotonicTime deadline = clock.Now() + max_hold;
  for (;;) {
    const env::MonotonicTime began = clock.Now();
    bool waits = false;
    FetchedGroup fetched = co_await FetchGroupBehindBarrier(shard, topics, barrier, gate, request, version,
                                                            require_stable, may_describe, &waits);
    const env::MonotonicTime now = clock.Now();
    if (!waits || now + kHeldFetchInterval + (now - began) > deadline) co_return fetched;
    co_await env::Sleep(kHeldFetchInterval);
  }
}

ErrorCode FirstErrorOfCommit(const GroupDriver::OperationResult& outcome) {
  if (outcome.error != ErrorCode::kNone) return outcome.error;
  const auto& response = std::get<kafka::OffsetCommitResponse>(*outcome.response);
  if (response.topics.empty()) return ErrorCode::kUnknownTopicId;
  for (const auto& partition : response.topics[0].partitions) {
    if (partition.error_code != 0) return static_cast<ErrorCode>(partition.error_code);
  }
  return ErrorCode::kNone;
}

}  // namespace

env::Task<kafka::OffsetCommitResponse> OffsetRequests::Commit(const kafka::OffsetCommitRequest& request,
                                                              int16_t version, TopicFilter may_read,
                                                              RequestOrigin origin) const {
  return CommitOffsets(shards_, topics_, request, version, std::move(may_read), origin, CommitTransaction());
}

env::Task<kafka::TxnOffsetCommitResponse> OffsetRequests::TxnCommit(
    const kafka::TxnOffsetCommitRequest& request, int16_t version, TopicFilter may_read,
    TransactionCheck check, RequestOrigin origin) const {
  // This version of OffsetCommit has the same fields and error codes as the request. Version 6 has added topic IDs,
  // GROUP_ID_NOT_FOUND and STALE_MEMBER_EPOCH (KIP-1319).
  const int16_t commit_version = version >= 6 ? kFirstCommitWithTopicIds : int16_t{8};
  CommitTransaction transaction{std::make_shared<TransactionalWrite>(), std::move(check)};
  transaction.write->producer_id = ProducerId(request.producer_id);
  transaction.write->producer_epoch = ProducerEpoch(request.producer_epoch);
  const kafka::OffsetCommitRequest commit = ToOffsetCommit(request);
  kafka::OffsetCommitResponse response = co_await CommitOffsets(
      shards_, topics_, commit, commit_version, std::move(may_read), origin, std::move(transaction));
  co_return ToTxnOffsetCommit(std::move(response), version);
}

env::Task<ErrorCode> OffsetRequests::Import(const kafka::OffsetCommitRequest& request) const {
  DOHLE_CHECK(request.topics.size() == 1);
  GroupDriver::Operation operation = [&](GroupShard& shard, RequestId id, Instant now) {
    // The check runs in the lane, so that a late import cannot replace the commit of a consumer.
    const auto topic = topics_.Find(request.topics[0].name);
    if (topic && topic->restoring && topic->id == request.topics[0].topic_id)
      return shard.Commit({.id = id, .from_restore = true}, request, now);
    Effects refused;
    refused.replies.push_back({id, kafka::OffsetCommitResponse()});
    return refused;
  };
  const auto outcome = co_await shards_.For(request.group_id).Execute(std::move(operation), /*writes=*/true);
  co_return FirstErrorOfCommit(outcome);
}

env::Task<ImportResult> OffsetRequests::Import(const MirrorOffsets& source) const {
  ImportResult result;
  GroupDriver::Operation operation = [&](GroupShard& shard, RequestId id, Instant now) {
    return shard.Import(id, source, &result, now);
  };
  const auto outcome = co_await shards_.For(source.group).Execute(std::move(operation), /*writes=*/true);
  if (result.error == ErrorCode::kNone) result.error = FirstErrorOfCommit(outcome);
  co_return result;
}

env::Task<kafka::OffsetDeleteResponse> OffsetRequests::Delete(const kafka::OffsetDeleteRequest& request,
                                                              TopicFilter may_read) const {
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
    const std::optional<TopicLookup::Topic> found = topics_.Find(topic.name);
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
  auto outcome = co_await shards_.For(request.group_id).Execute(std::move(operation), /*writes=*/true);
  auto response = Unwrap<kafka::OffsetDeleteResponse>(std::move(outcome));
  if (response.error_code != 0) co_return response;
  DOHLE_CHECK(response.topics.size() == accepted.topics.size());
  for (auto& topic : response.topics) {
    auto& merged = entries.Get(topic.name);
    merged.partitions.insert(merged.partitions.end(), topic.partitions.begin(), topic.partitions.end());
  }
  co_return rejected;
}

env::Task<kafka::OffsetFetchResponse> OffsetRequests::Fetch(const kafka::OffsetFetchRequest& request,
                                                            int16_t version, TopicFilter may_describe_group,
                                                            TopicFilter may_describe,
                                                            ResponseGate may_hold) const {
  size_t element_count = request.groups.size() + CountFetchElements(request.topics);
  for (const FetchGroupRequest& group : request.groups) element_count += CountFetchElements(group.topics);
  if (element_count > kMaxGroupRequestElements) co_return RefuseOversizedFetch(request, version);
  std::vector<FetchGroupRequest> groups = MergeRepeatedGroups(ToGroups(request, version));
  std::vector<FetchedGroup> results;
  size_t response_bytes = 0;
  auto slice = env::TimeSlice::WithMaxWork(kMaxBytesPerTurn);
  for (FetchGroupRequest& group : groups) {
    if (response_bytes >= kMaxGroupResponseBytes) {
      results.push_back(GroupFailed(group, ErrorCode::kCoordinatorLoadInProgress, version));
      continue;
    }
    if (!Allowed(may_describe_group, group.group_id)) {
      results.push_back(GroupFailed(group, ErrorCode::kGroupAuthorizationFailed, version));
      continue;
    }
    GroupDriver& shard = shards_.For(group.group_id);
    const bool require_stable = request.require_stable && version >= kFirstFetchWithUnstableOffsets;
    const absl::Duration max_hold = groups.size() == 1 ? kMaxFetchHold : absl::ZeroDuration();
    FetchedGroup fetched = co_await FetchGroupPatiently(shard, topics_, barrier_, gate_, group, version,
                                                        require_stable, &may_describe, max_hold);
    const size_t bytes = FetchedBytes(fetched);
    response_bytes += bytes;
    const size_t work_bytes = kMaxBytesPerTurn / kElementsPerTurn + fetched.group_id.size() + bytes;
    results.push_back(std::move(fetched));
    // A consumer asks for one group, so its request neither pauses here nor is refused.
    if (results.size() == groups.size()) break;
    if (may_hold && !may_hold(response_bytes + results.size() * sizeof(FetchedGroup)))
      co_return kafka::OffsetFetchResponse();
    if (slice.IsOver(work_bytes)) co_await slice.Pause();
  }
  DOHLE_CHECK(results.size() == groups.size());
  co_return ToResponse(std::move(results), version);
}

}  // namespace dohle::coordinator
