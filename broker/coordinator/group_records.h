// Encodes the records of __consumer_offsets like GroupCoordinatorRecordHelpers in Kafka 4.3.1. Groups use
// version 3 of GroupMetadataValue. Offsets use version 4 of OffsetCommitValue, or version 1 if the commit
// specified its own retention time. The functions are pure. If a field is too long to be encoded, they set
// Record::encoding_failed.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "broker/coordinator/group.h"
#include "broker/coordinator/offset_store.h"

namespace dohle::coordinator {

// Returns the record for the current state of `group`, which must have a protocol if it has members.
// `assignments` is indexed by member ID. A member without an entry gets an empty assignment.
Record GroupRecord(const Group& group, const StringMap<std::string>& assignments);
Record EmptyGroupRecord(const Group& group);  // Returns the first record of a new group.
Record GroupTombstone(std::string_view group_id);
Record OffsetRecord(std::string_view group_id, std::string_view topic, int32_t partition,
                    const CommittedOffset& offset);
Record OffsetTombstone(std::string_view group_id, std::string_view topic, int32_t partition);

// Returns the type of the non-classic groups that write records of `record_type`, or nullopt if there is
// none.
std::optional<GroupType> TypeOfForeignRecord(int16_t record_type);

}  // namespace dohle::coordinator
