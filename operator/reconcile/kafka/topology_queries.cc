#include "operator/reconcile/kafka/topology_queries.h"

#include <fmt/format.h>

#include <algorithm>

#include "operator/reconcile/common/message_text.h"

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

bool IsServing(const Topology& topology, NodeId id) {
  const BrokerInfo* broker = FindBroker(topology, id);
  return broker != nullptr && !broker->fenced;
}

const QuorumVoter* FindVoter(const Topology& topology, NodeId id) {
  const auto voter = std::ranges::find(topology.quorum.voters, id, &QuorumVoter::id);
  return voter == topology.quorum.voters.end() ? nullptr : &*voter;
}

size_t OtherVotersCaughtUp(const Topology& topology, NodeId id, int64_t limit_ms) {
  return static_cast<size_t>(std::ranges::count_if(topology.quorum.voters, [&](const QuorumVoter& voter) {
    return voter.id != id && CaughtUpWithin(voter, limit_ms);
  }));
}

std::string RestartBlocker(const Topology& topology, NodeId id) {
  const size_t voters = topology.quorum.voters.size(), majority = voters / 2 + 1;
  const size_t caught_up = OtherVotersCaughtUp(topology, id, kVoterLagLimitMs);
  if (!IsVoter(topology, id) || caught_up >= majority) return "";
  return fmt::format("the quorum needs {} of its {}, but would have {} caught up without this node", majority,
                     CountText(voters, "voter"), caught_up);
}

int64_t ReplicasOn(const Topology& topology, NodeId id) {
  return std::count_if(topology.partitions.begin(), topology.partitions.end(),
                       [&](const PartitionInfo& partition) { return Has(partition.replicas, id); });
}

bool IsRemovable(const Topology& topology, NodeId id) {
  return RejectsNewReplicas(topology, id) && !IsVoter(topology, id) && ReplicasOn(topology, id) == 0;
}

}  // namespace dohle::reconcile
