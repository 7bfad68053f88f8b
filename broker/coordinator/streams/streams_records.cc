#include "broker/coordinator/streams/streams_records.h"

#include <algorithm>
#include <utility>

#include "absl/strings/numbers.h"
#include "broker/coordinator/state/responses.h"
#include "lib/base/check.h"
#include "lib/kafka/messages/streams_group_current_member_assignment_value.h"
#include "lib/kafka/messages/streams_group_member_metadata_value.h"
#include "lib/kafka/messages/streams_group_metadata_value.h"
#include "lib/kafka/messages/streams_group_target_assignment_member_value.h"

namespace dohle::coordinator {
namespace {

using StreamsCurrentValue = kafka::StreamsGroupCurrentMemberAssignmentValue;
using OwnedTasks = std::vector<OwnedUnit<StreamsTask>>;

constexpr std::string_view kStandbyReplicasKey = "num.standby.replicas";
constexpr std::string_view kRackAwareTagsKey = "rack.aware.assignment.tags";

template <typename Value>
auto& RevokedTasksInRole(Value& value, TaskRole role) {
  if (role == TaskRole::kActive) return value.active_tasks_pending_revocation;
  return role == TaskRole::kStandby ? value.standby_tasks_pending_revocation
                                    : value.warmup_tasks_pending_revocation;
}

// Only active tasks have an epoch, because only they commit offsets.
void ListOwnedTask(const OwnedUnit<StreamsTask>& owned, std::vector<StreamsCurrentValue::TaskIds>& list) {
  StreamsCurrentValue::TaskIds& entry = ListTask(owned.id, list);
  if (owned.id.role == TaskRole::kActive) entry.assignment_epochs->push_back(owned.epoch);
  DOHLE_CHECK(owned.id.role != TaskRole::kActive ||
              entry.assignment_epochs->size() == entry.partitions.size());
}

Status TooManyStoredTasks() {
  return absl::InvalidArgumentError("the record has too many tasks, or the ID of a subtopology is too long");
}

Status AppendOwnedTasks(TaskRole role, const std::vector<StreamsCurrentValue::TaskIds>& list,
                        int32_t member_epoch, OwnedTasks& owned) {
  StreamsTasks tasks;
  if (!AppendTasks(role, list, tasks)) return TooManyStoredTasks();
  auto task = tasks.begin();
  for (const StreamsCurrentValue::TaskIds& ids : list) {
    const bool has_epochs = ids.assignment_epochs && ids.assignment_epochs->size() == ids.partitions.size();
    for (size_t i = 0; i < ids.partitions.size(); ++i)
      owned.push_back({std::move(*task++), has_epochs ? (*ids.assignment_epochs)[i] : member_epoch});
  }
  DOHLE_CHECK(task == tasks.end());
  return OkStatus();
}

}  // namespace

Record StreamsEpochRecord(const StreamsGroup& group) {
  const StreamsEpochInputs& inputs = group.epoch_inputs();
  kafka::StreamsGroupMetadataValue value{group.epoch(), group.metadata_hash(),
                                         inputs.validated_topology_epoch};
  if (inputs.standby_replicas >= 0)
    value.last_assignment_configs->push_back({kStandbyReplicasKey, std::to_string(inputs.standby_replicas)});
  if (!inputs.rack_aware_tags.empty())
    value.last_assignment_configs->push_back({kRackAwareTagsKey, inputs.rack_aware_tags});
  value.stored_description_topology_epoch = inputs.stored_description_epoch;
  value.failed_description_topology_epoch = inputs.failed_description_epoch;
  return KeyedRecord({StreamsGroup::kRecordTypes.epoch, group.id()}, value);
}

Record StreamsMemberRecord(std::string_view group_id, const StreamsMember& member) {
  const StreamsMemberMetadata& metadata = member.metadata;
  kafka::StreamsGroupMemberMetadataValue value;
  value.instance_id = OwnOptional(metadata.instance_id);
  value.rack_id = OwnOptional(metadata.rack_id);
  value.client_id = metadata.client_id;
  value.client_host = metadata.client_host;
  value.rebalance_timeout_ms = metadata.rebalance_timeout_ms;
  value.topology_epoch = metadata.topology_epoch;
  value.process_id = metadata.process_id;
  if (metadata.endpoint) value.user_endpoint = {metadata.endpoint->host, metadata.endpoint->port};
  for (const auto& [key, tag] : metadata.client_tags) value.client_tags.push_back({key, tag});
  return KeyedRecord({StreamsGroup::kRecordTypes.member, group_id, member.id}, value);
}

Record StreamsTargetRecord(std::string_view group_id, const StreamsMember& member) {
  kafka::StreamsGroupTargetAssignmentMemberValue value;
  for (const StreamsTask& task : member.target) ListTask(task, TasksInRole(value, task.role));
  return KeyedRecord({StreamsGroup::kRecordTypes.target, group_id, member.id}, value);
}

Record StreamsCurrentRecord(std::string_view group_id, const StreamsMember& member) {
  const StreamsMember::Assignment& current = member.current;
  StreamsCurrentValue value{current.epoch, current.previous_epoch, static_cast<int8_t>(current.state)};
  // The records of streams groups number the states from 1.
  if (current.state != ReconciliationState::kUnknown) ++value.state;
  for (const auto& owned : current.assigned) ListOwnedTask(owned, TasksInRole(value, owned.id.role));
  for (const auto& owned : current.revoking) ListOwnedTask(owned, RevokedTasksInRole(value, owned.id.role));
  return KeyedRecord({StreamsGroup::kRecordTypes.current, group_id, member.id}, value);
}

Record StreamsTopologyRecord(std::string_view group_id, const Topology& topology) {
  return MakeRecord(EncodeGroupRecordKey({StreamsGroup::kTopologyRecordType, group_id}),
                    topology.record_value());
}

Status ApplyStreamsEpochRecord(std::string_view bytes, StreamsGroup& group) {
  kafka::StreamsGroupMetadataValue value;
  DOHLE_RETURN_IF_ERROR(kafka::DecodeVersionPrefixed(bytes, &value));
  StreamsEpochInputs inputs{.validated_topology_epoch = value.validated_topology_epoch,
                            .stored_description_epoch = value.stored_description_topology_epoch,
                            .failed_description_epoch = value.failed_description_topology_epoch};
  if (!value.last_assignment_configs) value.last_assignment_configs.emplace();
  bool is_known = true;
  for (const auto& config : *value.last_assignment_configs) {
    if (config.key.view() == kRackAwareTagsKey) {
      inputs.rack_aware_tags = config.value.view();
    } else if (config.key.view() != kStandbyReplicasKey ||
               !absl::SimpleAtoi(std::string(config.value.view()), &inputs.standby_replicas)) {
      is_known = false;
    }
  }
  if (!is_known || inputs.standby_replicas < 0) inputs.standby_replicas = -1;
  group.SetEpoch(value.epoch, value.metadata_hash);
  group.SetEpochInputs(inputs);
  return OkStatus();
}

StatusOr<StreamsMemberMetadata> DecodeStreamsMemberRecord(std::string_view bytes) {
  kafka::StreamsGroupMemberMetadataValue value;
  DOHLE_RETURN_IF_ERROR(kafka::DecodeVersionPrefixed(bytes, &value));
  StreamsMemberMetadata metadata{.instance_id = CopyOptional(value.instance_id),
                                 .rack_id = CopyOptional(value.rack_id),
                                 .client_id = std::string(value.client_id.view()),
                                 .client_host = std::string(value.client_host.view()),
                                 .rebalance_timeout_ms = value.rebalance_timeout_ms,
                                 .topology_epoch = value.topology_epoch,
                                 .process_id = std::string(value.process_id.view())};
  if (value.user_endpoint)
    metadata.endpoint = {std::string(value.user_endpoint->host.view()), value.user_endpoint->port};
  for (const auto& tag : value.client_tags) metadata.client_tags.emplace(tag.key.view(), tag.value.view());
  return metadata;
}

StatusOr<StreamsTasks> DecodeStreamsTargetRecord(std::string_view bytes) {
  kafka::StreamsGroupTargetAssignmentMemberValue value;
  DOHLE_RETURN_IF_ERROR(kafka::DecodeVersionPrefixed(bytes, &value));
  StreamsTasks target;
  for (const TaskRole role : kTaskRoles) {
    if (!AppendTasks(role, TasksInRole(value, role), target)) return TooManyStoredTasks();
  }
  SortDistinct(target);
  return target;
}

StatusOr<StreamsMember::Assignment> DecodeStreamsCurrentRecord(std::string_view bytes) {
  StreamsCurrentValue value;
  DOHLE_RETURN_IF_ERROR(kafka::DecodeVersionPrefixed(bytes, &value));
  StreamsMember::Assignment current{value.member_epoch, value.previous_member_epoch,
                                    ReconciliationState::kUnknown};
  if (value.state >= 1 && value.state <= 3) current.state = static_cast<ReconciliationState>(value.state - 1);
  for (const TaskRole role : kTaskRoles) {
    DOHLE_RETURN_IF_ERROR(AppendOwnedTasks(role, TasksInRole(value, role), current.epoch, current.assigned));
    DOHLE_RETURN_IF_ERROR(
        AppendOwnedTasks(role, RevokedTasksInRole(value, role), current.epoch, current.revoking));
  }
  constexpr auto kId = &OwnedUnit<StreamsTask>::id;
  for (OwnedTasks* tasks : {&current.assigned, &current.revoking}) {
    std::ranges::stable_sort(*tasks, {}, kId);
    tasks->erase(std::ranges::unique(*tasks, {}, kId).begin(), tasks->end());
  }
  std::erase_if(current.assigned,
                [&](const auto& owned) { return FindOwned(current.revoking, owned.id) != nullptr; });
  return current;
}

}  // namespace dohle::coordinator
