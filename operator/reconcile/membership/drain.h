// Pure functions that choose destinations for the replicas of a broker whose volumes are being replaced.
// Brokers that are removed permanently are drained by the balance planner instead (balance_steps.h).
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "operator/reconcile/kafka/kafka_action.h"
#include "operator/reconcile/kafka/topology.h"

namespace dohle::reconcile {

// The maximum number of partitions that are reassigned at once.
inline constexpr size_t kMaxConcurrentDrainMoves = 50;

struct Drain {
  std::vector<ReassignPartitions::Move> moves;
  std::string no_room_for;  // A partition that fits on no eligible broker's disk, or "" if there is none.
};

// Returns the next moves off the brokers in `leaving`. Each replica goes to a broker that has room and no
// replica of that partition. Brokers in an unused rack are preferred, and then those with the fewest
// replicas. Fenced and cordoned brokers receive nothing. Reassignments in progress count towards
// kMaxConcurrentDrainMoves.
Drain MovesOff(const Topology& topology, const std::vector<NodeId>& leaving);

// Returns cancellations for the reassignments that are adding replicas to the brokers in `leaving`.
std::vector<ReassignPartitions::Move> MovesOnto(const Topology& topology, const std::vector<NodeId>& leaving);

}  // namespace dohle::reconcile
