// Implements SyncGroup: it stores the leader's assignment and then sends each member its part.
#include <algorithm>
#include <utility>

#include "broker/coordinator/membership.h"
#include "lib/base/log.h"

namespace dohle::coordinator {
namespace {

using kafka::ErrorCode;

bool Differs(const std::optional<kafka::Text>& asked, const std::optional<std::string>& of_group) {
  return asked && of_group && asked->view() != *of_group;
}

}  // namespace

void Membership::Sync(const Call& call, const kafka::SyncGroupRequest& request) {
  Group* group = core_.FindClassicGroup(request.group_id);
  if (group == nullptr || group->Is(GroupState::kEmpty)) {
    core_.Respond(call.id, SyncError(ErrorCode::kUnknownMemberId));
    return;
  }
  const ErrorCode error = ValidateSync(*group, request);
  if (error != ErrorCode::kNone) {
    core_.Respond(call.id, SyncError(error));
    return;
  }
  Member& member = *group->FindMember(request.member_id);
  switch (group->state()) {
    case GroupState::kPreparingRebalance:
      core_.Respond(call.id, SyncError(ErrorCode::kRebalanceInProgress));
      return;
    case GroupState::kCompletingRebalance:
      SyncWhileCompleting(*group, member, call, request);
      return;
    case GroupState::kStable: {
      RemovePendingSync(*group, member.id);
      kafka::SyncGroupResponse response;
      response.protocol_type = OwnOptional(group->protocol_type());
      response.protocol_name = OwnOptional(group->protocol_name());
      response.assignment = Own(member.assignment);
      core_.Respond(call.id, std::move(response));
      return;
    }
    case GroupState::kEmpty:
    case GroupState::kDead:
      core_.Respond(call.id, SyncError(ErrorCode::kCoordinatorNotAvailable));
      return;
  }
}

ErrorCode Membership::ValidateSync(const Group& group, const kafka::SyncGroupRequest& request) const {
  std::optional<std::string_view> instance_id;
  if (request.group_instance_id) instance_id = request.group_instance_id->view();
  const ErrorCode error = group.ValidateMember(request.member_id, instance_id);
  if (error != ErrorCode::kNone) return error;
  if (request.generation_id != group.generation()) return ErrorCode::kIllegalGeneration;
  if (Differs(request.protocol_type, group.protocol_type()) ||
      Differs(request.protocol_name, group.protocol_name())) {
    return ErrorCode::kInconsistentGroupProtocol;
  }
  return ErrorCode::kNone;
}

void Membership::SyncWhileCompleting(Group& group, Member& member, const Call& call,
                                     const kafka::SyncGroupRequest& request) {
  if (member.awaiting_sync) {
    // The client has abandoned its earlier request.
    core_.Respond(*member.awaiting_sync, SyncError(ErrorCode::kRebalanceInProgress));
  }
  member.awaiting_sync = call.id;
  RemovePendingSync(group, member.id);
  if (group.IsLeader(member.id)) StoreAssignment(group, call, request);
}

void Membership::StoreAssignment(Group& group, const Call& call, const kafka::SyncGroupRequest& request) {
  // The last entry for a member counts, and entries for unknown members are ignored.
  StringMap<std::string_view> requested;
  for (const auto& assigned : request.assignments) {
    if (const Member* member = group.FindMember(assigned.member_id))
      requested[member->id] = assigned.assignment.view();
  }
  size_t old_bytes = 0;
  size_t new_bytes = 0;
  for (const Member& member : group.members()) old_bytes += member.assignment.size();
  for (const auto& [id, assignment] : requested) new_bytes += assignment.size();
  const GroupGrowth growth{.address = call.client_host,
                           .member_bytes = new_bytes - std::min(new_bytes, old_bytes)};
  if (const Admission admission = core_.admission.Reserve(group, growth); admission != Admission::kAdmitted) {
    core_.admission.ReportRefusal(admission, group.id(), call.client_host, core_.now.monotonic);
    // UNKNOWN_SERVER_ERROR is Apache Kafka's error for an assignment that is too large to be stored.
    FailSyncs(group, admission == Admission::kGroupFull ? ErrorCode::kUnknownServerError
                                                        : ErrorCode::kCoordinatorNotAvailable);
    PrepareRebalance(group, "the assignment exceeds a memory limit");
    return;
  }
  StringMap<std::string> assignments;
  for (const auto& [id, assignment] : requested) assignments.emplace(id, std::string(assignment));
  std::vector<Record> records;
  records.push_back(GroupRecord(group, assignments));
  core_.AppendRecords(std::move(records), [this, group_id = group.id(), generation = group.generation(),
                                           assignments = std::move(assignments)](ErrorCode error) {
    Group* stored = core_.FindClassicGroup(group_id);
    // Another member may have joined in the meantime and started a new rebalance.
    if (stored == nullptr || !stored->Is(GroupState::kCompletingRebalance) ||
        stored->generation() != generation) {
      return;
    }
    if (error != ErrorCode::kNone) {
      FailSyncs(*stored, ToGroupError(error));
      PrepareRebalance(*stored, "the assignment could not be stored");
    } else {
      PropagateAssignment(*stored, assignments);
      stored->TransitionTo(GroupState::kStable, core_.now.wall_ms);
    }
    core_.admission.Settle(*stored);
  });
}

void Membership::FailSyncs(Group& group, ErrorCode error) {
  for (Member& member : group.members()) {
    group.SetAssignment(member, "");
    const auto waiting = std::exchange(member.awaiting_sync, std::nullopt);
    if (!waiting) continue;
    core_.Respond(*waiting, SyncError(error));
    RenewSession(group, member);
  }
}

void Membership::PropagateAssignment(Group& group, const StringMap<std::string>& assignments) {
  for (Member& member : group.members()) {
    const auto assigned = assignments.find(member.id);
    group.SetAssignment(member, assigned == assignments.end() ? std::string_view() : assigned->second);
    const auto waiting = std::exchange(member.awaiting_sync, std::nullopt);
    if (!waiting) continue;
    kafka::SyncGroupResponse response;
    response.protocol_type = OwnOptional(group.protocol_type());
    response.protocol_name = OwnOptional(group.protocol_name());
    response.assignment = Own(member.assignment);
    core_.Respond(*waiting, std::move(response));
    // If the session timer fired while the member was waiting, it was ignored and has not been restarted.
    RenewSession(group, member);
  }
}

void Membership::RemovePendingSync(Group& group, std::string_view member_id) {
  if (const auto pending = group.pending_syncs().find(member_id); pending != group.pending_syncs().end()) {
    group.pending_syncs().erase(pending);
  }
  if (group.pending_syncs().empty()) core_.timers.Cancel(std::exchange(group.sync_timer, kNoTimer));
}

void Membership::ExpirePendingSyncs(Group& group, int32_t generation) {
  if (group.generation() != generation || group.pending_syncs().empty()) return;
  if (!group.Is(GroupState::kCompletingRebalance) && !group.Is(GroupState::kStable)) return;
  const std::vector<std::string> late(group.pending_syncs().begin(), group.pending_syncs().end());
  for (const std::string& id : late) Remove(group, id);
  PrepareRebalance(group, fmt::format("{} members did not send a SyncGroup request in time", late.size()));
}

}  // namespace dohle::coordinator
