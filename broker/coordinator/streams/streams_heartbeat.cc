#include "broker/coordinator/streams/streams_heartbeat.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_split.h"
#include "broker/coordinator/membership/static_members.h"
#include "broker/coordinator/streams/streams_describe.h"
#include "broker/coordinator/streams/streams_records.h"
#include "fmt/ranges.h"
#include "lib/base/check.h"

namespace dohle::coordinator {
namespace {

using StreamsResponse = kafka::StreamsGroupHeartbeatResponse;

// A member that still owns a task of a topic which was recreated with fewer partitions may report it.
std::optional<MemberError> CheckReportedTasks(const ConfiguredTopology& configured,
                                              const StreamsMember& member, const StreamsTasks& reported) {
  if (configured.problem) return std::nullopt;
  DOHLE_CHECK(configured.task_counts.size() == configured.topology->subtopologies().size());
  for (const StreamsTask& task : reported) {
    const std::optional<size_t> index = configured.topology->IndexOf(task.subtopology);
    if (!index) {
      return MemberError{ErrorCode::kInvalidRequest,
                         fmt::format("Subtopology {} does not exist in the topology.", task.subtopology)};
    }
    const int32_t count = configured.task_counts[*index];
    if ((task.partition >= 0 && task.partition < count) || member.current.Find(task) != nullptr) continue;
    return MemberError{
        ErrorCode::kInvalidRequest,
        fmt::format("Task {} for subtopology {} is invalid. Number of tasks for this subtopology: {}",
                    task.partition, task.subtopology, count)};
  }
  return std::nullopt;
}

void NoteShutdownRequest(const kafka::StreamsGroupHeartbeatRequest& request, StreamsGroup& group) {
  if (!request.shutdown_application || group.runtime.shutdown_requester) return;
  group.runtime.shutdown_requester = fmt::format("{:.256}", request.member_id.view());
  log::LimitedInfo("coordinator", "Member {1} has asked all members of streams group {0:.256} to shut down.",
                   group.id(), *group.runtime.shutdown_requester);
}

// A static member keeps the group's epoch unless the change matters to an assignor.
bool NeedsNewEpoch(const StreamsMemberMetadata& old, const StreamsMemberMetadata& updated) {
  return !updated.instance_id || old.topology_epoch != updated.topology_epoch ||
         old.rack_id != updated.rack_id || old.client_tags != updated.client_tags ||
         old.process_id != updated.process_id;
}

// Returns the names in the comma-separated list `required` that are not among the member's tags.
std::vector<std::string> MissingClientTags(const std::string& required, const StreamsMember& member) {
  std::vector<std::string> names = absl::StrSplit(required, ',', absl::SkipEmpty());
  std::erase_if(names,
                [&member](const std::string& name) { return member.metadata.client_tags.contains(name); });
  return names;
}

}  // namespace

MissingStreamsTopics StreamsHeartbeats::Heartbeat(const Call& call, const ParsedStreamsHeartbeat& heartbeat) {
  const kafka::StreamsGroupHeartbeatRequest& request = *heartbeat.request;
  StreamsGroup* group = core_.Find<StreamsGroup>(request.group_id);
  std::optional<MemberError> error;
  if (request.member_epoch == kJoinEpoch) {
    error = Join(call, heartbeat);
    group = core_.Find<StreamsGroup>(request.group_id);
  } else if (group == nullptr) {
    error = NoSuchGroupError(StreamsGroup::kType, request.group_id, core_.FindGroup(request.group_id),
                             request.member_epoch);
  } else {
    error = request.member_epoch < kJoinEpoch ? Leave(call, request, *group)
                                              : ServeMember(call, heartbeat, *group);
  }
  if (error) core_.Respond(call.id, ErrorResponse<StreamsResponse>(*error));
  if (error || request.member_epoch < kJoinEpoch ||
      !group->configured()->Has(StreamsStatusCode::kMissingInternalTopics)) {
    return {};
  }
  return {*group->runtime.configured, membership_.SettingsOf(*group).heartbeat_interval_ms};
}

std::optional<MemberError> StreamsHeartbeats::AdmitJoin(const Call& call,
                                                        const ParsedStreamsHeartbeat& heartbeat,
                                                        const StreamsMember* existing,
                                                        const StreamsMemberMetadata& metadata,
                                                        std::vector<Record>* records) {
  const std::string_view group_id = heartbeat.request->group_id;
  const std::string_view member_id = heartbeat.request->member_id;
  DOHLE_CHECK(heartbeat.topology != nullptr);
  const Topology& topology = *heartbeat.topology;
  Group* any = core_.FindGroup(group_id);
  auto* group = GroupAs<StreamsGroup>(any);
  if (group == nullptr || group->topology() == nullptr) {
    const StreamsGroup blank{std::string(group_id)};
    const size_t bytes = blank.NewTopologyBytes(topology) + blank.MemberBytes(member_id, metadata);
    if (group == nullptr) {
      if (any != nullptr && (any->type() != GroupType::kClassic || any->member_count() > 0))
        return NoSuchGroupError(StreamsGroup::kType, group_id, any);
      return membership_.CreateGroup(call, group_id, bytes, records);
    }
    const ErrorCode error = core_.Reserve(*group, {.address = call.client_host, .member_bytes = bytes});
    if (error != ErrorCode::kNone) return MemberMemoryError(error);
  } else {
    // A member with an older topology is accepted, and gets the status STALE_TOPOLOGY.
    if (topology.epoch() >= group->topology()->epoch() && topology != *group->topology())
      return MemberError{ErrorCode::kInvalidRequest, "Topology updates are not supported yet."};
  }
  return membership_.Admit(call, *group, existing, member_id, metadata);
}

std::optional<MemberError> StreamsHeartbeats::Join(const Call& call,
                                                   const ParsedStreamsHeartbeat& heartbeat) {
  const kafka::StreamsGroupHeartbeatRequest& request = *heartbeat.request;
  const StreamsGroup* before = core_.Find<StreamsGroup>(request.group_id);
  const StreamsMember* member = before != nullptr ? before->FindMember(request.member_id) : nullptr;
  const StreamsMember* holder =
      before != nullptr && request.instance_id ? before->FindStaticMember(*request.instance_id) : nullptr;
  const bool replaces = holder != nullptr && holder != member;
  if (replaces && (member != nullptr || holder->current.epoch != kStaticLeaveEpoch))
    return UnreleasedInstanceError(request.member_id, *holder);
  if (replaces) member = holder;
  const StreamsMemberMetadata old = member != nullptr ? member->metadata : StreamsMemberMetadata();
  const StreamsMemberMetadata metadata = UpdatedMetadata(old, call, request).value_or(old);
  std::vector<Record> records;
  if (auto error = AdmitJoin(call, heartbeat, member, metadata, &records)) return error;

  StreamsGroup& group = *core_.Find<StreamsGroup>(request.group_id);
  if (group.member_count() == 0) {
    group.runtime.shutdown_requester.reset();
    membership_.StartInitialDelay(group);
  }
  StreamsMembership::Writer writer(core_, group, std::move(records));
  if (replaces) {
    group.SetOffsets(holder->id, {});
    member = &ReplaceStaticMember(writer, *holder, request.member_id, core_.now.monotonic);
  }
  const bool changed = member == nullptr || (metadata != old && NeedsNewEpoch(old, metadata));
  if (member == nullptr || metadata != old) member = &writer.SetMetadata(request.member_id, metadata);
  if (group.topology() == nullptr) {
    writer.Change().SetTopology(heartbeat.topology);
    writer.Add(StreamsTopologyRecord(group.id(), *heartbeat.topology));
  }
  DOHLE_CHECK(member != nullptr && group.topology() != nullptr);
  StoreOffsets(call, heartbeat, group, *member);
  const StreamsMembership::OwnedUnits old_tasks = member->current.assigned;
  membership_.CompleteJoin(writer,
                           {.member = member, .subscription_changed = changed, .needs_new_epoch = changed},
                           call.client_host);
  // The topics have grown beyond the limit since the request was parsed. The member's session will expire.
  if (!group.runtime.configured.ok()) {
    membership_.RenewSession(group, *member);
    return InvalidTopologyError(group.runtime.configured.status());
  }
  if (before != nullptr &&
      (metadata.endpoint != old.endpoint || (metadata.endpoint && member->current.assigned != old_tasks))) {
    NoteEndpointChange(group);
  }
  member->knows_endpoints = group.endpoint_count() == 0;
  Accept(call, request, group, *member, &member->current.assigned);
  return std::nullopt;
}

std::optional<MemberError> StreamsHeartbeats::ServeMember(const Call& call,
                                                          const ParsedStreamsHeartbeat& heartbeat,
                                                          StreamsGroup& group) {
  const kafka::StreamsGroupHeartbeatRequest& request = *heartbeat.request;
  MemberError unknown;
  const StreamsMember* member = FindSender(group, request, &unknown);
  if (member == nullptr) return unknown;
  if (group.topology() == nullptr) {
    membership_.Remove(group, {member}, "the group's topology is unreadable, and only a join contains it");
    return NoSuchMemberError(request.group_id, request.member_id);
  }
  DOHLE_CHECK(request.member_epoch > kJoinEpoch);
  const StreamsTasks* owned = heartbeat.owned ? &*heartbeat.owned : nullptr;
  if (auto error = StreamsMembership::CheckEpoch(*member, request.member_epoch, owned)) return error;
  membership_.Configure(group);
  if (!group.runtime.configured.ok()) return InvalidTopologyError(group.runtime.configured.status());
  if (StreamsMembership::IsDelayed(*member, request.member_epoch)) {
    Accept(call, request, group, *member, &member->current.assigned);
    return std::nullopt;
  }
  if (owned != nullptr) {
    if (auto error = CheckReportedTasks(*group.configured(), *member, *owned)) return error;
  }
  StreamsMembership::Writer writer(core_, group);
  StreamsMembership::Update update{.member = member};
  bool endpoint_changed = false;
  if (std::optional<StreamsMemberMetadata> metadata = UpdatedMetadata(member->metadata, call, request)) {
    if (auto error = membership_.Admit(call, group, member, member->id, *metadata)) return error;
    update.needs_new_epoch = NeedsNewEpoch(member->metadata, *metadata);
    endpoint_changed = metadata->endpoint != member->metadata.endpoint;
    writer.SetMetadata(member->id, *std::move(metadata));
  }
  StoreOffsets(call, heartbeat, group, *member);
  const auto progress = membership_.Serve(writer, update, request.member_epoch, owned, call.client_host);
  if (!group.runtime.configured.ok()) return InvalidTopologyError(group.runtime.configured.status());
  if (endpoint_changed || (progress.changed && member->metadata.endpoint)) NoteEndpointChange(group);
  const auto tasks = StreamsMembership::AssignmentToSend(*member, progress, owned, !member->knows_tasks);
  Accept(call, request, group, *member, tasks ? &*tasks : nullptr);
  return std::nullopt;
}

std::optional<MemberError> StreamsHeartbeats::Leave(const Call& call,
                                                    const kafka::StreamsGroupHeartbeatRequest& request,
                                                    StreamsGroup& group) {
  // A thread that fails may have lost its membership already, and the others must stop nevertheless.
  NoteShutdownRequest(request, group);
  MemberError unknown;
  const StreamsMember* member = FindSender(group, request, &unknown);
  if (member == nullptr) return unknown;
  if (request.member_epoch == kStaticLeaveEpoch) {
    SuspendStaticMember(core_, group, *member);
  } else {
    membership_.Remove(group, {member}, "it has left");
  }
  core_.RespondWhenCommitted(
      call.id, StreamsResponse{.member_id = Own(request.member_id), .member_epoch = request.member_epoch});
  return std::nullopt;
}

void StreamsHeartbeats::StoreOffsets(const Call& call, const ParsedStreamsHeartbeat& heartbeat,
                                     StreamsGroup& group, const StreamsMember& member) {
  if (!heartbeat.offsets && !heartbeat.end_offsets) return;
  const ReportedOffsets& old = group.OffsetsOf(member.id);
  ReportedOffsets offsets{heartbeat.offsets.value_or(old.current), heartbeat.end_offsets.value_or(old.end)};
  const size_t bytes = StreamsGroup::OffsetBytes(member.id, offsets);
  const size_t added = bytes - std::min(bytes, StreamsGroup::OffsetBytes(member.id, old));
  // The offsets are only hints, so they must leave room for the members.
  const bool fits =
      added == 0 ||
      (group.offset_bytes() + added <= core_.config.max_member_bytes_per_group / 4 &&
       core_.Reserve(group, {.address = call.client_host, .member_bytes = added}) == ErrorCode::kNone);
  group.SetOffsets(member.id, fits ? std::move(offsets) : ReportedOffsets());
}

void StreamsHeartbeats::Accept(const Call& call, const kafka::StreamsGroupHeartbeatRequest& request,
                               StreamsGroup& group, const StreamsMember& member,
                               const StreamsMembership::OwnedUnits* tasks) {
  NoteShutdownRequest(request, group);
  DOHLE_CHECK(group.topology() != nullptr && group.configured() != nullptr);
  StreamsResponse response{.member_id = Own(member.id), .member_epoch = member.current.epoch};
  const int32_t normal_interval_ms = membership_.SettingsOf(group).heartbeat_interval_ms;
  response.heartbeat_interval_ms = membership_.AcceptHeartbeat(group, member);
  // Kafka Streams waits for missing source topics for twice the interval in this response, and then it stops.
  if (group.configured()->Has(StreamsStatusCode::kMissingSourceTopics))
    response.heartbeat_interval_ms = normal_interval_ms;
  response.task_offset_interval_ms = membership_.SettingsOf(group).task_offset_interval_ms;
  response.acceptable_recovery_lag = membership_.SettingsOf(group).acceptable_recovery_lag;
  AddStatuses(group, member, response);
  if (tasks != nullptr) {
    for (const TaskRole role : kTaskRoles) TasksInRole(response, role).emplace();
    for (const auto& task : *tasks) ListTask(task.id, *TasksInRole(response, task.id.role));
    member.knows_tasks = true;
    growth_.OnAssignment(call, group);
  }
  // The list covers the whole group, so the frequent heartbeats of a member that only waits do not get it.
  response.endpoint_information_epoch = request.endpoint_information_epoch;
  if ((request.endpoint_information_epoch != group.runtime.endpoint_epoch || !member.knows_endpoints) &&
      (tasks != nullptr || response.heartbeat_interval_ms == normal_interval_ms)) {
    response.endpoint_information_epoch = group.runtime.endpoint_epoch;
    response.partitions_by_user_endpoint = DescribeEndpoints(group);
    member.knows_endpoints = true;
  }
  membership_.RespondToHeartbeat(call, group, std::move(response), tasks != nullptr);
}

void StreamsHeartbeats::AddStatuses(StreamsGroup& group, const StreamsMember& member,
                                    StreamsResponse& response) {
  const auto add = [&response](StreamsStatusCode code, std::string_view detail) {
    response.status->push_back({static_cast<int8_t>(code), Own(detail)});
  };
  if (member.metadata.topology_epoch < group.topology()->epoch()) {
    add(StreamsStatusCode::kStaleTopology,
        fmt::format("The member's topology epoch {} is behind the group's topology epoch {}.",
                    member.metadata.topology_epoch, group.topology()->epoch()));
  }
  if (const std::string_view reason = membership_.AssignmentDelayReason(group); !reason.empty())
    add(StreamsStatusCode::kAssignmentDelayed, reason);
  if (const auto& problem = group.configured()->problem) add(problem->code, problem->detail);
  if (const auto& requester = group.runtime.shutdown_requester) {
    add(StreamsStatusCode::kShutdownApplication,
        fmt::format(
            "Streams group member {} encountered a fatal error and requested a shutdown for the entire "
            "application.",
            *requester));
  }
  if (const auto missing = MissingClientTags(membership_.SettingsOf(group).rack_aware_tags, member);
      !missing.empty()) {
    add(StreamsStatusCode::kMissingClientTags,
        fmt::format(
            "Missing required client tags for rack-aware standby assignment: [{:.8192}]. Configure them via "
            "'client.tag.<tagKey>' in your Streams config.",
            fmt::to_string(fmt::join(missing, ", "))));
  }
}

}  // namespace dohle::coordinator
