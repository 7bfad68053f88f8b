#include "broker/coordinator/classic/classic_membership.h"

#include <algorithm>

#include "lib/env/limited_log.h"

namespace dohle::coordinator {
namespace {

// The minimum time between two checks of a group in which no member has rejoined. Clients choose their own
// rebalance timeouts, and a timeout of 0 ms would otherwise cause a busy loop.
constexpr int32_t kMinRejoinWaitMs = 100;

}  // namespace

kafka::JoinGroupResponse CurrentGeneration(const Group& group, const Member& member, bool with_members) {
  kafka::JoinGroupResponse response;
  response.generation_id = group.generation();
  response.protocol_type = OwnOptional(group.protocol_type());
  response.protocol_name = OwnOptional(group.protocol_name());
  response.leader = Own(group.leader() ? std::string_view(*group.leader()) : "");
  response.member_id = Own(member.id);
  if (!with_members) return response;
  response.members.reserve(group.members().size());
  for (const Member& other : group.members()) {
    auto& listed = response.members.emplace_back();
    listed.member_id = Own(other.id);
    listed.group_instance_id = OwnOptional(other.instance_id);
    const std::string* metadata = group.protocol_name() ? other.MetadataFor(*group.protocol_name()) : nullptr;
    if (metadata != nullptr) listed.metadata = Own(*metadata);
  }
  return response;
}

void ClassicMembership::Rebalance(Group& group, std::string_view reason) {
  if (!group.Is(GroupState::kPreparingRebalance)) return PrepareRebalance(group, reason);
  // The first rebalance of an empty group always waits for its initial delay.
  if (group.previous_state() != GroupState::kEmpty && group.HasAllMembersJoined()) CompleteJoin(group);
}

void ClassicMembership::PrepareRebalance(Group& group, std::string_view reason) {
  if (group.Is(GroupState::kCompletingRebalance)) FailSyncs(group, ErrorCode::kRebalanceInProgress);
  group.pending_syncs().clear();
  core_.timers.Cancel(std::exchange(group.sync_timer, kNoTimer));
  const bool is_initial = group.Is(GroupState::kEmpty);
  if (!group.Is(GroupState::kCompletingRebalance)) group.rebalancing_since = core_.now.monotonic;
  group.TransitionTo(GroupState::kPreparingRebalance, core_.now.wall_ms);
  log::LimitedInfo("coordinator", "Preparing to rebalance group {} in generation {}: {}", group.id(),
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

void ClassicMembership::ExtendOrCompleteInitialJoin(Group& group, const Timer& timer) {
  DOHLE_CHECK(timer.kind == TimerKind::kInitialRebalance && group.previous_state() == GroupState::kEmpty);
  if (!group.new_member_added || timer.remaining_ms == 0) return CompleteJoin(group);
  group.new_member_added = false;
  Timer extended{TimerKind::kInitialRebalance, group.id(), ""};
  extended.delay_ms = std::min(core_.config.group_initial_rebalance_delay_ms, timer.remaining_ms);
  extended.remaining_ms = std::max(timer.remaining_ms - timer.delay_ms, 0);
  ArmJoin(group, extended, extended.delay_ms);
}

void ClassicMembership::CompleteJoin(Group& group) {
  DOHLE_CHECK(group.Is(GroupState::kPreparingRebalance));
  core_.timers.Cancel(std::exchange(group.join_timer, kNoTimer));
  std::vector<std::string> absent;
  for (const Member& member : group.members()) {
    if (!member.awaiting_join && !member.instance_id) absent.push_back(member.id);
  }
  for (const std::string& id : absent) {
    log::LimitedInfo("coordinator", "Removing member {1} from group {0} because it did not rejoin in time.",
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
    log::LimitedInfo("coordinator", "Group {} is empty in generation {}.", group.id(), group.generation());
    // If this write fails, the next coordinator loads the previous generation, whose members then expire.
    core_.AppendRecords({GroupRecord(group, {})});
    return;
  }
  StartGeneration(group);
}

void ClassicMembership::StartGeneration(Group& group) {
  DOHLE_CHECK(group.leader() && group.FindMember(*group.leader()) != nullptr);
  DOHLE_CHECK(group.join_timer == kNoTimer && group.sync_timer == kNoTimer);
  log::LimitedInfo("coordinator", "Group {} has started generation {} with {} members.", group.id(),
                   group.generation(), group.members().size());
  for (Member& member : group.members()) {
    DOHLE_CHECK(!member.awaiting_sync);  // PrepareRebalance() has failed the previous generation's requests.
    if (const auto waiting = group.TakeAwaitingJoin(member)) {
      core_.Respond(*waiting, CurrentGeneration(group, member, group.IsLeader(member.id)));
    }
    RenewSession(group, member);
    member.is_new = false;
    group.pending_syncs().insert(member.id);
  }
  DOHLE_CHECK(group.awaiting_join_count() == 0);
  DOHLE_CHECK(group.pending_syncs().size() == group.members().size());
  Timer timer{TimerKind::kSync, group.id(), ""};
  timer.generation = group.generation();
  group.sync_timer = core_.timers.Schedule(DeadlineAfter(group.RebalanceTimeoutMs()), std::move(timer));
}

void ClassicMembership::Heartbeat(const Call& call, const kafka::HeartbeatRequest& request) {
  kafka::HeartbeatResponse response;
  Group* group = core_.FindClassicGroup(request.group_id);
  ErrorCode error = group == nullptr
                        ? ErrorCode::kUnknownMemberId
                        : group->ValidateMember(request.member_id, View(request.group_instance_id));
  if (error == ErrorCode::kNone && request.generation_id != group->generation()) {
    error = ErrorCode::kIllegalGeneration;
  }
  response.error_code = Code(error);
  if (error != ErrorCode::kNone) return core_.Respond(call.id, response);
  DOHLE_CHECK(!group->Is(GroupState::kEmpty));
  RenewSession(*group, *group->FindMember(request.member_id));
  if (group->Is(GroupState::kPreparingRebalance)) response.error_code = Code(ErrorCode::kRebalanceInProgress);
  core_.RespondWhenCommitted(call.id, response);
}

ErrorCode ClassicMembership::AcceptCommit(Group& group, const kafka::OffsetCommitRequest& request) {
  const int32_t generation = request.generation_id_or_member_epoch;
  if (generation < 0 && group.Is(GroupState::kEmpty)) return ErrorCode::kNone;
  if (generation < 0 && request.member_id.empty() && !request.group_instance_id)
    return ErrorCode::kUnknownMemberId;
  const ErrorCode error = group.ValidateMember(request.member_id, View(request.group_instance_id));
  if (error != ErrorCode::kNone) return error;
  if (generation != group.generation()) return ErrorCode::kIllegalGeneration;
  if (group.Is(GroupState::kCompletingRebalance)) return ErrorCode::kRebalanceInProgress;
  DOHLE_CHECK(!group.Is(GroupState::kEmpty));
  RenewSession(group, *group.FindMember(request.member_id));
  return ErrorCode::kNone;
}

ErrorCode ClassicMembership::AcceptTransactionalCommit(Group& group,
                                                       const kafka::OffsetCommitRequest& request) {
  const int32_t generation = request.generation_id_or_member_epoch;
  const bool anonymous = request.member_id.empty() && !request.group_instance_id;
  if (generation < 0 && (anonymous || group.Is(GroupState::kEmpty))) return ErrorCode::kNone;
  const ErrorCode error = group.ValidateMember(request.member_id, View(request.group_instance_id));
  if (error != ErrorCode::kNone) return error;
  return generation == group.generation() ? ErrorCode::kNone : ErrorCode::kIllegalGeneration;
}

void ClassicMembership::Leave(const Call& call, const kafka::LeaveGroupRequest& request) {
  kafka::LeaveGroupResponse response;
  Group* group = core_.FindClassicGroup(request.group_id);
  size_t left_count = 0;
  for (const auto& identity : request.members) {
    const ErrorCode error = group == nullptr ? ErrorCode::kUnknownMemberId : LeaveOne(*group, identity);
    response.members.push_back(LeaveResult(identity.member_id, View(identity.group_instance_id), error));
    if (error == ErrorCode::kNone) ++left_count;
  }
  if (group == nullptr) return core_.Respond(call.id, std::move(response));
  // An empty group can only have lost pending members.
  if (left_count > 0 && !group->Is(GroupState::kEmpty))
    Rebalance(*group, fmt::format("{} members have left", left_count));
  core_.RespondWhenCommitted(call.id, std::move(response));
}

ErrorCode ClassicMembership::LeaveOne(Group& group,
                                      const kafka::LeaveGroupRequest::MemberIdentity& identity) {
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
  log::LimitedInfo("coordinator", "Member {1} is leaving group {0}. Client reason: {2}", group.id(),
                   identity.member_id.view(), identity.reason ? identity.reason->view() : "not provided");
  Remove(group, identity.member_id);
  return ErrorCode::kNone;
}

void ClassicMembership::AddPendingMember(Group& group, std::string member_id, int32_t timeout_ms) {
  const TimerId timer =
      core_.timers.Schedule(DeadlineAfter(timeout_ms), {TimerKind::kHeartbeat, group.id(), member_id});
  group.AddPendingMember(std::move(member_id), timer);
}

void ClassicMembership::Remove(Group& group, std::string_view member_id) {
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

void ClassicMembership::OnTimer(Group& group, const TimerQueue::Due& due) {
  if (due.timer.kind == TimerKind::kHeartbeat) return ExpireMember(group, due);
  // The timers of a deleted group are not cancelled, so they can fire for a new group with the same ID.
  if (due.id == group.sync_timer) {
    DOHLE_CHECK(due.timer.generation == group.generation());
    group.sync_timer = kNoTimer;
    ExpirePendingSyncs(group);
  } else if (due.id == group.join_timer) {
    group.join_timer = kNoTimer;
    due.timer.kind == TimerKind::kJoin ? CompleteJoin(group) : ExtendOrCompleteInitialJoin(group, due.timer);
  }
}

void ClassicMembership::ExpireMember(Group& group, const TimerQueue::Due& due) {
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
  if (member->HasSatisfiedHeartbeat()) return;
  log::LimitedInfo("coordinator", "Removing member {1} from group {0} because its session has timed out.",
                   group.id(), id);
  Remove(group, id);
  if (!group.Is(GroupState::kPreparingRebalance)) {
    PrepareRebalance(group, fmt::format("the session of member {} has timed out", id));
  } else if (group.HasAllMembersJoined()) {
    CompleteJoin(group);
  }
}

void ClassicMembership::FailSyncs(Group& group, ErrorCode error) {
  DOHLE_CHECK(group.Is(GroupState::kCompletingRebalance) && error != ErrorCode::kNone);
  for (Member& member : group.members()) {
    group.SetAssignment(member, "");
    const auto waiting = std::exchange(member.awaiting_sync, std::nullopt);
    if (!waiting) continue;
    core_.Respond(*waiting, SyncError(error));
    RenewSession(group, member);
  }
}

void ClassicMembership::MarkSynced(Group& group, std::string_view member_id) {
  DOHLE_CHECK(group.Is(GroupState::kCompletingRebalance) || group.Is(GroupState::kStable));
  group.pending_syncs().erase(member_id);
  if (group.pending_syncs().empty()) core_.timers.Cancel(std::exchange(group.sync_timer, kNoTimer));
}

void ClassicMembership::ExpirePendingSyncs(Group& group) {
  DOHLE_CHECK(group.Is(GroupState::kCompletingRebalance) || group.Is(GroupState::kStable));
  if (group.pending_syncs().empty()) return;
  const std::vector<std::string> late(group.pending_syncs().begin(), group.pending_syncs().end());
  for (const std::string& id : late) Remove(group, id);
  PrepareRebalance(group, fmt::format("{} members did not send a SyncGroup request in time", late.size()));
}

void ClassicMembership::OnLoaded() {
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

void ClassicMembership::OnRestored(Group& group) {
  while (!group.pending_joins().empty())
    Remove(group, std::string(group.pending_joins_by_age().begin()->second));
  for (Member& member : group.members()) {
    core_.timers.Cancel(std::exchange(member.heartbeat_timer, kNoTimer));
    RenewSession(group, member);
  }
  group.pending_syncs().clear();
  core_.timers.Cancel(std::exchange(group.sync_timer, kNoTimer));
  core_.timers.Cancel(std::exchange(group.join_timer, kNoTimer));
  if (group.Is(GroupState::kCompletingRebalance)) {
    PrepareRebalance(group, "the conversion to a consumer group could not be stored");
  } else if (group.Is(GroupState::kPreparingRebalance)) {
    // The first rebalance does not end when all members have joined, but only with its timer.
    const bool is_initial = group.previous_state() == GroupState::kEmpty;
    ArmJoin(group, {TimerKind::kJoin, group.id(), ""},
            is_initial ? core_.config.group_initial_rebalance_delay_ms : group.RebalanceTimeoutMs());
  }
}

void ClassicMembership::RenewSession(Group& group, Member& member, int32_t timeout_ms) {
  if (member.heartbeat_timer == kNoTimer) {
    member.heartbeat_timer =
        core_.timers.Schedule(DeadlineAfter(timeout_ms), {TimerKind::kHeartbeat, group.id(), member.id});
  } else {
    core_.timers.Move(member.heartbeat_timer, DeadlineAfter(timeout_ms));
  }
}

void ClassicMembership::ArmJoin(Group& group, Timer timer, int32_t timeout_ms) {
  DOHLE_CHECK(group.Is(GroupState::kPreparingRebalance) && group.join_timer == kNoTimer);
  group.join_timer = core_.timers.Schedule(DeadlineAfter(timeout_ms), std::move(timer));
}

env::MonotonicTime ClassicMembership::DeadlineAfter(int32_t delay_ms) const {
  return core_.now.monotonic + absl::Milliseconds(delay_ms);
}

}  // namespace dohle::coordinator
