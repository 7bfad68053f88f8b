// Holds the log of one replica together with the state that describes it: the high watermark, the log
// directory, the known damage, and whether the log is still usable. It is the lowest part of a Partition, and
// it knows nothing about leaders and followers.
//
// The high watermark never exceeds the log end offset, and only a truncation lowers it. It is at least the
// log start offset after a load or a truncation. It can be lower later, because a follower adopts whatever
// log start offset its leader reports.
//
// The object owns the partition's lane, which also guards the other parts of the partition.
#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "broker/replica/partition/damage_tracker.h"
#include "broker/replica/partition/disk_pacer.h"
#include "broker/replica/partition/errors.h"
#include "broker/replica/partition/io_thread.h"
#include "broker/replica/partition/uncommitted_appends.h"
#include "broker/replica/partition/waiting_requests.h"
#include "broker/storage/registry/disk_reserve.h"
#include "broker/storage/registry/future_log.h"
#include "broker/storage/registry/log_registry.h"
#include "lib/base/atomic_shared_ptr.h"

namespace dohle::replica {

// Receives the storage failures of partitions, and grants them disk space. The methods are called on any
// thread and within the partition's lane, so they must not block or call the partition.
class StorageListener {
 public:
  virtual ~StorageListener() = default;
  // Reports that `directory` has failed. The listener must take all its partitions offline.
  virtual void DirectoryFailed(const DirectoryId& directory, const TopicPartition& partition,
                               const Status& failure) = 0;
  // Reports any other storage failure. `what` names the operation that failed, such as "append".
  virtual void RequestFailed(const TopicPartition& partition, std::string_view what,
                             const Status& failure) = 0;
  // These two methods report that the checkpoint files should be written soon, because the change would
  // otherwise be unknown after a restart. The first is called when the high watermark of a log rises from 0,
  // and the second when its log start offset has risen.
  virtual void FirstRecordsCommitted() {}
  virtual void LogStartAdvanced() {}
  // Requests space for a write to `directory`, as storage::DiskReserve::Claim() does. Unlike the other methods,
  // it is also called outside the lane.
  virtual Status ClaimSpace(const DirectoryId& /*directory*/, storage::SpaceUse, uint64_t /*bytes*/) {
    return OkStatus();
  }
  // Returns the pacer of `directory`, or null if its writes are not paced. It is also called outside the lane.
  virtual std::shared_ptr<DiskPacer> PacerOf(const DirectoryId& /*directory*/) { return nullptr; }
};

class LocalLog {
 public:
  // `high_watermark` is the checkpointed value, which is clamped to the log's offsets. `pool` and `listener`
  // must outlive all calls. `listener` may be null.
  LocalLog(storage::LoadedLog loaded, Offset high_watermark, env::BlockingPool& pool,
           StorageListener* listener);

  // The first group of methods may be called from any thread.

