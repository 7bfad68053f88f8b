#include "broker/coordinator/consumer/consumer_heartbeat.h"

#include <algorithm>
#include <utility>

#include "broker/coordinator/membership/static_members.h"

namespace dohle::coordinator {
namespace {

kafka::ConsumerGroupHeartbeatResponse::Assignment ToResponseAssignment(const OwnedPartitions& assigned) {
  kafka::ConsumerGroupHeartbeatResponse::Assignment assignment;
  for (const OwnedPartition& owned : assigned) ListPartition(owned.id, assignment.topic_partitions);
  return assignment;
}

}  // namespace

std::optional<RegexJob> ConsumerHeartbeats::Heartbeat(const Call& call, const Request& request) {
  const ConsumerMember* member = nullptr;
  if (request.member_epoch == kJoinEpoch) {
    member = Join(call, request);
  } else if (ConsumerGroup* group = core_.Find<ConsumerGroup>(request.group_id)) {
    MemberError error;
    const ConsumerMember* sender = FindSender(*group, request, &error);
    if (sender == nullptr) {
      Refuse(call, error);
    } else if (request.member_epoch < 0) {
      Leave(call, request, *group, *sender);
    } else {
      member = ServeMember(call, request, *group, *sender);
    }
  } else {
    Refuse(call, NoSuchGroupError(ConsumerGroup::kType, request.group_id, core_.FindGroup(request.group_id),
                                  request.member_epoch));
  }
  if (member == nullptr || member->metadata.regex.empty()) return std::nullopt;
  return ClaimRegexJob(core_, membership_, *core_.Find<ConsumerGroup>(request.group_id), *member);
}

const ConsumerMember* ConsumerHeartbeats::Join(const Call& call, const Request& request) {
  // In version 0, a client may leave the choice of its ID to the coordinator.
  const std::string member_id =
      request.member_id.empty() ? ToString(core_.random.NextUuid()) : std::string(request.member_id.view());
  Group* any = core_.FindGroup(request.group_id);
  if (auto* group = GroupAs<ConsumerGroup>(any)) return JoinExistingGroup(call, request, *group, member_id);
  auto* classic = GroupAs<ClassicGroup>(any);
  if (any != nullptr && classic == nullptr)
    return Refuse(call, NoSuchGroupError(ConsumerGroup::kType, request.group_id, any));
  // The state does not matter, because a group stays in PreparingRebalance for a while after its last member.
  if (classic == nullptr || classic->members().empty()) return JoinNewGroup(call, request, member_id);
  if (const auto error = membership_.converter().Upgrade(call, *classic)) return Refuse(call, *error);
  ConsumerGroup& upgraded = *core_.Find<ConsumerGroup>(request.group_id);
  const ConsumerMember* member = JoinExistingGroup(call, request, upgraded, member_id);
  if (member == nullptr) membership_.converter().TryDowngrade(upgraded, {});
  return member;
}

const ConsumerMember* ConsumerHeartbeats::JoinNewGroup(const Call& call, const Request& request,
                                                       std::string_view member_id) {
  const std::string_view group_id = request.group_id;
  ConsumerMemberMetadata metadata = UpdatedMetadata({}, call, request).value_or(ConsumerMemberMetadata());
  const size_t bytes =
      ConsumerMembership::NewMemberBytes(ConsumerGroup(std::string(group_id)), member_id, metadata);
  std::vector<Record> records;
  if (const auto error = membership_.CreateGroup(call, group_id, bytes, &records))
    return Refuse(call, *error);
  ConsumerGroup& group = *core_.Find<ConsumerGroup>(group_id);
  ConsumerGroupWriter writer(core_, group, std::move(records));
  return CompleteJoin(call, writer, membership_.UpdateMember(writer, member_id, std::move(metadata)));
}

const ConsumerMember* ConsumerHeartbeats::JoinExistingGroup(const Call& call, const Request& request,
                                                            ConsumerGroup& group,
                                                            std::string_view member_id) {
  const ConsumerMember* same_id = group.FindMember(member_id);
  const ConsumerMember* holder = request.instance_id ? group.FindStaticMember(*request.instance_id) : nullptr;
  const bool replaces = holder != nullptr && holder != same_id;
  // A classic member cannot release its instance ID, so its successor replaces it at once.
  if (replaces &&
      (same_id != nullptr || (holder->current.epoch != kStaticLeaveEpoch && !holder->is_classic()))) {
    return Refuse(call, UnreleasedInstanceError(member_id, *holder));
  }
  const ConsumerMember* existing = replaces ? holder : same_id;
  ConsumerMemberMetadata metadata = existing != nullptr ? existing->metadata : ConsumerMemberMetadata();
  // A join states the whole subscription. A restarted static member must not inherit a part of the old one.
  metadata.topics.clear();
  metadata.regex.clear();
  if (std::optional<ConsumerMemberMetadata> updated = UpdatedMetadata(metadata, call, request))
    metadata = *std::move(updated);
  if (const auto error = membership_.Admit(call, group, existing, member_id, metadata))
    return Refuse(call, *error);
  ConsumerGroupWriter writer(core_, group);
  group.restless.OnJoin(member_id, core_.now.monotonic);
  if (replaces) ReplaceStaticMember(writer, *holder, member_id, core_.now.monotonic);
  return CompleteJoin(call, writer, membership_.UpdateMember(writer, member_id, std::move(metadata)));
}

const ConsumerMember* ConsumerHeartbeats::CompleteJoin(const Call& call, ConsumerGroupWriter& writer,
                                                       const MemberUpdate& update) {
  membership_.CompleteJoin(writer, update, call.client_host);
  const ConsumerMember& member = *update.member;
  Accept(call, writer.group(), member, &member.current.assigned);
  return &member;
}

const ConsumerMember* ConsumerHeartbeats::ServeMember(const Call& call, const Request& request,
                                                      ConsumerGroup& group, const ConsumerMember& member) {
  const std::optional<AssignedPartitions> owned = ReportedPartitions(request);
  if (const auto error =
          ConsumerMembership::CheckEpoch(member, request.member_epoch, owned ? &*owned : nullptr))
    return Refuse(call, *error);
  if (ConsumerMembership::IsDelayed(member, request.member_epoch)) {
    Accept(call, group, member, &member.current.assigned);
    return &member;
  }
  ConsumerGroupWriter writer(core_, group);
  MemberUpdate update{.member = &member};
  if (std::optional<ConsumerMemberMetadata> metadata = UpdatedMetadata(member.metadata, call, request)) {
    if (const auto error = membership_.Admit(call, group, &member, member.id, *metadata))
      return Refuse(call, *error);
    update = membership_.UpdateMember(writer, member.id, *std::move(metadata));
    if (update.subscription_changed) group.restless.OnChange(member.id, core_.now.monotonic);
  }
  const auto progress =
      membership_.Serve(writer, update, request.member_epoch, owned ? &*owned : nullptr, call.client_host);
  const std::optional<OwnedPartitions> assignment = ConsumerMembership::AssignmentToSend(
      member, progress, owned ? &*owned : nullptr, IsFullHeartbeat(request));
  Accept(call, group, member, assignment ? &*assignment : nullptr);
  return &member;
}

void ConsumerHeartbeats::Accept(const Call& call, ConsumerGroup& group, const ConsumerMember& member,
                                const OwnedPartitions* assignment) {
  kafka::ConsumerGroupHeartbeatResponse response;
  response.member_id = Own(member.id);
  response.member_epoch = member.current.epoch;
  response.heartbeat_interval_ms = membership_.AcceptHeartbeat(group, member);
  if (assignment != nullptr) {
    response.assignment = ToResponseAssignment(*assignment);
    growth_.OnAssignment(call, group);
  }
  membership_.RespondToHeartbeat(call, group, std::move(response), assignment != nullptr);
}

void ConsumerHeartbeats::Leave(const Call& call, const Request& request, ConsumerGroup& group,
                               const ConsumerMember& member) {
  kafka::ConsumerGroupHeartbeatResponse response;
  response.member_id = Own(member.id);
  response.member_epoch = request.member_epoch;
  group.restless.OnChange(member.id, core_.now.monotonic);
  if (request.member_epoch == kLeaveEpoch) {
    membership_.Remove(group, {&member}, "it has left");
    return core_.RespondWhenCommitted(call.id, std::move(response));
  }
  DOHLE_CHECK(request.member_epoch == kStaticLeaveEpoch);
  SuspendStaticMember(core_, group, member);
  core_.RespondWhenCommitted(call.id, std::move(response));
}

const ConsumerMember* ConsumerHeartbeats::Refuse(const Call& call, const MemberError& error) {
  core_.Respond(call.id, ErrorResponse<kafka::ConsumerGroupHeartbeatResponse>(error));
  return nullptr;
}

}  // namespace dohle::coordinator
