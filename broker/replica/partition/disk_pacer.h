// Paces the writes to one log directory, so that event loops and small writers rarely wait for its disk.
//
// Without pacing, the kernel lets gigabytes of dirty pages build up, and then blocks every thread that
// writes. The pacer instead starts the write-back of new records early, on a thread of its own. The writers
// take turns, and only a few megabytes are in flight, so a sync of the metadata log does not wait behind a
// long disk queue. The bytes of a writer that still wait for the disk are its backlog. A writer whose backlog
// is too large must pause.
//
// If the disk was idle, the page cache first absorbs a burst. For a few seconds, clients may then write faster than
// the disk. PacingLimits::AbsorbedBytes() limits how much such a burst can delay other writers.
//
// Every task that appends to segments uses a PacedWriter: leaders, followers, restores, compaction, repairs,
// moves between log directories and recalls from tiered storage. Background writers, for which no client
// waits, have a separate queue. They get a quarter of the turns while clients need the disk, so that they
// neither stall the clients nor starve.
//
// Write-back does not make records durable, so the logs must still be flushed.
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

// The longest pause of a writer for which producers wait.
inline constexpr absl::Duration kMaxForegroundPause = absl::Seconds(1);

// The sizes that follow from dohle.log.max.dirty.bytes. The comments give the values for its default.
struct PacingLimits {
  static constexpr uint64_t kDefaultDirtyBytes = 128 << 20;
  // `dirty_bytes` must be at least 2048. `memory_bytes` is the directory's share of the memory that the broker
  // may use, including the page cache. Without it, no burst is absorbed.
  explicit PacingLimits(uint64_t dirty_bytes, uint64_t memory_bytes = 0);

  // Returns the part of the clients' backlog that causes no pause, because it belongs to a burst. The disk has been
  // working without a break for `busy_for`, and has written `written_bytes` in that time.
  //
  // A flush must write the whole backlog, and other syncs can wait behind it. The result is therefore at most what
  // this disk writes in about a second and a half. It falls back to zero gradually within ten seconds, so a lasting
  // overload has the usual small backlog.
  uint64_t AbsorbedBytes(uint64_t written_bytes, absl::Duration busy_for) const;

  // Returns how long a writer must pause after it has appended `bytes`. `own_bytes` is the backlog of that
  // writer, and `all_bytes` is the total backlog of the directory's `writers` writers.
  //
  // The pause grows exponentially as a backlog exceeds its limit. The backlog therefore settles at a small
  // multiple of the limit, for any disk and any number of connections. The result is at most `longest`, so
  // that a hanging disk blocks no task for ever.
  absl::Duration Pause(uint64_t bytes, uint64_t own_bytes, uint64_t all_bytes, size_t writers,
                       absl::Duration longest = kMaxForegroundPause) const;

  uint64_t directory_bytes;  // The backlog of all writers at which the large ones pause (128 MiB).
  uint64_t writer_bytes;     // The backlog at which a single writer pauses (16 MiB).
  uint64_t window_bytes;     // The amount that is in flight to the disk (4 MiB).
  uint64_t turn_bytes;       // The amount that a writer writes back in one turn (1 MiB).
  uint64_t burst_bytes;      // The largest result of AbsorbedBytes() (1 GiB, or less with little memory).
  uint64_t step_bytes;       // A writer reports to the pacer only after this amount (64 KiB).
};

enum class WritePriority : uint8_t {
  kBackground,  // No client waits for the writer. It may be a follower outside the ISR.
  kLeader,
  // An in-sync follower gets twice the disk bandwidth of a leader, because the ISR shrinks if the follower
  // cannot keep up.
  kInSyncFollower,
};

// The class is thread-safe, and must be owned by a shared_ptr.
class DiskPacer : public std::enable_shared_from_this<DiskPacer> {
 public:
  // The callback for a failed write-back. It runs on an I/O thread, and receives a status that is marked as a
  // device failure. It must not block or call the pacer.
  using OnFailure = std::function<void(Status)>;

  // The threads for the directory `path` come from `pool`. `pool` and `clock` must outlive all calls.
  DiskPacer(const std::string& path, PacingLimits limits, env::BlockingPool& pool, const env::Clock& clock,
            OnFailure on_failure);

  // Ends the write-back and the calls of `on_failure`. Safe to call more than once.
  void Stop();
  // Returns the number of bytes that wait for the disk.
  uint64_t backlog_bytes() const;
  // Returns the total time for which the disk has been busy with client traffic. That is the time spent on
  // writing back the records of leaders and in-sync followers, and on any write-back while one of them had to
  // pause. The remaining write-back of background writers does not count, because they use whatever bandwidth
  // is left. Flushes do not count either, because they occupy even a lightly loaded disk.
  absl::Duration busy_time() const;

