// Corrects an observation in which a reassignment is no longer listed, although its partition still shows
// both the old and the new replicas.
//
// This happens because the active controller lists the reassignments, whereas a broker describes the
// partitions, and that broker's metadata can lag. A planner would treat all of those replicas as permanent,
// so its next reassignment would raise the replication factor.
//
// The class is not thread-safe.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "lib/env/clock.h"
#include "operator/reconcile/common/kafka/kafka_action.h"
#include "operator/reconcile/common/kafka/topology.h"

namespace dohle::reconcile {

class RecentMoves {
 public:
  // Remembers the targets of `request`, because a small move can end before any observation lists it.
  void Add(const ReassignPartitions& request, env::MonotonicTime now);
  // Remembers the reassignments in `topology`. If a remembered reassignment is no longer listed, but its
  // partition still shows the old replicas too, marks it as in progress in `topology`. A reassignment is
  // forgotten once its partition has the target replicas or is deleted, or a minute after it was last
  // requested or listed.
  void Observe(env::MonotonicTime now, Topology* topology);

 private:
  struct Move {
    Replicas target;
    env::MonotonicTime known_at;
  };
  using Moves = std::map<std::pair<std::string, int32_t>, Move>;  // The key is the topic and the partition.
  Moves moves_;
};

}  // namespace dohle::reconcile
