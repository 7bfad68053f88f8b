// Distinct types for Kafka's numeric identifiers. Each type has the same width as in the Kafka protocol.
#pragma once

#include <cstdint>
#include <string>

#include "lib/base/strong_int.h"
#include "lib/base/uuid.h"

namespace dohle {

// The position of a record in a partition.
using Offset = StrongInt<struct OffsetTag, int64_t>;
// The `node.id` of a broker or controller.
using NodeId = StrongInt<struct NodeIdTag, int32_t>;
// The number of a partition within its topic.
using PartitionIndex = StrongInt<struct PartitionIndexTag, int32_t>;
// The leader epoch of a partition or of the metadata quorum.
using LeaderEpoch = StrongInt<struct LeaderEpochTag, int32_t>;
// The version of a partition's state. It increases with every change of the leader or the ISR.
using PartitionEpoch = StrongInt<struct PartitionEpochTag, int32_t>;
// The offset of the broker's registration record in the metadata log.
using BrokerEpoch = StrongInt<struct BrokerEpochTag, int64_t>;
using ProducerId = StrongInt<struct ProducerIdTag, int64_t>;
using ProducerEpoch = StrongInt<struct ProducerEpochTag, int16_t>;

inline constexpr NodeId kNoNode{-1};
inline constexpr LeaderEpoch kNoLeaderEpoch{-1};
inline constexpr ProducerId kNoProducerId{-1};
inline constexpr Offset kNoOffset{-1};

// Identifies a partition by topic name, as log directories and older request versions do.
struct TopicPartition {
  std::string topic;
  PartitionIndex partition;

  friend bool operator==(const TopicPartition&, const TopicPartition&) = default;
  friend auto operator<=>(const TopicPartition&, const TopicPartition&) = default;
  template <typename H>
  friend H AbslHashValue(H h, const TopicPartition& tp) {
    return H::combine(std::move(h), tp.topic, tp.partition);
  }
};

// Returns a string such as "topic-0", which is the form used in directory names and messages.
inline std::string ToString(const TopicPartition& tp) {
  return tp.topic + "-" + std::to_string(tp.partition.value());
}

}  // namespace dohle
