// Describes the marker that a transaction coordinator asks a partition's leader to write (KIP-98).
#pragma once

#include <cstdint>

#include "lib/base/ids.h"

namespace dohle::kafka {

struct TransactionMarker {
  ProducerId producer_id = kNoProducerId;
  ProducerEpoch producer_epoch{-1};
  bool commit = false;  // False if the marker aborts the transaction.
  int32_t coordinator_epoch = 0;
  // From version 2 on, the marker has a higher producer epoch than the transaction's records (KIP-1228).
  int8_t transaction_version = 0;

  // Returns true if an open transaction with the marker's own epoch is a later transaction, which the marker
  // must not end. The highest epoch is exempt, because no later epoch exists.
  bool bumps_epoch() const { return transaction_version >= 2 && producer_epoch.value() != INT16_MAX; }
};

}  // namespace dohle::kafka
