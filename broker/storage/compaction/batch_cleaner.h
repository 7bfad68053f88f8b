// Decides which records of one batch survive compaction, and rewrites the batch accordingly. It performs no
// I/O.
//
// The rules are those of Kafka's Cleaner.cleanInto and MemoryRecords.filterTo:
// - Offsets, sequence numbers and the codec are preserved.
// - A tombstone, or a transaction marker whose records were all removed, gets a delete horizon when the
//   cleaner first sees it (KIP-534). It is removed after the horizon has passed.
// - The last batch of each producer is kept, even if it has no records left.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <optional>
#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "broker/storage/compaction/offset_map.h"
#include "broker/storage/log_config.h"
#include "broker/storage/producers/producer_state.h"
#include "broker/storage/segment/batch_header.h"
#include "broker/storage/segment/transaction_index.h"
#include "lib/base/status.h"
#include "lib/kafka/record.h"

namespace dohle::storage {

// The most recent write of a producer whose state has not expired.
struct LastRecord {
  // The last offset of the producer's last data batch, or -1 if the log knows only a marker for this epoch.
  Offset last_data_offset{-1};
  ProducerEpoch epoch{-1};
};
using LastRecords = absl::flat_hash_map<ProducerId, LastRecord>;

// The limit for the decompressed size of a stored batch. The broker accepts no larger batch, so a batch that
// exceeds the limit is corrupt.
inline constexpr size_t kMaxDecompressedBytes = INT32_MAX;

// Decides which transactional batches the log cleaner may remove, as Kafka's CleanedTransactionMetadata does.
// The records of aborted transactions are removed. A transaction marker is removed once no batch of its
// transaction remains.
//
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

// Describes the tombstones and transaction markers that were removed because their delete horizon had passed.
struct ExpiredRecords {
  Offset end{0};  // The end of the last batch that had one, or 0 if there was none.
  bool has_markers = false;
};

// Filters the batches of a log, which the caller passes in offset order. This class is not thread-safe.
class BatchCleaner {
 public:
  // The parameters of one round of compaction. The referenced objects must outlive the cleaner.
  struct Round {
    const OffsetMap& map;
    // The last offset that `map` covers. All later records are kept.
    Offset latest_offset;
    const LastRecords& last_records;
    const LogConfig& config;
    // The batch that ends just before this offset is kept even if it is empty, so that the log still shows
    // how far its offsets reach.
    Offset round_end;
    int64_t now_ms;
    // A tombstone or marker is removed only if its delete horizon is at or before this wall time.
    int64_t expired_ms;
  };
  // `transactions` and `expired` must outlive the cleaner, which updates both.
  BatchCleaner(const Round& round, CleanedTransactions& transactions, ExpiredRecords& expired)
      : round_(round), transactions_(transactions), expired_(expired) {}

  // Compacts the complete batch `batch` and appends the result to `out`. The result is nothing, the unchanged
  // batch, or a new batch that covers the same offsets. Returns kDataLoss if the batch is corrupt.
  Status Clean(std::string_view batch, std::string& out);

 private:
  struct Kept {
    int32_t records = 0;
    int32_t total_records = 0;
    bool tombstones = false;
    // True if a tombstone is dropped although it is the last record of its key.
    bool expired_tombstones = false;
  };
  bool Keeps(const BatchHeader& header, const kafka::Record& record) const;
  bool MustRetainEmptyBatch(const BatchHeader& header) const;
  StatusOr<Kept> Count(const BatchHeader& header, std::string_view batch) const;
  Status Rebuild(const BatchHeader& header, std::string_view batch, bool set_horizon, std::string& out) const;

  const Round round_;
  CleanedTransactions& transactions_;
  ExpiredRecords& expired_;
};

}  // namespace dohle::storage
