// Summarizes a Topology into the figures and the problems that appear in a Cluster's status. The rules are those of
// lib/kafka/health. The functions are pure.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "lib/kafka/health/health.h"
#include "operator/api/observed.h"
#include "operator/reconcile/report/cluster_observation.h"

namespace dohle::reconcile {

struct BrokerSummary {
  int64_t leaders = 0, replicas = 0;  // They omit the internal topics.
  api::Observed<int64_t> bytes;       // Unknown unless the broker has described all of its log directories.
};

struct ClusterSummary {
  std::map<NodeId, BrokerSummary> brokers;  // The registered brokers, including the fenced ones.
  size_t unfenced_brokers = 0;
  kafka::health::Assessment health;  // It omits the losses, which have a condition of their own.
};

// Counts the leaders, replicas and bytes of each broker, and judges the health. The result is unknown if the cluster
// was not observed.
api::Observed<ClusterSummary> Summarize(const ClusterObservation& observation);

kafka::health::Deployment DeploymentOf(const ClusterObservation& observation);

// Returns the topics with a partition that refuses writes, and for each of them a sentence with the cause.
std::map<std::string, std::string> FindUnwritableTopics(const Topology& topology);

}  // namespace dohle::reconcile
