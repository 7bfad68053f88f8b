#include "operator/reconcile/membership/drain.h"

#include <fmt/core.h>

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <tuple>

#include "operator/reconcile/balancing/balance_goals.h"

namespace dohle::reconcile {
namespace {

struct Destination {
  std::string rack;
  int64_t replicas = 0;
  std::optional<int64_t> room_bytes;  // It is nullopt if unknown, which means no limit.
};
using Destinations = std::map<NodeId, Destination>;

Destinations FindDestinations(const Topology& topology, const std::vector<NodeId>& leaving) {
  Destinations destinations;
  for (const BrokerInfo& broker : topology.brokers) {
    if (broker.fenced || broker.cordoned || Has(leaving, broker.id)) continue;
    Destination& destination = destinations[broker.id];
    destination.rack = broker.rack;
    if (broker.disk_bytes <= 0 || broker.disk_free_bytes < 0) continue;
    const double reserved_bytes = MinFreeBytes(static_cast<double>(broker.disk_bytes));
    destination.room_bytes = broker.disk_free_bytes - static_cast<int64_t>(reserved_bytes);
  }
  for (const PartitionInfo& partition : topology.partitions) {
    for (const NodeId id : partition.replicas) {
      const auto destination = destinations.find(id);
      if (destination == destinations.end()) continue;
      ++destination->second.replicas;
      // Reserve space for a replica that is still being copied.
      if (destination->second.room_bytes && Has(partition.adding, id))
        *destination->second.room_bytes -= partition.bytes;
    }
  }
  return destinations;
}

struct Choice {
  NodeId broker = kNoNode;  // kNoNode if no broker is eligible.
  bool lacked_room = false;
};

Choice Choose(const Destinations& destinations, const Topology& topology, const Replicas& others,
              int64_t bytes) {
  const auto rack_taken = [&](const std::string& rack) {
    return std::any_of(topology.brokers.begin(), topology.brokers.end(), [&](const BrokerInfo& broker) {
      return Has(others, broker.id) && broker.rack == rack;
    });
  };
  Choice best;
  std::tuple<bool, int64_t> best_cost{};
  for (const auto& [id, destination] : destinations) {
    if (Has(others, id)) continue;
    if (destination.room_bytes && *destination.room_bytes < bytes) {
      best.lacked_room = true;
      continue;
    }
    const std::tuple<bool, int64_t> cost{!destination.rack.empty() && rack_taken(destination.rack),
                                         destination.replicas};
    if (best.broker == kNoNode || cost < best_cost) std::tie(best.broker, best_cost) = std::tie(id, cost);
  }
  return best;
}

}  // namespace

Drain MovesOff(const Topology& topology, const std::vector<NodeId>& leaving) {
  Destinations destinations = FindDestinations(topology, leaving);
  Drain drain;
  size_t in_progress = 0;
  for (const PartitionInfo& partition : topology.partitions) in_progress += partition.reassigned() ? 1 : 0;
  for (const PartitionInfo& partition : topology.partitions) {
    if (in_progress + drain.moves.size() >= kMaxConcurrentDrainMoves) break;
    if (partition.reassigned()) continue;
    const std::string& topic = topology.topics[partition.topic].name;
    Replicas target = partition.replicas;
    bool moved = false;
    for (NodeId& replica : target) {
      if (!Has(leaving, replica)) continue;
      const Choice to = Choose(destinations, topology, target, partition.bytes);
      if (to.broker == kNoNode) {
        if (to.lacked_room) drain.no_room_for = fmt::format("{}-{}", topic, partition.index);
        continue;
      }
      replica = to.broker;
      Destination& destination = destinations[to.broker];
      ++destination.replicas;
      if (destination.room_bytes) *destination.room_bytes -= partition.bytes;
      moved = true;
    }
    if (moved) drain.moves.push_back({topic, partition.index, std::move(target)});
  }
  return drain;
}

std::vector<ReassignPartitions::Move> MovesOnto(const Topology& topology,
                                                const std::vector<NodeId>& leaving) {
  std::vector<ReassignPartitions::Move> moves;
  for (const PartitionInfo& partition : topology.partitions) {
    const bool onto = std::any_of(partition.adding.begin(), partition.adding.end(),
                                  [&](NodeId id) { return Has(leaving, id); });
    if (onto) moves.push_back({topology.topics[partition.topic].name, partition.index, {}});
  }
  return moves;
}

}  // namespace dohle::reconcile
