// Tracks the idempotent and transactional producers of a log (KIP-98). It keeps the last batches of each
// producer in order to detect duplicates and sequence gaps, and it keeps the open transactions. The log
// passes it every batch that it appends or replays.
//
// Two rules are stricter than in Apache Kafka:
// - A transactional batch can only be the duplicate of a batch in the open transaction.
// - Any client can write an idempotent batch with any producer id, whereas the coordinator confirms the id of a
//   transactional batch. Idempotent batches therefore never fence or replace those of a transactional producer.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "broker/storage/segment/append.h"
#include "broker/storage/segment/transaction_index.h"
#include "lib/base/on_demand.h"

namespace dohle::storage {

// Returns true if the sequence number `one` precedes `other`. Sequence numbers wrap, but those of a producer's
// recent batches are close to each other.
bool SequencePrecedes(int32_t one, int32_t other);

// A restore raises the leader epochs by at least this much. The restored records can come from producers that are
// still running, and whose new batches must not be taken for duplicates. Every replica therefore forgets the
// producers without an open transaction where the epochs of consecutive batches are this far apart.
inline constexpr int32_t kRestoreEpochGap = 1 << 20;
inline bool IsRestoreBoundary(LeaderEpoch previous, LeaderEpoch next) {
  return previous.value() >= 0 && int64_t{next.value()} - previous.value() >= kRestoreEpochGap;
}

// The sequence numbers and offsets of one appended batch.
struct ProducerBatch {
  int32_t last_sequence = -1;
  Offset last_offset{-1};
  int32_t offset_delta = 0;
  int64_t timestamp_ms = -1;

  Offset first_offset() const { return last_offset - offset_delta; }
  // Returns the sequence number of the first record, taking wraparound into account.
  int32_t first_sequence() const;
};

// The state of one producer. It contains the fields of a snapshot entry and the batches before the last one.
struct ProducerEntry {
  static constexpr size_t kRetainedBatches = 5;

  ProducerEpoch epoch{-1};
  int32_t coordinator_epoch = -1;
  int64_t last_timestamp_ms = -1;
  Offset current_transaction_first_offset{-1};  // It is -1 if no transaction is open.
  std::array<ProducerBatch, kRetainedBatches> batches;
  uint8_t batch_count = 0;
  bool transactional = false;  // True if the producer's latest batch or marker belongs to a transaction.
  // True if the entry was loaded from a snapshot and has not yet dropped a batch from `batches`. A snapshot
  // contains only the last batch, so the producer may still retry earlier batches that are missing here.
  bool batches_forgotten = false;
  // The leader epoch of the last batch, or -1 if it is unknown.
  LeaderEpoch leader_epoch{-1};
  // The sequences of the batches that were retained when the leader changed, or -1. A Java producer limits
  // its outstanding batches per connection, so it may repeat one of these after it has sent any number of
  // newer batches to the new leader. If that repetition were rejected, the producer would retry it until its
  // delivery timeout.
  int32_t first_inherited_sequence = -1;
  int32_t last_inherited_sequence = -1;
  int32_t sequence_after_gap = -1;  // See ProducerStates::AllowGap(). It is -1 if no gap is allowed.
  // The offset at which the log has created this entry, or -1 if the entry comes from a snapshot.
  Offset known_since{-1};

  const ProducerBatch* last_batch() const { return batch_count == 0 ? nullptr : &batches[batch_count - 1]; }
  int32_t last_sequence() const { return batch_count == 0 ? -1 : last_batch()->last_sequence; }
  bool in_transaction() const { return current_transaction_first_offset.value() >= 0; }
};

// One producer in a DescribeProducers response.
struct ProducerDescription {
  ProducerId producer_id;
  ProducerEpoch epoch;
  int32_t last_sequence = -1;
  int64_t last_timestamp_ms = -1;
  int32_t coordinator_epoch = -1;
  Offset current_transaction_first_offset{-1};
};

// The content of a transaction marker, which is a control record of type 0 (abort) or 1 (commit).
struct EndTransactionMarker {
  bool abort = false;
  int32_t coordinator_epoch = 0;
  int64_t timestamp_ms = -1;
};
// Parses the control batch `batch`, including its header. Returns nothing if the batch is malformed or does
// not contain a transaction marker.
std::optional<EndTransactionMarker> ParseEndTransactionMarker(std::string_view batch);
// Does the same for the batch at the start of `bytes`, whose header is `header`. It is cheap for data batches.
inline std::optional<EndTransactionMarker> MarkerOf(const BatchHeader& header, std::string_view bytes) {
  return header.control() && header.has_producer() ? ParseEndTransactionMarker(bytes) : std::nullopt;
}

// This class performs no I/O and is not thread-safe.
class ProducerStates {
 public:
  // Clients can invent producer ids, so the number of producers without an open transaction is limited. When
  // a new producer exceeds the limit, kEvictedProducers are forgotten, as if they had expired.
  // producer_eviction.h chooses them.
  static constexpr size_t kMaxProducers = 25'000;
  static constexpr size_t kEvictedProducers = 5'000;

