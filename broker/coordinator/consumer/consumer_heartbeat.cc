#include "broker/coordinator/consumer/consumer_heartbeat.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "absl/hash/hash.h"
#include "broker/coordinator/consumer/heartbeat_interval.h"
#include "lib/env/limited_log.h"

namespace dohle::coordinator {
namespace {

// A member that has not reported a changed assignment after this time receives it again.
constexpr absl::Duration kRepeatAssignmentDelay = absl::Seconds(2);

ConsumerError NoConsumerGroupError(const Group* group, const ConsumerHeartbeats::Request& request) {
  const std::string_view id = request.group_id;
  if (group != nullptr)
    return {ErrorCode::kGroupIdNotFound, fmt::format("Group {:.256} is not a consumer group.", id)};
  return {ErrorCode::kGroupIdNotFound,
          fmt::format("{} {:.256} not found.", request.member_epoch < 0 ? "Group" : "Consumer group", id)};
}

// Returns the member that has sent a request other than a join. Otherwise returns null and sets `error`.
const ConsumerMember* FindSender(const ConsumerGroup& group, const ConsumerHeartbeats::Request& request,
                                 ConsumerError* error) {
  const std::string_view member_id = request.member_id;
  if (!request.instance_id) {
    if (const ConsumerMember* member = group.FindMember(member_id)) return member;
    *error = {ErrorCode::kUnknownMemberId,
              fmt::format("Member {:.256} is not a member of group {:.256}.", member_id, group.id())};
    return nullptr;
  }
  const std::string_view instance_id = *request.instance_id;
  const ConsumerMember* member = group.FindStaticMember(instance_id);
  if (member == nullptr) {
    *error = {ErrorCode::kUnknownMemberId, fmt::format("Instance id {:.256} is unknown.", instance_id)};
  } else if (member->id != member_id) {
    *error = {ErrorCode::kFencedInstanceId,
              fmt::format("Static member {:.256} with instance id {:.256} was fenced by member {:.256}.",
                          member_id, instance_id, member->id)};
    return nullptr;
  }
  return member;
}

// A request with the previous epoch is valid, because the response with the current epoch may have been lost.
// This is safe as long as the member claims no partition that it has already released.
std::optional<ConsumerError> CheckMemberEpoch(const CurrentAssignment& current, int32_t epoch,
                                              const std::optional<AssignedPartitions>& owned) {
  if (current.state == ReconciliationState::kUnknown && (!owned || !owned->empty())) {
    return ConsumerError{ErrorCode::kFencedMemberEpoch,
                         "The consumer group member is in an unknown state. The member must abandon all its "
                         "partitions and rejoin."};
  }
  if (epoch == current.epoch) return std::nullopt;
  const auto is_owner = [&current](const AssignedPartition& partition) {
    return FindOwned(current.assigned, partition) != nullptr ||
           FindOwned(current.revoking, partition) != nullptr;
  };
  // A delayed request can advance the member although the last response did arrive. The member then uses an epoch
  // between the two that are stored.
  if (current.previous_epoch > 0 && epoch >= current.previous_epoch && epoch < current.epoch &&
      (!owned || std::ranges::all_of(*owned, is_owner)))
    return std::nullopt;
  return ConsumerError{
      ErrorCode::kFencedMemberEpoch,
      fmt::format("The consumer group member has a {} member epoch ({}) than the one known by the group "
                  "coordinator ({}). The member must abandon all its partitions and rejoin.",
                  epoch > current.epoch ? "greater" : "smaller", epoch, current.epoch)};
}

kafka::ConsumerGroupHeartbeatResponse::Assignment ToResponseAssignment(const OwnedPartitions& assigned) {
  kafka::ConsumerGroupHeartbeatResponse::Assignment assignment;
  for (const OwnedPartition& owned : assigned) ListPartition(owned.id, assignment.topic_partitions);
  return assignment;
}

// Returns whether the member must give up only partitions that it has never reported. If librdkafka loses
// partitions before it has started to use them, it sees no change and never confirms the revocation.
bool MayHaveMissedRevocation(const ConsumerMember& member) {
  if (member.current.revoking.empty()) return false;
  AssignedPartitions kept;
  for (const OwnedPartition& owned : member.current.assigned) kept.push_back(owned.id);
  return member.session.reported_hash == absl::HashOf(kept);
}

OwnedPartitions AssignmentBeforeRevocation(const CurrentAssignment& current) {
  OwnedPartitions all;
  std::ranges::merge(current.assigned, current.revoking, std::back_inserter(all), {}, &OwnedPartition::id,
                     &OwnedPartition::id);
  return all;
}

}  // namespace

std::optional<RegexJob> ConsumerHeartbeats::Heartbeat(const Call& call, const Request& request) {
  const ConsumerMember* member = nullptr;
  if (request.member_epoch == kJoinEpoch) {
    member = Join(call, request);
  } else if (ConsumerGroup* group = core_.Find<ConsumerGroup>(request.group_id)) {
    ConsumerError error;
    const ConsumerMember* sender = FindSender(*group, request, &error);
    if (sender == nullptr) {
      Refuse(call, error);
    } else if (request.member_epoch < 0) {
      Leave(call, request, *group, *sender);
    } else {
      member = ServeMember(call, request, *group, *sender);
    }
  } else {
    Refuse(call, NoConsumerGroupError(core_.FindGroup(request.group_id), request));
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
  if (any != nullptr && classic == nullptr) return Refuse(call, NoConsumerGroupError(any, request));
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
  const Group* classic = core_.FindGroup(group_id);
  std::vector<Record> records;
  if (classic != nullptr) records = core_.TombstonesOf(*classic);
  const size_t bytes = ConsumerMemberBytes(group_id.size(), member_id.size(), metadata) +
                       ConsumerGroup("").NewTopicBytes(metadata.topics);
  const ErrorCode error = core_.TryCreateGroup(ConsumerGroup::kType, group_id,
                                               {.address = call.client_host, .member_bytes = bytes});
  if (error != ErrorCode::kNone) return Refuse(call, MemberMemoryError(error));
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
    return Refuse(
        call, {ErrorCode::kUnreleasedInstanceId,
               fmt::format("Static member {:.256} with instance id {:.256} cannot join the group because the "
                           "instance id is owned by {:.256} member.",
                           member_id, request.instance_id->view(), holder->id)});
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
  if (replaces) membership_.ReplaceStaticMember(writer, *holder, member_id);
  return CompleteJoin(call, writer, membership_.UpdateMember(writer, member_id, std::move(metadata)));
}

const ConsumerMember* ConsumerHeartbeats::CompleteJoin(const Call& call, ConsumerGroupWriter& writer,
                                                       const MemberUpdate& update) {
  const AssignedPartitions nothing;
  membership_.Advance(writer, update, &nothing, call.client_host);
  writer.Append();
  const ConsumerMember& member = *update.member;
  member.session.reported_hash = absl::HashOf(nothing);
  log::LimitedInfo("coordinator", "Member {1:.256} has joined group {0:.256} in epoch {2}.",
                   writer.group().id(), member.id, member.current.epoch);
  Accept(call, writer.group(), member, &member.current.assigned);
  return &member;
}

const ConsumerMember* ConsumerHeartbeats::ServeMember(const Call& call, const Request& request,
                                                      ConsumerGroup& group, const ConsumerMember& member) {
  const std::optional<AssignedPartitions> owned = ReportedPartitions(request);
  if (const auto error = CheckMemberEpoch(member.current, request.member_epoch, owned))
    return Refuse(call, *error);
  std::optional<int32_t> older_epoch;
  if (request.member_epoch == member.current.epoch) {
    member.session.confirmed_epoch = request.member_epoch;
  } else if (member.session.confirmed_epoch == member.current.epoch) {
    // The member has used its current epoch already, so this request was delayed on an old connection. Its list of
    // partitions is outdated, and must not confirm a later revocation.
    Accept(call, group, member, &member.current.assigned);
    return &member;
  } else {
    older_epoch = request.member_epoch;
  }
  ConsumerGroupWriter writer(core_, group);
  MemberUpdate update{.member = &member};
  if (std::optional<ConsumerMemberMetadata> metadata = UpdatedMetadata(member.metadata, call, request)) {
    if (const auto error = membership_.Admit(call, group, &member, member.id, *metadata))
      return Refuse(call, *error);
    update = membership_.UpdateMember(writer, member.id, *std::move(metadata));
  }
  const int32_t epoch_before = member.current.epoch;
  const bool changed =
      membership_.Advance(writer, update, owned ? &*owned : nullptr, call.client_host, older_epoch);
  writer.Append();
  const bool reported =
      owned && std::ranges::equal(*owned, member.current.assigned, {}, {}, &OwnedPartition::id);
  // A lost response may have carried an assignment. If it carried no new epoch, only the member's silence shows that.
  std::optional<env::MonotonicTime>& repeat_at = member.session.repeat_assignment_at;
  const bool overdue = repeat_at && core_.now.monotonic >= *repeat_at;
  if (reported) {
    repeat_at.reset();
  } else if (overdue || (changed && member.current.epoch == epoch_before)) {
    repeat_at = core_.now.monotonic + kRepeatAssignmentDelay;
  }
  if (owned) member.session.reported_hash = absl::HashOf(*owned);
  if (overdue && !changed && MayHaveMissedRevocation(member)) {
    // The member may also be slow, so its partitions cannot simply be released. It still owns them, which makes it
    // safe to offer them again. Once it has reported them, it notices their revocation.
    const OwnedPartitions offer = AssignmentBeforeRevocation(member.current);
    member.session.offered_again = true;
    Accept(call, group, member, &offer);
    return &member;
  }
  const bool ends_offer = owned && std::exchange(member.session.offered_again, false);
  const bool missed = !reported && (older_epoch || overdue);
  const bool with_assignment = changed || missed || ends_offer || IsFullHeartbeat(request);
  Accept(call, group, member, with_assignment ? &member.current.assigned : nullptr);
  return &member;
}

void ConsumerHeartbeats::Accept(const Call& call, ConsumerGroup& group, const ConsumerMember& member,
                                const OwnedPartitions* assignment) {
  membership_.RenewSession(group, member);
  kafka::ConsumerGroupHeartbeatResponse response;
  response.member_id = Own(member.id);
  response.member_epoch = member.current.epoch;
  response.heartbeat_interval_ms = NextHeartbeatIntervalMs(
      group, member, core_.now.monotonic, membership_.SettingsOf(group).heartbeat_interval_ms);
  member.session.heartbeat_due = core_.now.monotonic + absl::Milliseconds(response.heartbeat_interval_ms);
  if (assignment != nullptr) {
    response.assignment = ToResponseAssignment(*assignment);
    growth_.OnAssignment(call, group);
  } else if (!group.HasUncommittedChanges() && core_.FindCommittedGroup(group.id()) == &group) {
    // The response does not depend on the writes of other groups or on offset commits.
    return core_.Respond(call.id, std::move(response));
  }
  core_.RespondWhenCommitted(call.id, std::move(response));
}

void ConsumerHeartbeats::Leave(const Call& call, const Request& request, ConsumerGroup& group,
                               const ConsumerMember& member) {
  kafka::ConsumerGroupHeartbeatResponse response;
  response.member_id = Own(member.id);
  response.member_epoch = request.member_epoch;
  if (request.member_epoch == kLeaveEpoch) {
    membership_.Remove(group, {&member}, "it has left");
    return core_.RespondWhenCommitted(call.id, std::move(response));
  }
  // The member keeps its partitions for its successor until its session ends. The successor starts at the epoch 0,
  // and must be able to commit their offsets.
  DOHLE_CHECK(request.member_epoch == kStaticLeaveEpoch && member.metadata.instance_id);
  CurrentAssignment away = member.current;
  away.epoch = kStaticLeaveEpoch;
  away.revoking.clear();
  if (away.state == ReconciliationState::kUnrevokedPartitions) away.state = ReconciliationState::kStable;
  for (OwnedPartition& owned : away.assigned) owned.epoch = kJoinEpoch;
  ConsumerGroupWriter writer(core_, group);
  if (away != member.current) writer.SetCurrent(member, std::move(away));
  writer.Append();
  membership_.CancelRebalanceTimer(member);
  core_.RespondWhenCommitted(call.id, std::move(response));
}

const ConsumerMember* ConsumerHeartbeats::Refuse(const Call& call, const ConsumerError& error) {
  core_.Respond(call.id, ConsumerHeartbeatError(error));
  return nullptr;
}

}  // namespace dohle::coordinator
