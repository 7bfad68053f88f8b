#include "broker/startup/transaction_participant.h"

namespace dohle {
namespace {

server::TransactionVerifier::Options ToVerifierOptions(const server::LiveConfig& live_config,
                                                       const server::MarkerWriter& markers,
                                                       const replica::ReplicationRules& rules) {
  const server::BrokerConfig& config = live_config.startup_config().config;
  const auto enabled = [&live_config, verifies = rules.verify_transactions] {
    return verifies && live_config.Current()->config.transaction_partition_verification_enable;
  };
  const auto write_marker = [&markers](std::string_view topic, PartitionIndex partition,
                                       kafka::TransactionMarker marker) {
    return markers.Write(topic, partition, marker);
  };
  const auto record_loss = [&markers](const kafka::Loss& loss) { return markers.RecordLoss(loss); };
  return {enabled,
          absl::Milliseconds(config.add_partitions_to_txn_retry_backoff_ms),
          absl::Milliseconds(config.add_partitions_to_txn_retry_backoff_max_ms),
          write_marker,
          record_loss,
          rules.abort_unmarked_transactions};
}

}  // namespace

TransactionParticipant::TransactionParticipant(env::Env& env, const server::LiveConfig& live_config,
                                               const metadata::MetadataCache& metadata,
                                               coordinator::TransactionCoordinator& coordinator,
                                               const server::MarkerWriter& markers,
                                               metrics::Registry& registry,
                                               const replica::ReplicationRules& rules)
    : coordinators(live_config.startup_config().config.node_id,
                   live_config.startup_config().config.listeners.inter_broker_listener, metadata, coordinator,
                   env),
      verifier(ToVerifierOptions(live_config, markers, rules), coordinators, env.clock, registry) {}

}  // namespace dohle
