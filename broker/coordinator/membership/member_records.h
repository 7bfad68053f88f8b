// The parts of the records in __consumer_offsets that consumer, share and streams groups have in common. The
// functions are pure. If a field is too long to be encoded, they set Record::encoding_failed.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/coordinator/state/group_records.h"
#include "lib/kafka/codec.h"
#include "lib/kafka/text.h"

namespace dohle::coordinator {

// The record types, which are the first two bytes of a key, of the five records that every kind has.
struct MemberRecordTypes {
  int16_t epoch;         // The group epoch and the metadata hash.
  int16_t target_epoch;  // The assignment epoch and the time of the computation.
  int16_t member;        // The metadata of a member.
  int16_t target;        // The target of a member.
  int16_t current;       // The current assignment of a member.

  bool IsOfMember(int16_t type) const { return type == member || type == target || type == current; }
};

// The key of any record of these kinds. The views refer to the caller's memory.
struct GroupRecordKey {
  int16_t type = 0;
  std::string_view group_id;
  std::optional<std::string_view> name;  // A member ID or a regular expression.
};
StatusOr<std::string> EncodeGroupRecordKey(const GroupRecordKey& key);
// Returns an error if `bytes` is malformed. The caller must check whether the type may have a name.
StatusOr<GroupRecordKey> DecodeGroupRecordKey(std::string_view bytes);

// Returns a record with version 0 of the generated message `value`.
template <typename Value>
Record KeyedRecord(const GroupRecordKey& key, const Value& value) {
  return MakeRecord(EncodeGroupRecordKey(key), kafka::TryEncodeVersionPrefixed(value, 0));
}
inline Record KeyedTombstone(const GroupRecordKey& key) { return MakeTombstone(EncodeGroupRecordKey(key)); }

// The assignment epoch has the same format in all kinds.
struct TargetEpoch {
  int32_t epoch = 1;
  int64_t timestamp_ms = 0;
};
Record TargetEpochRecord(const MemberRecordTypes& types, std::string_view group_id,
                         const TargetEpoch& target);
StatusOr<TargetEpoch> DecodeTargetEpochRecord(std::string_view value);

// Appends the tombstones of a member in the only order that Apache Kafka can replay.
void AppendMemberTombstones(const MemberRecordTypes& types, std::string_view group_id,
                            std::string_view member_id, std::vector<Record>* records);

// Returns copies of `names` in ascending order and without duplicates.
std::vector<std::string> SortedTopicNames(const std::vector<kafka::Text>& names);

}  // namespace dohle::coordinator
