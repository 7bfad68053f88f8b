#include "operator/reconcile/status/fault_tolerance.h"

#include <fmt/core.h>

#include <map>
#include <string>
#include <string_view>

#include "operator/reconcile/kafka/canary.h"
#include "operator/reconcile/kafka/topology_queries.h"
#include "operator/reconcile/plan/safety.h"

namespace dohle::reconcile {
namespace {

// Explains why the safety rules do not let the leader of `partition` fail.
std::string RiskOf(const Topology& topology, const PartitionInfo& partition) {
  const int32_t min_in_sync = topology.topics[partition.topic].min_in_sync_replicas;
  if (partition.replication_factor() == 1)
    return fmt::format("Partition {} has only one replica.", partition.index);
  if (partition.replication_factor() <= min_in_sync) {
    return fmt::format("Partition {} has {} replicas, and min.insync.replicas={} requires all of them.",
                       partition.index, partition.replication_factor(), min_in_sync);
  }
  if (std::ssize(partition.in_sync) <= min_in_sync || !IsVoter(topology, partition.leader)) {
    return fmt::format("Partition {} has {} of its {} replicas in sync.", partition.index,
                       partition.in_sync.size(), partition.replication_factor());
  }

  return fmt::format(
      "Partition {} is led by broker {}, and the metadata quorum cannot elect a new leader without that "
      "broker.",
      partition.index, partition.leader.value());
}

}  // namespace

api::FaultToleranceStatus FindTopicsAtRisk(const Topology& topology) {
  std::map<std::string_view, std::string> risks;
  Node failing;
  for (const PartitionInfo& partition : topology.partitions) {
    const std::string& topic = topology.topics[partition.topic].name;
    if (topic == kCanaryTopic || risks.contains(topic) || partition.replicas.empty()) continue;
    failing.id = partition.leader != kNoNode ? partition.leader : partition.replicas.front();
    if (Judge(Intent::kFail, failing, &topology, {.partitions = std::span(&partition, 1)}))
      risks.emplace(topic, RiskOf(topology, partition));
  }
  api::FaultToleranceStatus status;
  status.topics_at_risk = api::Observed<int64_t>(std::ssize(risks));
  for (auto& [topic, risk] : risks) {
    if (status.topics.size() == api::kMaxListedTopicsAtRisk) break;
    status.topics.push_back({std::string(topic), std::move(risk)});
  }
  return status;
}

}  // namespace dohle::reconcile