 private:
  friend class PacedWriter;
  struct Account;
  struct Range {
    // Write-back skips the range if its file has been closed, which happens only after a sync or a deletion.
    std::weak_ptr<env::File> file;
    uint64_t position = 0;
    uint64_t length = 0;
  };
  struct InFlight {
    std::shared_ptr<Account> account;
    Range range;
  };

  // The writers that take turns at the disk. There is one queue for background writers, and one for all
  // others.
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
  // Drops the queued ranges of `account` after its writer has flushed or ended. If the account is already
  // waiting for a turn, its ranges are instead written back completely.
  void Forget(Account& account);
  bool IsDue(const Account& account) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Takes the next range of the writer whose turn it is. Returns nothing if no writer waits for a turn, or if
  // PacingLimits::window_bytes are already in flight.
  std::optional<InFlight> TakeTurn();
  // Starts write-backs until PacingLimits::window_bytes are in flight, and blocks until the oldest one has
  // finished. It then submits itself to the thread pool again if work remains.
  void Pump();
  void WriteBack(const Range& range, bool wait);

  const PacingLimits limits_;
  const env::Clock& clock_;
  env::BlockingPool& light_pool_;
  env::BlockingPool& heavy_pool_;
  env::BlockingPool& pump_pool_;
  // Becomes true when a writer's backlog exceeds `window_bytes` or a queue's backlog exceeds
  // `directory_bytes`. It stays true until the disk has caught up.
  std::atomic<bool> saturated_{false};
  // The disk counts as busy until this time, because a recent append was slow. That happens, for example, if
  // another process saturates the disk.
  std::atomic<env::MonotonicTime> slow_until_{env::MonotonicTime()};
  std::deque<InFlight> window_;  // Only Pump() uses it.
  // The start of the current write-back step, or Max() while there is no work. Only Pump() uses it.
  env::MonotonicTime step_began_ = env::MonotonicTime::Max();

  mutable Mutex mutex_;  // It also guards the accounts.
  OnFailure on_failure_ ABSL_GUARDED_BY(mutex_);
  Queue foreground_ ABSL_GUARDED_BY(mutex_);
  Queue background_ ABSL_GUARDED_BY(mutex_);
  uint64_t taken_turns_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t in_flight_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  absl::Duration busy_time_ ABSL_GUARDED_BY(mutex_);
  env::MonotonicTime paused_until_ ABSL_GUARDED_BY(mutex_);  // The end of the foreground writers' last pause.
  bool pumping_ ABSL_GUARDED_BY(mutex_) = false;
  // While `pumping_` is true, these are the time at which it became true, and the bytes written back since then.
  env::MonotonicTime pumping_since_ ABSL_GUARDED_BY(mutex_);
  uint64_t pumped_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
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
  // Returns the thread pool for appends that must not run on an event loop. Syncs and uncached reads never
  // use this pool. Writers with a backlog and writers without one get separate pools, so that the former
  // cannot delay the latter. The writer must have a pacer.
  env::BlockingPool& append_pool() const;
  // Continues on another disk.
  void MoveTo(std::shared_ptr<DiskPacer> pacer);
  // Schedules the write-back of the bytes that were appended to `segment` since the previous call. Returns
  // how long the caller must pause before its next append. The caller must not hold a lane during that pause.
  // `segment` may be null.
  absl::Duration OnAppend(storage::Segment* segment, WritePriority priority);
  // Calls OnAppend() for a background writer, and sleeps for its result. The caller must hold no lane.
  env::Task<void> Pace(storage::Segment* segment);
  // Records that a flush has written the records.
  void OnFlush();

  // Call BeginAppend() before an append, and pass the time that it returns to the other two methods.
  // IsDiskBusy() returns true if the append could have to wait for the disk. Call EndAppend() after the
  // append, so that the pacer notices a slow disk.
  env::MonotonicTime BeginAppend() const { return pacer_ ? pacer_->clock_.Now() : env::MonotonicTime(); }
  bool IsDiskBusy(env::MonotonicTime now) const;
  void EndAppend(env::MonotonicTime began) const;

 private:
  std::shared_ptr<DiskPacer> pacer_;
  // The account is created when the segment first grows past a multiple of PacingLimits::step_bytes.
  std::shared_ptr<DiskPacer::Account> account_;
};

}  // namespace dohle::replica
