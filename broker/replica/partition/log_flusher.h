// Flushes the log of one partition. At most one flush is in progress, and concurrent callers share it (group
// commit). The lane is free during the sync. A completed flush lets a leader advance its high watermark.
//
// The methods enter the partition's lane unless they state otherwise. Failures are
// reported to the LocalLog. `now_ms` is the wall time.
#pragma once

#include "broker/replica/partition/replica_role.h"
#include "broker/storage/flush_times.h"

namespace dohle::replica {

class LogFlusher {
 public:
  // `local` and `role` must outlive the object. `times` records the durations of Flush() and FlushTo().
  LogFlusher(LocalLog& local, ReplicaRole& role, storage::FlushTimes times)
      : local_(local), role_(role), times_(std::move(times)) {}

  // These methods make the records below `offset`, or all records that have been appended so far, durable.
  // They return LocalLog::NotLeaderError() if the log is not usable, and otherwise the errors of the disk.
  env::Task<Status> FlushTo(Offset offset, int64_t now_ms);
  env::Task<Status> Flush(int64_t now_ms);
  // These methods split Flush() into two steps, so that the caller can sync the file system once for many
  // partitions. BeginFlush() returns nothing if another flush is in progress, if the log cannot be flushed,
  // or if it is not in `directory`. Every plan that it returns must be passed to EndFlush() with the result
  // of the sync.
  env::Task<std::optional<storage::FlushPlan>> BeginFlush(DirectoryId directory);
  env::Task<void> EndFlush(storage::FlushPlan plan, Status synced, int64_t now_ms);

  // A log keeps its written files open until they are synced, and these two methods sync them so that they
  // can be closed. Call PlanSyncOfOpenFiles() in the lane, and only for a usable log. It returns nothing if
  // there are no such files or if a flush is in progress. If it returns a plan, leave the lane and pass the
  // plan to SyncOpenFiles().
  env::Task<std::optional<storage::FlushPlan>> PlanSyncOfOpenFiles();
  env::Task<void> SyncOpenFiles(storage::FlushPlan plan, int64_t now_ms);
  // Returns an event that is set when the flush in progress ends, or null if there is no such flush. The
  // caller must be in the lane, and must leave it before it waits.
  std::shared_ptr<env::OneShot<bool>> JoinFlush();

 private:
  // Starts a flush. It runs in the lane.
  env::Task<StatusOr<storage::FlushPlan>> Plan(storage::Log::FlushBy by);

  LocalLog& local_;
  ReplicaRole& role_;
  const storage::FlushTimes times_;
  bool flushing_ = false;
  std::vector<std::shared_ptr<env::OneShot<bool>>> waiters_;  // It is empty unless `flushing_` is true.
};

}  // namespace dohle::replica
