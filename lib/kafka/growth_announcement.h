// Growth announcements are Dohle's extension of OffsetCommit. The operator sends one to every shard of the
// group coordinator before it adds partitions to a topic, so that existing consumer groups start at the
// beginning of those partitions. See docs/architecture.md, "Adding partitions".
//
// An announcement is an OffsetCommit request with these contents:
//   group id          starts with kGrowthGroupPrefix and hashes to the shard that is addressed
//   partition index   kGrowthPartitionIndex
//   committed offset  the number of partitions that the topic is going to have
//
// The partition index never exists. The brokers of Apache Kafka therefore store nothing and
// return UNKNOWN_TOPIC_OR_PARTITION. A broker that supports announcements never returns that error for one.
#pragma once

#include <cstdint>
#include <string_view>

namespace dohle::kafka {

inline constexpr std::string_view kGrowthGroupPrefix = "__dohle_growth_";
inline constexpr int32_t kGrowthPartitionIndex = -1;

// Returns true if the group id is reserved for growth announcements.
inline bool IsGrowthGroup(std::string_view group_id) { return group_id.starts_with(kGrowthGroupPrefix); }

}  // namespace dohle::kafka
