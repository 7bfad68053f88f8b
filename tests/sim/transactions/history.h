// Records the requests and observations of a simulation's transactional clients, and the cluster's content
// at the end. The workload writes the history and the checkers read it. It is not thread-safe.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/ids.h"
#include "lib/env/clock.h"

namespace dohle::sim {

inline constexpr char kOffsetsTopic[] = "__consumer_offsets";
inline constexpr char kStateTopic[] = "__transaction_state";

// Identifies a record by its position in the history. The default value stands for a record that the history
// does not track, such as a committed offset.
struct RecordId {
  int transaction = -1;  // An index into TransactionHistory::transactions.
  int index = -1;        // An index into Transaction::records.

  bool tracked() const { return transaction >= 0; }
  friend auto operator<=>(const RecordId&, const RecordId&) = default;
};

// Returns the text that is both the key and the value of the record.
std::string ToValue(RecordId id);
// Reverses ToValue(). Returns the default id for any other text.
RecordId ParseValue(std::string_view value);

// The wall times at which a client first sent a request, and at which it learned of the success.
struct RequestTimes {
  static constexpr int64_t kNever = INT64_MAX;

  int64_t sent_ms = kNever;
  int64_t acknowledged_ms = kNever;
};

struct WrittenRecord {
  TopicPartition partition;
  int64_t source_offset = -1;  // The offset of the input record if this record is a copy.
  std::string key;             // If it is empty, the key equals the value.
  bool tombstone = false;      // A tombstone has a header whose key is the text of ToValue().
  RequestTimes times;          // The record's timestamp is `times.sent_ms`.
  int64_t offset = -1;         // It is -1 if no broker has reported it.
  uint32_t batch_crc = 0;
  // The last offset that a leader has reported together with an error, or -1. It may have been truncated since.
  int64_t unconfirmed_offset = -1;
};

// The position of a group member in one partition. The offset is -1 if none was committed.
struct GroupPosition {
  TopicPartition partition;
  int64_t offset = -1;
  int32_t generation = -1;
  std::string group;  // If it is empty, the group is that of the copiers.
};

// A producer's knowledge of the commit of its transaction.
enum class CommitState {
  kNotRequested,  // The transaction was aborted or abandoned.
  kUnknown,       // A commit was requested, but the responses allow both results.
  kAcknowledged,
  kRefused,  // The only commit request that was ever sent got a fatal error.
};

struct Transaction {
  std::string transactional_id;
  int64_t producer_id = -1;
  int16_t epoch = -1;
  bool version2 = false;  // Whether the producer uses the second protocol version (KIP-890).
  env::MonotonicTime began_at;
  std::vector<WrittenRecord> records;     // Includes the records that were not acknowledged.
  std::optional<GroupPosition> consumed;  // The offset that the transaction commits for the group.
  CommitState commit = CommitState::kNotRequested;
  env::MonotonicTime commit_requested_at;
  RequestTimes commit_times;
};

// A successful InitProducerId request.
struct EpochGrant {
  int64_t producer_id = -1;
  int16_t epoch = -1;
  env::MonotonicTime received_at;
};

// A record or a marker of a transaction in a partition.
struct LogEntry {
  enum class Kind { kRecord, kCommit, kAbort };

  int64_t offset = 0;
  int64_t producer_id = -1;
  int16_t epoch = -1;
  Kind kind = Kind::kRecord;
  RecordId record;
};

// The result of one fetch with read_committed, after the client has dropped the aborted records.
struct CommittedRead {
  TopicPartition partition;
  int64_t from = 0;  // The fetch offset.
  int64_t to = 0;    // The offset after the last complete batch, or `from` if there was none.
  int64_t high_watermark = 0;
  int64_t last_stable_offset = 0;
  std::vector<LogEntry> records;
  env::MonotonicTime received_at;
  int transaction = -1;  // The transaction that was open at the reader, or -1.
};

// The result of an OffsetFetch with RequireStable, which a member sends after it has joined a generation.
struct StableOffset {
  GroupPosition position;
  env::MonotonicTime received_at;
};

// The states of a transactional id, with their numbers in __transaction_state.
enum class StoredState : int8_t {
  kDeleted = -1,  // The record is a tombstone.
  kEmpty = 0,
  kOngoing = 1,
  kPrepareCommit = 2,
  kPrepareAbort = 3,
  kCompleteCommit = 4,
  kCompleteAbort = 5,
};

// A record of __transaction_state.
struct StateRecord {
  std::string transactional_id;
  int64_t producer_id = -1;
  int16_t epoch = -1;
  StoredState state = StoredState::kDeleted;
  std::set<TopicPartition> partitions;
};

// An entry of a `.txnindex` file.
struct IndexEntry {
  int64_t producer_id = -1;
  int64_t first_offset = 0;
  int64_t marker_offset = 0;
  int64_t last_stable_offset = 0;

  friend bool operator==(const IndexEntry&, const IndexEntry&) = default;
};

// The state that one replica keeps about the transactions in its log.
struct ReplicaState {
  struct ProducerState {
    int32_t epoch = -1;
    int64_t open_since = -1;  // The first offset of the open transaction, or -1.
    friend bool operator==(const ProducerState&, const ProducerState&) = default;
  };

  std::string host;
  std::vector<IndexEntry> index;
  std::map<int64_t, ProducerState> producers;  // The key is the producer id.
  int64_t local_start = 0;                     // The records below this offset are only in the object store.
};

// A partition at the end of a run.
struct FinalPartition {
  std::vector<LogEntry> entries;  // They are ordered by offset.
  bool compacted = false;         // If it is true, aborted and superseded records may be missing.
  std::vector<ReplicaState> replicas;
};

// The cluster's content at the end of a run.
struct FinalState {
  std::map<TopicPartition, FinalPartition> partitions;  // Includes those of __consumer_offsets.
  std::vector<StateRecord> state_log;                   // The records of each id are in order.
  bool state_log_compacted = false;
  std::map<TopicPartition, int64_t> group_offsets;  // The committed offsets of the copiers' input.
};

using Violations = std::vector<std::string>;

struct TransactionHistory {
  std::deque<Transaction> transactions;  // A deque keeps the producers' references valid.
  std::vector<EpochGrant> grants;
  std::vector<CommittedRead> reads;
  std::vector<StableOffset> stable_offsets;
  FinalState final_state;
  Violations violations;  // The workload has detected these itself.
};

// The records of one producer in a partition between two of its markers.
struct TransactionSpan {
  std::vector<LogEntry> records;   // There is at least one.
  std::optional<LogEntry> marker;  // It is empty if the transaction is still open.

  int64_t first_offset() const { return records.front().offset; }
  int64_t marker_offset() const { return marker ? marker->offset : INT64_MAX; }
  bool committed() const { return marker && marker->kind == LogEntry::Kind::kCommit; }
};

// Groups the records of a partition by the marker that ends them. The result is ordered by first offset.
std::vector<TransactionSpan> SpansOf(const FinalPartition& partition);
// Returns the committed records of a partition, ordered by offset.
std::vector<LogEntry> CommittedRecords(const FinalPartition& partition);

}  // namespace dohle::sim
