#include "broker/startup/group_plane.h"

#include "broker/startup/component_options.h"

namespace dohle {
namespace {

coordinator::GroupConfig WithRules(coordinator::GroupConfig config, coordinator::TransactionRules rules) {
  config.transaction_rules = rules;
  return config;
}

}  // namespace

GroupPlane::GroupPlane(env::Env& env, const server::BrokerConfig& config,
                       const metadata::MetadataCache& cache, const replica::PartitionRegistry& partitions,
                       server::TopicMetricsTable& topic_metrics, const Uuid& incarnation_id,
                       coordinator::TransactionRules rules)
    : log(partitions, topic_metrics, env.clock, env.blocking_pool, server::kConsumerOffsetsTopic),
      topics(cache),
      groups(WithRules(ToGroupConfig(config), rules),
             {env.clock, env.random, env.blocking_pool, log, topics, env.executors}),
      publisher(config.node_id, incarnation_id, groups),
      marker_writer(server::LocalPartitions(config.node_id, partitions, cache), groups, env.clock,
                    absl::Milliseconds(config.network.request_timeout_ms)) {}

}  // namespace dohle
