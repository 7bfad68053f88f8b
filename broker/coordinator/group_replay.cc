#include "broker/coordinator/group_replay.h"

#include "lib/env/limited_log.h"
#include "lib/kafka/codec.h"
#include "lib/kafka/messages/group_metadata_key.h"
#include "lib/kafka/messages/group_metadata_value.h"
#include "lib/kafka/messages/legacy_offset_commit_key.h"
#include "lib/kafka/messages/legacy_offset_commit_value.h"
#include "lib/kafka/messages/offset_commit_key.h"
#include "lib/kafka/messages/offset_commit_value.h"

namespace dohle::coordinator {
namespace {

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
  group->Restore(value.generation, std::move(protocol_type), CopyOptional(value.protocol),
                 CopyOptional(value.leader), value.current_state_timestamp,
                 value.members.empty() ? GroupState::kEmpty : GroupState::kStable);
  for (const auto& written : value.members) {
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
  }
  // With a protocol type and a timestamp, the retention period of the offsets starts now and not at their
  // commit. The members therefore have time to join again.
  group->Restore(generation, std::move(protocol_type), std::nullopt, std::nullopt, core.now.wall_ms,
                 GroupState::kEmpty);
  core.PutGroup(std::move(group));
}

// The keys of all record types start with the group ID, encoded as a non-flexible string.
StatusOr<std::string_view> GroupIdInKey(std::string_view key) {
  kafka::Reader reader(key);
  reader.Int16();
  const std::string_view group_id = reader.String(/*flexible=*/false).view();
  DOHLE_RETURN_IF_ERROR(reader.status());
  return group_id;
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

Status GroupReplay::Replay(Offset offset, ProducerId producer, std::string_view key,
                           std::optional<std::string_view> value) {
  const int16_t type = kafka::CoordinatorRecordType(key);
  switch (type) {
    case kafka::OffsetCommitKey::kCoordinatorRecordType:
      return ReplayOffset<kafka::OffsetCommitKey, kafka::OffsetCommitValue>(core_, offset, producer, key,
                                                                            value);
    case kafka::GroupMetadataKey::kCoordinatorRecordType:
      return ReplayClassicGroup(offset, key, value);
    case kafka::LegacyOffsetCommitKey::kCoordinatorRecordType:
      return ReplayOffset<kafka::LegacyOffsetCommitKey, kafka::LegacyOffsetCommitValue>(core_, offset,
                                                                                        producer, key, value);
    default:
      break;
  }
  if (const auto group_type = GroupTypeOfRecord(type)) return Collect(offset, *group_type, key, value);
  if (const StatusOr<std::string_view> group_id = GroupIdInKey(key); group_id.ok() && value)
    groups_with_unknown_records_.emplace(*group_id);
  return MakeStatus(StatusCode::kUnimplemented, "the record type {} is unknown", type);
}

Status GroupReplay::ReplayClassicGroup(Offset offset, std::string_view key,
                                       std::optional<std::string_view> value) {
  kafka::GroupMetadataKey decoded;
  DOHLE_RETURN_IF_ERROR(kafka::DecodeCoordinatorKey(key, &decoded));
  const std::string_view group_id = decoded.group;
  if (!value) {
    core_.RemoveGroup(group_id);
    return OkStatus();
  }
  if (const auto found = collected_.find(group_id); found != collected_.end())
    found->second.classic_offset = offset.value();
  auto group = std::make_unique<Group>(std::string(group_id), core_.now.wall_ms);
  if (const Status restored = RestoreGroup(*value, group.get()); !restored.ok()) {
    ResetUnreadableGroup(core_, group_id);
    return InGroup(group_id, restored);
  }
  core_.PutGroup(std::move(group));
  return OkStatus();
}

Status GroupReplay::Collect(Offset offset, GroupType type, std::string_view key,
                            std::optional<std::string_view> value) {
  DOHLE_ASSIGN_OR_RETURN(const std::string_view group_id, GroupIdInKey(key));
  auto found = collected_.find(group_id);
  if (value) {
    if (found == collected_.end()) found = collected_.try_emplace(std::string(group_id)).first;
    const bool is_served = type == GroupType::kConsumer;
    found->second.records.insert_or_assign(
        std::string(key), NewestRecord{offset.value(), std::string(is_served ? *value : std::string_view())});
    const Status checked = is_served ? CheckConsumerRecord(key, *value) : OkStatus();
    return checked.ok() ? checked : InGroup(group_id, checked);
  }
  if (found != collected_.end()) {
    found->second.records.erase(std::string(key));
    if (!found->second.records.empty()) return OkStatus();
    collected_.erase(found);
  }
  // The commits of the deleted group have created a classic group, which must not outlive them.
  const Group* group = core_.FindGroup(group_id);
  if (group != nullptr && group->IsSimple() && !core_.offsets.HasAny(group_id) &&
      !core_.offsets.pending().HasGroup(group_id)) {
    core_.RemoveGroup(group_id);
  }
  return OkStatus();
}

std::vector<Record> GroupReplay::Build(const std::string& group_id, CollectedGroup& collected) {
  const auto type_of = [](std::string_view key) {
    return *GroupTypeOfRecord(kafka::CoordinatorRecordType(key));
  };
  GroupType type = GroupType::kClassic;
  int64_t newest_offset = collected.classic_offset;
  for (const auto& [key, record] : collected.records) {
    if (record.offset > newest_offset) type = type_of(key);
    newest_offset = std::max(newest_offset, record.offset);
  }
  Group* group = core_.FindGroup(group_id);
  const bool has_classic_record = group != nullptr && !group->IsSimple();
  if (group == nullptr || type != GroupType::kClassic) group = &core_.CreateGroup(group_id);
  if (has_classic_record && type != GroupType::kClassic)
    group->other_record_keys.insert(GroupTombstone(group_id).key);
  for (auto entry = collected.records.begin(); entry != collected.records.end();) {
    if (type == GroupType::kConsumer && type_of(entry->first) == type &&
        entry->second.offset > collected.classic_offset) {
      ++entry;
      continue;
    }
    group->other_record_keys.insert(entry->first);
    entry = collected.records.erase(entry);
  }
  if (type == GroupType::kConsumer)
    return RestoreConsumerGroup(collected.records, group->MakeConsumerGroup());
  group->type = type;
  return {};
}

std::vector<std::vector<Record>> GroupReplay::Finish() {
  std::vector<std::vector<Record>> repairs;
  for (auto entry = collected_.begin(); entry != collected_.end(); entry = collected_.erase(entry)) {
    std::vector<Record> records = Build(entry->first, entry->second);
    if (records.empty()) continue;
    log::LimitedInfo(
        "coordinator",
        "Repairing consumer group {:.256}, whose records are incomplete or unreadable. Some of its "
        "members may have to join again. Its offsets are not affected.",
        entry->first);
    repairs.push_back(std::move(records));
  }
  // Offsets without a group could be neither deleted nor expired.
  for (const auto& [group_id, stored] : core_.offsets.groups()) {
    if (core_.FindGroup(group_id) == nullptr && core_.offsets.HasAny(group_id)) core_.CreateGroup(group_id);
  }
  for (const std::string& group_id : std::exchange(groups_with_unknown_records_, {})) {
    if (Group* group = core_.FindGroup(group_id)) group->has_unknown_records = true;
  }
  return repairs;
}

}  // namespace dohle::coordinator
