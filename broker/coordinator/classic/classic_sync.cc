#include "broker/coordinator/classic/classic_sync.h"

#include <algorithm>

namespace dohle::coordinator {
namespace {

bool Differs(const std::optional<kafka::Text>& requested, const std::optional<std::string>& of_group) {
  return requested && of_group && requested->view() != *of_group;
}

ErrorCode ValidateSync(const ClassicGroup* group, const kafka::SyncGroupRequest& request) {
  if (group == nullptr || group->Is(GroupState::kEmpty)) return ErrorCode::kUnknownMemberId;
  const ErrorCode error = group->ValidateMember(request.member_id, View(request.group_instance_id));
  if (error != ErrorCode::kNone) return error;
  if (request.generation_id != group->generation()) return ErrorCode::kIllegalGeneration;
  if (Differs(request.protocol_type, group->protocol_type()) ||
      Differs(request.protocol_name, group->protocol_name())) {
    return ErrorCode::kInconsistentGroupProtocol;
  }
  return group->Is(GroupState::kPreparingRebalance) ? ErrorCode::kRebalanceInProgress : ErrorCode::kNone;
}

kafka::SyncGroupResponse AssignmentOf(const ClassicGroup& group, const Member& member) {
  kafka::SyncGroupResponse response;
  response.protocol_type = OwnOptional(group.protocol_type());
  response.protocol_name = OwnOptional(group.protocol_name());
  response.assignment = Own(member.assignment);
  return response;
}

}  // namespace

void ClassicSync::Sync(const Call& call, const kafka::SyncGroupRequest& request) {
  ClassicGroup* group = core_.Find<ClassicGroup>(request.group_id);
  if (const ErrorCode error = ValidateSync(group, request); error != ErrorCode::kNone)
    return core_.Respond(call.id, SyncError(error));
  Member& member = *group->FindMember(request.member_id);
  membership_.MarkSynced(*group, member.id);
  if (group->Is(GroupState::kStable)) return core_.Respond(call.id, AssignmentOf(*group, member));
  DOHLE_CHECK(group->Is(GroupState::kCompletingRebalance));
  if (const auto earlier = std::exchange(member.awaiting_sync, call.id)) {
    // The client has abandoned its earlier request.
    core_.Respond(*earlier, SyncError(ErrorCode::kRebalanceInProgress));
  }
  if (group->IsLeader(member.id)) StoreAssignment(*group, call, request);
}

void ClassicSync::StoreAssignment(ClassicGroup& group, const Call& call,
                                  const kafka::SyncGroupRequest& request) {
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
  // UNKNOWN_SERVER_ERROR is Apache Kafka's error for an assignment that is too large to be stored.
  const GroupGrowth growth{.address = call.client_host,
                           .member_bytes = new_bytes - std::min(new_bytes, old_bytes),
                           .group_full_error = ErrorCode::kUnknownServerError};
  if (const ErrorCode error = core_.Reserve(group, growth); error != ErrorCode::kNone) {
    membership_.FailSyncs(group, error);
    membership_.Rebalance(group, "the assignment exceeds a memory limit");
    return;
  }
  StringMap<std::string> assignments;
  for (const auto& [id, assignment] : requested) assignments.emplace(id, std::string(assignment));
  std::vector<Record> records;
  records.push_back(GroupRecord(group, assignments));
  core_.AppendRecords(std::move(records), [this, group_id = group.id(), generation = group.generation(),
                                           assignments = std::move(assignments)](ErrorCode error) {
    ClassicGroup* stored = core_.Find<ClassicGroup>(group_id);
    // Another member may have joined in the meantime and started a new rebalance.
    if (stored == nullptr || !stored->Is(GroupState::kCompletingRebalance) ||
        stored->generation() != generation) {
      return;
    }
    if (error != ErrorCode::kNone) {
      membership_.FailSyncs(*stored, ToGroupError(error));
      membership_.Rebalance(*stored, "the assignment could not be stored");
    } else {
      PropagateAssignment(*stored, assignments);
      stored->TransitionTo(GroupState::kStable, core_.now.wall_ms);
      if (core_.on_rebalance)
        core_.on_rebalance(GroupType::kClassic, core_.now.monotonic - stored->rebalancing_since);
    }
    core_.admission.Settle(*stored);
  });
}

void ClassicSync::PropagateAssignment(ClassicGroup& group, const StringMap<std::string>& assignments) {
  for (Member& member : group.members()) {
    const auto assigned = assignments.find(member.id);
    group.SetAssignment(member, assigned == assignments.end() ? std::string_view() : assigned->second);
    const auto waiting = std::exchange(member.awaiting_sync, std::nullopt);
    if (!waiting) continue;
    core_.Respond(*waiting, AssignmentOf(group, member));
    // If the session timer fired while the member was waiting, it was ignored and has not been restarted.
    membership_.RenewSession(group, member);
  }
}

}  // namespace dohle::coordinator