  env::Lane::Entry EnterLane() { return lane_.Enter(); }
  env::BlockingPool& pool() const { return pool_; }
  const TopicPartition& name() const { return name_; }
  // Returns the log directory that contains the log.
  DirectoryId directory_id() const { return *directory_id_.load(); }
  // Returns the counter behind Partition::changes().
  const std::shared_ptr<std::atomic<uint64_t>>& change_counter() const { return changes_; }
  // These methods return the size of the unflushed data and the wall time since which it has been unflushed.
  // The values may be slightly out of date.
  uint64_t unflushed_bytes() const { return unflushed_bytes_.load(std::memory_order_relaxed); }
  int64_t unflushed_since_ms() const { return unflushed_since_ms_.load(std::memory_order_relaxed); }
  // These three methods summarize the DamageTracker. They return whether it knows any damage, whether it has
  // work for ReplicaRepairer, and how many repairs it has recorded.
  bool damaged() const { return damaged_.load(std::memory_order_relaxed); }
  bool needs_repair() const { return needs_repair_.load(std::memory_order_relaxed); }
  uint32_t repair_count() const { return repair_count_.load(std::memory_order_relaxed); }
  // Sets PartitionCheckpoint::compacting for the following checkpoints.
  void set_compacting(bool compacting) { compacting_ = compacting; }
  // Compaction ignores the records at and after this offset, because the backup still needs them. A change
  // takes effect with the next round of compaction.
  Offset compaction_limit() const { return Offset(compaction_limit_.load()); }
  void set_compaction_limit(Offset limit) { compaction_limit_ = limit.value(); }
  // Returns CompactionState::needs_rebuild as of the last PublishDamage().
  bool needs_rebuild() const { return needs_rebuild_.load(std::memory_order_relaxed); }
  // Asks compaction to keep the tombstones and transaction markers until the monotonic time `until_ms`. A
  // reader of the whole log has to start again if one of them is removed during its read. The request only
  // avoids that work, and no reader relies on it for correctness.
  void HoldTombstones(int64_t until_ms) { tombstones_held_until_ms_ = until_ms; }
  bool HoldsTombstones(int64_t now_ms) const { return now_ms < tombstones_held_until_ms_; }
  // Returns the log start offset that is stored in the checkpoint files. After a crash, the log would start
  // at this offset again. If there is no StorageListener, no checkpoints are written, and the result is the
  // highest possible offset.
  Offset stored_log_start() const { return Offset(stored_log_start_.load()); }
  // Records that the checkpoint files now contain `log_start`. `turn` is the sequence number of that write,
  // and the call is ignored if a later write has already been recorded. Calls must not overlap.
  void OnCheckpointWritten(uint64_t turn, Offset log_start);
  // Asks the listener to store the log start offset soon.
  void RequestCheckpoint() const {
    if (listener_ != nullptr) listener_->LogStartAdvanced();
  }
  // Returns the number of producers that the log remembers. The value may be out of date.
  size_t producer_count() const { return producer_count_.load(std::memory_order_relaxed); }
  // Requests space for `bytes` of records. Returns kResourceExhausted if the caller must not write them.
  Status ClaimSpace(storage::SpaceUse use, uint64_t bytes) const {
    return listener_ == nullptr ? OkStatus() : listener_->ClaimSpace(directory_id(), use, bytes);
  }
  // Returns the pacer for a PacedWriter that writes next to the log. It may be null.
  std::shared_ptr<DiskPacer> pacer() const {
    return listener_ == nullptr ? nullptr : listener_->PacerOf(directory_id());
  }

  // The remaining methods must be called in the lane.

  // Returns true until the log is released. Even an offline log stays present until then.
  bool has_log() const { return log_ != nullptr; }
  // Returns true if the log is present and its directory has not failed.
  bool usable() const { return has_log() && offline_.ok(); }
  // Returns the device failure that took the log offline, or OK.
  const Status& offline_cause() const { return offline_; }
  // These methods return the error for a request that needs the leader, and for one that needs only a usable
  // log. The error is offline_cause() if the log is offline, and kFailedPrecondition otherwise.
  Status NotLeaderError() const;
  Status UnusableError() const;
  // Returns kFailedPrecondition, which all clients retry, while the log is being restored from a backup. The log
  // must be present.
  Status CheckNotRestoring() const;

  // Returns the log, which must be present. A caller that changes it reports that with the methods below.
  storage::Log& log() const {
    DOHLE_CHECK(has_log());
    return *log_;
  }
  Offset high_watermark() const { return high_watermark_; }
  Offset LastStableOffset() const;
  // Returns the offset below which the log is compacted, if it has ever been compacted.
  std::optional<Offset> cleaned_to() const {
    return log().compaction().needs_recompaction ? Offset(0) : cleaned_to_;
  }
  // Returns true if the topic is or was compacted, so that a gap between two batches is not damage.
  bool GapsExpected() const {
    return log().config().cleanup_compact || log().compaction().compacted || cleaned_to_ ||
           damage_.gaps_confirmed();
  }
  // Returns the offsets that the log directory's checkpoint files should contain, and the
  // inventory for its manifest. The caller adds the topic id. The log must be usable.
  storage::PartitionCheckpoint Checkpoint() const;
  // Returns the listeners of the consumers that wait for the high watermark.
  FetchListeners& consumers() { return consumers_; }

