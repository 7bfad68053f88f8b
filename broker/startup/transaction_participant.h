// Creates and owns the components with which a broker's partitions and groups take part in transactions.
#pragma once

#include "broker/server/dynamic_config/live_config.h"
#include "broker/server/participant/marker_writer.h"
#include "broker/server/participant/transaction_verifier.h"

namespace dohle {

struct TransactionParticipant {
  // `env` must be the environment for inter-broker connections. The references must outlive this object.
  TransactionParticipant(env::Env& env, const server::LiveConfig& live_config,
                         const metadata::MetadataCache& metadata,
                         coordinator::TransactionCoordinator& coordinator,
                         const server::MarkerWriter& markers, metrics::Registry& registry);

  server::RoutingCoordinatorClient coordinators;
  server::TransactionVerifier verifier;
};

}  // namespace dohle
