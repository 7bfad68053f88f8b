#include "operator/reconcile/kafka/topology_queries.h"

#include <algorithm>

namespace dohle::reconcile {

const BrokerInfo* FindBroker(const Topology& topology, NodeId id) {
  // The IDs usually have no gaps, and the safety rules look up every replica.
  const auto position = static_cast<size_t>(id.value());
  if (position < topology.brokers.size() && topology.brokers[position].id == id)
    return &topology.brokers[position];
  const auto it = std::find_if(topology.brokers.begin(), topology.brokers.end(),
                               [&](const BrokerInfo& broker) { return broker.id == id; });
  return it == topology.brokers.end() ? nullptr : &*it;
}

bool RejectsNewReplicas(const Topology& topology, NodeId id) {
  const BrokerInfo* broker = FindBroker(topology, id);
  return broker == nullptr || broker->cordoned || broker->fenced;
}

bool IsServing(const Topology& topology, NodeId id) {
  const BrokerInfo* broker = FindBroker(topology, id);
  return broker != nullptr && !broker->fenced;
}

const QuorumVoter* FindVoter(const Topology& topology, NodeId id) {
  const auto voter = std::ranges::find(topology.quorum.voters, id, &QuorumVoter::id);
  return voter == topology.quorum.voters.end() ? nullptr : &*voter;
}

int64_t ReplicasOn(const Topology& topology, NodeId id) {
  return std::count_if(topology.partitions.begin(), topology.partitions.end(),
                       [&](const PartitionInfo& partition) { return Has(partition.replicas, id); });
}

bool IsRemovable(const Topology& topology, NodeId id) {
  return RejectsNewReplicas(topology, id) && !IsVoter(topology, id) && ReplicasOn(topology, id) == 0;
}

}  // namespace dohle::reconcile
