// Paces the writes to one log directory, so that event loops and small writers rarely wait for its disk.
//
// The kernel would let gigabytes of dirty pages build up, and then block every thread that writes. The pacer instead
// sends new records to the disk on a thread of its own. The writers take turns, and only a few megabytes are in
// flight, so a sync of the metadata log finds a short queue. A writer whose records pile up must pause.
//
// Every task that appends to segments does so with a PacedWriter: leaders, followers, restores, compaction, repairs,
// moves and recalls. Background writers have a backlog of their own, and get a quarter of the turns while clients need
// the disk, so that they neither stall the clients nor starve. Write-back makes nothing durable, so it replaces no flush.
#pragma once

#include <atomic>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/storage/segment/segment.h"
#include "lib/base/mutex.h"
#include "lib/env/blocking_pool.h"
#include "lib/env/clock.h"

namespace dohle::replica {

// The sizes that follow from dohle.log.max.dirty.bytes. The comments give the values for its default.
struct PacingLimits {
  static constexpr uint64_t kDefaultDirtyBytes = 128 << 20;
  // `dirty_bytes` must be at least 2048.
  explicit PacingLimits(uint64_t dirty_bytes);

  // Returns how long a writer must pause after it has appended `bytes`. It has `own_bytes` waiting for the disk, and
  // the directory has `all_bytes` from `writers` writers. The result grows exponentially with the excess, so the
  // backlog settles at a small multiple of its limit for any disk and any number of connections. It is at most
  // `longest`, so that a hanging disk blocks no task for ever.
  absl::Duration Pause(uint64_t bytes, uint64_t own_bytes, uint64_t all_bytes, size_t writers,
                       absl::Duration longest = absl::Seconds(1)) const;

  uint64_t directory_bytes;  // The backlog of all writers at which the large ones pause (128 MiB).
  uint64_t writer_bytes;     // The backlog at which a single writer pauses (16 MiB).
  uint64_t window_bytes;     // The amount that is in flight to the disk (4 MiB).
  uint64_t turn_bytes;       // The amount that a writer writes back in one turn (1 MiB).
  uint64_t step_bytes;       // A writer reports to the pacer only after this amount (64 KiB).
};

enum class WritePriority : uint8_t {
  kBackground,  // No client waits for the writer. It may be a follower outside the ISR.
  kLeader,
  // It gets twice the share of a leader. It must keep up with its own leader, or the ISR would shrink.
  kInSyncFollower,
};

// The class is thread-safe, and must be owned by a shared_ptr.
class DiskPacer : public std::enable_shared_from_this<DiskPacer> {
 public:
  // Receives a failed write-back as a device failure, on an I/O thread. It must not block or call the pacer.
  using OnFailure = std::function<void(Status)>;

  // The threads for the directory `path` come from `pool`. `pool` and `clock` must outlive all calls.
  DiskPacer(const std::string& path, PacingLimits limits, env::BlockingPool& pool, const env::Clock& clock,
            OnFailure on_failure);

  // Ends the write-back and the calls of `on_failure`. Safe to call more than once.
  void Stop();
  // Returns the number of bytes that wait for the disk.
  uint64_t backlog_bytes() const;
  // Returns the total time for which the disk has written back the records of leaders and in-sync followers, or has
  // made one of them pause. It excludes flushes, which occupy even a lightly loaded disk, and background writers, which
  // use whatever bandwidth remains.
  absl::Duration busy_time() const;

 private:
  friend class PacedWriter;
  struct Account;
  struct Range {
    std::weak_ptr<env::File> file;  // A file is closed only after a sync or a deletion, and is then skipped.
    uint64_t position = 0;
    uint64_t length = 0;
  };
  struct InFlight {
    std::shared_ptr<Account> account;
    Range range;
  };

  // The accounts of either the background writers or the others.
  struct Queue {
    std::deque<std::shared_ptr<Account>> turns;
    uint64_t backlog_bytes = 0;
  };

