// A simulated application that writes random transactions to several partitions. It commits most of them, and
// aborts or abandons the others. It sometimes stalls in the middle of a transaction, so that the transaction
// times out or a second writer with the same transactional id turns this one into a zombie.
#pragma once

#include "tests/sim/transactions/producer.h"
#include "tests/sim/transactions/reader.h"

namespace dohle::sim {

class TransactionWriter {
 public:
  TransactionWriter(const ClientContext& context, const TransactionalOptions& options);

  // Writes transactions until `control.stopping` is set. It may leave the last transaction open.
  env::Task<void> Run();

 private:
  // These functions return false if a request has failed.
  env::Task<bool> Transact();
  env::Task<bool> WriteBatches();

  const ClientContext context_;
  const std::vector<TopicPartition> partitions_;
  TransactionalProducer producer_;
  CommittedReader reader_;
};

// Occasionally sleeps for a time that can exceed the timeouts of transactions and of group members.
env::Task<void> MaybeStall(const ClientContext& context);

}  // namespace dohle::sim
