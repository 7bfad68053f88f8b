// Finds the clients that depend on the number of partitions of a topic.
//
// A stream processor keeps the state of each input partition in the same partition of a changelog topic. It stops if
// an input grows, and partitions cannot be removed again. No API reveals such a dependency, so the names of the topics
// must. A group has a changelog if a topic is named after the group, and is compacted or called a changelog. Every
// input of that group then counts.
//
// Kafka Streams also requires the inputs of a join to have the same number of partitions, so it counts without a
// changelog too. A stopped application with the classic protocol reveals only the inputs for which it has offsets. A
// further input may be merged or joined with those, and then has at most as many partitions as the application's
// largest topic. Every such topic is in doubt.
//
// The operator and the command-line tool both ask the functions of this file before they add partitions.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "lib/kafka/client/cluster_client.h"
#include "lib/kafka/growth_obstacle.h"

namespace dohle::kafka::client {

// The groups of a cluster that may belong to a stream processor, whether or not they have members.
struct TopicReaders {
  struct Group {
    std::string id;
    // True if the group's type, assignor, client ids, offset metadata or internal topics show Kafka Streams.
    bool streams = false;
    // True for a classic group during a rebalance, which reports neither its assignor nor its subscriptions.
    bool rebalancing = false;
    std::set<std::string, std::less<>> topics = {};  // The topics of its members, topology and offsets.
    // True if `topics` comes from members or a topology, and not only from offsets.
    bool lists_all_inputs = false;
    std::set<std::string, std::less<>> changelogs = {};  // The topics that seem to hold the group's state.
  };
  std::vector<Group> groups;
  std::map<std::string, size_t, std::less<>> partitions = {};  // The number of partitions of each topic.
  // The largest topic that belongs to a Streams application whose inputs are not all known, or an empty string.
  std::string largest_of_stopped = {};
  Status status = {};  // If this is an error, groups or their topics may be missing.
};

// Reads all groups with a few requests for each broker, and does not retry. The principal must be allowed to
// describe the cluster and its groups. The task runs on the executor of `client`, which must outlive it.
env::Task<TopicReaders> FindTopicReaders(ClusterClient& client);

// Returns why `topic` must not grow without the user's consent, or nullopt if it may. The function is pure.
std::optional<GrowthObstacle> FindGrowthObstacle(const TopicReaders& readers, std::string_view topic);

// Asks the replicas of `topic`, which must keep the order of its keys, for recent producers that cannot follow the pause
// of a growth. Returns nullopt if there are none. The principal must be allowed to alter the topic. The task does not
// retry, and runs on the executor of `client`, which must outlive it.
env::Task<std::optional<GrowthObstacle>> FindProducerObstacle(ClusterClient& client, std::string topic);

}  // namespace dohle::kafka::client
