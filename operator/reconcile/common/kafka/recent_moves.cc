#include "operator/reconcile/common/kafka/recent_moves.h"

namespace dohle::reconcile {

void RecentMoves::Add(const ReassignPartitions& request, env::MonotonicTime now) {
  for (const ReassignPartitions::Move& move : request.moves) {
    if (!move.replicas.empty()) moves_[{move.topic, move.partition}] = Move{move.replicas, now};
  }
}

void RecentMoves::Observe(env::MonotonicTime now, Topology* topology) {
  Moves kept;
  for (PartitionInfo& partition : topology->partitions) {
    if (moves_.empty() && partition.removing.empty()) continue;
    const Moves::key_type key(topology->topics[partition.topic].name, partition.index);
    if (partition.reassigned()) {
      Replicas target = ReplicasExcept(partition.replicas, partition.removing);
      // A lagging broker may not know yet that the reassignment has started, and then omits the new replicas.
      for (const NodeId id : ReplicasExcept(partition.adding, partition.replicas)) target.push_back(id);
      if (!partition.removing.empty()) kept[key] = Move{std::move(target), now};
      continue;
    }
    const auto found = moves_.find(key);
    if (found == moves_.end() || now - found->second.known_at > absl::Minutes(1)) continue;
    const Replicas& target = found->second.target;
    if (ReplicasExcept(target, partition.replicas).empty()) {
      Replicas removing = ReplicasExcept(partition.replicas, target);
      Replicas adding = ReplicasExcept(target, partition.in_sync);
      // The controller drops the old replicas as soon as the last new one joins the ISR. If all new replicas
      // are in the ISR, the description is therefore not stale, and any further replicas were added on
      // purpose.
      if (removing.empty() || adding.empty()) continue;
      partition.adding = std::move(adding);
      partition.removing = std::move(removing);
    }
    kept.insert(*found);
  }
  moves_ = std::move(kept);
}

}  // namespace dohle::reconcile
