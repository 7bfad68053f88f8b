#include "broker/coordinator/consumer/mixed_membership.h"

#include <algorithm>
#include <utility>

#include "absl/container/flat_hash_set.h"
#include "broker/coordinator/classic/classic_join.h"
#include "broker/coordinator/consumer/embedded_protocol.h"
#include "broker/coordinator/membership/static_members.h"

namespace dohle::coordinator {
namespace {

// A longer client ID or instance ID does not become a part of a new member ID.
constexpr size_t kMaxMemberIdPrefixBytes = 255;

struct MemberLookup {
  const ConsumerMember* member = nullptr;  // Null after an error.
  ErrorCode error = ErrorCode::kNone;
};

MemberLookup LookUpMember(const ConsumerGroup& group, std::string_view member_id,
                          const std::optional<kafka::Text>& instance_id) {
  const ConsumerMember* member =
      instance_id ? group.FindStaticMember(instance_id->view()) : group.FindMember(member_id);
  if (member == nullptr) return {nullptr, ErrorCode::kUnknownMemberId};
  if (member->id != member_id) return {nullptr, ErrorCode::kFencedInstanceId};
  return {member};
}

// Finds the sender of a SyncGroup or Heartbeat request.
template <typename Request>
MemberLookup LookUpClassicMember(const ConsumerGroup& group, const Request& request) {
  const MemberLookup found = LookUpMember(group, request.member_id, request.group_instance_id);
  if (found.member == nullptr) return found;
  if (!found.member->is_classic()) return {nullptr, ErrorCode::kUnknownMemberId};
  if (found.member->current.epoch != request.generation_id) return {nullptr, ErrorCode::kIllegalGeneration};
  return found;
}

// Finds the member that a join updates or replaces. Returns neither a member nor an error for a new member.
MemberLookup LookUpJoiningMember(const ConsumerGroup& group, const kafka::JoinGroupRequest& request) {
  if (request.member_id.empty())
    return {request.group_instance_id ? group.FindStaticMember(request.group_instance_id->view()) : nullptr};
  const MemberLookup found = LookUpMember(group, request.member_id, request.group_instance_id);
  // An unknown ID may have been handed out with MEMBER_ID_REQUIRED.
  if (found.member == nullptr) return request.group_instance_id ? found : MemberLookup();
  return found.member->is_classic() ? found : MemberLookup{nullptr, ErrorCode::kUnknownMemberId};
}

// The classic members must always share a protocol, because the group may become a classic group.
bool SharesClassicProtocol(const ConsumerGroup& group, const kafka::JoinGroupRequest& request) {
  if (request.protocol_type.view() != kConsumerProtocolType) return false;
  const ConsumerGroup::Counts& counts = group.classic_protocol_counts();
  return std::ranges::any_of(request.protocols, [&](const auto& protocol) {
    const auto found = counts.find(protocol.name.view());
    return (found == counts.end() ? 0 : found->second) == group.classic_member_count();
  });
}

ConsumerMemberMetadata ClassicJoinMetadata(const Call& call, const kafka::JoinGroupRequest& request,
                                           const ConsumerMember* existing,
                                           EmbeddedSubscription& subscription) {
  ConsumerMemberMetadata metadata;
  metadata.instance_id =
      existing != nullptr ? existing->metadata.instance_id : CopyOptional(request.group_instance_id);
  metadata.rack_id = std::move(subscription.rack_id);
  metadata.client_id = call.client_id;
  metadata.client_host = call.client_host;
  metadata.topics = std::move(subscription.topics);
  // Version 0 has no rebalance timeout and uses the session timeout instead.
  metadata.rebalance_timeout_ms =
      request.rebalance_timeout_ms < 0 ? request.session_timeout_ms : request.rebalance_timeout_ms;
  metadata.classic = ClassicMemberMetadata{request.session_timeout_ms, DistinctProtocols(request.protocols)};
  return metadata;
}

std::string JoiningMemberId(env::Random& random, const Call& call, const kafka::JoinGroupRequest& request) {
  if (!request.member_id.empty()) return std::string(request.member_id.view());
  const std::string_view prefix =
      request.group_instance_id ? request.group_instance_id->view() : call.client_id;
  return NewClassicMemberId(random, prefix.size() <= kMaxMemberIdPrefixBytes ? prefix : "member");
}

bool MustRejoin(const ConsumerGroup& group, const ConsumerMember& member) {
  const CurrentAssignment& current = member.current;
  if (current.epoch < group.assignment_epoch()) return true;
  if (current.state != ReconciliationState::kUnreleasedPartitions)
    return current.state != ReconciliationState::kStable;
  // A join interrupts the consumer, so the member waits until it can get all of its missing partitions at once.
  return std::ranges::none_of(member.target, [&](const AssignedPartition& partition) {
    const ConsumerMember* owner = group.OwnerOf(partition);
    return owner != nullptr && owner != &member;
  });
}

}  // namespace

void MixedMembership::Join(const Call& call, const kafka::JoinGroupRequest& request, ConsumerGroup& group) {
  const auto refuse = [this, &call](ErrorCode error) { core_.Respond(call.id, JoinError("", error)); };
  if (core_.config.consumer_migration_policy == MigrationPolicy::kDisabled ||
      !SharesClassicProtocol(group, request)) {
    return refuse(ErrorCode::kInconsistentGroupProtocol);
  }
  std::optional<EmbeddedSubscription> subscription =
      ReadEmbeddedSubscription(request.protocols.front().metadata.view(), *consumers_.Topics());
  if (!subscription) return refuse(ErrorCode::kInconsistentGroupProtocol);
  const MemberLookup existing = LookUpJoiningMember(group, request);
  if (existing.error != ErrorCode::kNone) return refuse(existing.error);
  // A member that was removed must learn that it has lost its partitions. Otherwise it would commit their outdated
  // offsets with its new generation. Apache Kafka accepts such a join.
  const bool claims_partitions = existing.member == nullptr && !subscription->owned.empty();
  if (claims_partitions && !request.member_id.empty() &&
      !group.pending_members.contains(request.member_id.view()))
    return refuse(ErrorCode::kUnknownMemberId);
  const std::string member_id = JoiningMemberId(core_.random, call, request);
  ConsumerMemberMetadata metadata = ClassicJoinMetadata(call, request, existing.member, *subscription);
  if (const auto refusal = consumers_.Admit(call, group, existing.member, member_id, metadata))
    return refuse(refusal->code);
  if (request.member_id.empty() && !request.group_instance_id &&
      call.version >= kFirstJoinVersionWithKnownIds) {
    // Some clients still list their old partitions under a new ID. Only such IDs must be remembered.
    if (claims_partitions)
      group.pending_members.Add(core_.timers, member_id, core_.After(request.session_timeout_ms));
    return core_.Respond(call.id, JoinError(member_id, ErrorCode::kMemberIdRequired));
  }
  group.pending_members.Remove(core_.timers, member_id);

  const bool has_replaced_consumer = existing.member != nullptr && !existing.member->is_classic();
  ConsumerGroupWriter writer(core_, group);
  if (existing.member != nullptr && existing.member->id != member_id)
    ReplaceStaticMember(writer, *existing.member, member_id, core_.now.monotonic);
  const MemberUpdate update = consumers_.UpdateMember(writer, member_id, std::move(metadata));
  consumers_.Advance(writer, update, &subscription->owned, call.client_host);
  writer.Append();
  CompleteJoin(call, group, *update.member, has_replaced_consumer);
}

void MixedMembership::CompleteJoin(const Call& call, ConsumerGroup& group, const ConsumerMember& member,
                                   bool has_replaced_consumer) {
  DOHLE_CHECK(member.is_classic() && !member.metadata.classic->protocols.empty());
  consumers_.RenewSession(group, member);
  consumers_.StartRebalanceTimer(group, member);
  kafka::JoinGroupResponse response;
  response.member_id = Own(member.id);
  response.generation_id = member.current.epoch;
  response.protocol_type = kafka::Text(kConsumerProtocolType);
  response.protocol_name = Own(member.metadata.classic->protocols.front().name);
  const std::string group_id = group.id();
  if (has_replaced_consumer && consumers_.converter().TryDowngrade(group, {})) {
    // The member's SyncGroup goes to the classic group, which refuses other values with a fatal error.
    const ClassicGroup& classic = *core_.Find<ClassicGroup>(group_id);
    response.generation_id = classic.generation();
    response.protocol_name = OwnOptional(classic.protocol_name());
  }
  core_.RespondWhenCommitted(call.id, std::move(response));
}

void MixedMembership::Sync(const Call& call, const kafka::SyncGroupRequest& request, ConsumerGroup& group) {
  const auto refuse = [this, &call](ErrorCode error) {
    core_.RespondWhenCommitted(call.id, SyncError(error));
  };
  const MemberLookup found = LookUpClassicMember(group, request);
  if (found.member == nullptr) return refuse(found.error);
  const ConsumerMember& member = *found.member;
  const std::string& protocol = member.metadata.classic->protocols.front().name;
  // After an upgrade, the request can name the protocol of the classic group, which need not be the member's first.
  const bool knows_protocol =
      !request.protocol_name ||
      std::ranges::any_of(member.metadata.classic->protocols, [&request](const MemberProtocol& offered) {
        return offered.name == request.protocol_name->view();
      });
  if (!knows_protocol || (request.protocol_type && request.protocol_type->view() != kConsumerProtocolType))
    return refuse(ErrorCode::kInconsistentGroupProtocol);
  // A member that must revoke partitions keeps its old epoch, and learns from this response which ones to keep.
  if (member.current.epoch < group.assignment_epoch() &&
      member.current.state != ReconciliationState::kUnrevokedPartitions) {
    AwaitRejoin(group, member);
    return refuse(ErrorCode::kRebalanceInProgress);
  }
  consumers_.CancelRebalanceTimer(member);
  consumers_.RenewSession(group, member);
  kafka::SyncGroupResponse response;
  response.protocol_type = kafka::Text(kConsumerProtocolType);
  response.protocol_name = Own(request.protocol_name ? request.protocol_name->view() : protocol);
  response.assignment = kafka::Text(WriteEmbeddedAssignment(member, *consumers_.Topics()));
  core_.RespondWhenCommitted(call.id, std::move(response));
}

void MixedMembership::Heartbeat(const Call& call, const kafka::HeartbeatRequest& request,
                                ConsumerGroup& group) {
  kafka::HeartbeatResponse response;
  const MemberLookup found = LookUpClassicMember(group, request);
  response.error_code = Code(found.error);
  if (found.member != nullptr) {
    // The group may have only classic members, so their heartbeats must notice changes too.
    ConsumerGroupWriter writer(core_, group);
    consumers_.UpdateEpoch(writer, /*force=*/false);
    if (group.Is(GroupState::kAssigning)) consumers_.UpdateTarget(writer, call.client_host);
    writer.Append();
    consumers_.RenewSession(group, *found.member);
    if (MustRejoin(group, *found.member)) {
      AwaitRejoin(group, *found.member);
      response.error_code = Code(ErrorCode::kRebalanceInProgress);
    }
  }
  core_.RespondWhenCommitted(call.id, response);
}

void MixedMembership::AwaitRejoin(ConsumerGroup& group, const ConsumerMember& member) {
  if (member.session.rebalance_timer == kNoTimer) consumers_.StartRebalanceTimer(group, member);
}

void MixedMembership::Leave(const Call& call, const kafka::LeaveGroupRequest& request, ConsumerGroup& group) {
  kafka::LeaveGroupResponse response;
  std::vector<const ConsumerMember*> leaving;
  absl::flat_hash_set<const ConsumerMember*> seen;
  for (const auto& identity : request.members) {
    MemberLookup found = LookUpMember(group, identity.member_id, identity.group_instance_id);
    // An administrator names a static member only by its instance ID.
    if (found.error == ErrorCode::kFencedInstanceId && identity.member_id.empty())
      found = {group.FindStaticMember(identity.group_instance_id->view())};
    response.members.push_back(
        LeaveResult(identity.member_id, View(identity.group_instance_id), found.error));
    if (found.member != nullptr && seen.insert(found.member).second) leaving.push_back(found.member);
  }
  if (!leaving.empty()) consumers_.Remove(group, leaving, "a client has sent a LeaveGroup request");
  core_.RespondWhenCommitted(call.id, std::move(response));
}

}  // namespace dohle::coordinator
