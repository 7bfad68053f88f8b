// Observes the brokers of one Kafka cluster for the decisions about its Topics: how many there are, and which
// defaults they apply to topics. All calls run on the reconciler's executor and must not overlap.
#pragma once

#include <cstdint>

#include "lib/env/env.h"
#include "lib/kafka/client/cluster_admin.h"
#include "operator/reconcile/controllers/topic/topic_decision.h"

namespace dohle::reconcile {

class TopicBrokers {
 public:
  // While a Cluster has fewer brokers than its spec, a new topic waits for the others. If no further broker
  // registers for this long, the topic is created with fewer replicas than the default.
  static constexpr absl::Duration kArrivalTimeout = absl::Seconds(30);

  // Reads the topic defaults from one serving broker of `cluster`. Each call asks the next broker in turn.
  // After a failure, the previous values stay and no error is reported, because the operator may lack the
  // permission and its decisions are safe without the defaults. Both arguments must outlive the task.
  env::Task<void> RefreshConfig(kafka::client::ClusterAdmin* admin,
                                const kafka::client::ClusterDescription* cluster);

  // Returns true once RefreshConfig() has succeeded.
  bool has_config() const { return !config_.empty(); }

  // Fills in the cluster id, the number of brokers and the defaults in `observed`, whose `cluster` must be
  // set.
  void Describe(const kafka::client::ClusterDescription& cluster, env::MonotonicTime now,
                ObservedCluster& observed);

 private:
  BrokerConfig config_;
  size_t requests_ = 0;
  int32_t registered_ = 0;
  int32_t desired_ = 0;
  env::MonotonicTime changed_at_;  // The time when registered_ or desired_ last changed.
};

}  // namespace dohle::reconcile
