#include "operator/reconcile/cluster/drain.h"

#include <fmt/core.h>

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <tuple>

#include "operator/reconcile/balancing/balance_goals.h"

namespace dohle::reconcile {
namespace {

struct Place {
  std::string rack;
  int64_t replicas = 0;
  std::optional<int64_t> room_bytes;  // It is nullopt if unknown, which means no limit.
};
using Places = std::map<NodeId, Place>;

Places PlacesOf(const Topology& topology, const std::vector<NodeId>& leaving) {
  Places places;
  for (const BrokerPlace& broker : topology.brokers) {
    if (broker.fenced || broker.cordoned || Has(leaving, broker.id)) continue;
    Place& place = places[broker.id];
    place.rack = broker.rack;
    if (broker.disk_bytes <= 0 || broker.disk_free_bytes < 0) continue;
    const double spared = LeastFree(static_cast<double>(broker.disk_bytes));
    place.room_bytes = broker.disk_free_bytes - static_cast<int64_t>(spared);
  }
  for (const PartitionPlace& partition : topology.partitions) {
    for (const NodeId id : partition.replicas) {
      const auto place = places.find(id);
      if (place == places.end()) continue;
      ++place->second.replicas;
      // Reserve space for a replica that is still being copied.
      if (place->second.room_bytes && Has(partition.adding, id)) *place->second.room_bytes -= partition.bytes;
    }
  }
  return places;
}

struct Choice {
  NodeId broker = kNoNode;  // kNoNode if no broker is eligible.
  bool lacked_room = false;
};

Choice Choose(const Places& places, const Topology& topology, const Replicas& others, int64_t bytes) {
  const auto rack_taken = [&](const std::string& rack) {
    return std::any_of(topology.brokers.begin(), topology.brokers.end(), [&](const BrokerPlace& broker) {
      return Has(others, broker.id) && broker.rack == rack;
    });
  };
  Choice best;
  std::tuple<bool, int64_t> least{};
  for (const auto& [id, place] : places) {
    if (Has(others, id)) continue;
    if (place.room_bytes && *place.room_bytes < bytes) {
      best.lacked_room = true;
      continue;
    }
    const std::tuple<bool, int64_t> cost{!place.rack.empty() && rack_taken(place.rack), place.replicas};
    if (best.broker == kNoNode || cost < least) std::tie(best.broker, least) = std::tie(id, cost);
  }
  return best;
}

}  // namespace

Drain MovesOff(const Topology& topology, const std::vector<NodeId>& leaving) {
  Places places = PlacesOf(topology, leaving);
  Drain drain;
  size_t under_way = 0;
  for (const PartitionPlace& partition : topology.partitions) under_way += partition.reassigned() ? 1 : 0;
  for (const PartitionPlace& partition : topology.partitions) {
    if (under_way + drain.moves.size() >= kMovesAtOnce) break;
    if (partition.reassigned()) continue;
    const std::string& topic = topology.topics[partition.topic].name;
    Replicas target = partition.replicas;
    bool moved = false;
    for (NodeId& replica : target) {
      if (!Has(leaving, replica)) continue;
      const Choice to = Choose(places, topology, target, partition.bytes);
      if (to.broker == kNoNode) {
        if (to.lacked_room) drain.no_room_for = fmt::format("{}-{}", topic, partition.index);
        continue;
      }
      replica = to.broker;
      Place& place = places[to.broker];
      ++place.replicas;
      if (place.room_bytes) *place.room_bytes -= partition.bytes;
      moved = true;
    }
    if (moved) drain.moves.push_back({topic, partition.index, std::move(target)});
  }
  return drain;
}

std::vector<ReassignPartitions::Move> MovesOnto(const Topology& topology,
                                                const std::vector<NodeId>& leaving) {
  std::vector<ReassignPartitions::Move> moves;
  for (const PartitionPlace& partition : topology.partitions) {
    const bool onto = std::any_of(partition.adding.begin(), partition.adding.end(),
                                  [&](NodeId id) { return Has(leaving, id); });
    if (onto) moves.push_back({topology.topics[partition.topic].name, partition.index, {}});
  }
  return moves;
}

}  // namespace dohle::reconcile
