#include "operator/reconcile/status/cluster_summary.h"

#include <map>
#include <utility>

namespace dohle::reconcile {

ClusterSummary Summarize(const Topology& topology) {
  ClusterSummary summary;
  summary.cluster_id = topology.cluster_id;
  std::map<NodeId, size_t> indexes;
  for (const BrokerInfo& broker : topology.brokers) {
    if (broker.fenced) continue;
    indexes[broker.id] = summary.brokers.size();
    BrokerSummary broker_summary;
    broker_summary.id = broker.id.value();
    broker_summary.bytes = broker.bytes;
    summary.brokers.push_back(std::move(broker_summary));
  }
  for (const PartitionInfo& partition : topology.partitions) {
    if (partition.leader == kNoNode) ++summary.offline_partitions;
    // As in Apache Kafka, a replica that a reassignment is still adding does not count as missing.
    if (std::ssize(partition.in_sync) < partition.replication_factor()) ++summary.under_replicated_partitions;
    if (const auto leader = indexes.find(partition.leader); leader != indexes.end())
      ++summary.brokers[leader->second].leaders;
    for (const NodeId replica : partition.replicas) {
      if (const auto holder = indexes.find(replica); holder != indexes.end())
        ++summary.brokers[holder->second].replicas;
    }
  }
  return summary;
}

}  // namespace dohle::reconcile
