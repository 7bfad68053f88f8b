// TransactionShard is the state machine for all transactional ids in one partition of __transaction_state. It
// performs no I/O and is not thread-safe. ShardDriver keeps it in a lane and appends its records. GroupShard
// documents the methods that the driver calls.
//
// A request is decided on the newest state of its id, even if the record of that state is not replicated yet.
// Its response is held until then, so no client sees a state that can still be lost. A write can end in three
// ways:
// - It is committed. Only then are the markers of a decision sent.
// - It fails. The record is not in the log, so the state is reverted. If the log cannot be sure of that, the
//   driver discards the shard and loads a new one.
// - It times out. The clients get COORDINATOR_NOT_AVAILABLE, but the state is kept, because the record may still
//   be committed. A commit that has timed out can therefore never be overtaken by an abort.
#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "broker/coordinator/runtime/pending_writes.h"
#include "broker/coordinator/runtime/shard_loader.h"
#include "broker/coordinator/transaction/marker_job.h"
#include "broker/coordinator/transaction/shard_producers.h"
#include "broker/coordinator/transaction/transaction_config.h"
#include "broker/coordinator/transaction/transaction_table.h"
#include "broker/coordinator/transaction/waiting_requests.h"

namespace dohle::coordinator {

// The surroundings of a shard. The methods are called inside the shard's lane, so they must neither block nor
// call the shard before they return.
class TransactionHost {
 public:
  enum class Outcome : uint8_t { kCommit, kAbort, kTimeout };

  virtual ~TransactionHost() = default;
  // Returns the finalized level of transaction.version.
  virtual int16_t TransactionVersion() const = 0;
  // Returns the size of the largest batch that the shard's partition accepts, or 0 if it is unknown.
  virtual size_t MaxBatchBytes(PartitionIndex shard) const = 0;
  // Returns the producer id below which the shard's partition may have lost epochs, or 0. A producer that starts
  // afresh with such an id gets a new one.
  virtual ProducerId EndOfDoubtfulProducers(PartitionIndex shard) const = 0;
  // Writes the markers in the background, and then calls OnMarkersWritten().
  virtual void SendMarkers(MarkerJob job) = 0;
  // Obtains a producer id in the background, and passes it to AbortIfTimedOut(). A transaction that times out in
  // its producer's last epoch needs one. If none is available, it does nothing, and the next scan asks again.
  virtual void AbortWithProducerId(PartitionIndex shard, std::string transactional_id) = 0;
  // Counts a decision whose record is committed.
  virtual void Count(Outcome outcome) = 0;
};

class TransactionShard final : public ReplayTarget {
 public:
  using Response = TransactionResult;
  using Effects = BasicEffects<TransactionResult>;

  // `host` must outlive the shard.
  TransactionShard(const TransactionConfig& config, TransactionHost& host,
                   std::shared_ptr<GroupBudget> budget);

  void StartLoading(Instant) {}
  // An id whose last record is unreadable is forgotten. Its previous state could contradict a decision in that
  // record.
  Status Replay(Offset offset, ProducerId producer, std::string_view key,
                std::optional<std::string_view> value) override;
  void ReplayAddress(std::string_view key, std::string_view address) override;
  void EndTransaction(ProducerId, bool) override {}  // This topic has no transactional records.
  // Names the shard's partition and its leader epoch, which is the coordinator epoch of later markers.
  void SetLeadership(PartitionIndex partition, LeaderEpoch epoch) {
    partition_ = partition;
    coordinator_epoch_ = epoch;
  }
  // Sends the markers of all prepared transactions. Every record that was replayed must be committed.
  Effects OnLoaded(Instant now);
  Effects OnUnloaded();

  // Decides a request. RequestIds must increase from call to call.
  Effects Handle(RequestId request, TransactionCall call, Instant now);
  // Completes the transaction of a MarkerJob that this shard has created. If a partition has `rejected` its
  // marker, the producer id is retired too (see RetireProducerId()).
  Effects OnMarkersWritten(std::string_view transactional_id, Instant now, bool rejected = false);
  // Aborts the id's transaction if it is still ongoing and has exceeded its timeout.
  Effects AbortIfTimedOut(std::string_view transactional_id, ProducerId unused_producer_id, Instant now);

  Effects OnWritten(WritePosition position, Offset base_offset, Instant now);
  Effects OnWriteFailed(ErrorCode error, Instant now) {
    return OnWritesRefused(writes_.committed() + 1, error, now);
  }
  Effects OnWritesRefused(WritePosition first, ErrorCode error, Instant now);

  env::MonotonicTime NextDeadline() const;
  Effects Advance(Instant now);

  const TransactionTable& table() const { return table_; }
  // Returns the replicated state of an entry of table(), or null if it has none.
  const TransactionState* Committed(const TransactionTable::Entry& entry) const {
    return entry.state.Committed(writes_.committed());
  }
  ShardProducers Producers(ProducerSelection selection) const;
  std::string Summary() const;

 private:
  struct Change {
    std::string transactional_id;  // It is empty in the entries that PendingWrites adds for its own use.
    WritePosition position = 0;
    std::optional<TransactionHost::Outcome> decision;  // It is set if the record prepares a transaction.
    bool completes = false;
  };
  // A periodic scan over the ids, which pauses after a limited number of them.
  struct Scan {
    env::MonotonicTime due = env::MonotonicTime::Max();
    std::string next_id;
  };

  void Decide(WaitingTransactionRequests::Waiting waiting, Instant now);
  void DecideWaiting(std::string_view id, Instant now);
  // Starts to write `next`, or a tombstone, and returns kNone. Otherwise returns the error for the client.
  // `address` is set if a client has asked for the write, in which case a memory limit can refuse it.
  ErrorCode Store(std::string_view id, std::optional<TransactionState> next, Instant now,
                  std::optional<std::string_view> address = std::nullopt, bool timed_out = false);
  void StartMarkers(std::string_view id, Instant now);
  void Complete(std::string_view id, Instant now, bool retire_producer_id = false);
  void RetryCompletionLater(std::string_view id, Instant now);
  void AbortTimedOut(std::string_view id, ProducerId unused_producer_id, Instant now);
  void ScanForTimeouts(Instant now);
  void ScanForExpiredIds(Instant now);
  TransitionContext Context(ProducerId unused_producer_id, Instant now) const;
  env::MonotonicTime WriteDeadline(Instant now) const;

  const TransactionConfig config_;
  TransactionHost& host_;
  PartitionIndex partition_;
  LeaderEpoch coordinator_epoch_ = kNoLeaderEpoch;
  env::MonotonicTime loaded_at_;
  const std::shared_ptr<std::atomic<bool>> unloaded_ = std::make_shared<std::atomic<bool>>(false);
  TransactionTable table_;
  PendingWrites<TransactionResult, Change> writes_;
  WaitingTransactionRequests waiting_;
  // The ids whose markers are written, but whose last record has failed. They are retried at `retry_due_`.
  std::set<std::string> incomplete_ids_;
  env::MonotonicTime retry_due_ = env::MonotonicTime::Max();
  Scan timeout_scan_;  // It is scheduled only while transactions are open.
  Scan expiry_scan_;
};

}  // namespace dohle::coordinator
