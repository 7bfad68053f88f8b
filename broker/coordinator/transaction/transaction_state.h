// The state of one transactional id, and its record in __transaction_state. The records have the format of
// Apache Kafka 4.4.0, so that a coordinator can move between Apache Kafka and Dohle at any time. The functions
// are pure.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/coordinator/runtime/effects.h"
#include "lib/base/ids.h"
#include "lib/base/status.h"

namespace dohle::coordinator {

// The values are those in the records.
enum class TransactionStatus : int8_t {
  kEmpty = 0,
  kOngoing = 1,
  kPrepareCommit = 2,
  kPrepareAbort = 3,
  kCompleteCommit = 4,
  kCompleteAbort = 5,
  // No transactional id has one of these two states, but ListTransactions accepts their names as filters.
  kDead = 6,
  kPrepareEpochFence = 7,
};

// These functions convert between a status and its name in DescribeTransactions and ListTransactions.
std::string_view TransactionStatusName(TransactionStatus status);
std::optional<TransactionStatus> TransactionStatusByName(std::string_view name);

// From this level of transaction.version on, every transaction has its own producer epoch (KIP-890).
inline constexpr int16_t kEpochPerTransactionVersion = 2;
// The highest epoch that a producer may use. The next one is reserved for the markers that fence it.
inline constexpr int16_t kLastProducerEpoch = INT16_MAX - 1;
// The value of an epoch that is not set.
inline constexpr int16_t kUnsetEpoch = -1;

// Maps topic names to partitions. The functions below expect lists that are sorted and free of duplicates.
using PartitionSet = std::map<std::string, std::vector<int32_t>, std::less<>>;

// Sorts the lists of `set`, and removes duplicate partitions and topics without partitions.
void NormalizePartitions(PartitionSet* set);
// Returns the partitions in `set` that `other` lacks.
PartitionSet PartitionDifference(const PartitionSet& set, const PartitionSet& other);
// Adds the partitions in `added` to `set`.
void MergePartitions(const PartitionSet& added, PartitionSet* set);
bool ContainsPartition(const PartitionSet& set, std::string_view topic, int32_t partition);

struct TransactionState {
  ProducerId producer_id = kNoProducerId;
  // The producer id before the last transition. It differs from `producer_id` only directly after that id
  // was replaced, and it identifies a retry of the request that has caused the replacement.
  ProducerId previous_producer_id = kNoProducerId;
  // The id that replaces `producer_id` when the markers are written, because the epochs have run out.
  ProducerId next_producer_id = kNoProducerId;
  int16_t epoch = kUnsetEpoch;
  // The epoch with which a producer may repeat its InitProducerId request. Records do not store this field.
  int16_t last_epoch = kUnsetEpoch;
  int16_t client_transaction_version = 0;  // The protocol of the last request, which is 0 or 2.
  TransactionStatus status = TransactionStatus::kEmpty;
  int32_t timeout_ms = 0;
  // The times on the wall clock of the transaction's first partition and of the last transition.
  int64_t start_ms = -1;
  int64_t update_ms = 0;
  // The time at which this process has started the transaction. Records do not store this field.
  env::MonotonicTime started_at;
  PartitionSet partitions;
  // Records store neither of these fields. The first is true if the id was loaded from the log, whose end may have been
  // lost. The second is true if that has turned out to be so while the transaction was ongoing.
  bool loaded = false;
  bool has_lost_epochs = false;

  // Returns whether the outcome is decided, but the markers may not all be written.
  bool is_prepared() const {
    return status == TransactionStatus::kPrepareCommit || status == TransactionStatus::kPrepareAbort;
  }
  bool is_open() const { return status == TransactionStatus::kOngoing || is_prepared(); }
  // Returns whether RetireProducerId() has ended the epochs. A transaction that has used the last one has a start time.
  bool is_retired() const { return epoch == INT16_MAX && start_ms < 0; }
  // Estimates the heap memory of the object.
  size_t HeapBytes() const;
};

// Returns the record that stores `state`, or a tombstone if `state` is null. `transaction_version` is the
// finalized level of the feature. At level 0, the record lacks the fields that only version 1 has.
Record TransactionRecord(std::string_view transactional_id, const TransactionState* state,
                         int16_t transaction_version);

// These functions decode a record. They return an error if it is malformed or has an unknown type or version.
// The id borrows from `key`.
StatusOr<std::string_view> DecodeTransactionKey(std::string_view key);
StatusOr<TransactionState> DecodeTransactionValue(std::string_view value);

}  // namespace dohle::coordinator
