#include "broker/coordinator/consumer/consumer_restore.h"

#include <algorithm>
#include <utility>

#include "broker/coordinator/consumer/consumer_records.h"
#include "lib/kafka/codec.h"
#include "lib/kafka/messages/consumer_group_metadata_value.h"
#include "lib/kafka/messages/consumer_group_target_assignment_metadata_value.h"

namespace dohle::coordinator {
namespace {

struct RestoredMember {
  int64_t newest_offset = 0;
  std::optional<ConsumerMemberMetadata> metadata;
  AssignedPartitions target;
  CurrentAssignment current;
  bool is_readable = true;
};

// The decoded records of one group. The views refer to the keys of the records.
struct RestoredParts {
  kafka::ConsumerGroupMetadataValue epoch{1, 0};
  kafka::ConsumerGroupTargetAssignmentMetadataValue target_epoch{1, 0};
  std::map<std::string_view, RestoredMember> members;
  std::map<std::string_view, std::optional<ResolvedRegex>> regexes;  // An unreadable result is nullopt.
};

// Leaves `out` unchanged after an error.
template <typename Value, typename Out>
Status StoreDecoded(StatusOr<Value> decoded, Out* out) {
  if (decoded.ok()) *out = *std::move(decoded);
  return decoded.status();
}

template <typename Value>
StatusOr<Value> DecodeEpochs(std::string_view bytes) {
  Value value;
  DOHLE_RETURN_IF_ERROR(kafka::DecodeVersionPrefixed(bytes, &value));
  return value;
}

Status AddRestoredPart(std::string_view key, std::string_view value, int64_t offset, RestoredParts& parts) {
  // A key consists of the type, the group ID and, for some types, a member ID or an expression.
  kafka::Reader reader(key);
  const int16_t type = reader.Int16();
  reader.String(/*flexible=*/false);
  const bool has_name =
      type != kGroupEpochRecordType && type != kTargetEpochRecordType && type != kPartitionMetadataRecordType;
  const std::string_view name = has_name ? reader.String(/*flexible=*/false).view() : std::string_view();
  if (!reader.empty()) reader.Fail("trailing bytes after the end of the key");
  DOHLE_RETURN_IF_ERROR(reader.status());
  switch (type) {
    case kPartitionMetadataRecordType:
      return OkStatus();  // The metadata hash has replaced this record (KIP-1101).
    case kGroupEpochRecordType:
      return StoreDecoded(DecodeEpochs<decltype(parts.epoch)>(value), &parts.epoch);
    case kTargetEpochRecordType:
      return StoreDecoded(DecodeEpochs<decltype(parts.target_epoch)>(value), &parts.target_epoch);
    case kRegexRecordType:
      return StoreDecoded(DecodeRegexRecord(value), &parts.regexes[name]);
    default:
      break;
  }
  RestoredMember& member = parts.members[name];
  member.newest_offset = std::max(member.newest_offset, offset);
  Status status;
  if (type == kMemberRecordType) {
    status = StoreDecoded(DecodeMemberRecord(value), &member.metadata);
  } else if (type == kTargetRecordType) {
    status = StoreDecoded(DecodeTargetRecord(value), &member.target);
  } else {
    DOHLE_CHECK(type == kCurrentAssignmentRecordType);
    status = StoreDecoded(DecodeCurrentAssignmentRecord(value), &member.current);
  }
  if (!status.ok()) member.is_readable = false;
  return status;
}

bool CanRestoreMember(const ConsumerGroup& group, const RestoredMember& member) {
  if (!member.is_readable || !member.metadata) return false;
  const std::optional<std::string>& instance_id = member.metadata->instance_id;
  if (instance_id && group.FindStaticMember(*instance_id) != nullptr) return false;
  const auto has_owner = [&group](const OwnedPartition& owned) { return group.OwnerOf(owned.id) != nullptr; };
  return std::ranges::none_of(member.current.assigned, has_owner) &&
         std::ranges::none_of(member.current.revoking, has_owner);
}

}  // namespace

Status CheckConsumerRecord(std::string_view key, std::string_view value) {
  RestoredParts parts;
  return AddRestoredPart(key, value, 0, parts);
}

std::vector<Record> RestoreConsumerGroup(const NewestRecords& records, ConsumerGroup& group) {
  DOHLE_CHECK(group.member_count() == 0);
  RestoredParts parts;
  bool all_readable = true;
  for (const auto& [key, record] : records) {
    if (!AddRestoredPart(key, record.value, record.offset, parts).ok()) all_readable = false;
  }
  std::vector<std::pair<std::string_view, RestoredMember*>> newest_first;
  for (auto& [id, member] : parts.members) newest_first.emplace_back(id, &member);
  std::ranges::stable_sort(newest_first, [](const auto& a, const auto& b) {
    return a.second->newest_offset > b.second->newest_offset;
  });

  std::vector<Record> repairs;
  int32_t assignment_epoch = parts.target_epoch.assignment_epoch;
  for (const auto& [id, member] : newest_first) {
    if (!CanRestoreMember(group, *member)) {
      AppendMemberTombstones(group.id(), id, &repairs);
      continue;
    }
    assignment_epoch = std::max(assignment_epoch, member->current.epoch);
    group.SetMetadata(id, *std::move(member->metadata));
    group.SetTarget(id, std::move(member->target));
    group.SetCurrent(id, std::move(member->current));
  }
  for (auto& [regex, resolved] : parts.regexes) {
    if (resolved && group.regex_counts().contains(regex)) {
      group.SetResolvedRegex(regex, std::move(resolved));
    } else {
      repairs.push_back(RegexTombstone(group.id(), regex));
    }
  }
  group.SetAssignmentEpoch(assignment_epoch, parts.target_epoch.assignment_timestamp);
  if (all_readable && repairs.empty() && assignment_epoch == parts.target_epoch.assignment_epoch &&
      assignment_epoch <= parts.epoch.epoch) {
    group.SetEpoch(parts.epoch.epoch, parts.epoch.metadata_hash);
    return repairs;
  }
  // A new group epoch makes the next heartbeat compute a target for the remaining members.
  const int32_t highest_epoch = std::max(parts.epoch.epoch, assignment_epoch);
  group.SetEpoch(highest_epoch == INT32_MAX ? highest_epoch : highest_epoch + 1, parts.epoch.metadata_hash);
  repairs.push_back(GroupEpochRecord(group.id(), group.epoch(), group.metadata_hash()));
  repairs.push_back(TargetEpochRecord(group.id(), assignment_epoch, group.assignment_timestamp_ms()));
  return repairs;
}

}  // namespace dohle::coordinator
