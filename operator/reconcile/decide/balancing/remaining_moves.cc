#include "operator/reconcile/decide/balancing/remaining_moves.h"

#include <algorithm>

#include "operator/reconcile/decide/balancing/balance_plan.h"

namespace dohle::reconcile {

RemainingMoves CountRemainingMoves(const Topology& topology, const BalancePlan& plan) {
  RemainingMoves remaining;
  for (const PartitionInfo& partition : topology.partitions) {
    if (!partition.reassigned()) continue;
    const std::string& topic = topology.topics[partition.topic].name;
    const int64_t added = std::ssize(partition.adding);
    remaining.partitions.Add(topic);
    remaining.replicas.Add(topic, added);
    remaining.bytes += std::max<int64_t>(added * partition.bytes - partition.copied_bytes, 0);
  }
  for (const BalanceMove& move : plan.moves) {
    const PartitionInfo& partition = topology.partitions[move.partition];
    const std::string& topic = topology.topics[partition.topic].name;
    if (!partition.reassigned()) remaining.partitions.Add(topic);
    remaining.replicas.Add(
        topic, std::ranges::count_if(move.to, [&](NodeId id) { return !Has(partition.replicas, id); }));
    remaining.bytes += move.bytes;
  }
  return remaining;
}

}  // namespace dohle::reconcile
