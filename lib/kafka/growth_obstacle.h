// Describes why adding partitions to a topic could harm a client. client/topic_readers.h finds obstacles.
#pragma once

#include <string>
#include <string_view>

namespace dohle::kafka {

// For a day after a growth, each broker that has seen it publishes these two gauges. The first has the label topic, and
// its value is the earlier number of partitions. The second has the labels topic, partition and client_id, and counts
// the connections that are fetching the partition from that broker.
inline constexpr std::string_view kPartitionsBeforeGrowthMetric = "dohle_topic_partitions_before_growth";
inline constexpr std::string_view kPartitionReadersMetric = "dohle_partition_readers";

struct GrowthObstacle {
  // True if there is evidence that a client depends on the number of partitions, and false if the clients are
  // unknown.
  bool certain = false;
  std::string cause;  // A lower-case clause. It can contain text from clients and brokers.

  bool operator==(const GrowthObstacle&) const = default;
};

}  // namespace dohle::kafka
