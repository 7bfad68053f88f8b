// Writes the transactional records of the share workload, and derives from the producers' histories which records
// the group must and must not receive.
#pragma once

#include "tests/sim/history.h"
#include "tests/sim/shares/history.h"
#include "tests/sim/transactions/producer.h"

namespace dohle::sim::shares {

// Commits, aborts and abandons transactions in the topic kKeyedTopic until `control.stopping` is set. `producer`
// must use `context` and outlive the coroutine, which the caller must have counted in `control.running`.
env::Task<void> WriteKeyedRecords(ClientContext context, TransactionalProducer* producer);

// The settings that can hide a transactional record from the group.
struct Visibility {
  bool read_committed = false;
  bool compacted = false;
};

// Adds the records of the idempotent producers to `history`.
void AddProducedRecords(const History& producers, ShareHistory& history);
// Adds the records of the transactional producers to `history`.
void AddProducedRecords(const TransactionHistory& producers, Visibility visibility, ShareHistory& history);

}  // namespace dohle::sim::shares
