#include "operator/reconcile/topic/topic_brokers.h"

#include <string>
#include <utility>
#include <vector>

namespace dohle::reconcile {

env::Task<void> TopicBrokers::RefreshConfig(kafka::client::ClusterAdmin* admin,
                                            const kafka::client::ClusterDescription* cluster) {
  std::vector<NodeId> serving;
  for (const kafka::client::BrokerDescription& broker : cluster->brokers) {
    if (!broker.fenced) serving.push_back(broker.id);
  }
  if (serving.empty()) co_return;
  const NodeId broker = serving[requests_++ % serving.size()];
  std::vector<std::string> keys = BrokerConfigKeys();
  auto values = co_await admin->DescribeBrokerValues(broker, std::move(keys));
  if (values.ok()) config_ = *std::move(values);
}

void TopicBrokers::Describe(const kafka::client::ClusterDescription& cluster, env::MonotonicTime now,
                            TopicWorld& world) {
  world.cluster_id = cluster.cluster_id;
  world.brokers = static_cast<int32_t>(cluster.brokers.size());
  if (world.brokers != registered_ || world.cluster.brokers != desired_) changed_at_ = now;
  registered_ = world.brokers;
  desired_ = world.cluster.brokers;
  world.brokers_arriving = registered_ < desired_ && now - changed_at_ < kArrivalTimeout;
  world.default_replicas =
      world.cluster.foreign ? DefaultReplicationFactor(config_) : world.cluster.default_replicas;
  world.inherited_config = InheritedRetention(config_);
}

}  // namespace dohle::reconcile
