// Measures transactions of the protocol of transaction.version 2 (KIP-890), which Java 4 and franz-go use.
#pragma once

#include <cstdint>
#include <string>

#include "tests/bench/load/client.h"

namespace dohle::bench {

// Describes the records of a transaction.
struct TransactionShape {
  std::string topic;  // Partition p must be led by the broker at Plan::ports[p % ports.size()].
  // Each transaction writes one record to each of this many partitions. Producer i uses the partitions that
  // start at i * partitions.
  int32_t partitions = 1;
  int record_bytes = 100;
};

// Runs Plan::connections producers for the warm-up and for Plan::seconds. Each has a thread, because a
// transaction involves several brokers. In the result, a request is one committed transaction, whose latency
// lasts from its first Produce request to the EndTxn response. Calls Die() on an error that is not transient.
Measured DriveTransactions(const Plan& plan, const TransactionShape& shape);

}  // namespace dohle::bench
