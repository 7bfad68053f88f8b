// Serves OffsetFetch, which offset_requests.h declares.
#include <algorithm>

#include "absl/container/flat_hash_set.h"
#include "broker/coordinator/offset_request_topics.h"
#include "broker/coordinator/offset_requests.h"
#include "broker/coordinator/state/group_limits.h"
#include "lib/env/time_slice.h"

namespace dohle::coordinator {
namespace {

using RequestedTopic = kafka::OffsetFetchRequest::OffsetFetchRequestTopics;
using FetchedTopic = kafka::OffsetFetchResponse::OffsetFetchResponseTopics;

constexpr int16_t kFirstFetchWithTopicIds = 10;
constexpr int16_t kFirstFetchOfManyGroups = 8;
constexpr int16_t kFirstFetchWithGroupError = 2;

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
    auto& partition = failed.partitions.emplace_back();
    partition.partition_index = index;
    partition.committed_offset = -1;
    partition.error_code = Code(error);
  }
  return failed;
}

FetchedGroup GroupFailed(const FetchGroupRequest& request, ErrorCode error, int16_t version) {
  FetchedGroup failed;
  failed.group_id = Own(request.group_id);
  if (version >= kFirstFetchWithGroupError) {
    failed.error_code = Code(error);
    return failed;
  }
  // This version has no group-level error code, so every partition gets the error.
  if (!request.topics) return failed;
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
    auto& converted = groups[0].topics->emplace_back();
    converted.name = topic.name;
    converted.partition_indexes = topic.partition_indexes;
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
    auto& partition = response.topics.back().partitions.emplace_back();
    partition.partition_index = request.topics->front().partition_indexes.front();
    partition.committed_offset = -1;
    partition.error_code = response.error_code;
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

// Resolves the topic names in `request` and removes the topics that are unknown or unauthorized. Returns the
// error entries for the removed topics.
std::vector<FetchedTopic> TakeUnreadable(FetchGroupRequest& request, int16_t version,
                                         const TopicLookup& topics, const TopicFilter& may_describe) {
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

env::Task<FetchedGroup> FetchGroup(GroupDriver& shard, const TopicLookup& topics, FetchGroupRequest request,
                                   int16_t version, bool require_stable, const TopicFilter* may_describe) {
  const bool all = !request.topics;
  std::vector<FetchedTopic> unreadable;
  if (!all) RemoveRepeatedPartitions(*request.topics);
  const FetchGroupRequest original = request;
  if (!all) unreadable = TakeUnreadable(request, version, topics, *may_describe);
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

}  // namespace

env::Task<kafka::OffsetFetchResponse> ServeOffsetFetch(const GroupShards& shards, const TopicLookup& topics,
                                                       const kafka::OffsetFetchRequest& request,
                                                       int16_t version, TopicFilter may_describe_group,
                                                       TopicFilter may_describe, ResponseGate may_hold) {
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
    GroupDriver& shard = shards.For(group.group_id);
    const bool require_stable = request.require_stable && version >= 7;
    FetchedGroup fetched =
        co_await FetchGroup(shard, topics, std::move(group), version, require_stable, &may_describe);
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
