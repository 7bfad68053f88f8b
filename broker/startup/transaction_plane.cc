#include "broker/startup/transaction_plane.h"

#include <algorithm>

#include "broker/archive/catalog/restore_state.h"
#include "broker/metadata/doubtful_producers.h"
#include "lib/kafka/internal_topics.h"

namespace dohle {
namespace {

server::MarkerChannel::Options ToMarkerChannelOptions(const TransactionPlane::Components& components) {
  const server::BrokerConfig& config = components.config;
  const server::MarkerWriter* writer = &components.marker_writer;
  return {config.node_id, config.listeners.inter_broker_listener,
          absl::Milliseconds(config.request_timeout_ms),
          [writer](std::string_view topic, PartitionIndex partition, kafka::TransactionMarker marker) {
            return writer->Write(topic, partition, marker);
          }};
}

coordinator::TransactionConfig ToTransactionConfig(const server::BrokerConfig& settings) {
  coordinator::TransactionConfig config{settings};
  config.max_bytes = std::min(config.max_bytes, static_cast<size_t>(settings.max_state_budget_bytes()));
  config.max_bytes_per_address = config.max_bytes / 2;
  return config;
}

ProducerId FirstProducerId(const metadata::MetadataImage& image) {
  const std::optional<backup::ClusterRestore> restore = archive::ClusterRestoreOf(image);
  return ProducerId(restore ? restore->first_producer_id : 0);
}

}  // namespace

TransactionPlane::TransactionPlane(env::Env& env, Components components, const Uuid& incarnation_id)
    : log_(components.partitions, components.topic_metrics, env.clock, env.blocking_pool,
           kafka::kTransactionStateTopic),
      topics_(components.metadata),
      markers_(ToMarkerChannelOptions(components), env, components.metadata),
      coordinator_(ToTransactionConfig(components.config),
                   {env.clock, env.blocking_pool, log_, topics_, markers_,
                    [ids = &components.producer_ids] { return ids->Next(); },
                    [cache = &components.metadata] {
                      return cache->Current()->features.Level(metadata::kTransactionVersion);
                    },
                    env.executors, components.gate,
                    [cache = &components.metadata] { return FirstProducerId(*cache->Current()); },
                    [cache = &components.metadata](PartitionIndex shard) {
                      return metadata::EndOfDoubtfulProducers(*cache->Current(), shard);
                    }}),
      publisher_(components.config.node_id, incarnation_id, coordinator_, markers_) {}

env::Task<void> TransactionPlane::Stop() {
  co_await markers_.Stop();
  co_await coordinator_.Stop();
}

}  // namespace dohle
