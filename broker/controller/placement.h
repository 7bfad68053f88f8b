// Chooses the brokers for the replicas of new partitions. Like Kafka's StripedReplicaPlacer, it stripes the
// replicas across racks, and across the brokers of each rack, so that leaders and followers are spread
// evenly. The functions are pure, except that they draw from the given random generator.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "broker/controller/api_error.h"
#include "broker/metadata/image.h"
#include "lib/env/random.h"

namespace dohle::controller {

struct UsableBroker {
  NodeId id;
  std::optional<std::string> rack;
  bool fenced = false;
};
// Returns the brokers that may receive new replicas, sorted by ID. It excludes brokers that are in the middle
// of a controlled shutdown, and brokers whose log directories are all cordoned (KIP-1066).
std::vector<UsableBroker> UsableBrokers(const metadata::MetadataImage& image);

using Placement = std::vector<metadata::Replicas>;  // The replicas of each partition, with the leader first.

// Appends the replicas of `partitions` new partitions to `placement`. A fenced broker can become a follower,
// but never the leader. Returns INVALID_REPLICATION_FACTOR if there are too few brokers.
ApiError PlaceReplicas(const std::vector<UsableBroker>& brokers, int32_t partitions,
                       int16_t replication_factor, env::Random& random, Placement* placement);

// Does the same as PlaceReplicas() for a topic that already has the partitions `existing`. Unlike in Apache Kafka,
// which starts at a random broker, the new leaders and followers go to the brokers that have the fewest of the
// topic. The replicas of a partition are in different racks if possible. A fenced broker is chosen only if no other
// is left, or for the sake of its rack once the partition has `min_isr` replicas on unfenced brokers.
ApiError PlaceAddedReplicas(const std::vector<UsableBroker>& brokers, const Placement& existing,
                            int32_t partitions, int16_t replication_factor, int32_t min_isr,
                            env::Random& random, Placement* placement);

// Keeps the brokers' numbers of preferred leaders even while one request adds partitions. The functions above spread
// each topic on its own, so the brokers that lead one partition more than the others are random. Without this class,
// the operator would move leaders just after a deployment has created its topics, when the new clients start.
class LeaderBalance {
 public:
  // `image` must outlive this object. The first call of Add() takes time in proportion to its partitions.
  explicit LeaderBalance(const metadata::MetadataImage& image) : image_(image) {}

  // Counts the partitions `added` of a topic that already has the partitions `existing`. If a follower of an added
  // partition is active and leads less than its leader, both of the topic and of the cluster, the two swap places.
  void Add(const Placement& existing, Placement* added);

 private:
  const metadata::MetadataImage& image_;
  std::optional<std::map<NodeId, int64_t>> in_cluster_;
};

// Validates the replicas that a client assigned to a partition. They must be distinct and registered, and
// their number must equal `replication_factor` if that is set. A broker whose log directories are all cordoned
// must be among the partition's `existing` replicas. Apache Kafka refuses such a broker in any case, so that two
// brokers could not be drained one after the other. Returns INVALID_REPLICA_ASSIGNMENT with Kafka's message.
ApiError CheckManualAssignment(const metadata::MetadataImage& image, const std::vector<int32_t>& broker_ids,
                               std::optional<size_t> replication_factor,
                               const metadata::Replicas& existing = {});

}  // namespace dohle::controller
