#include "broker/coordinator/share_requests.h"

#include <algorithm>
#include <map>
#include <span>
#include <utility>

#include "broker/coordinator/group_driver.h"
#include "broker/coordinator/state/group_limits.h"
#include "lib/env/time_slice.h"
#include "lib/kafka/messages/alter_share_group_offsets_request.h"
#include "lib/kafka/messages/alter_share_group_offsets_response.h"
#include "lib/kafka/messages/delete_share_group_offsets_request.h"
#include "lib/kafka/messages/delete_share_group_offsets_response.h"
#include "lib/kafka/messages/describe_share_group_offsets_request.h"
#include "lib/kafka/messages/describe_share_group_offsets_response.h"

namespace dohle::coordinator {
namespace {

using DescribedShareGroup = kafka::DescribeShareGroupOffsetsResponse::DescribeShareGroupOffsetsResponseGroup;
using DescribedSharePartition =
    kafka::DescribeShareGroupOffsetsResponse::DescribeShareGroupOffsetsResponsePartition;

constexpr size_t kShareElementsPerTurn = 10'000;
// These are the default messages of Apache Kafka.
constexpr std::string_view kUnknownShareTopicMessage = "This server does not host this topic-partition.";
constexpr char kInvalidShareGroupMessage[] = "The group id is invalid.";
constexpr std::string_view kForbiddenShareTopicMessage = "Topic authorization failed.";

template <typename Entry>
void SetShareError(ErrorCode error, std::string_view message, Entry& entry) {
  entry.error_code = Code(error);
  if (!message.empty()) entry.error_message = Own(message);
}

// Returns the topic, or sets the error of `entry` and returns nullopt.
template <typename Entry>
std::optional<TopicLookup::Topic> FindReadableTopic(const TopicLookup& topics, const TopicFilter& may_read,
                                                    std::string_view name, Entry& entry) {
  if (may_read && !may_read(name)) {
    SetShareError(ErrorCode::kTopicAuthorizationFailed, kForbiddenShareTopicMessage, entry);
    return std::nullopt;
  }
  const std::optional<TopicLookup::Topic> found = topics.Find(name);
  if (!found) SetShareError(ErrorCode::kUnknownTopicOrPartition, kUnknownShareTopicMessage, entry);
  return found;
}

template <typename Topic>
size_t CountShareElements(const std::vector<Topic>& topics) {
  size_t count = topics.size();
  for (const Topic& topic : topics) count += topic.partitions.size();
  return count;
}

// Runs a job that the shard has accepted, and records its result. `plan_error` is the result of the job's first write.
env::Task<ShareJobResponse> CompleteShareJob(GroupDriver& driver, share::SharePersister* persister,
                                             ShareStateJob& job, int16_t plan_error) {
  if (plan_error == 0) {
    co_await RunShareStateJob(persister, &job);
  } else {
    for (ShareStateJob::Topic& topic : job.topics) topic.error = {static_cast<ErrorCode>(plan_error)};
  }
  GroupDriver::Operation finish = [&job](GroupShard& shard, RequestId id, Instant now) {
    return shard.FinishShareJob({.id = id}, job, now);
  };
  auto outcome = co_await driver.Execute(std::move(finish));
  co_return Unwrap<ShareJobResponse>(std::move(outcome));
}

env::Task<void> CompleteShareJobInBackground(std::shared_ptr<GroupDriver> driver,
                                             share::SharePersister* persister, ShareStateJob job,
                                             int16_t plan_error) {
  co_await CompleteShareJob(*driver, persister, job, plan_error);
}

// Performs all three steps of `job`. `plan` is the first one.
env::Task<ShareJobResponse> PerformShareJob(GroupDriver& driver, share::SharePersister* persister,
                                            ShareStateJob& job, GroupDriver::Operation plan) {
  auto outcome = co_await driver.Execute(std::move(plan), /*writes=*/true);
  ShareJobResponse planned = Unwrap<ShareJobResponse>(std::move(outcome));
  if (job.id.is_zero()) co_return planned;
  ShareJobResponse finished = co_await CompleteShareJob(driver, persister, job, planned.error_code);
  co_return planned.error_code != 0 ? std::move(planned) : std::move(finished);
}

// Creates the missing states among the partitions of `job`. After a failure, the group's next check tries again.
env::Task<void> RepairShareStates(std::shared_ptr<GroupDriver> driver, share::SharePersister* persister,
                                  ShareStateJob job) {
  co_await KeepMissingStates(*persister, &job);
  if (job.topics.empty()) co_return;
  GroupDriver::Operation plan = [&job](GroupShard& shard, RequestId id, Instant now) {
    return shard.PlanShareRepair({.id = id}, &job, now);
  };
  co_await PerformShareJob(*driver, persister, job, std::move(plan));
}

// Initialises those of the mirrors whose start offsets are current. A later heartbeat tries the others again.
env::Task<void> ReleaseMirrors(std::shared_ptr<GroupDriver> driver, share::SharePersister* persister,
                               ImportGate gate, std::string group_id, std::vector<AwaitedMirror> awaited) {
  std::vector<std::string> held, released;
  if (gate) held = co_await gate(group_id, /*is_share_group=*/true, awaited);
  for (const AwaitedMirror& mirror : awaited) {
    if (std::ranges::count(held, mirror.topic) == 0) released.push_back(mirror.topic);
  }
  if (released.empty()) co_return;
  ShareStateJob job{.group_id = group_id};
  GroupDriver::Operation plan = [&](GroupShard& shard, RequestId id, Instant now) {
    return shard.PlanShareRelease({.id = id}, released, &job, now);
  };
  co_await PerformShareJob(*driver, persister, job, std::move(plan));
}

// Lists the partitions that have a state, without the topics that the client may not describe.
env::Task<void> ListInitializedPartitions(GroupDriver& driver, const TopicLookup& topics,
                                          const TopicFilter& may_describe, DescribedShareGroup& group) {
  ShareTopics listed;
  absl::AnyInvocable<void(const GroupShard&)> copy = [&](const GroupShard& shard) {
    if (const ShareGroup* found = shard.FindShareGroup(group.group_id)) listed = found->state_topics();
  };
  const ErrorCode error = co_await driver.Inspect(std::move(copy));
  group.error_code = Code(error);
  for (auto& [id, topic] : listed) {
    const std::optional<std::string> name = topics.NameOf(id);
    // An imported state is not listed as initialised until a member subscribes to its topic.
    if (name && topics.Find(*name).value_or(TopicLookup::Topic()).linked)
      AddPartitionIndexes(topic.initializing, &topic.initialized);
    if (!name || topic.initialized.empty() || (may_describe && !may_describe(*name))) continue;
    auto& partitions = group.topics.emplace_back().partitions;
    group.topics.back().topic_name = Own(*name);
    group.topics.back().topic_id = id;
    for (const int32_t index : topic.initialized)
      partitions.push_back({.partition_index = index, .start_offset = -1});
  }
}

// The ID of a topic stays zero if it is unknown or forbidden.
env::Task<void> ListRequestedPartitions(
    const std::vector<kafka::DescribeShareGroupOffsetsRequest::DescribeShareGroupOffsetsRequestTopic>&
        requested,
    const TopicLookup& topics, const TopicFilter& may_describe, DescribedShareGroup& group) {
  auto slice = env::TimeSlice::WithMaxWork(kShareElementsPerTurn);
  for (const auto& topic : requested) {
    if (slice.IsOver(1 + topic.partitions.size())) co_await slice.Pause();
    auto& listed = group.topics.emplace_back();
    listed.topic_name = Own(topic.topic_name);
    DescribedSharePartition partition{.start_offset = -1};
    if (may_describe && !may_describe(topic.topic_name)) {
      partition.error_code = Code(ErrorCode::kTopicAuthorizationFailed);
      partition.error_message = kafka::Text(kForbiddenShareTopicMessage);
    } else if (const std::optional<TopicLookup::Topic> found = topics.Find(topic.topic_name)) {
      listed.topic_id = found->id;
    }
    for (const int32_t index : topic.partitions) {
      partition.partition_index = index;
      listed.partitions.push_back(partition);
    }
  }
}

struct WantedSharePartition {
  const kafka::DescribeShareGroupOffsetsResponse::DescribeShareGroupOffsetsResponseTopic* topic;
  DescribedSharePartition* entry;
};

// Fills in the start offsets and the lag of the `wanted` partitions. Returns false if a share coordinator was
// unavailable, for which the persister has then waited several seconds.
env::Task<bool> ReadShareProgress(share::SharePersister& persister, const EndOffsetReader& end_offsets,
                                  std::string_view group_id, std::span<const WantedSharePartition> wanted) {
  std::vector<share::SharePartitionKey> keys;
  for (const auto& [topic, entry] : wanted)
    keys.push_back({std::string(group_id), topic->topic_id, PartitionIndex(entry->partition_index)});
  const std::vector<share::PersisterResult> results = co_await persister.ReadSummary(std::move(keys));
  std::map<TopicPartition, std::vector<size_t>> lagging;  // A request may repeat a partition.
  bool available = true;
  for (size_t i = 0; i < wanted.size(); ++i) {
    if (results[i].error == ErrorCode::kCoordinatorNotAvailable) available = false;
    if (results[i].error != ErrorCode::kNone) continue;
    const auto& [topic, entry] = wanted[i];
    const share::ShareState& state = results[i].state;
    entry->start_offset = state.start_offset.value();
    entry->leader_epoch = std::max(state.leader_epoch.value(), 0);
    if (entry->start_offset >= 0 && state.delivery_complete_count >= 0)
      lagging[{std::string(topic->topic_name.view()), PartitionIndex(entry->partition_index)}].push_back(i);
  }
  if (!end_offsets || lagging.empty()) co_return available;
  std::vector<TopicPartition> partitions;
  for (const auto& [partition, indexes] : lagging) partitions.push_back(partition);
  const std::vector<std::optional<int64_t>> ends = co_await end_offsets(std::move(partitions));
  auto end = ends.begin();
  for (const auto& [partition, indexes] : lagging) {
    for (const size_t i : indexes) {
      // An administrator can set a start offset beyond the end.
      if (!*end || **end < wanted[i].entry->start_offset) continue;
      wanted[i].entry->lag = std::max<int64_t>(
          **end - wanted[i].entry->start_offset - results[i].state.delivery_complete_count, 0);
    }
    ++end;
  }
  co_return available;
}

// Does the same for all partitions of `group`, but stops when a share coordinator is unavailable.
env::Task<bool> ReadShareProgress(share::SharePersister& persister, const EndOffsetReader& end_offsets,
                                  DescribedShareGroup& group) {
  std::vector<WantedSharePartition> wanted;
  for (auto& topic : group.topics) {
    if (topic.topic_id.is_zero()) continue;
    for (DescribedSharePartition& partition : topic.partitions) {
      wanted.push_back({&topic, &partition});
      if (wanted.size() < kMaxKeysPerPersisterCall) continue;
      const bool available = co_await ReadShareProgress(persister, end_offsets, group.group_id, wanted);
      if (!available) co_return false;
      wanted.clear();
    }
  }
  if (wanted.empty()) co_return true;
  co_return co_await ReadShareProgress(persister, end_offsets, group.group_id, wanted);
}

}  // namespace

env::Task<kafka::ShareGroupHeartbeatResponse> ShareRequests::Heartbeat(
    RequestOrigin origin, const kafka::ShareGroupHeartbeatRequest& request) const {
  if (const auto error = ValidateShareHeartbeat(request))
    co_return ErrorResponse<kafka::ShareGroupHeartbeatResponse>(*error);
  GroupDriver& driver = shards_.For(request.group_id);
  std::optional<ShareStateJob> job;
  std::optional<ShareStateJob> check;
  std::vector<AwaitedMirror> awaited;
  const auto heartbeat = [&](GroupShard& shard, RequestId id, Instant now) {
    if (persister_ != nullptr && request.member_epoch >= 0)
      check = shard.TakeShareCheck(request.group_id, now);
    Effects effects = shard.ShareHeartbeat({id, 1, origin.client_id, origin.client_host}, request, now, &job);
    awaited = shard.TakeAwaitedMirrors(request.group_id);
    return effects;
  };
  GroupDriver::Operation operation = std::cref(heartbeat);  // A reference needs no allocation.
  auto outcome = co_await driver.Execute(std::move(operation), /*writes=*/true);
  auto response = Unwrap<kafka::ShareGroupHeartbeatResponse>(std::move(outcome));
  // The job can take seconds, because it may have to create __share_group_state.
  if (job) {
    env::Spawn(driver.executor(), CompleteShareJobInBackground(driver.shared_from_this(), persister_,
                                                               *std::move(job), response.error_code));
  }
  if (check)
    env::Spawn(driver.executor(),
               RepairShareStates(driver.shared_from_this(), persister_, *std::move(check)));
  if (!awaited.empty()) {
    env::Spawn(driver.executor(), ReleaseMirrors(driver.shared_from_this(), persister_, gate_,
                                                 std::string(request.group_id.view()), std::move(awaited)));
  }
  co_return response;
}

env::Task<kafka::DescribeShareGroupOffsetsResponse> ShareRequests::DescribeOffsets(
    const kafka::DescribeShareGroupOffsetsRequest& request, TopicFilter may_describe_group,
    TopicFilter may_describe, EndOffsetReader end_offsets, ResponseGate may_hold) const {
  kafka::DescribeShareGroupOffsetsResponse response;
  size_t elements = request.groups.size();
  for (const auto& requested : request.groups) {
    // The key of each partition holds a copy of the group ID.
    if (requested.topics)
      elements += CountShareElements(*requested.topics) * (1 + requested.group_id.size() / 250);
  }
  if (elements > kMaxGroupRequestElements) {
    response.groups.push_back(
        {.group_id = Own(request.groups.front().group_id), .error_code = Code(ErrorCode::kInvalidRequest)});
    co_return response;
  }
  size_t response_bytes = 0;
  // A request waits only once for a share coordinator. The client asks again for the rest.
  bool available = true;
  auto slice = env::TimeSlice::WithMaxWork(kShareElementsPerTurn);
  for (const auto& requested : request.groups) {
    DescribedShareGroup& group = response.groups.emplace_back();
    group.group_id = Own(requested.group_id);
    if (may_describe_group && !may_describe_group(requested.group_id)) {
      group.error_code = Code(ErrorCode::kGroupAuthorizationFailed);
    } else if (response_bytes >= kMaxGroupResponseBytes || !available) {
      group.error_code = Code(ErrorCode::kCoordinatorLoadInProgress);
    } else if (requested.topics) {
      co_await ListRequestedPartitions(*requested.topics, topics_, may_describe, group);
    } else {
      co_await ListInitializedPartitions(shards_.For(requested.group_id), topics_, may_describe, group);
    }
    response_bytes += sizeof(group) + group.group_id.size();
    for (const auto& topic : group.topics)
      response_bytes +=
          sizeof(topic) + topic.topic_name.size() + topic.partitions.size() * sizeof(DescribedSharePartition);
    if (may_hold && !may_hold(response_bytes)) co_return kafka::DescribeShareGroupOffsetsResponse();
    if (persister_ != nullptr && available)
      available = co_await ReadShareProgress(*persister_, end_offsets, group);
    if (slice.IsOver(1 + CountShareElements(group.topics))) co_await slice.Pause();
  }
  co_return response;
}

env::Task<kafka::AlterShareGroupOffsetsResponse> ShareRequests::AlterOffsets(
    RequestOrigin origin, const kafka::AlterShareGroupOffsetsRequest& request, TopicFilter may_read) const {
  return Alter(origin, request, std::move(may_read), /*from_restore=*/false);
}

env::Task<kafka::AlterShareGroupOffsetsResponse> ShareRequests::Alter(
    RequestOrigin origin, const kafka::AlterShareGroupOffsetsRequest& request, TopicFilter may_read,
    bool from_restore) const {
  using Result = kafka::AlterShareGroupOffsetsResponse;
  if (request.group_id.empty() || kafka::IsGrowthGroup(request.group_id))
    co_return ErrorResponse<Result>({ErrorCode::kInvalidGroupId, kInvalidShareGroupMessage});
  if (CountShareElements(request.topics) > kMaxGroupRequestElements)
    co_return ErrorResponse<Result>({ErrorCode::kInvalidRequest});
  Result response;
  // If the request repeats a partition, its last offset counts.
  std::map<TopicId, std::pair<std::string_view, std::map<int32_t, int64_t>>> wanted;
  auto slice = env::TimeSlice::WithMaxWork(kShareElementsPerTurn);
  for (const auto& topic : request.topics) {
    if (slice.IsOver(1 + topic.partitions.size())) co_await slice.Pause();
    Result::AlterShareGroupOffsetsResponsePartition refused;
    const auto found = FindReadableTopic(topics_, may_read, topic.topic_name, refused);
    auto& listed = response.responses.emplace_back();
    listed.topic_name = Own(topic.topic_name);
    if (found) listed.topic_id = found->id;
    for (const auto& partition : topic.partitions) {
      auto& result = listed.partitions.emplace_back(refused);
      result.partition_index = partition.partition_index;
      if (!found) continue;
      if (partition.partition_index < 0 || partition.partition_index >= found->partition_count) {
        SetShareError(ErrorCode::kUnknownTopicOrPartition, kUnknownShareTopicMessage, result);
        continue;
      }
      wanted[found->id].first = topic.topic_name;
      wanted[found->id].second[partition.partition_index] = std::max<int64_t>(partition.start_offset, -1);
    }
  }
  ShareStateJob job{.group_id = std::string(request.group_id.view())};
  for (const auto& [id, topic] : wanted) {
    job.topics.push_back({id, std::string(topic.first)});
    for (const auto& [index, offset] : topic.second)
      job.topics.back().partitions.push_back({index, ShareStateJob::Action::kReplace, Offset(offset)});
  }
  GroupDriver::Operation plan = [&](GroupShard& shard, RequestId id, Instant now) {
    return shard.PlanShareAlteration({id, 0, origin.client_id, origin.client_host, from_restore}, &job, now);
  };
  ShareJobResponse done =
      co_await PerformShareJob(shards_.For(request.group_id), persister_, job, std::move(plan));
  if (done.error_code != 0)
    co_return Result{.error_code = done.error_code, .error_message = done.error_message};
  for (auto& listed : response.responses) {
    const auto topic = std::ranges::lower_bound(job.topics, listed.topic_id, {}, &ShareStateJob::Topic::id);
    for (auto& result : listed.partitions) {
      if (result.error_code == 0) SetShareError(topic->error.code, topic->error.message, result);
    }
  }
  co_return response;
}

env::Task<ErrorCode> ShareRequests::Import(const kafka::AlterShareGroupOffsetsRequest& request) const {
  const auto response = co_await Alter({}, request, nullptr, /*from_restore=*/true);
  if (response.error_code != 0) co_return static_cast<ErrorCode>(response.error_code);
  for (const auto& topic : response.responses) {
    if (topic.topic_id.is_zero()) co_return ErrorCode::kUnknownTopicId;
    for (const auto& partition : topic.partitions) {
      if (partition.error_code != 0) co_return static_cast<ErrorCode>(partition.error_code);
    }
  }
  co_return ErrorCode::kNone;
}

env::Task<ImportResult> ShareRequests::Import(const MirrorOffsets& source) const {
  GroupDriver& driver = shards_.For(source.group);
  ShareTopic listed;
  absl::AnyInvocable<void(const GroupShard&)> copy = [&](const GroupShard& shard) {
    const ShareGroup* group = shard.FindShareGroup(source.group);
    if (group != nullptr && group->state_topics().contains(source.topic_id))
      listed = group->state_topics().at(source.topic_id);
  };
  ImportResult result;
  result.error = co_await driver.Inspect(std::move(copy));
  if (persister_ == nullptr) result.error = ErrorCode::kCoordinatorNotAvailable;
  result.moved = !listed.initialized.empty();
  if (result.error != ErrorCode::kNone || result.moved) co_return result;
  std::vector<share::SharePartitionKey> keys;
  for (int32_t index = 0; index < std::ssize(source.partitions); ++index)
    keys.push_back({source.group, source.topic_id, PartitionIndex(index)});
  const std::vector<share::PersisterResult> stored = co_await persister_->ReadSummary(std::move(keys));
  ShareStateJob job{.group_id = source.group};
  job.topics.push_back({source.topic_id, source.topic});
  for (size_t i = 0; i < stored.size(); ++i) {
    if (stored[i].error != ErrorCode::kNone) co_return ImportResult{stored[i].error};
    const auto index = static_cast<int32_t>(i);
    const int64_t imported =
        std::ranges::binary_search(listed.initializing, index) ? stored[i].state.start_offset.value() : -1;
    const int64_t offset = std::max<int64_t>(DecideImport(source.partitions[i], imported, &result), 0);
    if (offset != imported)
      job.topics[0].partitions.push_back({index, ShareStateJob::Action::kImport, Offset(offset)});
  }
  if (job.topics[0].partitions.empty()) co_return result;
  GroupDriver::Operation plan = [&job](GroupShard& shard, RequestId id, Instant now) {
    return shard.PlanShareAlteration({.id = id, .from_restore = true, .from_link = true}, &job, now);
  };
  const ShareJobResponse done = co_await PerformShareJob(driver, persister_, job, std::move(plan));
  result.error = done.error_code != 0 ? static_cast<ErrorCode>(done.error_code) : job.topics[0].error.code;
  co_return result;
}

env::Task<ImportResult> ShareRequests::RemoveImport(const MirrorOffsets& source) const {
  GroupDriver& driver = shards_.For(source.group);
  ImportResult result;
  absl::AnyInvocable<void(const GroupShard&)> find = [&](const GroupShard& shard) {
    const ShareGroup* group = shard.FindShareGroup(source.group);
    if (group == nullptr || !group->state_topics().contains(source.topic_id)) return;
    result.moved = !group->state_topics().at(source.topic_id).initialized.empty();
    result.vanished = !result.moved && group->member_count() == 0;
  };
  result.error = co_await driver.Inspect(std::move(find));
  if (!result.vanished || !source.may_remove) co_return result;
  ShareStateJob job{.group_id = source.group};
  job.topics.push_back({source.topic_id, source.topic});
  GroupDriver::Operation plan = [&job](GroupShard& shard, RequestId id, Instant now) {
    return shard.PlanShareDeletion({.id = id, .from_link = true}, /*all_topics=*/false, &job, now);
  };
  const ShareJobResponse done = co_await PerformShareJob(driver, persister_, job, std::move(plan));
  result.error = done.error_code != 0 ? static_cast<ErrorCode>(done.error_code) : job.topics[0].error.code;
  if (result.error != ErrorCode::kNone) co_return result;
  // The shard refuses to delete a group that is still in use.
  GroupDriver::Operation remove = [&source](GroupShard& shard, RequestId id, Instant now) {
    return shard.DeleteGroups({.id = id}, {source.group}, now);
  };
  const auto removed = co_await driver.Execute(std::move(remove), /*writes=*/true);
  co_return ImportResult{removed.error};
}

env::Task<kafka::DeleteShareGroupOffsetsResponse> ShareRequests::DeleteOffsets(
    const kafka::DeleteShareGroupOffsetsRequest& request, TopicFilter may_read) const {
  using Result = kafka::DeleteShareGroupOffsetsResponse;
  if (request.group_id.empty())
    co_return ErrorResponse<Result>({ErrorCode::kInvalidGroupId, kInvalidShareGroupMessage});
  if (request.topics.size() > kMaxGroupRequestElements)
    co_return ErrorResponse<Result>({ErrorCode::kInvalidRequest});
  Result response;
  ShareStateJob job{.group_id = std::string(request.group_id.view())};
  absl::flat_hash_set<kafka::Text> seen;
  auto slice = env::TimeSlice::WithMaxWork(kShareElementsPerTurn);
  for (const auto& topic : request.topics) {
    if (slice.IsOver(1)) co_await slice.Pause();
    if (!seen.insert(kafka::Text(topic.topic_name.view())).second) continue;
    Result::DeleteShareGroupOffsetsResponseTopic refused{.topic_name = Own(topic.topic_name)};
    if (const auto found = FindReadableTopic(topics_, may_read, topic.topic_name, refused)) {
      job.topics.push_back({found->id, std::string(topic.topic_name.view())});
    } else {
      response.responses.push_back(std::move(refused));
    }
  }
  GroupDriver::Operation plan = [&job](GroupShard& shard, RequestId id, Instant now) {
    return shard.PlanShareDeletion({.id = id}, /*all_topics=*/false, &job, now);
  };
  ShareJobResponse done =
      co_await PerformShareJob(shards_.For(request.group_id), persister_, job, std::move(plan));
  if (done.error_code != 0)
    co_return Result{.error_code = done.error_code, .error_message = done.error_message};
  for (const ShareStateJob::Topic& topic : job.topics) {
    // A topic without partitions had no states. Apache Kafka reports no ID for it.
    response.responses.push_back({Own(topic.name), topic.partitions.empty() ? TopicId() : topic.id});
    SetShareError(topic.error.code, topic.error.message, response.responses.back());
  }
  co_return response;
}

env::Task<ErrorCode> ShareRequests::DeleteAllOffsets(std::string_view group_id) const {
  ShareStateJob job{.group_id = std::string(group_id)};
  GroupDriver::Operation plan = [&job](GroupShard& shard, RequestId id, Instant now) {
    return shard.PlanShareDeletion({.id = id}, /*all_topics=*/true, &job, now);
  };
  const ShareJobResponse done =
      co_await PerformShareJob(shards_.For(group_id), persister_, job, std::move(plan));
  if (done.error_code != 0) co_return static_cast<ErrorCode>(done.error_code);
  for (const ShareStateJob::Topic& topic : job.topics) {
    if (topic.error.code != ErrorCode::kNone) co_return topic.error.code;
  }
  co_return ErrorCode::kNone;
}

}  // namespace dohle::coordinator
