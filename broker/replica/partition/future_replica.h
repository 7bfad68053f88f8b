// Moves the log of one partition to another log directory while the log is in use (KIP-113). It owns the
// copy, which Kafka calls the future log. MoveScheduler decides when each step runs.
//
// Methods that return a Task enter the partition's lane. `now_ms` is the wall time.
#pragma once

#include "broker/replica/partition/log_flusher.h"
#include "lib/base/atomic_shared_ptr.h"

namespace dohle::replica {

// The progress of a replica's copy in the log directory to which it is being moved (KIP-113).
struct FutureSummary {
  DirectoryId directory_id;
  uint64_t size_bytes = 0;
  int64_t offset_lag = 0;  // The number of offsets by which the copy is behind the current log.
};

// The result of one step of a move to another log directory.
struct MoveStep {
  enum class Next : uint8_t {
    kCopy,     // More records remain to be copied.
    kReplace,  // The future log has caught up and can replace the current log.
    kPause,    // The step failed or has to wait, or the move has ended.
  };
  Next next = Next::kPause;
  uint64_t bytes = 0;  // The number of bytes that the step has copied.
  DirectoryId to;      // The destination. It is unset if the move has ended or the log is not usable.
};

class FutureReplica {
 public:
  // The arguments must outlive the object. `listener` receives the failures of the destination, and may be
  // null.
  FutureReplica(LocalLog& local, ReplicaRole& role, LogFlusher& flusher, StorageListener* listener)
      : local_(local), role_(role), flusher_(flusher), listener_(listener) {}

  // Returns true if a move is in progress. It is thread-safe.
  bool active() const { return active_.load(std::memory_order_relaxed); }
  // Returns the log directory to report to the controller. It is the destination after Announce(), and the
  // current directory otherwise. It is thread-safe.
  DirectoryId announced_directory_id() const;

  // Starts moving the log to the directory of `future` (KIP-113). The partition stays in service during a
  // move, but is not compacted. Returns null on success. Returns `future` to the caller if another move is in
  // progress, if the log is already in that directory, or if the log was removed or is offline.
  env::Task<std::unique_ptr<storage::FutureLog>> Begin(std::unique_ptr<storage::FutureLog> future);
  // Copies the next chunk of the log. Only one coroutine may call this method and ReplaceLog().
  env::Task<MoveStep> CopyChunk(int64_t now_ms);
  // Makes announced_directory_id() return the destination `to`. Call it when the copy has caught up, because
  // the controller must know the new directory before the logs are swapped (KIP-858). Does nothing if the
  // move has ended or now has another destination.
  env::Task<void> Announce(DirectoryId to);
  // Replaces the current log with the future log in `to`. Returns the old log, whose directory now has a
  // "-delete" name that contains `unique`. Returns null if the replacement failed or has to wait, or if the
  // move has ended or now has another destination.
  env::Task<std::unique_ptr<storage::Log>> ReplaceLog(DirectoryId to, Uuid unique, int64_t now_ms);
  // Cancels the move and returns its future log, after waiting for a copy step that is in progress. If `to`
  // is set, only a move to that directory is cancelled. Returns null if there is no such move. It also works
  // after the log was released or has gone offline.
  env::Task<std::unique_ptr<storage::FutureLog>> Cancel(std::optional<DirectoryId> to = std::nullopt);

  // Returns the future log, or null if no move is in progress. It must be called in the lane.
  const storage::FutureLog* future() const { return future_.get(); }
  // Makes a move copy the records at and after `offset` again, because they have been truncated or repaired.
  // It must be called in the lane.
  void InvalidateFrom(Offset offset);

 private:
  bool MovesTo(const DirectoryId& to) const { return future_ != nullptr && future_->directory_id() == to; }
  void ReportFutureLogFailure(const Status& failure);
  std::unique_ptr<storage::FutureLog> TakeFuture();

  LocalLog& local_;
  ReplicaRole& role_;
  LogFlusher& flusher_;
  StorageListener* const listener_;
  std::atomic<bool> active_{false};               // True if `future_` is set.
  AtomicSharedPtr<const DirectoryId> announced_;  // It is null until Announce().
  std::unique_ptr<storage::FutureLog> future_;
  bool copying_ = false;         // True while an I/O thread writes to `future_` outside the lane.
  PacedWriter writer_{nullptr};  // It paces those writes.
  // The calls of Cancel() that wait for that write.
  std::vector<std::shared_ptr<env::OneShot<bool>>> waiters_;
};

}  // namespace dohle::replica
