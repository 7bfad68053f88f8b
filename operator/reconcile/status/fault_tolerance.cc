#include "operator/reconcile/status/fault_tolerance.h"

#include <fmt/core.h>

#include <map>
#include <string>
#include <string_view>

#include "operator/reconcile/kafka/canary.h"
#include "operator/reconcile/kafka/topology_queries.h"

namespace dohle::reconcile {
namespace {

// Returns true if the other voters that have caught up would not be a majority without node `id`.
bool QuorumNeeds(const Topology& topology, NodeId id) {
  return IsVoter(topology, id) &&
         OtherVotersCaughtUp(topology, id, kCaughtUpMs) <= topology.quorum.voters.size() / 2;
}

// Returns a sentence that describes the risk of `partition`, or an empty string if there is none.
std::string RiskOf(const Topology& topology, const PartitionInfo& partition) {
  const int32_t min_in_sync = topology.topics[partition.topic].min_in_sync_replicas;
  if (partition.replication_factor() == 1)
    return fmt::format("Partition {} has only one replica.", partition.index);
  if (partition.replication_factor() <= min_in_sync) {
    return fmt::format("Partition {} has {} replicas, and min.insync.replicas={} requires all of them.",
                       partition.index, partition.replication_factor(), min_in_sync);
  }
  if (std::ssize(partition.in_sync) <= min_in_sync) {
    return fmt::format("Partition {} has {} of its {} replicas in sync.", partition.index,
                       partition.in_sync.size(), partition.replication_factor());
  }
  if (QuorumNeeds(topology, partition.leader)) {
    return fmt::format(
        "Partition {} is led by broker {}, and the metadata quorum cannot elect a new leader without that "
        "broker.",
        partition.index, partition.leader.value());
  }
  return "";
}

}  // namespace

api::FaultToleranceStatus FindTopicsAtRisk(const Topology& topology) {
  std::map<std::string_view, std::string> risks;
  for (const PartitionInfo& partition : topology.partitions) {
    const std::string& topic = topology.topics[partition.topic].name;
    if (topic == kCanaryTopic || risks.contains(topic)) continue;
    if (std::string risk = RiskOf(topology, partition); !risk.empty()) risks.emplace(topic, std::move(risk));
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
