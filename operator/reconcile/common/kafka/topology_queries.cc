#include "operator/reconcile/common/kafka/topology_queries.h"

#include <algorithm>

#include "absl/container/flat_hash_set.h"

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

int64_t CountLeaderless(const Topology& topology) {
  return std::ranges::count(topology.partitions, kNoNode, &PartitionInfo::leader);
}

int64_t ReplicasOn(const Topology& topology, NodeId id) {
  return std::count_if(topology.partitions.begin(), topology.partitions.end(),
                       [&](const PartitionInfo& partition) { return Has(partition.replicas, id); });
}

UserFirstCount CountPartitions(std::span<const std::pair<std::string, int32_t>> partitions) {
  UserFirstCount count;
  for (const auto& [topic, index] : partitions) count.Add(topic);
  return count;
}

UserFirstCount CountReplicasOn(const Topology& topology, std::span<const NodeId> brokers) {
  UserFirstCount count;
  for (const PartitionInfo& partition : topology.partitions) {
    for (const NodeId id : brokers) {
      if (Has(partition.replicas, id)) count.Add(topology.topics[partition.topic].name);
    }
  }
  return count;
}

bool IsRemovable(const Topology& topology, NodeId id) {
  return RejectsNewReplicas(topology, id) && !IsVoter(topology, id) && ReplicasOn(topology, id) == 0;
}

std::vector<bool> FindLeadersWithoutLog(const Topology& topology) {
  absl::flat_hash_set<NodeId> listed;
  for (const BrokerInfo& broker : topology.brokers) {
    if (!broker.log_dirs.empty()) listed.insert(broker.id);
  }
  std::vector<bool> lacking;
  for (const PartitionInfo& partition : topology.partitions)
    lacking.push_back(listed.contains(partition.leader));
  for (const BrokerInfo& broker : topology.brokers) {
    for (const LogDirInfo& dir : broker.log_dirs) {
      for (const LogDirInfo::Replica& replica : dir.replicas) {
        if (topology.partitions[replica.partition].leader == broker.id) lacking[replica.partition] = false;
      }
    }
  }
  return lacking;
}

}  // namespace dohle::reconcile
