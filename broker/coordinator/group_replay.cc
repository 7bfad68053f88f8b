#include "broker/coordinator/group_replay.h"

#include "broker/coordinator/classic/classic_records.h"
#include "broker/coordinator/state/group_records.h"
#include "lib/env/limited_log.h"
#include "lib/kafka/codec.h"
#include "lib/kafka/messages/group_metadata_key.h"

namespace dohle::coordinator {
namespace {

Status InGroup(std::string_view group_id, const Status& problem) {
  if (problem.ok()) return problem;
  return MakeStatus(problem.code(), "group {:.256}: {}", group_id, Message(problem));
}

Status ReplayOffset(ShardCore& core, Offset offset, ProducerId producer, std::string_view key_bytes,
                    std::optional<std::string_view> value_bytes) {
  DOHLE_ASSIGN_OR_RETURN(DecodedOffset record, DecodeOffsetRecord(offset, key_bytes, value_bytes));
  const OffsetKey& key = record.key;
  if (!record.value) {
    core.EraseOffset(key.group, key.topic, key.partition);
    return OkStatus();
  }
  if (core.FindGroup(key.group) == nullptr) core.CreateGroup(GroupType::kClassic, key.group);
  if (producer == kNoProducerId) {
    core.PutOffset(key.group, key.topic, key.partition, *std::move(record.value), 0);
  } else {
    core.offsets.pending().Put(producer, key, *std::move(record.value));
  }
  return OkStatus();
}

}  // namespace

Status GroupReplay::Replay(Offset offset, ProducerId producer, std::string_view key,
                           std::optional<std::string_view> value) {
  if (IsOffsetRecord(key)) return ReplayOffset(core_, offset, producer, key, value);
  const int16_t type = kafka::CoordinatorRecordType(key);
  if (type == kafka::GroupMetadataKey::kCoordinatorRecordType) return ReplayClassicGroup(offset, key, value);
  if (const auto group_type = core_.OwnerOfRecord(type)) return Collect(offset, *group_type, key, value);
  if (const StatusOr<std::string_view> group_id = GroupIdInKey(key); group_id.ok() && value)
    groups_with_unknown_records_.emplace(*group_id);
  return MakeStatus(StatusCode::kUnimplemented, "the record type {} is unknown", type);
}

void GroupReplay::ReplayAddress(std::string_view key, std::string_view address) {
  const StatusOr<std::string_view> group_id = GroupIdInKey(key);
  if (group_id.ok() && (collected_.contains(*group_id) || core_.FindGroup(*group_id) != nullptr))
    addresses_[std::string(*group_id)] = address;
}

void GroupReplay::ChargeAddresses() {
  for (const auto& [group_id, address] : std::exchange(addresses_, {})) {
    if (Group* group = core_.FindGroup(group_id)) group->reservation.Adopt(address);
  }
}

Status GroupReplay::ReplayClassicGroup(Offset offset, std::string_view key,
                                       std::optional<std::string_view> value) {
  kafka::GroupMetadataKey decoded;
  DOHLE_RETURN_IF_ERROR(kafka::DecodeCoordinatorKey(key, &decoded));
  const std::string_view group_id = decoded.group;
  if (!value) {
    core_.RemoveGroup(group_id);
    if (!collected_.contains(group_id)) addresses_.erase(std::string(group_id));
    return OkStatus();
  }
  if (const auto found = collected_.find(group_id); found != collected_.end())
    found->second.classic_offset = offset.value();
  return InGroup(group_id, core_.KindOf(GroupType::kClassic).Replay(key, *value));
}

Status GroupReplay::Collect(Offset offset, GroupType type, std::string_view key,
                            std::optional<std::string_view> value) {
  DOHLE_ASSIGN_OR_RETURN(const std::string_view group_id, GroupIdInKey(key));
  auto found = collected_.find(group_id);
  if (value) {
    if (found == collected_.end()) found = collected_.try_emplace(std::string(group_id)).first;
    found->second.records[std::string(key)] = {offset.value(), std::string(*value)};
    return InGroup(group_id, core_.KindOf(type).Replay(key, *value));
  }
  if (found != collected_.end()) {
    found->second.records.erase(std::string(key));
    if (!found->second.records.empty()) return OkStatus();
    collected_.erase(found);
  }
  // The commits of the deleted group have created a classic group, which must not outlive them.
  const ClassicGroup* group = core_.Find<ClassicGroup>(group_id);
  if (group != nullptr && group->IsSimple() && !core_.offsets.HasAny(group_id) &&
      !core_.offsets.pending().HasGroup(group_id)) {
    core_.RemoveGroup(group_id);
  }
  if (core_.FindGroup(group_id) == nullptr) addresses_.erase(std::string(group_id));
  return OkStatus();
}

std::vector<Record> GroupReplay::Build(const std::string& group_id, CollectedGroup& collected) {
  const auto type_of = [this](std::string_view key) {
    return *core_.OwnerOfRecord(kafka::CoordinatorRecordType(key));
  };
  GroupType type = GroupType::kClassic;
  int64_t newest_offset = collected.classic_offset;
  for (const auto& [key, record] : collected.records) {
    if (record.offset > newest_offset) type = type_of(key);
    newest_offset = std::max(newest_offset, record.offset);
  }
  ClassicGroup* classic = core_.Find<ClassicGroup>(group_id);
  const bool has_classic_record = classic != nullptr && !classic->IsSimple();
  Group* group = classic;
  if (group == nullptr || type != GroupType::kClassic) group = &core_.CreateGroup(type, group_id);
  if (has_classic_record && type != GroupType::kClassic)
    group->other_record_keys.insert(GroupTombstone(group_id).key);
  for (const auto& [key, record] : collected.records) {
    if (type_of(key) != type || record.offset <= collected.classic_offset)
      group->other_record_keys.insert(key);
  }
  for (const std::string& key : group->other_record_keys) collected.records.erase(key);
  return core_.KindOf(type).Restore(*group, collected.records);
}

std::vector<std::vector<Record>> GroupReplay::Finish() {
  std::vector<std::vector<Record>> repairs;
  for (auto entry = collected_.begin(); entry != collected_.end(); entry = collected_.erase(entry)) {
    std::vector<Record> records = Build(entry->first, entry->second);
    if (records.empty()) continue;
    log::LimitedInfo("coordinator",
                     "Repairing group {:.256}, whose records are incomplete or unreadable. Some of its "
                     "members may have to join again. Its offsets are not affected.",
                     entry->first);
    repairs.push_back(std::move(records));
  }
  // Offsets without a group could be neither deleted nor expired.
  for (const auto& [group_id, stored] : core_.offsets.groups()) {
    if (core_.FindGroup(group_id) == nullptr && core_.offsets.HasAny(group_id))
      core_.CreateGroup(GroupType::kClassic, group_id);
  }
  for (const std::string& group_id : std::exchange(groups_with_unknown_records_, {})) {
    if (Group* group = core_.FindGroup(group_id)) group->has_unknown_records = true;
  }
  return repairs;
}

}  // namespace dohle::coordinator
