// Checks that the partitions, their replicas and __transaction_state agree at the end of a simulation. The
// functions are pure. Each one returns a message for every violation that it finds.
#pragma once

#include "tests/sim/transactions/history.h"

namespace dohle::sim {

// Checks that a stored decision is never changed, and that every marker carries out a stored decision. It
// checks nothing if __transaction_state is compacted.
Violations CheckMarkersMatchDecisions(const TransactionHistory& history);
// Checks that the stored decision of a transaction names every partition that has records of it. It checks
// nothing if __transaction_state is compacted.
Violations CheckPartitionsAreRegistered(const TransactionHistory& history);
// Checks that the epoch of a producer never falls within a partition, that a marker ends the records of only
// one transaction, and that it raises the epoch in the second protocol version (KIP-890).
Violations CheckNoLateRecords(const TransactionHistory& history);
// Checks that no transaction is open in a partition or incomplete at its coordinator.
Violations CheckNothingHangs(const TransactionHistory& history);
// Checks that the transaction index and the producer state of every replica are those that its log implies.
// It skips compacted partitions.
Violations CheckReplicaStates(const TransactionHistory& history);

}  // namespace dohle::sim
