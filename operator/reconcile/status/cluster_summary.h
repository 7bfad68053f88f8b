// Summarizes a Topology into the figures that appear in a Cluster's status. The functions are pure.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "operator/api/observed.h"
#include "operator/reconcile/kafka/topology.h"

namespace dohle::reconcile {

struct BrokerSummary {
  int64_t leaders = 0, replicas = 0;
  api::Observed<int64_t> bytes;  // Unknown unless the broker has described all of its log directories.
};

struct ClusterSummary {
  std::map<NodeId, BrokerSummary> brokers;  // The registered brokers, including the fenced ones.
  size_t unfenced_brokers = 0;
  // A partition is offline if it has no leader. It is under-replicated if it has fewer in-sync replicas than
  // PartitionInfo::replication_factor().
  int64_t offline_partitions = 0, under_replicated_partitions = 0;
  int64_t below_min_in_sync_partitions = 0;  // These have a leader, which refuses writes with acks=all.
};

// Counts the leaders, replicas and bytes of each broker, and the unhealthy partitions. The result is unknown
// if `topology` is null.
api::Observed<ClusterSummary> Summarize(const Topology* topology);

// Returns a log directory in which `broker` refuses records because only the reserve is left, or null.
const LogDirInfo* FindFullLogDir(const BrokerInfo& broker);

// Returns the topics with a partition that refuses writes, and for each of them a sentence with the cause.
std::map<std::string, std::string> FindUnwritableTopics(const Topology& topology);

}  // namespace dohle::reconcile
