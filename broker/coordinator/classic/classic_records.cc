#include "broker/coordinator/classic/classic_records.h"

#include "broker/coordinator/state/group_records.h"
#include "broker/coordinator/state/responses.h"
#include "lib/kafka/codec.h"
#include "lib/kafka/messages/group_metadata_key.h"
#include "lib/kafka/messages/group_metadata_value.h"

namespace dohle::coordinator {
namespace {

constexpr int16_t kGroupValueVersion = 3;

StatusOr<std::string> GroupKey(std::string_view group_id) {
  return kafka::TryEncodeCoordinatorKey(kafka::GroupMetadataKey{group_id});
}

Member ToMember(const kafka::GroupMetadataValue::MemberMetadata& written, std::string_view protocol) {
  Member member;
  member.id = written.member_id.view();
  member.instance_id = CopyOptional(written.group_instance_id);
  member.client_id = written.client_id.view();
  member.client_host = written.client_host.view();
  member.session_timeout_ms = written.session_timeout;
  // Version 0 has no rebalance timeout and uses the session timeout instead.
  member.rebalance_timeout_ms =
      written.rebalance_timeout == -1 ? written.session_timeout : written.rebalance_timeout;
  member.protocols.push_back({std::string(protocol), std::string(written.subscription.view())});
  member.assignment = written.assignment.view();
  return member;
}

}  // namespace

Record GroupRecord(const ClassicGroup& group, const StringMap<std::string>& assignments) {
  kafka::GroupMetadataValue value;
  value.protocol_type = group.ListedProtocolType();
  value.generation = group.generation();
  value.protocol = OwnOptional(group.protocol_name());
  value.leader = OwnOptional(group.leader());
  value.current_state_timestamp = group.state_timestamp_ms();
  value.members.reserve(group.members().size());
  for (const Member& member : group.members()) {
    auto& written = value.members.emplace_back();
    written.member_id = member.id;
    written.group_instance_id = OwnOptional(member.instance_id);
    written.client_id = member.client_id;
    written.client_host = member.client_host;
    written.rebalance_timeout = member.rebalance_timeout_ms;
    written.session_timeout = member.session_timeout_ms;
    DOHLE_CHECK(group.protocol_name());
    if (const std::string* metadata = member.MetadataFor(*group.protocol_name())) {
      written.subscription = *metadata;
    }
    const auto assignment = assignments.find(member.id);
    if (assignment != assignments.end()) written.assignment = assignment->second;
  }
  return MakeRecord(GroupKey(group.id()), kafka::TryEncodeVersionPrefixed(value, kGroupValueVersion));
}

Record EmptyGroupRecord(const ClassicGroup& group) {
  kafka::GroupMetadataValue value;
  value.protocol.reset();
  value.leader.reset();
  value.current_state_timestamp = group.state_timestamp_ms();
  return MakeRecord(GroupKey(group.id()), kafka::TryEncodeVersionPrefixed(value, kGroupValueVersion));
}

Record GroupTombstone(std::string_view group_id) { return MakeTombstone(GroupKey(group_id)); }

Status RestoreGroup(std::string_view value_bytes, ClassicGroup* group) {
  kafka::GroupMetadataValue value;
  DOHLE_RETURN_IF_ERROR(kafka::DecodeVersionPrefixed(value_bytes, &value));
  if (!value.members.empty() && !value.protocol) {
    return DataLossError("the record has members but no protocol");
  }
  std::optional<std::string> protocol_type;
  if (!value.protocol_type.empty()) protocol_type.emplace(value.protocol_type.view());
  group->Restore(value.generation, std::move(protocol_type), CopyOptional(value.protocol),
                 CopyOptional(value.leader), value.current_state_timestamp,
                 value.members.empty() ? GroupState::kEmpty : GroupState::kStable);
  for (const auto& written : value.members) {
    if (group->FindMember(written.member_id) != nullptr ||
        (written.group_instance_id && group->StaticMemberId(*written.group_instance_id) != nullptr)) {
      return DataLossError("two members have the same member id or instance id");
    }
    group->AddMember(ToMember(written, value.protocol->view()), value.protocol_type);
  }
  group->ComputeSubscriptions();
  return OkStatus();
}

}  // namespace dohle::coordinator
