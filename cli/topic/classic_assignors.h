// The assignors of the classic consumer protocol with which `topic consume` can lead a group. By default, the Java
// client and librdkafka both offer "range". The function is pure.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace dohle::cli {

// The names of the assignors, in the order of preference.
inline constexpr std::string_view kClassicAssignors[] = {"range", "roundrobin"};

// Maps a topic to its number of partitions.
using PartitionCounts = std::map<std::string, int32_t>;
// Maps a topic to the partitions that one member reads, in ascending order.
using MemberPartitions = std::map<std::string, std::vector<int32_t>>;

// Gives each partition of `topics` to one of the members that subscribe to its topic. `subscriptions` has the topics
// of each member, and the result has the same order. Any `assignor` other than "roundrobin" means "range".
std::vector<MemberPartitions> AssignPartitions(std::string_view assignor,
                                               const std::vector<std::set<std::string>>& subscriptions,
                                               const PartitionCounts& topics);

}  // namespace dohle::cli
