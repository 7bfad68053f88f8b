// Finds out which open transactions are hanging, which means that no coordinator will ever end them (KIP-664).
#pragma once

#include <optional>
#include <vector>

#include "cli/transaction/transaction_requests.h"

namespace dohle::cli {

struct OpenTransaction {
  PartitionProducer producer;
  std::optional<TransactionInfo> owner;  // It is absent if the transaction is hanging.
};

// Returns the transactions in `scope` that were open both before and after the coordinators were asked. A transaction
// that ends normally in between is therefore not mistaken for a hanging one. It blocks and makes one attempt, which
// fails if a coordinator is unavailable or if the user may not see all owners.
StatusOr<std::vector<OpenTransaction>> ReadOpenTransactions(Session& session, const ProducerScope& scope);

}  // namespace dohle::cli