  // Adds `range` to the backlog of `account`, and returns the pause for an append of `bytes`.
  absl::Duration Add(const std::shared_ptr<Account>& account, Range range, uint64_t bytes,
                     WritePriority priority);
  void SetPriority(const std::shared_ptr<Account>& account, WritePriority priority)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  Queue& QueueOf(const Account& account) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Removes the backlog of `account`, or lets it keep its turn until it has none.
  void Forget(Account& account);
  bool IsDue(const Account& account) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Takes the next range of the writer whose turn it is. Returns nothing if no writer is due or the window is full.
  std::optional<InFlight> TakeTurn();
  // Fills the window, waits for its oldest range, and submits itself again while there is work. Blocks.
  void Pump();
  void WriteBack(const Range& range, bool wait);

  const PacingLimits limits_;
  const env::Clock& clock_;
  env::BlockingPool& light_pool_;
  env::BlockingPool& heavy_pool_;
  env::BlockingPool& pump_pool_;
  // True from the moment at which a backlog exceeds the window until the disk has caught up.
  std::atomic<bool> saturated_{false};
  // An append was slow shortly before this time, for example because another process saturates the disk.
  std::atomic<env::MonotonicTime> slow_until_{env::MonotonicTime()};
  std::deque<InFlight> window_;  // Only Pump() uses it.
  env::MonotonicTime step_began_ =
      env::MonotonicTime::Max();  // Only Pump() uses it. It is Max() while there is no work.

  mutable Mutex mutex_;  // It also guards the accounts.
  OnFailure on_failure_ ABSL_GUARDED_BY(mutex_);
  Queue foreground_ ABSL_GUARDED_BY(mutex_);
  Queue background_ ABSL_GUARDED_BY(mutex_);
  uint64_t taken_turns_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t in_flight_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  absl::Duration busy_time_ ABSL_GUARDED_BY(mutex_);
  env::MonotonicTime paused_until_ ABSL_GUARDED_BY(mutex_);  // The end of the foreground writers' last pause.
  bool pumping_ ABSL_GUARDED_BY(mutex_) = false;
  bool stopped_ ABSL_GUARDED_BY(mutex_) = false;
};

// Represents one log or one background task at a DiskPacer. The class is not thread-safe.
class PacedWriter {
 public:
  // Without a pacer, the writer never pauses.
  explicit PacedWriter(std::shared_ptr<DiskPacer> pacer) : pacer_(std::move(pacer)) {}
  PacedWriter(const PacedWriter&) = delete;
  ~PacedWriter() { MoveTo(nullptr); }

  DiskPacer* pacer() const { return pacer_.get(); }
  // Returns the threads for the appends that must not run on an event loop. No sync or cold read occupies them, and a
  // writer without a backlog does not share them with one that has a backlog. The writer must have a pacer.
  env::BlockingPool& append_pool() const;
  // Continues on another disk.
  void MoveTo(std::shared_ptr<DiskPacer> pacer);
  // Schedules the write-back of whatever was appended to `segment` since the previous call. Returns the time for which
  // the caller must not append again, which it spends outside any lane. `segment` may be null.
  absl::Duration OnAppend(storage::Segment* segment, WritePriority priority);
  // Calls OnAppend() for a background writer, and sleeps for its result. The caller must hold no lane.
  env::Task<void> Pace(storage::Segment* segment);
  // Records that a flush has written the records.
  void OnFlush();

  // These methods surround an append. BeginAppend() returns the current time. IsDiskBusy() returns true if an append
  // that begins at that time could wait for the disk.
  env::MonotonicTime BeginAppend() const { return pacer_ ? pacer_->clock_.Now() : env::MonotonicTime(); }
  bool IsDiskBusy(env::MonotonicTime now) const;
  void EndAppend(env::MonotonicTime began) const;

 private:
  std::shared_ptr<DiskPacer> pacer_;
  std::shared_ptr<DiskPacer::Account> account_;  // It is null until the writer has completed a step.
};

}  // namespace dohle::replica
