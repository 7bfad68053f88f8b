// GroupRestore builds a MemberGroup of the class G from the newest record of each of its keys. Compaction keeps
// exactly these records, so the result does not depend on which parts of the log were compacted.
//
// A member is left out if one of its records is unreadable, if it has no metadata, or if a member with a newer
// record has its identity or one of its exclusive units. Its client receives UNKNOWN_MEMBER_ID and joins again.
// Epochs that are missing or too low are raised. The class has no state.
#pragma once

#include <algorithm>
#include <map>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/coordinator/membership/member_group.h"
#include "broker/coordinator/state/group_kind.h"

namespace dohle::coordinator {

template <typename G>
class GroupRestore {
 public:
  virtual ~GroupRestore() = default;

  // Returns an error if the key or the value of a record of this kind cannot be decoded.
  Status CheckRecord(std::string_view key, std::string_view value) const;
  // Fills the new `group` from `records`, which must all have the record types of this kind. Returns the records
  // that make the log agree with any repairs. The result is empty for a log that a working broker wrote.
  std::vector<Record> RestoreGroup(const NewestRecords& records, G& group) const;

 protected:
  // These methods decode the value of a member's record. They return an error if it is malformed or has an unknown
  // version. The lists in the results must be sorted and distinct, whatever their order in the record is.
  virtual StatusOr<typename G::Metadata> DecodeMetadata(std::string_view value) const = 0;
  virtual StatusOr<typename G::Units> DecodeTarget(std::string_view value) const = 0;
  virtual StatusOr<typename G::Assignment> DecodeCurrent(std::string_view value) const = 0;
  // Applies the record of the group epoch, or a record that only this kind has, by calling the setters of `group`.
  // The members are restored already. The method may append to `repairs`. CheckRecord() calls it with a group that
  // is then discarded.
  virtual Status RestoreRecord(const GroupRecordKey& key, std::string_view value, G& group,
                               std::vector<Record>* repairs) const = 0;
  // Returns whether the keys of a record type that only this kind has end with a name.
  virtual bool KeyHasName(int16_t /*type*/) const { return false; }

 private:
  struct RestoredMember {
    int64_t newest_offset = 0;
    std::optional<typename G::Metadata> metadata;
    G::Units target;
    G::Assignment current;
    bool is_readable = true;
  };
  // The decoded records of one group. The views refer to the records.
  struct Parts {
    TargetEpoch target_epoch;
    std::map<std::string_view, RestoredMember> members;
    std::vector<std::pair<GroupRecordKey, std::string_view>> others;
  };

  // Leaves `out` unchanged after an error.
  template <typename Value, typename Out>
  static Status Store(StatusOr<Value> decoded, Out* out) {
    if (!decoded.ok()) return decoded.status();
    *out = *std::move(decoded);
    return OkStatus();
  }
  Status AddPart(std::string_view key_bytes, std::string_view value, int64_t offset, Parts& parts) const;
  // Returns the highest epoch of a restored member.
  static int32_t RestoreMembers(Parts& parts, G& group, std::vector<Record>* repairs);
};

template <typename G>
Status GroupRestore<G>::AddPart(std::string_view key_bytes, std::string_view value, int64_t offset,
                                Parts& parts) const {
  constexpr MemberRecordTypes kTypes = G::kRecordTypes;
  DOHLE_ASSIGN_OR_RETURN(const GroupRecordKey key, DecodeGroupRecordKey(key_bytes));
  if (key.name.has_value() != (kTypes.IsOfMember(key.type) || KeyHasName(key.type)))
    return MakeStatus(StatusCode::kInvalidArgument, "the key does not fit the record type {}", key.type);
  if (key.type == kTypes.target_epoch) return Store(DecodeTargetEpochRecord(value), &parts.target_epoch);
  if (!kTypes.IsOfMember(key.type)) {
    parts.others.emplace_back(key, value);
    return OkStatus();
  }
  RestoredMember& member = parts.members[*key.name];
  member.newest_offset = std::max(member.newest_offset, offset);
  Status status = key.type == kTypes.member   ? Store(DecodeMetadata(value), &member.metadata)
                  : key.type == kTypes.target ? Store(DecodeTarget(value), &member.target)
                                              : Store(DecodeCurrent(value), &member.current);
  if (!status.ok()) member.is_readable = false;
  return status;
}

template <typename G>
Status GroupRestore<G>::CheckRecord(std::string_view key, std::string_view value) const {
  Parts parts;
  DOHLE_RETURN_IF_ERROR(AddPart(key, value, 0, parts));
  if (parts.others.empty()) return OkStatus();
  G discarded("");
  std::vector<Record> repairs;
  return RestoreRecord(parts.others.front().first, value, discarded, &repairs);
}

template <typename G>
int32_t GroupRestore<G>::RestoreMembers(Parts& parts, G& group, std::vector<Record>* repairs) {
  std::vector<std::pair<std::string_view, RestoredMember*>> newest_first;
  for (auto& [id, member] : parts.members) newest_first.emplace_back(id, &member);
  std::ranges::stable_sort(newest_first, [](const auto& a, const auto& b) {
    return a.second->newest_offset > b.second->newest_offset;
  });
  const auto has_owner = [&group](const auto& owned) { return group.OwnerOf(owned.id) != nullptr; };
  int32_t highest_epoch = INT32_MIN;
  for (const auto& [id, member] : newest_first) {
    if (!member->is_readable || !member->metadata || group.ClaimsHeldIdentity(id, *member->metadata) ||
        std::ranges::any_of(member->current.assigned, has_owner) ||
        std::ranges::any_of(member->current.revoking, has_owner)) {
      AppendMemberTombstones(G::kRecordTypes, group.id(), id, repairs);
      continue;
    }
    highest_epoch = std::max(highest_epoch, member->current.epoch);
    group.SetMetadata(id, *std::move(member->metadata));
    group.SetTarget(id, std::move(member->target));
    group.SetCurrent(id, std::move(member->current));
  }
  return highest_epoch;
}

template <typename G>
std::vector<Record> GroupRestore<G>::RestoreGroup(const NewestRecords& records, G& group) const {
  DOHLE_CHECK(group.member_count() == 0);
  Parts parts;
  bool all_readable = true;
  for (const auto& [key, record] : records) {
    if (!AddPart(key, record.value, record.offset, parts).ok()) all_readable = false;
  }
  std::vector<Record> repairs;
  const int32_t assignment_epoch = std::max(parts.target_epoch.epoch, RestoreMembers(parts, group, &repairs));
  group.SetAssignmentEpoch(assignment_epoch, parts.target_epoch.timestamp_ms);
  for (const auto& [key, value] : parts.others) {
    if (!RestoreRecord(key, value, group, &repairs).ok()) all_readable = false;
  }
  if (all_readable && repairs.empty() && assignment_epoch == parts.target_epoch.epoch &&
      assignment_epoch <= group.epoch()) {
    return repairs;
  }
  // A new group epoch makes the next heartbeat compute a target for the remaining members.
  const int32_t highest_epoch = std::max(group.epoch(), assignment_epoch);
  group.SetEpoch(highest_epoch == INT32_MAX ? highest_epoch : highest_epoch + 1, group.metadata_hash());
  repairs.push_back(group.EncodeEpoch());
  repairs.push_back(group.EncodeTargetEpoch());
  return repairs;
}

}  // namespace dohle::coordinator
