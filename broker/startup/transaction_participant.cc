#include "broker/startup/transaction_participant.h"

#include "lib/base/rule.h"

namespace dohle {
namespace {

server::TransactionVerifier::Options ToVerifierOptions(const server::LiveConfig& live_config,
                                                       const server::MarkerWriter& markers) {
  const server::BrokerConfig& config = live_config.startup_config().config;
  const auto enabled = [&live_config] {
    return DOHLE_RULE(verify_transactions) &&
           live_config.Current()->config.transaction_partition_verification_enable;
  };
  const auto write_marker = [&markers](std::string_view topic, PartitionIndex partition,
                                       kafka::TransactionMarker marker) {
    return markers.Write(topic, partition, marker);
  };
  return {enabled, absl::Milliseconds(config.add_partitions_to_txn_retry_backoff_ms),
          absl::Milliseconds(config.add_partitions_to_txn_retry_backoff_max_ms), write_marker,
          markers.report_loss()};
}

}  // namespace

TransactionParticipant::TransactionParticipant(env::Env& env, const server::LiveConfig& live_config,
                                               const metadata::MetadataCache& metadata,
                                               coordinator::TransactionCoordinator& coordinator,
                                               const server::MarkerWriter& markers,
                                               metrics::Registry& registry)
    : coordinators(live_config.startup_config().config.node_id,
                   live_config.startup_config().config.listeners.inter_broker_listener, metadata, coordinator,
                   env),
      verifier(ToVerifierOptions(live_config, markers), coordinators, env.clock, registry) {}

}  // namespace dohle
