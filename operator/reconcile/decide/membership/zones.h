// Spreads the nodes of a Cluster over its availability zones. The functions are pure, and ComputeMembership()
// applies their results.
//
// If the Cluster lists its zones, the goal is that the numbers of nodes of each role in any two zones differ
// by at most one. A volume cannot leave its zone, so a broker in the wrong zone is replaced by a new broker.
// The operator does not store which brokers it has chosen to add or remove. After some of those changes have
// been carried out, the functions choose the same remaining ones again.
//
// If the Cluster lists no zones, the Kubernetes scheduler places the pods. The zones of the brokers then only
// decide which brokers a scale-in removes.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace dohle::reconcile {

// The zone of each node, by ID. An unknown zone is "".
using NodeZones = std::map<int32_t, std::string>;

// Returns the first of `zones` that has the fewest of `nodes`. `zones` must not be empty.
std::string SmallestZone(const std::vector<std::string>& zones, const NodeZones& nodes);

// Returns the node that must move next, because its zone is not among `zones` or has at least two nodes more
// than another. Returns nothing if `zones` is empty, or if the zone of some node is unknown.
std::optional<int32_t> MisplacedNode(const std::vector<std::string>& zones, const NodeZones& nodes);

struct BrokerChoiceInput {
  std::vector<std::string> zones;  // The listed zones. It is empty if the scheduler places the pods.
  int32_t wanted = 1;              // The desired number of brokers, from 1 to api::kMaxBrokers.
  NodeZones brokers;               // The existing brokers, including those that are being removed.
  NodeZones reserved;              // The free IDs that are bound to a zone, for example by a retained volume.
  std::vector<int32_t> remove_first;  // The brokers that the user wants a scale-in to remove first.
  bool may_replace = true;            // If false, brokers are only added or removed to reach `wanted`.
};

struct BrokerChoice {
  NodeZones added;
  std::vector<int32_t> leaving;  // Sorted by ID.
};

// Chooses the brokers to add and to remove, so that the cluster has `wanted` brokers.
//
// A scale-out puts each new broker into a zone that has the fewest brokers. The broker gets the lowest free
// ID that is not in `remove_first` and is not reserved for a fuller or unlisted zone. If there is no such ID,
// it gets the lowest free ID, in the zone for which that ID may be reserved.
//
// A scale-in first removes the brokers in `remove_first`, then those whose zone is unknown, and then those
// whose zone is not listed. After that, it repeatedly removes the broker with the highest ID in the zones
// that have the most brokers.
//
// If `may_replace` is true, each broker that MisplacedNode() reports is also replaced by a new one, as long
// as suitable IDs are free.
BrokerChoice ChooseBrokers(const BrokerChoiceInput& input);

}  // namespace dohle::reconcile
