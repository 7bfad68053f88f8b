// Adds up the lag of each group. The functions are pure.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "lib/kafka/lag/lag_snapshot.h"

namespace dohle::kafka::lag {

// The pointers refer to the snapshot, which must outlive this value.
struct GroupLag {
  const GroupSize* group = nullptr;
  std::span<const TopicLag> topics;
  // The number of unread records. It is empty if the group consumes no topic, or if the lag of some partition is
  // unknown or was not measured just now.
  std::optional<int64_t> records;
  int64_t minimum_records = 0;  // The sum over the partitions whose lag is known.
  // The time for which the oldest unread record has waited. It is empty if that is unknown for some partition.
  std::optional<double> seconds;
  // The partition with the oldest unread record, or else with the most of them. The record is the first one at or
  // after `worst_partition->position`. Both are null if no partition has a known lag above 0.
  const TopicLag* worst_topic = nullptr;
  const PartitionLag* worst_partition = nullptr;
};

// Returns the number of unread records, unless it is unknown or comes from an earlier measurement.
inline std::optional<int64_t> CurrentRecords(const PartitionLag& lag) {
  return lag.carried_over ? std::nullopt : lag.records;
}

// Returns one entry for each group of `snapshot`, sorted by id.
std::vector<GroupLag> LagByGroup(const LagSnapshot& snapshot);

}  // namespace dohle::kafka::lag
