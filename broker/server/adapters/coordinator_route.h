// Finds the broker that runs a coordinator, so that other components can call it directly or over the network. The
// functions are pure.
#pragma once

#include <optional>
#include <string_view>

#include "broker/metadata/endpoint_of.h"

namespace dohle::server {

// The coordinator is unavailable if `local` is false and there is no endpoint.
struct CoordinatorRoute {
  NodeId leader = kNoNode;
  LeaderEpoch epoch = kNoLeaderEpoch;
  bool local = false;                     // True if this broker is the leader.
  std::optional<env::Endpoint> endpoint;  // The address of another broker that is the leader.
};

// Returns the route from the broker `self` to the leader of a partition of an internal topic.
inline CoordinatorRoute RouteToCoordinator(const metadata::MetadataImage& image, std::string_view topic,
                                           PartitionIndex index, NodeId self, std::string_view listener) {
  const metadata::PartitionRegistration* partition = image.topics.Partition(topic, index);
  if (partition == nullptr) return {};
  CoordinatorRoute route{partition->leader, partition->leader_epoch, partition->leader == self};
  if (!route.local) route.endpoint = metadata::EndpointOf(image, route.leader, listener);
  return route;
}

// Returns whether requests to `broker` should be abandoned, because its coordinators have moved.
inline bool IsFencedOrGone(const metadata::MetadataImage& image, NodeId broker) {
  const metadata::BrokerRegistration* registration = image.cluster.Broker(broker);
  return registration == nullptr || registration->fenced;
}

}  // namespace dohle::server
