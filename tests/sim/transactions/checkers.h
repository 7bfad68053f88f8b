// Checks what the transactional clients observed against the final logs. The functions are pure. Each one
// returns a message for every violation that it finds. log_checkers.h checks the stored state itself.
//
// Two things are legal and are not checked: the writes of concurrent transactions may interleave, and a
// consumer may see a transaction in one partition earlier than in another (KIP-98).
#pragma once

#include "tests/sim/transactions/history.h"

namespace dohle::sim {

// Runs the checks of this file and of log_checkers.h. Returns the first violations of each check, after those
// that the workload has recorded. The result is empty if the run was correct.
Violations CheckTransactions(const TransactionHistory& history);

// Checks that either no record of a transaction is committed or each one exactly once, and that the result
// agrees with the producer's request and with the response that it got.
Violations CheckAtomicity(const TransactionHistory& history);
// Checks that a producer commits nothing after a newer epoch of its producer id has been granted.
Violations CheckFencing(const TransactionHistory& history);
// Checks that every fetch with read_committed returned exactly the committed records of its range.
Violations CheckCommittedReads(const TransactionHistory& history);
// Checks that no record was read before its producer requested the commit.
Violations CheckNoEarlyReads(const TransactionHistory& history);
// Checks that no committed transactions have read each other's records in a cycle (Adya's G1c).
Violations CheckNoCircularReads(const TransactionHistory& history);
// Checks that the last stable offset limits each fetch, never exceeds the high watermark, and is held back
// only by a transaction whose marker is not yet below the high watermark.
Violations CheckLastStableOffsets(const TransactionHistory& history);
// Checks that a stable offset is one that a transaction has committed, and that it includes the commits of
// all earlier generations of the group (KIP-447).
Violations CheckStableOffsets(const TransactionHistory& history);
// Checks that the committed copies are exactly the committed input records below the group's final offsets.
Violations CheckExactlyOnce(const TransactionHistory& history);

}  // namespace dohle::sim
