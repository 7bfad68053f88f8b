// Encodes and decodes the record of a classic group in __consumer_offsets. Like Kafka 4.4.0, the encoders
// write version 3 of GroupMetadataValue. If a field is too long, they set Record::encoding_failed. The
// functions are pure.
#pragma once

#include "broker/coordinator/classic/classic_group.h"
#include "lib/base/status.h"

namespace dohle::coordinator {

inline constexpr int16_t kClassicGroupRecordType = 2;

// Returns the record for the current state of `group`, which must have a protocol if it has members.
// `assignments` is indexed by member ID. A member without an entry gets an empty assignment.
Record GroupRecord(const ClassicGroup& group, const StringMap<std::string>& assignments);
Record EmptyGroupRecord(const ClassicGroup& group);  // Returns the first record of a new group.
Record GroupTombstone(std::string_view group_id);

// Decodes a record of any version into the new `group`. After an error, `group` must be discarded.
Status RestoreGroup(std::string_view value_bytes, ClassicGroup* group);

}  // namespace dohle::coordinator
