#include "operator/reconcile/status/cluster_summary.h"

#include <fmt/core.h>

#include <algorithm>
#include <set>
#include <utility>

#include "lib/kafka/volume_reserve.h"
#include "operator/reconcile/kafka/canary.h"

namespace dohle::reconcile {
namespace {

// As in Apache Kafka, a partition never needs more in-sync replicas than it has replicas.
bool IsBelowMinInSync(const Topology& topology, const PartitionInfo& partition) {
  const TopicInfo& topic = topology.topics[partition.topic];
  return partition.leader != kNoNode && topic.name != kCanaryTopic &&
         std::ssize(partition.in_sync) < std::min(topic.min_in_sync_replicas, partition.replication_factor());
}

}  // namespace

api::Observed<ClusterSummary> Summarize(const Topology* topology) {
  if (topology == nullptr) return {};
  ClusterSummary summary;
  for (const BrokerInfo& broker : topology->brokers) {
    BrokerSummary& figures = summary.brokers[broker.id];
    if (!broker.fenced) ++summary.unfenced_brokers;
    if (!broker.log_dirs.empty() && std::ranges::all_of(broker.log_dirs, &LogDirInfo::online))
      figures.bytes = api::Observed(broker.bytes);
  }
  for (const PartitionInfo& partition : topology->partitions) {
    if (partition.leader == kNoNode) ++summary.offline_partitions;
    // As in Apache Kafka, a replica that a reassignment is still adding does not count as missing.
    if (std::ssize(partition.in_sync) < partition.replication_factor()) ++summary.under_replicated_partitions;
    if (IsBelowMinInSync(*topology, partition)) ++summary.below_min_in_sync_partitions;
    for (const NodeId replica : partition.replicas) {
      const auto holder = summary.brokers.find(replica);
      if (holder == summary.brokers.end()) continue;
      ++holder->second.replicas;
      if (replica == partition.leader) ++holder->second.leaders;
    }
  }
  return api::Observed(std::move(summary));
}

const LogDirInfo* FindFullLogDir(const BrokerInfo& broker) {
  // The broker refuses a batch that does not fit, so the free space stops just above the reserve.
  constexpr int64_t kLargeBatchBytes = 1 << 20;
  for (const LogDirInfo& dir : broker.log_dirs) {
    if (!dir.online || dir.total_bytes <= 0 || dir.free_bytes < 0) continue;
    const int64_t reserve = kafka::VolumeReserveBytes(static_cast<uint64_t>(dir.total_bytes));
    if (dir.free_bytes < reserve + std::min(kLargeBatchBytes, reserve / 4)) return &dir;
  }
  return nullptr;
}

std::map<std::string, std::string> FindUnwritableTopics(const Topology& topology) {
  std::set<NodeId> full;
  for (const BrokerInfo& broker : topology.brokers) {
    if (FindFullLogDir(broker) != nullptr) full.insert(broker.id);
  }
  std::map<std::string, std::string> topics;
  for (const PartitionInfo& partition : topology.partitions) {
    const char* cause = partition.leader == kNoNode       ? "has no leader"
                        : full.contains(partition.leader) ? "is led by a broker with a full volume"
                        : IsBelowMinInSync(topology, partition)
                            ? "has fewer in-sync replicas than min.insync.replicas"
                            : nullptr;
    if (cause == nullptr) continue;
    topics.try_emplace(topology.topics[partition.topic].name,
                       fmt::format("Partition {} {}.", partition.index, cause));
  }
  return topics;
}

}  // namespace dohle::reconcile
