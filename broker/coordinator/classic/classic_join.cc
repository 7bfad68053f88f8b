#include "broker/coordinator/classic/classic_join.h"

#include <algorithm>

#include "lib/env/limited_log.h"
#include "lib/kafka/writer.h"

namespace dohle::coordinator {
namespace {

constexpr int16_t kFirstVersionWithSkipAssignment = 9;  // KIP-814

// The time that a new member may wait in JoinGroup before it is removed. Kafka has no property for it either.
constexpr int32_t kNewMemberJoinTimeoutMs = 5 * 60 * 1000;

// A member id consists of a prefix that the client chooses, a dash and a UUID.
constexpr size_t kMemberIdSuffixBytes = 37;

size_t NewMemberIdSize(const Call& call, const kafka::JoinGroupRequest& request) {
  const size_t prefix_size =
      request.group_instance_id ? request.group_instance_id->size() : call.client_id.size();
  return prefix_size + kMemberIdSuffixBytes;
}

// Estimates the memory that the request adds to `group`, which is null if the request creates the group.
size_t JoinGrowthBytes(ClassicGroup* group, const Call& call, const kafka::JoinGroupRequest& request) {
  size_t protocol_bytes = 0;
  for (const auto& protocol : request.protocols) {
    protocol_bytes += ProtocolBytes(protocol.name.size(), protocol.metadata.size());
  }
  const bool has_id = !request.member_id.empty();
  const Member* existing = nullptr;
  if (group != nullptr && has_id) {
    existing = group->FindMember(request.member_id);
    // The request of an unknown member fails and stores nothing.
    if (existing == nullptr && !group->pending_members.contains(request.member_id.view())) return 0;
  } else if (group != nullptr && request.group_instance_id) {
    if (const std::string* id = group->StaticMemberId(*request.group_instance_id))
      existing = group->FindMember(*id);
  }
  if (existing != nullptr)
    return protocol_bytes - std::min(protocol_bytes, ProtocolBytes(existing->protocols));
  const size_t id_size = has_id ? request.member_id.size() : NewMemberIdSize(call, request);
  if (!has_id && !request.group_instance_id && call.version >= kFirstJoinVersionWithKnownIds) {
    return PendingMemberBytes(request.group_id.size(), id_size);
  }
  const bool is_first_member = group == nullptr || group->members().empty();
  return MemberBytes(request.group_id.size(), id_size, call.client_id.size() + call.client_host.size()) +
         protocol_bytes + (is_first_member ? ProtocolTypeBytes(request.protocol_type.size()) : 0);
}

std::string_view Reason(const kafka::JoinGroupRequest& request) {
  return request.reason && !request.reason->empty() ? request.reason->view() : "not provided";
}

// Returns whether group.max.size leaves room for the member.
bool HasRoomFor(ClassicGroup& group, std::string_view member_id, size_t max_size) {
  if (group.Is(GroupState::kEmpty)) return true;
  const Member* member = group.FindMember(member_id);
  if (!group.Is(GroupState::kPreparingRebalance))
    return member != nullptr || group.members().size() < max_size;
  // This counts the members that have rejoined, so that the last ones are rejected if the group exceeds
  // its maximum size.
  return (member != nullptr && member->awaiting_join) || group.awaiting_join_count() < max_size;
}

}  // namespace

std::string NewClassicMemberId(env::Random& random, std::string_view prefix) {
  const Uuid id = random.NextUuid();
  std::string text(prefix);
  for (size_t i = 0; i < id.bytes().size(); ++i) {
    if (i == 0 || i == 4 || i == 6 || i == 8 || i == 10) text.push_back('-');
    text.append(fmt::format("{:02x}", id.bytes()[i]));
  }
  DOHLE_CHECK(text.size() == prefix.size() + kMemberIdSuffixBytes);
  return text;
}

void ClassicJoin::Join(const Call& call, const kafka::JoinGroupRequest& request) {
  const std::string_view group_id = request.group_id;
  const bool is_new_member = request.member_id.empty();
  if (is_new_member && NewMemberIdSize(call, request) > kafka::kMaxStringBytes) {
    // The member id would fit neither into the response nor into the group's record. Apache Kafka fails to
    // encode its response and returns the same error.
    return Refuse(call, "", ErrorCode::kUnknownServerError);
  }
  std::vector<Record> records;
  ClassicGroup* group = core_.Find<ClassicGroup>(group_id);
  if (const Group* other = core_.FindGroup(group_id); other != group) {
    if (!other->MayBecomeClassic() || other->IsInUse(core_.now.wall_ms))
      return Refuse(call, "", ErrorCode::kInconsistentGroupProtocol);
    if (!is_new_member) return Refuse(call, request.member_id, ErrorCode::kUnknownMemberId);
    // An unused group of another kind becomes a classic group and keeps its offsets.
    records = core_.TombstonesOf(*other);
    log::LimitedInfo("coordinator", "Converting group {} to a classic group.", group_id);
  }
  const bool is_new_group = group == nullptr;
  const GroupGrowth growth{.address = call.client_host,
                           .member_bytes = JoinGrowthBytes(group, call, request)};
  if (is_new_group) {
    if (!is_new_member) return Refuse(call, request.member_id, ErrorCode::kUnknownMemberId);
    const ErrorCode error = core_.TryCreateGroup(ClassicGroup::kType, group_id, growth);
    if (error != ErrorCode::kNone) return Refuse(call, request.member_id, error);
    group = core_.Find<ClassicGroup>(group_id);
  }
  if (!HasRoomFor(*group, request.member_id, static_cast<size_t>(core_.config.group_max_size))) {
    if (!is_new_member) membership_.Remove(*group, request.member_id);
    Refuse(call, "", ErrorCode::kGroupMaxSizeReached);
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

void ClassicJoin::ReserveAndJoin(ClassicGroup& group, const Call& call,
                                 const kafka::JoinGroupRequest& request, const GroupGrowth& growth) {
  ErrorCode error = core_.admission.Reserve(group, growth);
  if (error != ErrorCode::kNone && group.pending_members.bytes() >= growth.member_bytes) {
    // Ids that clients have requested and never used must not keep real members out of the group.
    group.pending_members.Evict(core_.timers, growth.member_bytes, request.member_id);
    error = core_.admission.Reserve(group, growth);
  }
  core_.admission.Report(error, group.id(), call.client_host, core_.now.monotonic);
  if (error != ErrorCode::kNone) return Refuse(call, request.member_id, error);
  // Version 0 has no rebalance timeout and uses the session timeout instead.
  Joining joining{call, request, DistinctProtocols(request.protocols),
                  call.version == 0 ? request.session_timeout_ms : request.rebalance_timeout_ms};
  request.member_id.empty() ? JoinAsNew(group, joining) : JoinAgain(group, joining);
}

void ClassicJoin::Refuse(const Call& call, std::string_view member_id, ErrorCode error) {
  core_.Respond(call.id, JoinError(member_id, error));
}

void ClassicJoin::JoinAsNew(ClassicGroup& group, Joining& joining) {
  const kafka::JoinGroupRequest& request = joining.request;
  if (!group.Supports(request.protocol_type, joining.protocols)) {
    return Refuse(joining.call, "", ErrorCode::kInconsistentGroupProtocol);
  }
  if (!request.group_instance_id) {
    std::string member_id = NewClassicMemberId(core_.random, joining.call.client_id);
    if (joining.call.version < kFirstJoinVersionWithKnownIds)
      return AddMember(group, joining, std::move(member_id));
    Refuse(joining.call, member_id, ErrorCode::kMemberIdRequired);
    return group.pending_members.Add(core_.timers, std::move(member_id),
                                     core_.After(request.session_timeout_ms));
  }
  std::string member_id = NewClassicMemberId(core_.random, *request.group_instance_id);
  const std::string* existing = group.StaticMemberId(*request.group_instance_id);
  if (existing == nullptr) return AddMember(group, joining, std::move(member_id));
  log::LimitedInfo("coordinator", "Static member {1} has rejoined group {0}. Member {2} replaces member {3}.",
                   group.id(), request.group_instance_id->view(), member_id, *existing);
  ReplaceStaticMember(group, joining, *existing, std::move(member_id));
}

void ClassicJoin::JoinAgain(ClassicGroup& group, Joining& joining) {
  const kafka::JoinGroupRequest& request = joining.request;
  if (!group.Supports(request.protocol_type, joining.protocols)) {
    return Refuse(joining.call, request.member_id, ErrorCode::kInconsistentGroupProtocol);
  }
  if (group.pending_members.contains(request.member_id.view())) {
    // A static member is never pending.
    if (request.group_instance_id) return Refuse(joining.call, "", ErrorCode::kUnknownServerError);
    return AddMember(group, joining, std::string(request.member_id.view()));
  }
  const ErrorCode error = group.ValidateMember(request.member_id, View(request.group_instance_id));
  if (error != ErrorCode::kNone) {
    kafka::JoinGroupResponse response = JoinError(request.member_id, error);
    response.protocol_name.reset();
    return core_.Respond(joining.call.id, std::move(response));
  }
  Rejoin(group, *group.FindMember(request.member_id), joining);
}

void ClassicJoin::Rejoin(ClassicGroup& group, Member& member, Joining& joining) {
  DOHLE_CHECK(!group.Is(GroupState::kEmpty));
  const bool is_leader = group.IsLeader(member.id);
  // The leader of a stable group may need a rebalance although its subscription is unchanged, for example for
  // new partitions.
  if (member.protocols != joining.protocols || group.Is(GroupState::kPreparingRebalance) ||
      (group.Is(GroupState::kStable) && is_leader)) {
    return UpdateMember(group, member, joining);
  }
  // The member has probably missed the response to its first attempt.
  core_.Respond(joining.call.id, CurrentGeneration(group, member, is_leader));
}

void ClassicJoin::AddMember(ClassicGroup& group, Joining& joining, std::string member_id) {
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
  group.pending_members.Remove(core_.timers, member.id);
  Member& added = group.AddMember(std::move(member), request.protocol_type);
  group.AwaitJoin(added, joining.call.id);
  // The member cannot send heartbeats yet, and a broken connection may go unnoticed. Its wait is limited, so
  // that abandoned members do not accumulate during a long rebalance. A live client retries.
  membership_.RenewSession(group, added, kNewMemberJoinTimeoutMs);
  membership_.Rebalance(group,
                        fmt::format("adding new member {}; client reason: {}", added.id, Reason(request)));
}

void ClassicJoin::UpdateMember(ClassicGroup& group, Member& member, Joining& joining) {
  group.SetProtocols(member, std::move(joining.protocols));
  member.rebalance_timeout_ms = joining.rebalance_timeout_ms;
  member.session_timeout_ms = joining.request.session_timeout_ms;
  if (const auto earlier = group.TakeAwaitingJoin(member)) {
    // The client has abandoned its earlier request.
    core_.Respond(*earlier, JoinError(member.id, ErrorCode::kRebalanceInProgress));
  }
  group.AwaitJoin(member, joining.call.id);
  membership_.Rebalance(
      group, fmt::format("member {} has rejoined; client reason: {}", member.id, Reason(joining.request)));
}

void ClassicJoin::ReplaceStaticMember(ClassicGroup& group, Joining& joining, std::string old_id,
                                      std::string new_id) {
  DOHLE_CHECK(group.FindMember(old_id) != nullptr && !group.Is(GroupState::kEmpty));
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
  membership_.RenewSession(group, member);
  group.SetProtocols(member, std::move(joining.protocols));
  member.rebalance_timeout_ms = joining.rebalance_timeout_ms;
  member.session_timeout_ms = joining.request.session_timeout_ms;
  group.AwaitJoin(member, joining.call.id);
  if (group.Is(GroupState::kStable) && group.protocol_name().value_or("") == group.SelectProtocol()) {
    return StoreReplacedMember(group, joining, old, member, old_leader);
  }
  // During a rebalance, the leader may have received the old member ID, and would assign nothing to the new
  // one.
  const char* reason =
      group.Is(GroupState::kStable) ? "has changed the protocol" : "has rejoined during a rebalance";
  membership_.Rebalance(group, fmt::format("static member {} {}", member.id, reason));
}

// No rebalance is needed, but the new member ID must be stored so that the next coordinator knows it.
void ClassicJoin::StoreReplacedMember(ClassicGroup& group, const Joining& joining, const Member& old,
                                      Member& member, std::string old_leader) {
  DOHLE_CHECK(member.awaiting_join == joining.call.id);
  StringMap<std::string> assignments;
  for (const Member& other : group.members()) assignments.emplace(other.id, other.assignment);
  std::vector<Record> records;
  records.push_back(GroupRecord(group, assignments));
  core_.AppendRecords(std::move(records),
                      [this, group_id = group.id(), request = joining.call.id, version = joining.call.version,
                       new_id = member.id, old, old_leader = std::move(old_leader)](ErrorCode error) {
                        ClassicGroup* stored = core_.Find<ClassicGroup>(group_id);
                        if (stored == nullptr) return;
                        if (error == ErrorCode::kNone) {
                          OnReplacedMemberStored(*stored, request, version, new_id, old_leader);
                        } else {
                          RevertReplacedMember(*stored, request, new_id, old, old_leader, error);
                          core_.admission.Settle(*stored);
                        }
                      });
}

void ClassicJoin::OnReplacedMemberStored(ClassicGroup& group, RequestId request, int16_t version,
                                         std::string_view new_id, std::string_view old_leader) {
  Member* member = group.FindMember(new_id);
  if (member == nullptr || member->awaiting_join != request) return;
  // A rebalance has started in the meantime and will send the response.
  if (group.Is(GroupState::kPreparingRebalance)) return;
  DOHLE_CHECK(group.Is(GroupState::kStable));  // A new generation would have answered the request.
  group.TakeAwaitingJoin(*member);
  const bool can_skip = version >= kFirstVersionWithSkipAssignment;
  const bool is_leader = group.IsLeader(new_id);
  kafka::JoinGroupResponse response = CurrentGeneration(group, *member, can_skip && is_leader);
  response.skip_assignment = can_skip && is_leader;
  // A client that cannot skip the assignment must not learn that it is the leader, or it would compute one.
  if (!can_skip) response.leader = Own(old_leader);
  core_.Respond(request, std::move(response));
}

void ClassicJoin::RevertReplacedMember(ClassicGroup& group, RequestId request, std::string_view new_id,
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
  membership_.RenewSession(group, *member);
  response.member_id = kafka::Text();
  response.leader = Own(old_leader);
  response.error_code = Code(ToGroupError(error));
  core_.Respond(request, std::move(response));
}

}  // namespace dohle::coordinator
