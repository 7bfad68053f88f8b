// Chooses the brokers for the replicas of new partitions. Like Kafka's StripedReplicaPlacer, it stripes the
// replicas across racks, and across the brokers of each rack, so that leaders and followers are spread
// evenly. The functions are pure, except that they draw from the given random generator.
#pragma once

#include <variant>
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

// Returns the placement of `partitions` new partitions. If there is none, returns the message to send with
// INVALID_REPLICATION_FACTOR. A fenced broker can become a follower, but never the leader.
std::variant<Placement, std::string> PlaceReplicas(const std::vector<UsableBroker>& brokers,
                                                   int32_t partitions, int16_t replication_factor,
                                                   env::Random& random);

}  // namespace dohle::controller
