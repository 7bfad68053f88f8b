#include "operator/reconcile/report/cluster_summary.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "lib/kafka/reserved_topics.h"
#include "operator/reconcile/common/kafka/topology_queries.h"

namespace dohle::reconcile {
namespace {

// Converts `topology` to the input of the health checks in lib/kafka/health. The result omits the voters,
// because diagnosis.cc reports missing voters itself.
kafka::health::Observation HealthObservationOf(const Topology& topology) {
  using enum kafka::health::BrokerState;
  kafka::health::Observation observed;
  for (const BrokerInfo& broker : topology.brokers) {
    observed.brokers.push_back({broker.id, broker.fenced ? kFenced : broker.silent ? kSilent : kOnline});
    for (const LogDirInfo& dir : broker.log_dirs)
      observed.brokers.back().log_dirs.push_back({dir.path, dir.online, dir.total_bytes, dir.free_bytes});
  }
  for (const TopicInfo& topic : topology.topics)
    observed.topics.push_back({.name = topic.name, .min_in_sync = topic.min_in_sync_replicas});
  const std::vector<bool> lacks_log = FindLeadersWithoutLog(topology);
  for (size_t i = 0; i < topology.partitions.size(); ++i) {
    const PartitionInfo& partition = topology.partitions[i];
    observed.topics[partition.topic].partitions.push_back({.index = partition.index,
                                                           .leader = partition.leader,
                                                           .replicas = partition.replicas,
                                                           .in_sync = partition.in_sync,
                                                           .adding = partition.adding,
                                                           .bytes = partition.bytes});
    if (lacks_log[i])
      observed.topics[partition.topic].partitions.back().response = kafka::health::LeaderResponse::kRefuses;
  }
  return observed;
}

}  // namespace

kafka::health::Deployment DeploymentOf(const ClusterObservation& observation) {
  using Mode = kafka::health::Deployment::Mode;
  const k8s::ObjectName& name = observation.cluster->meta.name;
  if (observation.local_mode) return {.mode = Mode::kLocal, .cluster = name.name};
  return {Mode::kKubernetes, "kubectl dohle", fmt::format(" --cluster {} -n {}", name.name, name.ns),
          name.name};
}

api::Observed<ClusterSummary> Summarize(const ClusterObservation& observation) {
  const Topology* topology = observation.observed_topology();
  if (topology == nullptr) return {};
  ClusterSummary summary;
  kafka::health::Observation observed = HealthObservationOf(*topology);
  observed.hanging_transactions = observation.hanging_transactions;
  summary.health = kafka::health::Assess(observed, DeploymentOf(observation));
  for (const BrokerInfo& broker : topology->brokers) {
    BrokerSummary& figures = summary.brokers[broker.id];
    if (!broker.fenced) ++summary.unfenced_brokers;
    if (!broker.log_dirs.empty() && std::ranges::all_of(broker.log_dirs, &LogDirInfo::online))
      figures.bytes = api::Observed(broker.bytes);
  }
  for (const PartitionInfo& partition : topology->partitions) {
    if (kafka::IsReservedTopic(topology->topics[partition.topic].name)) continue;
    for (const NodeId replica : partition.replicas) {
      const auto holder = summary.brokers.find(replica);
      if (holder == summary.brokers.end()) continue;
      ++holder->second.replicas;
      if (replica == partition.leader) ++holder->second.leaders;
    }
  }
  return api::Observed(std::move(summary));
}

std::map<std::string, std::string> FindUnwritableTopics(const Topology& topology) {
  kafka::health::Observation observed = HealthObservationOf(topology);
  // A broker that does not answer the operator may still serve its clients.
  for (kafka::health::Broker& broker : observed.brokers) broker.state = kafka::health::BrokerState::kUnknown;
  std::map<std::string, std::string> topics;
  for (const kafka::health::Topic& topic : observed.topics) {
    for (const kafka::health::Partition& partition : topic.partitions) {
      const kafka::health::PartitionState state = StateOf(observed, topic, partition);
      if (state < kafka::health::PartitionState::kBelowMinInSync) continue;
      topics.try_emplace(topic.name, fmt::format("Partition {} {}.", partition.index, DescribeState(state)));
      break;
    }
  }
  return topics;
}

}  // namespace dohle::reconcile
