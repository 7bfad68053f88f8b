#include "broker/coordinator/streams/streams_request.h"

#include <algorithm>
#include <utility>

#include "broker/coordinator/membership/epoch_kind.h"
#include "fmt/format.h"
#include "lib/base/check.h"

namespace dohle::coordinator {
namespace {

using StreamsRequest = kafka::StreamsGroupHeartbeatRequest;

constexpr size_t kMaxClientTags = 1000;

// These functions return the message for INVALID_REQUEST, or null.
const char* UnsupportedStreamsFeature(const StreamsRequest& request) {
  const auto has_regex = [](const auto& part) { return !part.source_topic_regex.empty(); };
  if (request.topology && std::ranges::any_of(request.topology->subtopologies, has_regex))
    return "Regular expressions for source topics are not supported yet.";
  return nullptr;
}

const char* InvalidStreamsField(const StreamsRequest& request) {
  if (IsBlankText(request.member_id)) return "MemberId can't be empty.";
  if (IsBlankText(request.group_id)) return "GroupId can't be empty.";
  if (request.instance_id && IsBlankText(*request.instance_id)) return "InstanceId can't be empty.";
  if (request.rack_id && IsBlankText(*request.rack_id)) return "RackId can't be empty.";
  if (request.client_tags && request.client_tags->size() > kMaxClientTags)
    return "A member can't have more than 1000 client tags.";
  if (request.member_epoch == kStaticLeaveEpoch && !request.instance_id) return "InstanceId can't be null.";
  if (request.member_epoch == kJoinEpoch) {
    if (request.rebalance_timeout_ms == -1) return "RebalanceTimeoutMs must be provided in first request.";
    if (!request.active_tasks || !request.active_tasks->empty())
      return "ActiveTasks must be empty when (re-)joining.";
    if (!request.standby_tasks || !request.standby_tasks->empty())
      return "StandbyTasks must be empty when (re-)joining.";
    if (!request.warmup_tasks || !request.warmup_tasks->empty())
      return "WarmupTasks must be empty when (re-)joining.";
    return request.topology ? nullptr : "Topology must be non-null when (re-)joining.";
  }
  if (request.member_epoch < kStaticLeaveEpoch) return nullptr;  // The caller reports the number.
  const bool lists_tasks = request.active_tasks.has_value();
  if (request.standby_tasks.has_value() != lists_tasks || request.warmup_tasks.has_value() != lists_tasks)
    return "If one task-type is non-null, all must be non-null.";
  return request.topology ? "Topology can only be provided when (re-)joining." : nullptr;
}

StatusOr<std::shared_ptr<const Topology>> ParseJoinTopology(const StreamsRequest::Topology& requested,
                                                            const TopicLookup& topics) {
  for (const auto& part : requested.subtopologies) {
    for (const auto& topic : part.state_changelog_topics) {
      if (topic.partitions == 0) continue;
      return absl::InvalidArgumentError(
          fmt::format("Changelog topic {:.256} must have an undefined partition count, but it is set to {}.",
                      topic.name.view(), topic.partitions));
    }
  }
  DOHLE_ASSIGN_OR_RETURN(std::shared_ptr<const Topology> topology, Topology::FromRequest(requested));
  // A group cannot change its topology, so it must not store one that can never work.
  DOHLE_RETURN_IF_ERROR(CheckTopologyShape(*topology));
  const auto count_partitions = [&topics](std::string_view name) -> std::optional<int32_t> {
    const std::optional<TopicLookup::Topic> topic = topics.Find(name);
    return topic ? std::optional(topic->partition_count) : std::nullopt;
  };
  DOHLE_RETURN_IF_ERROR(ConfigureTopology(topology, count_partitions).status());
  return topology;
}

MemberError ImpossibleTasksError() {
  return {ErrorCode::kInvalidRequest, "The request lists tasks that no topology can have."};
}

std::optional<MemberError> ParseTaskOffsets(
    const std::optional<std::vector<StreamsRequest::TaskOffset>>& listed,
    std::optional<TaskOffsets>* parsed) {
  if (!listed) return std::nullopt;
  if (listed->size() > kMaxStreamsInputPartitions) return ImpossibleTasksError();
  TaskOffsets& offsets = parsed->emplace();
  offsets.reserve(listed->size());
  for (const auto& entry : *listed) {
    if (entry.subtopology_id.size() > kMaxSubtopologyIdBytes) return ImpossibleTasksError();
    offsets.push_back(
        {{TaskRole::kActive, std::string(entry.subtopology_id.view()), entry.partition}, entry.offset});
  }
  std::ranges::sort(offsets, {}, &TaskOffset::task);
  const auto repeated = std::ranges::adjacent_find(offsets, {}, &TaskOffset::task);
  if (repeated == offsets.end()) return std::nullopt;
  return MemberError{
      ErrorCode::kInvalidRequest,
      fmt::format("Task offsets contain a duplicate entry for subtopology {} and partition {}.",
                  repeated->task.subtopology, repeated->task.partition)};
}

}  // namespace

std::optional<MemberError> ParseStreamsHeartbeat(const StreamsRequest& request, const TopicLookup& topics,
                                                 ParsedStreamsHeartbeat* parsed) {
  const char* problem = UnsupportedStreamsFeature(request);
  if (problem == nullptr) problem = InvalidStreamsField(request);
  if (problem != nullptr) return MemberError{ErrorCode::kInvalidRequest, problem};
  if (request.member_epoch < kStaticLeaveEpoch) {
    return MemberError{
        ErrorCode::kInvalidRequest,
        fmt::format("MemberEpoch is {}, but must be greater than or equal to -2.", request.member_epoch)};
  }
  DOHLE_CHECK(request.topology.has_value() == (request.member_epoch == kJoinEpoch));
  *parsed = {.request = &request};
  if (request.topology) {
    StatusOr<std::shared_ptr<const Topology>> topology = ParseJoinTopology(*request.topology, *topics.Pin());
    if (!topology.ok()) return InvalidTopologyError(topology.status());
    parsed->topology = *std::move(topology);
  }
  if (request.member_epoch >= kJoinEpoch) {
    if (auto error = ParseTaskOffsets(request.task_offsets, &parsed->offsets)) return error;
    if (auto error = ParseTaskOffsets(request.task_end_offsets, &parsed->end_offsets)) return error;
  }
  if (!request.active_tasks) return std::nullopt;
  StreamsTasks& owned = parsed->owned.emplace();
  for (const TaskRole role : kTaskRoles) {
    DOHLE_CHECK(TasksInRole(request, role).has_value());
    if (!AppendTasks(role, *TasksInRole(request, role), owned)) return ImpossibleTasksError();
  }
  SortDistinct(owned);
  return std::nullopt;
}

MemberError InvalidTopologyError(const Status& status) {
  return {ErrorCode::kStreamsInvalidTopology, std::string(status.message())};
}

std::optional<StreamsMemberMetadata> UpdatedMetadata(const StreamsMemberMetadata& old, const Call& call,
                                                     const StreamsRequest& request) {
  // Most heartbeats set none of the fields.
  if (!request.rack_id && request.rebalance_timeout_ms == -1 && !request.topology && !request.process_id &&
      !request.user_endpoint && !request.client_tags && old.client_id == call.client_id &&
      old.client_host == call.client_host) {
    return std::nullopt;
  }
  StreamsMemberMetadata metadata = old;
  metadata.client_id = call.client_id;
  metadata.client_host = call.client_host;
  if (request.instance_id) metadata.instance_id = request.instance_id->view();
  if (request.rack_id) metadata.rack_id = request.rack_id->view();
  if (request.rebalance_timeout_ms != -1) metadata.rebalance_timeout_ms = request.rebalance_timeout_ms;
  if (request.topology) metadata.topology_epoch = request.topology->epoch;
  if (request.process_id) metadata.process_id = request.process_id->view();
  // A restarted static member must not inherit the endpoint.
  if (request.member_epoch == kJoinEpoch) metadata.endpoint.reset();
  if (request.user_endpoint)
    metadata.endpoint = {std::string(request.user_endpoint->host.view()), request.user_endpoint->port};
  if (request.client_tags) {
    metadata.client_tags.clear();
    for (const auto& tag : *request.client_tags)
      metadata.client_tags.emplace(tag.key.view(), tag.value.view());
  }
  if (metadata == old) return std::nullopt;
  return metadata;
}

}  // namespace dohle::coordinator
