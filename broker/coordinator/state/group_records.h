// Encodes the records of __consumer_offsets like GroupCoordinatorRecordHelpers in Kafka 4.3.1. Groups use
// version 3 of GroupMetadataValue. Offsets use version 4 of OffsetCommitValue, or version 1 if the commit
// specified its own retention time. The functions are pure. If a field is too long to be encoded, they set
// Record::encoding_failed.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "broker/coordinator/state/group.h"
#include "broker/coordinator/state/offset_store.h"
#include "lib/base/status.h"

namespace dohle::coordinator {

// Returns the record for the current state of `group`, which must have a protocol if it has members.
// `assignments` is indexed by member ID. A member without an entry gets an empty assignment.
Record GroupRecord(const Group& group, const StringMap<std::string>& assignments);
Record EmptyGroupRecord(const Group& group);  // Returns the first record of a new group.
Record GroupTombstone(std::string_view group_id);
Record OffsetRecord(std::string_view group_id, std::string_view topic, int32_t partition,
                    const CommittedOffset& offset);
Record OffsetTombstone(std::string_view group_id, std::string_view topic, int32_t partition);

// Returns the tombstones for all records of `group` except its offsets. The group may have any type.
std::vector<Record> TombstonesOf(const Group& group);
// Orders the tombstones of one group. Apache Kafka fails to load a log in which the tombstone of a member or a
// group precedes those of its parts.
void SortTombstones(std::span<Record> tombstones);

// These functions build a record from the results of the encoders.
Record MakeRecord(StatusOr<std::string> key, StatusOr<std::string> value);
Record MakeTombstone(StatusOr<std::string> key);

// Returns the type of the non-classic groups that write records of `record_type`, or nullopt if there is
// none.
std::optional<GroupType> GroupTypeOfRecord(int16_t record_type);

// Returns whether `group` is a share group or a streams group whose members may still be running. Dohle does not
// serve their heartbeats, so it assumes that their sessions end a minute after it has loaded the group.
bool HasUnservedMembers(const Group& group, int64_t now_ms);

}  // namespace dohle::coordinator
