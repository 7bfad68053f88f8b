// A simulated administrator whose changes hit open transactions. It deletes and recreates a topic that they
// write to, and it upgrades and downgrades the feature transaction.version.
#pragma once

#include <string>

#include "tests/sim/client.h"
#include "tests/sim/transactions/workload.h"

namespace dohle::sim {

// Finalizes transaction.version at `level`. Returns whether the cluster has confirmed that.
env::Task<bool> SetTransactionVersion(Client* client, int16_t level);

// Writes a record to __transaction_state that gives `transactional_id` the id `producer_id` and the epoch
// `epoch`, and returns whether it was acknowledged. The record takes effect when a coordinator loads it. This
// is much cheaper than using up 32,767 epochs.
env::Task<bool> StoreEpoch(Client* client, std::string transactional_id, int64_t producer_id, int16_t epoch);
// The client id with which StoreEpoch() may write to an internal topic.
inline constexpr char kAdminClientId[] = "__admin_client";

// Makes random changes until `control.stopping` is set. The feature changes only if `change_feature` is true.
env::Task<void> Disrupt(ClientContext context, bool change_feature);

}  // namespace dohle::sim
