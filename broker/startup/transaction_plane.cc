#include "broker/startup/transaction_plane.h"

namespace dohle {
namespace {

server::MarkerChannel::Options ToMarkerChannelOptions(const TransactionPlane::Components& components) {
  const server::BrokerConfig& config = components.config;
  const server::MarkerWriter* writer = &components.marker_writer;
  return {config.node_id, config.listeners.inter_broker_listener,
          absl::Milliseconds(config.network.request_timeout_ms),
          [writer](std::string_view topic, PartitionIndex partition, kafka::TransactionMarker marker) {
            return writer->Write(topic, partition, marker);
          }};
}

coordinator::TransactionConfig ToTransactionConfig(const server::TransactionsConfig& settings,
                                                   coordinator::TransactionRules rules) {
  coordinator::TransactionConfig config;
  config.num_partitions = settings.state_log.num_partitions;
  config.load_buffer_bytes = settings.state_log_load_buffer_size;
  config.max_timeout_ms = settings.max_timeout_ms;
  config.id_expiration_ms = settings.transactional_id_expiration_ms;
  config.timeout_check_interval_ms = settings.abort_timed_out_transaction_cleanup_interval_ms;
  config.expiration_check_interval_ms = settings.remove_expired_transaction_cleanup_interval_ms;
  config.max_concurrent_wait_ms = settings.add_partitions_to_txn_retry_backoff_max_ms;
  config.rules = rules;
  return config;
}

}  // namespace

TransactionPlane::TransactionPlane(env::Env& env, Components components, const Uuid& incarnation_id,
                                   coordinator::TransactionRules rules)
    : log_(components.partitions, components.topic_metrics, env.clock, env.blocking_pool),
      topics_(components.metadata),
      markers_(ToMarkerChannelOptions(components), env, components.metadata),
      coordinator_(ToTransactionConfig(components.config.transactions, rules),
                   {env.clock, env.blocking_pool, log_, topics_, markers_,
                    [ids = &components.producer_ids] { return ids->Next(); },
                    [cache = &components.metadata] {
                      return cache->Current()->features.Level(metadata::kTransactionVersion);
                    },
                    env.executors}),
      publisher_(components.config.node_id, incarnation_id, coordinator_, markers_) {}

env::Task<void> TransactionPlane::Stop() {
  co_await markers_.Stop();
  co_await coordinator_.Stop();
}

}  // namespace dohle
