// Implements JoinGroup: it admits members, assigns their IDs, and decides whether a rebalance is needed.
#include <algorithm>
#include <utility>

#include "absl/container/flat_hash_set.h"
#include "broker/coordinator/group_limits.h"
#include "broker/coordinator/membership.h"
#include "lib/base/check.h"
#include "lib/env/limited_log.h"
#include "lib/kafka/writer.h"

namespace dohle::coordinator {
namespace {

using kafka::ErrorCode;

constexpr int16_t kFirstVersionWithKnownIds = 4;        // KIP-394
constexpr int16_t kFirstVersionWithSkipAssignment = 9;  // KIP-814

// A member id consists of a prefix that the client chooses, a dash and a UUID.
constexpr size_t kMemberIdSuffixBytes = 37;

size_t NewMemberIdSize(const Call& call, const kafka::JoinGroupRequest& request) {
  const size_t prefix_size =
      request.group_instance_id ? request.group_instance_id->size() : call.client_id.size();
  return prefix_size + kMemberIdSuffixBytes;
}

// Estimates the memory that the request adds to `group`, which is null if the request creates the group.
size_t JoinGrowthBytes(Group* group, const Call& call, const kafka::JoinGroupRequest& request) {
  size_t protocol_bytes = 0;
  for (const auto& protocol : request.protocols) {
    protocol_bytes += ProtocolBytes(protocol.name.size(), protocol.metadata.size());
  }
  const bool has_id = !request.member_id.empty();
  const Member* existing = nullptr;
  if (group != nullptr && has_id) {
    existing = group->FindMember(request.member_id);
    // The request of an unknown member fails and stores nothing.
    if (existing == nullptr && !group->pending_joins().contains(request.member_id.view())) return 0;
  } else if (group != nullptr && request.group_instance_id) {
    if (const std::string* id = group->StaticMemberId(*request.group_instance_id))
      existing = group->FindMember(*id);
  }
  if (existing != nullptr)
    return protocol_bytes - std::min(protocol_bytes, ProtocolBytes(existing->protocols));
  const size_t id_size = has_id ? request.member_id.size() : NewMemberIdSize(call, request);
  if (!has_id && !request.group_instance_id && call.version >= kFirstVersionWithKnownIds) {
    return PendingMemberBytes(request.group_id.size(), id_size);
  }
  const bool is_first_member = group == nullptr || group->members().empty();
  return MemberBytes(request.group_id.size(), id_size, call.client_id.size() + call.client_host.size()) +
         protocol_bytes + (is_first_member ? ProtocolTypeBytes(request.protocol_type.size()) : 0);
}

// If the request names a protocol more than once, only the first entry counts.
std::vector<MemberProtocol> ToProtocols(const kafka::JoinGroupRequest& request) {
  std::vector<MemberProtocol> protocols;
  absl::flat_hash_set<kafka::Text> names;
  for (const auto& protocol : request.protocols) {
    if (!names.insert(kafka::Text(protocol.name.view())).second) continue;
    protocols.push_back({std::string(protocol.name.view()), std::string(protocol.metadata.view())});
  }
  protocols.shrink_to_fit();
  return protocols;
}

std::string_view Reason(const kafka::JoinGroupRequest& request) {
  return request.reason && !request.reason->empty() ? request.reason->view() : "not provided";
}

}  // namespace

void Membership::Join(const Call& call, const kafka::JoinGroupRequest& request) {
  const std::string_view group_id = request.group_id;
  const bool is_new_member = request.member_id.empty();
  if (is_new_member && NewMemberIdSize(call, request) > kafka::kMaxStringBytes) {
    // The member id would fit neither into the response nor into the group's record. Apache Kafka fails to
    // encode its response and returns the same error.
    core_.Respond(call.id, JoinError("", ErrorCode::kUnknownServerError));
    return;
  }
  std::vector<Record> records;
  Group* group = core_.FindGroup(group_id);
  if (group != nullptr && group->type != GroupType::kClassic) {
    if (group->type == GroupType::kShare) {
      core_.Respond(call.id, JoinError("", ErrorCode::kInconsistentGroupProtocol));
      return;
    }
    // The members of this group used a protocol that Dohle does not serve, so none of them can be active. The
    // group is converted to a classic group.
    for (const std::string& key : group->non_classic_record_keys) records.push_back({key, std::nullopt});
    log::LimitedInfo(kModule, "Converting group {} to a classic group.", group_id);
    group = nullptr;
  }
  const bool is_new_group = group == nullptr;
  const GroupGrowth growth{.address = call.client_host,
                           .member_bytes = JoinGrowthBytes(group, call, request)};
  if (is_new_group) {
    if (!is_new_member) {
      core_.Respond(call.id, JoinError(request.member_id, ErrorCode::kUnknownMemberId));
      return;
    }
    const Admission admission = core_.TryCreateGroup(group_id, growth);
    if (admission != Admission::kAdmitted) return RefuseJoin(call, request, admission);
    group = core_.FindGroup(group_id);
  }
  if (!AcceptsMember(*group, request.member_id)) {
    if (!is_new_member) Remove(*group, request.member_id);
    core_.Respond(call.id, JoinError("", ErrorCode::kGroupMaxSizeReached));
  } else {
    ReserveAndJoin(*group, call, request, growth);
  }
  if (is_new_group) {
    records.push_back(EmptyGroupRecord(*group));
    core_.AppendRecords(std::move(records), [this, id = call.id](ErrorCode error) {
      // Other errors revert the group, which fails its waiting requests. A timeout does not.
      if (error == ErrorCode::kRequestTimedOut) core_.Respond(id, JoinError("", ToGroupError(error)));
    });
  }
}

void Membership::ReserveAndJoin(Group& group, const Call& call, const kafka::JoinGroupRequest& request,
                                const GroupGrowth& growth) {
  Admission admission = core_.admission.Reserve(group, growth);
  if (admission != Admission::kAdmitted && group.pending_bytes() >= growth.member_bytes) {
    // Ids that clients have requested and never used must not keep real members out of the group.
    EvictPendingMembers(group, growth.member_bytes, request.member_id);
    admission = core_.admission.Reserve(group, growth);
  }
  if (admission != Admission::kAdmitted) return RefuseJoin(call, request, admission);
  // Version 0 has no rebalance timeout and uses the session timeout instead.
  Joining joining{call, request, ToProtocols(request),
                  call.version == 0 ? request.session_timeout_ms : request.rebalance_timeout_ms};
  request.member_id.empty() ? JoinAsNew(group, joining) : JoinAgain(group, joining);
}

void Membership::RefuseJoin(const Call& call, const kafka::JoinGroupRequest& request, Admission refusal) {
  core_.admission.ReportRefusal(refusal, request.group_id, call.client_host, core_.now.monotonic);
  const ErrorCode error = refusal == Admission::kGroupFull ? ErrorCode::kGroupMaxSizeReached
                                                           : ErrorCode::kCoordinatorNotAvailable;
  core_.Respond(call.id, JoinError(request.member_id, error));
}

void Membership::EvictPendingMembers(Group& group, size_t bytes, std::string_view spared_id) {
  const size_t bytes_before = group.pending_bytes();
  auto oldest = group.pending_joins_by_age().begin();
  while (oldest != group.pending_joins_by_age().end() && bytes_before - group.pending_bytes() < bytes) {
    const std::string id = (oldest++)->second;
    if (id != spared_id) Remove(group, id);
  }
}

bool Membership::AcceptsMember(Group& group, std::string_view member_id) const {
  const auto max_size = static_cast<size_t>(core_.config.group_max_size);
  const Member* member = group.FindMember(member_id);
  switch (group.state()) {
    case GroupState::kEmpty:
    case GroupState::kDead:
      return true;
    case GroupState::kPreparingRebalance:
      // This counts the members that have rejoined, so that the last ones are rejected if the group exceeds
      // its maximum size.
      return (member != nullptr && member->awaiting_join) || group.awaiting_join_count() < max_size;
    case GroupState::kCompletingRebalance:
    case GroupState::kStable:
      return member != nullptr || group.members().size() < max_size;
  }
  return false;
}

void Membership::JoinAsNew(Group& group, Joining& joining) {
  const kafka::JoinGroupRequest& request = joining.request;
  if (!group.Supports(request.protocol_type, joining.protocols)) {
    core_.Respond(joining.call.id, JoinError("", ErrorCode::kInconsistentGroupProtocol));
    return;
  }
  if (!request.group_instance_id) {
    std::string member_id = NewMemberId(joining.call.client_id);
    if (joining.call.version >= kFirstVersionWithKnownIds) {
      RequireMemberId(group, joining, std::move(member_id));
    } else {
      AddMember(group, joining, std::move(member_id));
    }
    return;
  }
  std::string member_id = NewMemberId(*request.group_instance_id);
  const std::string* existing = group.StaticMemberId(*request.group_instance_id);
  if (existing == nullptr) {
    AddMember(group, joining, std::move(member_id));
    return;
  }
  log::LimitedInfo(kModule, "Static member {1} has rejoined group {0}. Member {2} replaces member {3}.",
                   group.id(), request.group_instance_id->view(), member_id, *existing);
  ReplaceStaticMember(group, joining, *existing, std::move(member_id));
}

void Membership::RequireMemberId(Group& group, const Joining& joining, std::string member_id) {
  if (group.pending_joins().size() >= kMaxPendingMembers) EvictPendingMembers(group, 1, "");
  const TimerId timer = core_.timers.Schedule(In(joining.request.session_timeout_ms),
                                              {TimerKind::kHeartbeat, group.id(), member_id});
  core_.Respond(joining.call.id, JoinError(member_id, ErrorCode::kMemberIdRequired));
  group.AddPendingMember(std::move(member_id), timer);
}

void Membership::JoinAgain(Group& group, Joining& joining) {
  const kafka::JoinGroupRequest& request = joining.request;
  const RequestId id = joining.call.id;
  if (!group.Supports(request.protocol_type, joining.protocols)) {
    core_.Respond(id, JoinError(request.member_id, ErrorCode::kInconsistentGroupProtocol));
    return;
  }
  if (group.pending_joins().contains(request.member_id.view())) {
    if (request.group_instance_id) {
      core_.Respond(id, JoinError("", ErrorCode::kUnknownServerError));  // A static member is never pending.
      return;
    }
    AddMember(group, joining, std::string(request.member_id.view()));
    return;
  }
  const ErrorCode error = group.ValidateMember(request.member_id, View(request.group_instance_id));
  if (error != ErrorCode::kNone) {
    kafka::JoinGroupResponse response = JoinError(request.member_id, error);
    response.protocol_name.reset();
    core_.Respond(id, std::move(response));
    return;
  }
  Rejoin(group, *group.FindMember(request.member_id), joining);
}

void Membership::Rejoin(Group& group, Member& member, Joining& joining) {
  const RequestId id = joining.call.id;
  const bool same = member.protocols == joining.protocols;
  switch (group.state()) {
    case GroupState::kPreparingRebalance:
      UpdateMember(group, member, joining);
      return;
    case GroupState::kCompletingRebalance:
      // The member has probably missed the response to its first attempt.
      if (same) {
        core_.Respond(id, CurrentGeneration(group, member, group.IsLeader(member.id)));
      } else {
        UpdateMember(group, member, joining);
      }
      return;
    case GroupState::kStable:
      // The leader may need a rebalance although its subscription is unchanged, for example for new
      // partitions.
      if (same && !group.IsLeader(member.id)) {
        core_.Respond(id, CurrentGeneration(group, member, false));
      } else {
        UpdateMember(group, member, joining);
      }
      return;
    case GroupState::kEmpty:
    case GroupState::kDead:
      core_.Respond(id, JoinError(member.id, ErrorCode::kUnknownMemberId));
      return;
  }
}

kafka::JoinGroupResponse Membership::CurrentGeneration(const Group& group, const Member& member,
                                                       bool with_members) const {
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

void Membership::AddMember(Group& group, Joining& joining, std::string member_id) {
  const kafka::JoinGroupRequest& request = joining.request;
  Member member;
  member.id = std::move(member_id);
  if (request.group_instance_id) member.instance_id.emplace(request.group_instance_id->view());
  member.client_id = joining.call.client_id;
  member.client_host = joining.call.client_host;
  member.rebalance_timeout_ms = joining.rebalance_timeout_ms;
  member.session_timeout_ms = request.session_timeout_ms;
  member.protocols = std::move(joining.protocols);
  member.is_new = true;
  if (group.Is(GroupState::kPreparingRebalance) && group.previous_state() == GroupState::kEmpty) {
    group.new_member_added = true;
  }
  if (const auto pending = group.pending_joins().find(member.id); pending != group.pending_joins().end()) {
    core_.timers.Cancel(pending->second);
  }
  Member& added = group.AddMember(std::move(member), request.protocol_type);
  group.AwaitJoin(added, joining.call.id);
  // The member cannot send heartbeats yet, and a broken connection may go unnoticed. Its wait is limited, so
  // that abandoned members do not accumulate during a long rebalance. A live client retries.
  ArmHeartbeat(group, added, core_.config.new_member_join_timeout_ms);
  RebalanceOrCompleteJoin(group,
                          fmt::format("adding new member {}; client reason: {}", added.id, Reason(request)));
}

void Membership::UpdateMember(Group& group, Member& member, Joining& joining) {
  group.SetProtocols(member, std::move(joining.protocols));
  member.rebalance_timeout_ms = joining.rebalance_timeout_ms;
  member.session_timeout_ms = joining.request.session_timeout_ms;
  if (const auto earlier = group.TakeAwaitingJoin(member)) {
    // The client has abandoned its earlier request.
    core_.Respond(*earlier, JoinError(member.id, ErrorCode::kRebalanceInProgress));
  }
  group.AwaitJoin(member, joining.call.id);
  RebalanceOrCompleteJoin(
      group, fmt::format("member {} has rejoined; client reason: {}", member.id, Reason(joining.request)));
}

void Membership::ReplaceStaticMember(Group& group, Joining& joining, std::string old_id, std::string new_id) {
  const std::string old_leader = group.leader().value_or("");
  Member& member = *group.FindMember(old_id);
  if (member.awaiting_join) {
    kafka::JoinGroupResponse fenced = JoinError(old_id, ErrorCode::kFencedInstanceId);
    fenced.protocol_name.reset();
    core_.Respond(*member.awaiting_join, std::move(fenced));
  }
  if (member.awaiting_sync) core_.Respond(*member.awaiting_sync, SyncError(ErrorCode::kFencedInstanceId));
  core_.timers.Cancel(member.heartbeat_timer);
  const Member old = member;
  group.ReplaceStaticMember(old_id, std::move(new_id));
  RenewSession(group, member);
  group.SetProtocols(member, std::move(joining.protocols));
  member.rebalance_timeout_ms = joining.rebalance_timeout_ms;
  member.session_timeout_ms = joining.request.session_timeout_ms;
  group.AwaitJoin(member, joining.call.id);
  switch (group.state()) {
    case GroupState::kStable:
      if (group.protocol_name().value_or("") == group.SelectProtocol()) {
        StoreReplacedMember(group, joining, old, member, old_leader);
      } else {
        PrepareRebalance(group, fmt::format("static member {} has changed the protocol", member.id));
      }
      return;
    case GroupState::kCompletingRebalance:
      // The leader may have received the old member ID, and would then assign nothing to the new one.
      PrepareRebalance(group, fmt::format("static member {} has rejoined during a rebalance", member.id));
      return;
    default:
      MaybeCompleteJoin(group);
      return;
  }
}

// No rebalance is needed, but the new member ID must be stored so that the next coordinator knows it.
void Membership::StoreReplacedMember(Group& group, const Joining& joining, const Member& old, Member& member,
                                     std::string old_leader) {
  StringMap<std::string> assignments;
  for (const Member& other : group.members()) assignments.emplace(other.id, other.assignment);
  std::vector<Record> records;
  records.push_back(GroupRecord(group, assignments));
  core_.AppendRecords(std::move(records),
                      [this, group_id = group.id(), request = joining.call.id, version = joining.call.version,
                       new_id = member.id, old, old_leader = std::move(old_leader)](ErrorCode error) {
                        Group* stored = core_.FindClassicGroup(group_id);
                        if (stored == nullptr) return;
                        if (error == ErrorCode::kNone) {
                          OnReplacedMemberStored(*stored, request, version, new_id, old_leader);
                        } else {
                          RevertReplacedMember(*stored, request, new_id, old, old_leader, error);
                          core_.admission.Settle(*stored);
                        }
                      });
}

void Membership::OnReplacedMemberStored(Group& group, RequestId request, int16_t version,
                                        std::string_view new_id, std::string_view old_leader) {
  Member* member = group.FindMember(new_id);
  if (member == nullptr || member->awaiting_join != request) return;
  // A rebalance has started in the meantime and will send the response.
  if (group.Is(GroupState::kPreparingRebalance)) return;
  group.TakeAwaitingJoin(*member);
  const bool can_skip = version >= kFirstVersionWithSkipAssignment;
  const bool is_leader = group.IsLeader(new_id);
  kafka::JoinGroupResponse response = CurrentGeneration(group, *member, can_skip && is_leader);
  response.skip_assignment = can_skip && is_leader;
  // A client that cannot skip the assignment must not learn that it is the leader, or it would compute one.
  if (!can_skip) response.leader = Own(old_leader);
  core_.Respond(request, std::move(response));
}

void Membership::RevertReplacedMember(Group& group, RequestId request, std::string_view new_id,
                                      const Member& old, const std::string& old_leader, ErrorCode error) {
  Member* member = group.FindMember(new_id);
  if (member == nullptr) return;
  if (member->awaiting_join == request) group.TakeAwaitingJoin(*member);
  group.SetProtocols(*member, old.protocols);
  member->rebalance_timeout_ms = old.rebalance_timeout_ms;
  member->session_timeout_ms = old.session_timeout_ms;
  if (member->awaiting_join)
    core_.Respond(*member->awaiting_join, JoinError(new_id, ErrorCode::kFencedInstanceId));
  if (member->awaiting_sync) core_.Respond(*member->awaiting_sync, SyncError(ErrorCode::kFencedInstanceId));
  core_.timers.Cancel(member->heartbeat_timer);
  kafka::JoinGroupResponse response = CurrentGeneration(group, *member, false);
  group.ReplaceStaticMember(new_id, old.id);
  RenewSession(group, *member);
  response.member_id = kafka::Text();
  response.leader = Own(old_leader);
  response.error_code = Code(ToGroupError(error));
  core_.Respond(request, std::move(response));
}

}  // namespace dohle::coordinator
