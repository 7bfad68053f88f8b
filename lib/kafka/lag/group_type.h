// The kinds of group, which Kafka calls group types. The functions are pure.
#pragma once

#include <cstdint>
#include <string_view>

namespace dohle::kafka::lag {

enum class GroupType : uint8_t {
  kClassic,   // A group that uses JoinGroup and SyncGroup, or that only commits offsets.
  kConsumer,  // A group that uses the consumer rebalance protocol (KIP-848).
  kShare,     // A group whose members acknowledge single records of shared partitions (KIP-932).
  kStreams,   // A Kafka Streams application that uses the streams rebalance protocol (KIP-1071).
};

// Returns the name in lower case, as in the response to ListGroups.
std::string_view GroupTypeName(GroupType type);
// Ignores the case of `name`. Any other name is kClassic, because brokers before Kafka 3.8 report no type.
GroupType GroupTypeFromName(std::string_view name);

}  // namespace dohle::kafka::lag
