// Decides which transactional batches the log cleaner may remove, as Kafka's CleanedTransactionMetadata does.
// The records of aborted transactions are removed. A transaction marker is removed once no batch of its
// transaction remains.
#pragma once

#include <optional>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "broker/storage/producers/producer_state.h"
#include "broker/storage/segment/batch_header.h"
#include "broker/storage/segment/transaction_index.h"

namespace dohle::storage {

// The caller passes every batch in offset order. This class performs no I/O and is not thread-safe.
class CleanedTransactions {
 public:
  // `aborted` lists the aborted transactions whose markers are at or after the first batch that will be
  // passed.
  explicit CleanedTransactions(std::vector<AbortedTransactionEntry> aborted);

  // Processes a data batch. Returns true if it belongs to an aborted transaction.
  bool OnBatch(const BatchHeader& header);
  // Processes a control batch. `marker` is the transaction marker in the batch, if it has one. Returns true
  // if the batch is no longer needed.
  bool OnControlBatch(const BatchHeader& header, const std::optional<EndTransactionMarker>& marker);

  // Returns the aborted transactions whose markers were processed since the last call and must be kept. They
  // belong in the transaction index of the cleaned segment.
  std::vector<AbortedTransactionEntry> TakeRetained() { return std::exchange(retained_, {}); }

 private:
  struct Aborted {
    AbortedTransactionEntry entry;
    bool has_batches = false;
  };
  void StartAbortedTransactionsUpTo(Offset offset);

  // The aborted transactions that have not started yet, in descending order of their first offsets.
  std::vector<AbortedTransactionEntry> aborted_;
  absl::flat_hash_map<ProducerId, Aborted> ongoing_aborted_;
  absl::flat_hash_set<ProducerId> ongoing_committed_;
  std::vector<AbortedTransactionEntry> retained_;
};

}  // namespace dohle::storage
