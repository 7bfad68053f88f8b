// The configuration of the transaction coordinator.
#pragma once

#include <cstddef>
#include <cstdint>

#include "lib/kafka/settings/settings.h"

namespace dohle::coordinator {

// The inherited `transaction_state_log_num_partitions` applies only until the topic exists. A request waits for
// the markers of the previous transaction for `add_partitions_to_txn_retry_backoff_max_ms` before it gets
// CONCURRENT_TRANSACTIONS.
struct TransactionConfig : kafka::BrokerSettings {
  // The following settings have no counterpart in Kafka and no configuration key.
  //
  // A request waits this long for its record to be replicated before it gets COORDINATOR_NOT_AVAILABLE.
  int32_t write_timeout_ms = 5'000;
  // The limits on memory apply to new state only. State that is loaded from the log is always accepted.
  size_t max_bytes = size_t{1} << 30;                // For all transactional ids of the broker.
  size_t max_bytes_per_address = size_t{512} << 20;  // For the ids that one client address has created.
};

}  // namespace dohle::coordinator
