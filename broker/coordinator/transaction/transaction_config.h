// The broker properties of the transaction coordinator, with the defaults of Kafka 4.3.1.
#pragma once

#include <cstddef>
#include <cstdint>

#include "broker/coordinator/state/transaction_rules.h"

namespace dohle::coordinator {

struct TransactionConfig {
  // transaction.state.log.num.partitions. It applies only until the topic exists.
  int32_t num_partitions = 50;
  int32_t load_buffer_bytes = 5 * 1024 * 1024;  // transaction.state.log.load.buffer.size
  int32_t max_timeout_ms = 900'000;             // transaction.max.timeout.ms
  int32_t id_expiration_ms = 604'800'000;       // transactional.id.expiration.ms
  // transaction.abort.timed.out.transaction.cleanup.interval.ms
  int32_t timeout_check_interval_ms = 10'000;
  // transaction.remove.expired.transaction.cleanup.interval.ms
  int32_t expiration_check_interval_ms = 3'600'000;
  // add.partitions.to.txn.retry.backoff.max.ms. A request waits this long for the markers of the previous
  // transaction before it gets CONCURRENT_TRANSACTIONS.
  int32_t max_concurrent_wait_ms = 100;

  // The following settings have no counterpart in Kafka and no configuration key.
  //
  // A request waits this long for its record to be replicated before it gets COORDINATOR_NOT_AVAILABLE.
  int32_t write_timeout_ms = 5'000;
  // The limits on memory apply to new state only. State that is loaded from the log is always accepted.
  size_t max_bytes = size_t{1} << 30;                // For all transactional ids of the broker.
  size_t max_bytes_per_address = size_t{512} << 20;  // For the ids that one client address has created.
  TransactionRules rules;
};

}  // namespace dohle::coordinator
