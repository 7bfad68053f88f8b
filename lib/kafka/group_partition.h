// Maps a consumer group to the partition of __consumer_offsets that stores it. The leader of that partition
// is the group's coordinator. All functions are pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/ids.h"

namespace dohle::kafka {

// Returns java.lang.String.hashCode of `utf8`, which is defined over UTF-16 code units. Malformed bytes count
// as U+FFFD.
int32_t JavaHash(std::string_view utf8);

// Returns Kafka's Utils.abs(groupId.hashCode()) % partitions. `partitions` must be positive.
PartitionIndex PartitionForGroup(std::string_view group_id, int32_t partitions);

// Returns a group id that starts with `prefix` for each partition, in the order of the partitions. `partitions` must be
// positive.
std::vector<std::string> GroupIdsForAllPartitions(std::string_view prefix, int32_t partitions);

}  // namespace dohle::kafka
