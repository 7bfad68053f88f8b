// Implements the transitions between generations, Heartbeat, LeaveGroup and the timeouts.
#include "broker/coordinator/membership.h"

#include <algorithm>
#include <utility>

#include "lib/base/check.h"
#include "lib/env/limited_log.h"

namespace dohle::coordinator {
namespace {

using kafka::ErrorCode;

// The minimum time between two checks of a group in which no member has rejoined. Clients choose their own
// rebalance timeouts, and a timeout of 0 ms would otherwise cause a busy loop.
constexpr int32_t kMinRejoinWaitMs = 100;

}  // namespace

std::optional<std::string_view> Membership::View(const std::optional<kafka::Text>& text) {
  if (!text) return std::nullopt;
  return text->view();
}

void Membership::RebalanceOrCompleteJoin(Group& group, std::string_view reason) {
  if (group.CanRebalance()) {
    PrepareRebalance(group, reason);
  } else {
    MaybeCompleteJoin(group);
  }
}

void Membership::PrepareRebalance(Group& group, std::string_view reason) {
  if (group.Is(GroupState::kCompletingRebalance)) FailSyncs(group, ErrorCode::kRebalanceInProgress);
  group.pending_syncs().clear();
  core_.timers.Cancel(std::exchange(group.sync_timer, kNoTimer));
  const bool is_initial = group.Is(GroupState::kEmpty);
  group.TransitionTo(GroupState::kPreparingRebalance, core_.now.wall_ms);
  log::LimitedInfo(kModule, "Preparing to rebalance group {} in generation {}: {}", group.id(),
                   group.generation(), reason);
  if (is_initial) {
    // More members are likely to join an empty group soon. Without a delay, each would cause a rebalance.
    const int32_t delay_ms = core_.config.group_initial_rebalance_delay_ms;
    Timer timer{TimerKind::kInitialRebalance, group.id(), ""};
    timer.delay_ms = delay_ms;
    timer.remaining_ms = std::max(group.RebalanceTimeoutMs() - delay_ms, 0);
    ArmJoin(group, std::move(timer), delay_ms);
  } else if (group.HasAllMembersJoined()) {
    CompleteJoin(group);
  } else {
    ArmJoin(group, {TimerKind::kJoin, group.id(), ""}, group.RebalanceTimeoutMs());
  }
}

void Membership::MaybeCompleteJoin(Group& group) {
  if (!group.Is(GroupState::kPreparingRebalance) || group.previous_state() == GroupState::kEmpty) return;
  if (group.HasAllMembersJoined()) CompleteJoin(group);
}

void Membership::ExtendOrCompleteInitialJoin(Group& group, const Timer& timer) {
  if (!group.new_member_added || timer.remaining_ms == 0) {
    CompleteJoin(group);
    return;
  }
  group.new_member_added = false;
  Timer extended{TimerKind::kInitialRebalance, group.id(), ""};
  extended.delay_ms = std::min(core_.config.group_initial_rebalance_delay_ms, timer.remaining_ms);
  extended.remaining_ms = std::max(timer.remaining_ms - timer.delay_ms, 0);
  ArmJoin(group, extended, extended.delay_ms);
}

void Membership::CompleteJoin(Group& group) {
  core_.timers.Cancel(std::exchange(group.join_timer, kNoTimer));
  std::vector<std::string> absent;
  for (const Member& member : group.members()) {
    if (!member.awaiting_join && !member.instance_id) absent.push_back(member.id);
  }
  for (const std::string& id : absent) {
    log::LimitedInfo(kModule, "Removing member {1} from group {0} because it did not rejoin in time.",
                     group.id(), id);
    Remove(group, id);
  }
  if (!group.ElectJoinedLeader() && !group.members().empty()) {
    // Only static members remain, and none has rejoined. They may rejoin until their sessions expire.
    ArmJoin(group, {TimerKind::kJoin, group.id(), ""},
            std::max(group.RebalanceTimeoutMs(), kMinRejoinWaitMs));
    return;
  }
  group.StartNextGeneration(core_.now.wall_ms);
  if (group.Is(GroupState::kEmpty)) {
    log::LimitedInfo(kModule, "Group {} is empty in generation {}.", group.id(), group.generation());
    // If this write fails, the next coordinator loads the previous generation, whose members then expire.
    std::vector<Record> records;
    records.push_back(GroupRecord(group, {}));
    core_.AppendRecords(std::move(records));
    return;
  }
  StartGeneration(group);
}

void Membership::StartGeneration(Group& group) {
  log::LimitedInfo(kModule, "Group {} has started generation {} with {} members.", group.id(),
                   group.generation(), group.members().size());
  for (Member& member : group.members()) {
    if (const auto waiting = group.TakeAwaitingJoin(member)) {
      core_.Respond(*waiting, CurrentGeneration(group, member, group.IsLeader(member.id)));
    }
    RenewSession(group, member);
    member.is_new = false;
    group.pending_syncs().insert(member.id);
  }
  core_.timers.Cancel(group.sync_timer);
  Timer timer{TimerKind::kSync, group.id(), ""};
  timer.generation = group.generation();
  group.sync_timer = core_.timers.Schedule(In(group.RebalanceTimeoutMs()), std::move(timer));
}

void Membership::Heartbeat(const Call& call, const kafka::HeartbeatRequest& request) {
  kafka::HeartbeatResponse response;
  Group* group = core_.FindClassicGroup(request.group_id);
  ErrorCode error = group == nullptr
                        ? ErrorCode::kUnknownMemberId
                        : group->ValidateMember(request.member_id, View(request.group_instance_id));
  if (error == ErrorCode::kNone && request.generation_id != group->generation()) {
    error = ErrorCode::kIllegalGeneration;
  }
  if (error != ErrorCode::kNone) {
    response.error_code = Code(error);
    core_.Respond(call.id, response);
    return;
  }
  if (group->Is(GroupState::kEmpty)) {
    response.error_code = Code(ErrorCode::kUnknownMemberId);
  } else {
    RenewSession(*group, *group->FindMember(request.member_id));
    if (group->Is(GroupState::kPreparingRebalance)) {
      response.error_code = Code(ErrorCode::kRebalanceInProgress);
    }
  }
  core_.RespondWhenCommitted(call.id, response);
}

void Membership::Leave(const Call& call, const kafka::LeaveGroupRequest& request) {
  kafka::LeaveGroupResponse response;
  Group* group = core_.FindClassicGroup(request.group_id);
  size_t left_count = 0;
  for (const auto& identity : request.members) {
    auto& result = response.members.emplace_back();
    result.member_id = Own(identity.member_id);
    result.group_instance_id.reset();
    if (identity.group_instance_id) result.group_instance_id = Own(*identity.group_instance_id);
    const ErrorCode error = group == nullptr ? ErrorCode::kUnknownMemberId : LeaveOne(*group, identity);
    result.error_code = Code(error);
    if (error == ErrorCode::kNone) ++left_count;
  }
  if (group == nullptr) {
    core_.Respond(call.id, std::move(response));
    return;
  }
  if (left_count > 0) {
    if (group->Is(GroupState::kStable) || group->Is(GroupState::kCompletingRebalance)) {
      PrepareRebalance(*group, fmt::format("{} members have left", left_count));
    } else {
      MaybeCompleteJoin(*group);
    }
  }
  core_.RespondWhenCommitted(call.id, std::move(response));
}

ErrorCode Membership::LeaveOne(Group& group, const kafka::LeaveGroupRequest::MemberIdentity& identity) {
  if (identity.member_id.empty()) {
    // An administrator removes a static member by its instance ID.
    const std::string* id =
        identity.group_instance_id ? group.StaticMemberId(*identity.group_instance_id) : nullptr;
    if (id == nullptr) return ErrorCode::kUnknownMemberId;
    Remove(group, std::string(*id));
    return ErrorCode::kNone;
  }
  if (!group.pending_joins().contains(identity.member_id.view())) {
    const ErrorCode error = group.ValidateMember(identity.member_id, View(identity.group_instance_id));
    if (error != ErrorCode::kNone) return error;
  }
  log::LimitedInfo(kModule, "Member {1} is leaving group {0}. Client reason: {2}", group.id(),
                   identity.member_id.view(), identity.reason ? identity.reason->view() : "not provided");
  Remove(group, identity.member_id);
  return ErrorCode::kNone;
}

void Membership::Remove(Group& group, std::string_view member_id) {
  if (const auto pending = group.pending_joins().find(member_id); pending != group.pending_joins().end()) {
    core_.timers.Cancel(pending->second);
  }
  const std::optional<Member> removed = group.RemoveMember(member_id);
  if (!removed) return;
  core_.timers.Cancel(removed->heartbeat_timer);
  // UNKNOWN_MEMBER_ID makes a live client join again as a new member.
  if (removed->awaiting_join)
    core_.Respond(*removed->awaiting_join, JoinError("", ErrorCode::kUnknownMemberId));
  if (removed->awaiting_sync) core_.Respond(*removed->awaiting_sync, SyncError(ErrorCode::kUnknownMemberId));
}

void Membership::OnTimer(const TimerQueue::Due& due) {
  Group* group = core_.FindClassicGroup(due.timer.group);
  if (group == nullptr) return;
  switch (due.timer.kind) {
    case TimerKind::kHeartbeat:
      ExpireMember(*group, due);
      return;
    case TimerKind::kInitialRebalance:
    case TimerKind::kJoin:
      if (group->join_timer != due.id) return;
      group->join_timer = kNoTimer;
      if (!group->Is(GroupState::kPreparingRebalance)) return;
      if (due.timer.kind == TimerKind::kJoin) {
        CompleteJoin(*group);
      } else {
        ExtendOrCompleteInitialJoin(*group, due.timer);
      }
      return;
    case TimerKind::kSync:
      if (group->sync_timer != due.id) return;
      group->sync_timer = kNoTimer;
      ExpirePendingSyncs(*group, due.timer.generation);
      return;
    case TimerKind::kExpiry:
      return;
  }
}

void Membership::ExpireMember(Group& group, const TimerQueue::Due& due) {
  const std::string& id = due.timer.member;
  if (const auto pending = group.pending_joins().find(id);
      pending != group.pending_joins().end() && pending->second == due.id) {
    Remove(group, id);
    if (group.Is(GroupState::kPreparingRebalance) && group.HasAllMembersJoined()) CompleteJoin(group);
    return;
  }
  Member* member = group.FindMember(id);
  if (member == nullptr || member->heartbeat_timer != due.id) return;
  member->heartbeat_timer = kNoTimer;
  if (!member->HasSatisfiedHeartbeat()) RemoveExpiredMember(group, id);
}

void Membership::RemoveExpiredMember(Group& group, std::string_view member_id) {
  log::LimitedInfo(kModule, "Removing member {1} from group {0} because its session has timed out.",
                   group.id(), member_id);
  Remove(group, member_id);
  if (group.Is(GroupState::kStable) || group.Is(GroupState::kCompletingRebalance)) {
    PrepareRebalance(group, fmt::format("the session of member {} has timed out", member_id));
  } else if (group.Is(GroupState::kPreparingRebalance) && group.HasAllMembersJoined()) {
    CompleteJoin(group);
  }
}

void Membership::OnLoaded() {
  std::vector<Group*> oversized;
  for (const std::string& id : core_.GroupIds()) {
    Group* group = core_.FindClassicGroup(id);
    if (group == nullptr) continue;
    for (Member& member : group->members()) RenewSession(*group, member);
    if (group->members().size() > static_cast<size_t>(core_.config.group_max_size))
      oversized.push_back(group);
  }
  for (Group* group : oversized)
    PrepareRebalance(*group, "the group has more members than group.max.size allows");
}

void Membership::ArmHeartbeat(Group& group, Member& member, int32_t timeout_ms) {
  if (member.heartbeat_timer == kNoTimer) {
    member.heartbeat_timer =
        core_.timers.Schedule(In(timeout_ms), {TimerKind::kHeartbeat, group.id(), member.id});
  } else {
    core_.timers.Move(member.heartbeat_timer, In(timeout_ms));
  }
}

void Membership::ArmJoin(Group& group, Timer timer, int32_t timeout_ms) {
  core_.timers.Cancel(group.join_timer);
  group.join_timer = core_.timers.Schedule(In(timeout_ms), std::move(timer));
}

env::MonotonicTime Membership::In(int32_t delay_ms) const {
  return core_.now.monotonic + absl::Milliseconds(delay_ms);
}

// Returns `prefix`, a dash and a random UUID in the format of java.util.UUID.
std::string Membership::NewMemberId(std::string_view prefix) {
  const Uuid id = core_.random.NextUuid();
  std::string text(prefix);
  for (size_t i = 0; i < id.bytes().size(); ++i) {
    if (i == 0 || i == 4 || i == 6 || i == 8 || i == 10) text.push_back('-');
    text.append(fmt::format("{:02x}", id.bytes()[i]));
  }
  return text;
}

}  // namespace dohle::coordinator
