#include "operator/reconcile/kafka/topology_queries.h"

#include <algorithm>

namespace dohle::reconcile {

const BrokerInfo* FindBroker(const Topology& topology, NodeId id) {
  const auto it = std::find_if(topology.brokers.begin(), topology.brokers.end(),
                               [&](const BrokerInfo& broker) { return broker.id == id; });
  return it == topology.brokers.end() ? nullptr : &*it;
}

bool RejectsNewReplicas(const Topology& topology, NodeId id) {
  const BrokerInfo* broker = FindBroker(topology, id);
  return broker == nullptr || broker->cordoned || broker->fenced;
}

bool IsVoter(const Topology& topology, NodeId id) {
  const auto& voters = topology.quorum.voters;
  return std::any_of(voters.begin(), voters.end(), [&](const QuorumVoter& voter) { return voter.id == id; });
}

int64_t ReplicasOn(const Topology& topology, NodeId id) {
  return std::count_if(topology.partitions.begin(), topology.partitions.end(),
                       [&](const PartitionInfo& partition) { return Has(partition.replicas, id); });
}

bool IsRemovable(const Topology& topology, NodeId id) {
  return RejectsNewReplicas(topology, id) && !IsVoter(topology, id) && ReplicasOn(topology, id) == 0;
}

}  // namespace dohle::reconcile
