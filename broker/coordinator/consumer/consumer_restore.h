// Builds a consumer group from the newest record of each of its keys.
//
// Compaction keeps exactly these records, so the result does not depend on which parts of the log were compacted.
// The functions are pure.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "broker/coordinator/consumer/consumer_group.h"
#include "broker/coordinator/state/group_kind.h"
#include "lib/base/status.h"

namespace dohle::coordinator {

// Returns an error if the key or the value of a consumer group's record cannot be decoded.
Status CheckConsumerRecord(std::string_view key, std::string_view value);

// Fills the new `group` from `records`, which must all have the record types of consumer groups.
//
// A member is left out if one of its records is unreadable, if it has no metadata, or if a member with a newer
// record has its instance ID or one of its partitions. Its client receives UNKNOWN_MEMBER_ID and joins again.
// Epochs that are missing or too low are raised. The function returns the records that make the log agree with
// such repairs. The result is empty for a log that a working broker wrote.
std::vector<Record> RestoreConsumerGroup(const NewestRecords& records, ConsumerGroup& group);

}  // namespace dohle::coordinator
