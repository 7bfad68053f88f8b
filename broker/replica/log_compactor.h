// Compacts the logs of the broker, in the order of their dirty ratio. It corresponds to Kafka's
// LogCleanerManager, whereas storage::LogCleaner rewrites the segments.
#pragma once

#include <set>

#include "broker/replica/log_directories.h"
#include "broker/replica/partition/io_throttle.h"
#include "broker/storage/compaction/log_cleaner.h"

namespace dohle::replica {

// A reader of the whole log can ask compaction to keep tombstones and transaction markers (see
// LocalLog::HoldTombstones()). They are then kept for at most this long beyond delete.retention.ms.
inline constexpr int64_t kMaxTombstoneHoldMs = int64_t{7} * 24 * 3600 * 1000;

// Runs one round of compaction on `partition`. The lane is free while records are read and written. `stop`
// ends the round early, and `throttle` limits its disk traffic. `hash_key` should be random, and `now_ms` is
// the time on the wall clock.
//
// Returns kFailedPrecondition while the replica is being repaired, rebuilt or moved. It also does so if a
// reader asks during the round to keep tombstones that the round would remove. The other errors are those of
// storage::LogCleaner.
//
// Only records below `checkpointed` are compacted. It must not exceed the recovery point in the checkpoint
// file.
env::Task<StatusOr<storage::CleaningResult>> CompactLog(Partition& partition, Offset checkpointed,
                                                        storage::CleaningLimits limits,
                                                        storage::HashKey hash_key, int64_t now_ms,
                                                        const std::atomic<bool>& stop, IoThrottle& throttle);

// One coroutine at a time calls CleanLogs(). The other methods are thread-safe.
class LogCompactor {
 public:
  // The references must outlive this object. See ReplicaSetOptions for `memory_bytes` and `rate`.
  LogCompactor(env::Env& env, LogDirectories& directories, const PartitionRegistry& partitions,
               std::function<uint64_t()> memory_bytes, IoThrottle::Rate rate)
      : env_(env),
        directories_(directories),
        partitions_(partitions),
        memory_bytes_(std::move(memory_bytes)),
        throttle_(env.clock, std::move(rate)) {}

  // Compacts logs until none is due. A log that fails is skipped until the next call. A corrupt log is
  // skipped until it has been repaired.
  env::Task<void> CleanLogs();
  // Makes the current call of CleanLogs() return soon, and later calls immediately.
  void Stop() {
    stopped_ = true;
    throttle_.Stop();
  }
  // These methods return the values for the fields of the same name in LogsHealth.
  double max_dirty_ratio() const { return max_dirty_ratio_; }
  int64_t ms_since_cleaner_ran() const { return MonotonicMs() - last_check_ms_; }

 private:
  env::Task<std::shared_ptr<Partition>> FindDirtiest();
  env::Task<StatusOr<storage::CleaningResult>> Clean(Partition& partition);
  int64_t MonotonicMs() const { return env_.clock.Now().nanoseconds() / 1'000'000; }

  env::Env& env_;
  LogDirectories& directories_;
  const PartitionRegistry& partitions_;
  const std::function<uint64_t()> memory_bytes_;
  IoThrottle throttle_;
  std::atomic<bool> stopped_{false};
  std::atomic<double> max_dirty_ratio_{0};
  std::atomic<int64_t> last_check_ms_{MonotonicMs()};
  // The corrupt logs that CleanLogs() skips until their LocalLog::repair_count() has changed.
  std::map<std::weak_ptr<Partition>, uint32_t, std::owner_less<>> uncleanable_;
  // The logs that failed, and the directories whose checkpoints could not be written, during the current call
  // of CleanLogs().
  std::set<TopicPartition> skipped_logs_;
  std::set<DirectoryId> unwritable_;
};

}  // namespace dohle::replica
