// Summarizes a Topology into the figures that appear in a Cluster's status.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "operator/reconcile/kafka/topology.h"

namespace dohle::reconcile {

struct BrokerSummary {
  int32_t id = 0;
  int64_t leaders = 0, replicas = 0, bytes = 0;
};

struct ClusterSummary {
  std::string cluster_id;
  std::vector<BrokerSummary> brokers;  // The registered, unfenced brokers.
  // A partition is offline if it has no leader. It is under-replicated if it has fewer in-sync replicas than
  // PartitionInfo::replication_factor().
  int64_t offline_partitions = 0, under_replicated_partitions = 0;
};

// Counts the leaders, replicas and bytes of each unfenced broker, and the unhealthy partitions.
ClusterSummary Summarize(const Topology& topology);

}  // namespace dohle::reconcile