  // Checks whether `batch` may be appended, without changing any state. Returns nothing if it may, and
  // otherwise the result for a duplicate or a rejection. `marker` is the content of a control batch.
  std::optional<AppendResult> Check(const BatchHeader& batch,
                                    const std::optional<EndTransactionMarker>& marker,
                                    AppendOrigin origin) const;
  // Returns the entry against which a transactional batch or a marker is checked, or null if there is none. The
  // pointer is valid until the next change.
  const ProducerEntry* FindTransactional(ProducerId producer_id) const;
  // Updates the state for a batch that is in the log with its final offsets. If the batch aborts a
  // transaction, it returns the entry for the transaction index.
  std::optional<AbortedTransactionEntry> Apply(const BatchHeader& batch,
                                               const std::optional<EndTransactionMarker>& marker);

  // Lets a completed transaction hold the last stable offset until the high watermark has passed its marker.
  void MarkUnreplicated(const AbortedTransactionEntry& completed);

  // See the methods of Log with the same names.
  std::optional<Offset> first_unstable_offset() const;
  void OnHighWatermark(Offset high_watermark);
  bool HasOngoingTransaction(ProducerId producer_id, ProducerEpoch epoch) const;
  std::vector<ProducerDescription> Describe() const;
  // Returns the timestamp of the latest batch of the oldest open transaction, if a transaction is open.
  std::optional<int64_t> oldest_transaction_timestamp_ms() const;
  // Forgets idle producers without an open transaction.
  void RemoveExpired(int64_t now_ms, int64_t expiration_ms);
  // Forgets the producers without an open transaction, except for `keep` of them (see ProducersToForget()).
  void EvictIdleProducers(size_t keep);
  // Lets a known producer continue at `sequence` despite a gap, unless an earlier sequence has that permission. The
  // producer's next batch ends the permission.
  void AllowGap(ProducerId producer_id, int32_t sequence);

  // Adds an entry that was loaded from a snapshot.
  void Insert(ProducerId producer_id, const ProducerEntry& entry);
  void Clear();
  const absl::flat_hash_map<ProducerId, ProducerEntry>& producers() const { return producers_; }
  // Returns the offset below which all batches have been applied.
  Offset end_offset() const { return end_offset_; }
  void set_end_offset(Offset offset) { end_offset_ = offset; }
  // Returns the leader epoch of the last applied batch, or kNoLeaderEpoch if there was none since Clear().
  LeaderEpoch last_leader_epoch() const { return last_leader_epoch_; }

 private:
  struct Transaction {
    ProducerId producer_id;
    Offset last_offset{-1};  // It is -1 while the transaction is open.
  };
  // Returns the entry of `producer_id`. The entry is new if the id was unknown, or if `transactional` shows that it
  // belonged to another kind of producer.
  ProducerEntry& EntryFor(ProducerId producer_id, bool transactional);
  AbortedTransactionEntry Complete(ProducerId producer_id, Offset first_offset, Offset last_offset);

  absl::flat_hash_map<ProducerId, ProducerEntry> producers_;
  OnDemand<std::map<Offset, Transaction>> ongoing_;  // The open transactions, by first offset.
  // The completed transactions whose markers are not yet below the high watermark, by first offset.
  OnDemand<std::map<Offset, Transaction>> unreplicated_;
  Offset end_offset_{0};
  LeaderEpoch last_leader_epoch_ = kNoLeaderEpoch;
};

}  // namespace dohle::storage