  // TryAppend() runs `append` directly on the event loop, which saves a thread switch. It returns
  // kUnavailable if `bytes` is large, if the disk is busy, or if the append would block. The caller must then
  // await AppendOnIoThread(). The argument of `append` is `may_block`, as in storage::Log::Append().
  template <typename Append>
  StatusOr<storage::AppendResult> TryAppend(size_t bytes, const Append& append) {
    const env::MonotonicTime began = writer_.BeginAppend();
    if (bytes > kQuicklyWrittenBytes || syncs_much_ || writer_.IsDiskBusy(began))
      return absl::UnavailableError("");
    StatusOr<storage::AppendResult> appended = append(/*may_block=*/false);
    writer_.EndAppend(began);
    return appended;
  }
  env::Task<StatusOr<storage::AppendResult>> AppendOnIoThread(
      absl::FunctionRef<StatusOr<storage::AppendResult>(bool)> append);
  // Returns the thread pool for short file operations that run while the lane is held. The partition's
  // requests wait for such operations, so they should not queue behind syncs.
  env::BlockingPool& append_pool() const { return writer_.pacer() ? writer_.append_pool() : pool_; }
  // Returns true if even a write to an open file could wait for the disk.
  bool IsDiskBusy() const { return writer_.IsDiskBusy(writer_.BeginAppend()); }
  // Records that a flush of `bytes` is in progress. Zero means that it has ended.
  void set_syncing_bytes(uint64_t bytes) { syncs_much_ = bytes > kQuicklyWrittenBytes; }
  // Calls PacedWriter::OnAppend() for the log. It must follow every append.
  absl::Duration PaceAppend(WritePriority priority) {
    return writer_.OnAppend(&log().segments().active(), priority);
  }
  // Runs storage::Log::AdvanceLogStartOffset() on an I/O thread, and calls MarkChanged().
  env::Task<Status> AdvanceLogStartOffset(Offset offset);
  // Creates the files of a new log on an I/O thread, and reports a failure.
  env::Task<Status> CreateFiles();
  // Raises the high watermark to `offset`, but not beyond the log end, and adds the waiting consumers to
  // `notifications`. Returns false if the high watermark has not changed. The log must be usable.
  bool AdvanceHighWatermark(Offset offset, Notifications& notifications);
  // Records a change that can affect the result of a fetch.
  void MarkChanged() { changes_->fetch_add(1); }
  // These methods update the derived state after the caller has changed the log. `now_ms` is the wall time.
  // Call OnRetention() after the log start offset has risen, and OnTruncation() after any other change of the
  // log's start or end. The log must be usable for OnAppend() and OnFlush().
  void OnAppend(uint64_t bytes, int64_t now_ms);
  void OnFlush(int64_t now_ms);
  void OnRetention();
  void OnTruncation();
  void OnCompaction(Offset cleaned_to);
  // Updates producer_count() from the log, which must be present.
  void PublishProducerCount() { producer_count_.store(log().producer_count(), std::memory_order_relaxed); }

  // Returns the damage tracker. A caller that changes it must then call PublishDamage(), which updates
  // damaged(), needs_repair(), needs_rebuild() and repair_count().
  DamageTracker& damage() { return damage_; }
  void PublishDamage();
  // Requests a verification of the whole log if `failure` indicates damage.
  void RequestVerificationAfter(const Status& failure);
  // Reports to the listener that the operation `what` has failed. A device failure takes the log offline.
  // `failure` must not be OK.
  void ReportFailure(std::string_view what, const Status& failure);

  // Runs FutureLog::Replace() on an I/O thread. On success, the log is in the directory of `future`, and
  // `future` holds the old log. Failures are not reported.
  env::Task<storage::FutureLog::Outcome> ReplaceWith(storage::FutureLog& future, Uuid unique, int64_t now_ms);
  // Takes the log offline because of `cause`, unless it is offline already.
  void MarkOffline(Status cause);
  // Removes and returns the log. Returns null if it was already released.
  std::unique_ptr<storage::Log> Release() { return std::move(log_); }

 private:
  const TopicPartition name_;
  env::BlockingPool& pool_;
  StorageListener* const listener_;
  const std::shared_ptr<std::atomic<uint64_t>> changes_ = std::make_shared<std::atomic<uint64_t>>(0);
  AtomicSharedPtr<const DirectoryId> directory_id_;
  std::atomic<uint64_t> unflushed_bytes_{0};
  std::atomic<int64_t> unflushed_since_ms_{0};
  std::atomic<bool> compacting_{false};
  std::atomic<int64_t> compaction_limit_{INT64_MAX};
  std::atomic<int64_t> tombstones_held_until_ms_{INT64_MIN};
  std::atomic<bool> needs_rebuild_{false};
  std::atomic<bool> damaged_{false};
  std::atomic<bool> needs_repair_{false};
  std::atomic<uint32_t> repair_count_{0};
  std::atomic<size_t> producer_count_{0};
  std::atomic<int64_t> stored_log_start_{INT64_MAX};
  uint64_t stored_turn_ = 0;  // Only OnCheckpointWritten() uses it.

  env::Lane lane_;  // The lane guards all members below.
  std::unique_ptr<storage::Log> log_;
  Status offline_;
  Offset high_watermark_;
  std::optional<Offset> cleaned_to_;
  UncommittedAppends uncommitted_;
  FetchListeners consumers_;
  DamageTracker damage_;
  PacedWriter writer_{pacer()};
  bool syncs_much_ = false;
};

}  // namespace dohle::replica
