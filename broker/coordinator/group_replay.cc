#include "broker/coordinator/group_replay.h"

#include "lib/kafka/codec.h"
#include "lib/kafka/messages/group_metadata_key.h"
#include "lib/kafka/messages/group_metadata_value.h"
#include "lib/kafka/messages/legacy_offset_commit_key.h"
#include "lib/kafka/messages/legacy_offset_commit_value.h"
#include "lib/kafka/messages/offset_commit_key.h"
#include "lib/kafka/messages/offset_commit_value.h"

namespace dohle::coordinator {
namespace {

std::optional<std::string> Keep(const std::optional<kafka::Text>& text) {
  if (!text) return std::nullopt;
  return std::string(text->view());
}

Member ToMember(const kafka::GroupMetadataValue::MemberMetadata& written, std::string_view protocol) {
  Member member;
  member.id = written.member_id.view();
  member.instance_id = Keep(written.group_instance_id);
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

Status InGroup(std::string_view group_id, const Status& problem) {
  return MakeStatus(problem.code(), "group {:.256}: {}", group_id, Message(problem));
}

// Decodes a group record into `group`. After an error, `group` must be discarded.
Status RestoreGroup(std::string_view value_bytes, Group* group) {
  kafka::GroupMetadataValue value;
  DOHLE_RETURN_IF_ERROR(kafka::DecodeVersionPrefixed(value_bytes, &value));
  if (!value.members.empty() && !value.protocol) {
    return MakeStatus(StatusCode::kDataLoss, "the record has members but no protocol");
  }
  std::optional<std::string> protocol_type;
  if (!value.protocol_type.empty()) protocol_type.emplace(value.protocol_type.view());
  group->Restore(value.generation, std::move(protocol_type), Keep(value.protocol), Keep(value.leader),
                 value.current_state_timestamp,
                 value.members.empty() ? GroupState::kEmpty : GroupState::kStable);
  for (const auto& written : value.members) {
    // Earlier versions of Dohle truncated long member ids, which could make them equal.
    if (group->FindMember(written.member_id) != nullptr ||
        (written.group_instance_id && group->StaticMemberId(*written.group_instance_id) != nullptr)) {
      return MakeStatus(StatusCode::kDataLoss, "two members have the same member id or instance id");
    }
    group->AddMember(ToMember(written, value.protocol->view()), value.protocol_type);
  }
  group->ComputeSubscriptions();
  return OkStatus();
}

// Replaces the group with one that has no members.
void ResetUnreadableGroup(ShardCore& core, std::string_view group_id) {
  auto group = std::make_unique<Group>(std::string(group_id), core.now.wall_ms);
  int32_t generation = 0;
  std::string protocol_type = "consumer";
  if (Group* existing = core.FindGroup(group_id)) {
    generation = existing->generation();
    protocol_type = existing->protocol_type().value_or(protocol_type);
    group->non_classic_record_keys = std::move(existing->non_classic_record_keys);
  }
  // With a protocol type and a timestamp, the retention period of the offsets starts now and not at their
  // commit. The members therefore have time to join again.
  group->Restore(generation, std::move(protocol_type), std::nullopt, std::nullopt, core.now.wall_ms,
                 GroupState::kEmpty);
  core.PutGroup(std::move(group));
}

Status ReplayGroup(ShardCore& core, std::string_view key_bytes, std::optional<std::string_view> value_bytes) {
  kafka::GroupMetadataKey key;
  DOHLE_RETURN_IF_ERROR(kafka::DecodeCoordinatorKey(key_bytes, &key));
  Group* existing = core.FindGroup(key.group);
  if (!value_bytes) {
    if (existing != nullptr && existing->non_classic_record_keys.empty()) core.RemoveGroup(key.group);
    return OkStatus();
  }
  auto group = std::make_unique<Group>(std::string(key.group.view()), core.now.wall_ms);
  if (const Status restored = RestoreGroup(*value_bytes, group.get()); !restored.ok()) {
    ResetUnreadableGroup(core, key.group);
    return InGroup(key.group, restored);
  }
  if (existing != nullptr) group->non_classic_record_keys = std::move(existing->non_classic_record_keys);
  core.PutGroup(std::move(group));
  return OkStatus();
}

// The keys of all other group types start with the group ID, encoded as a non-flexible string.
Status ReplayForeign(ShardCore& core, GroupType type, std::string_view key, bool tombstone) {
  kafka::Reader reader(key);
  reader.Int16();
  const kafka::Text group_id = reader.String(/*flexible=*/false);
  if (!reader.ok()) return reader.status();
  Group* group = core.FindGroup(group_id);
  if (!tombstone) {
    if (group == nullptr) group = &core.CreateGroup(group_id);
    if (group->IsSimple()) group->type = type;
    group->non_classic_record_keys.emplace(key);
    return OkStatus();
  }
  if (group == nullptr) return OkStatus();
  group->non_classic_record_keys.erase(std::string(key));
  if (!group->non_classic_record_keys.empty() || group->type == GroupType::kClassic) return OkStatus();
  // Any remaining offsets now belong to a classic group without members.
  group->type = GroupType::kClassic;
  if (!core.offsets.HasAny(group_id) && !core.offsets.pending().HasGroup(group_id))
    core.RemoveGroup(group_id);
  return OkStatus();
}

template <typename Key, typename Value>
Status ReplayOffset(ShardCore& core, Offset offset, ProducerId producer, std::string_view key_bytes,
                    std::optional<std::string_view> value_bytes) {
  Key key;
  DOHLE_RETURN_IF_ERROR(kafka::DecodeCoordinatorKey(key_bytes, &key));
  if (!value_bytes) {
    core.EraseOffset(key.group, key.topic, key.partition);
    return OkStatus();
  }
  Value value;
  const Status decoded = kafka::DecodeVersionPrefixed(*value_bytes, &value);
  if (!decoded.ok()) return InGroup(key.group, decoded);
  CommittedOffset committed;
  committed.offset = value.offset;
  committed.metadata = value.metadata.view();
  committed.commit_timestamp_ms = value.commit_timestamp;
  committed.record_offset = offset.value();
  if constexpr (std::is_same_v<Value, kafka::OffsetCommitValue>) {
    committed.leader_epoch = value.leader_epoch;
    committed.expire_timestamp_ms = value.expire_timestamp;
    committed.topic_id = value.topic_id;
  }
  if (core.FindGroup(key.group) == nullptr) core.CreateGroup(key.group);
  if (producer == kNoProducerId) {
    core.PutOffset(key.group, key.topic, key.partition, std::move(committed), 0);
  } else {
    const OffsetKey owned{std::string(key.group.view()), std::string(key.topic.view()), key.partition};
    core.offsets.pending().Put(producer, owned, std::move(committed));
  }
  return OkStatus();
}

}  // namespace

Status ReplayGroupRecord(ShardCore& core, Offset offset, ProducerId producer, std::string_view key,
                         std::optional<std::string_view> value) {
  const int16_t type = kafka::CoordinatorRecordType(key);
  switch (type) {
    case kafka::OffsetCommitKey::kCoordinatorRecordType:
      return ReplayOffset<kafka::OffsetCommitKey, kafka::OffsetCommitValue>(core, offset, producer, key,
                                                                            value);
    case kafka::GroupMetadataKey::kCoordinatorRecordType:
      return ReplayGroup(core, key, value);
    case kafka::LegacyOffsetCommitKey::kCoordinatorRecordType:
      return ReplayOffset<kafka::LegacyOffsetCommitKey, kafka::LegacyOffsetCommitValue>(core, offset,
                                                                                        producer, key, value);
    default:
      break;
  }
  if (const auto foreign = TypeOfForeignRecord(type))
    return ReplayForeign(core, *foreign, key, !value.has_value());
  return MakeStatus(StatusCode::kUnimplemented, "the record type {} is unknown", type);
}

}  // namespace dohle::coordinator
