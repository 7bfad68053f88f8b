// Implements the periodic tasks that visit the logs of all partitions: retention, background flushes, and the
// creation and closing of files. MaintenanceScheduler schedules them. Failures are logged or reported to the
// partition's StorageListener.
//
// Each periodic task may run concurrently with the other tasks, but not with itself.
#pragma once

#include <atomic>

#include "broker/replica/log_directories.h"

namespace dohle::replica {

// Rolls the active segment of `partition` if it is too old, and applies retention. Returns the files that the
// caller should remove after file.delete.delay.ms. `now_ms` is the wall time. If `space_is_low`, the
// active segment is also deleted once DeleteRecords has removed all of its records.
env::Task<StatusOr<std::vector<std::string>>> RollAndApplyRetention(Partition& partition, int64_t now_ms,
                                                                    bool space_is_low = false);

// The upper limit for the number of producer ids that all logs of a broker remember together. A broker with
// few partitions has a lower limit (see LimitProducers()).
inline constexpr size_t kMaxProducersPerBroker = 1'000'000;

class LogMaintenance {
 public:
  // The references must outlive this object. `flush_times` records the syncs of whole file systems.
  LogMaintenance(env::Env& env, LogDirectories& directories, const PartitionRegistry& partitions,
                 storage::FlushTimes flush_times)
      : env_(env), directories_(directories), partitions_(partitions), flush_times_(std::move(flush_times)) {}

  // Rolls old segments, applies retention and expires producers, for one partition after the other. The
  // deleted files are scheduled for removal after file.delete.delay.ms.
  env::Task<void> ApplyRetention();
  // Measures the free disk space. If a disk is filling up or a tiered log is damaged, it also drops local
  // segments that have been uploaded, without waiting for ApplyRetention().
  env::Task<void> ManageSpace();
  // Forgets the producers that have been idle for producer.id.expiration.ms.
  env::Task<void> ExpireProducers();
  // Limits the memory for producer state. All logs together may remember 300,000 producers plus 100 for each
  // log that has any, but at most `limit`. If they remember more, idle producers are evicted until four
  // fifths of that number remain. ProducerShares() decides how many each log keeps.
  env::Task<void> LimitProducers(size_t limit);
  // Flushes the logs whose unflushed data is large or old, so that a recovery has little to read.
  env::Task<void> FlushTails();
  // Makes the next FlushTails() flush every log, because `brokers` have just been fenced. Their volumes may
  // be replaced next, so they must not hold the only durable copy of a record. `still_fenced` lists the
  // brokers that were fenced earlier and still are. Only the metadata publisher may call this method.
  void FlushForFenced(const std::vector<NodeId>& brokers, const std::vector<NodeId>& still_fenced);
  // Returns the fenced brokers for which the flush that FlushForFenced() requested has completed. It may be
  // called from any thread.
  std::vector<NodeId> FlushedForFenced() const;
  // If many of `partitions` are in the same log directory, flushes them with one sync of the file system,
  // which is faster than a sync of each log. The caller must still flush each partition afterwards, which
  // does nothing for those that are already flushed.
  env::Task<void> FlushIfMany(std::vector<std::shared_ptr<Partition>> partitions);
  // Flushes all of `partitions`. Returns false if the flush has failed for a partition that is still online.
  env::Task<bool> FlushNow(std::vector<std::shared_ptr<Partition>> partitions);
  // Closes the files that were not used since the last call. A written file cannot be closed before it is
  // synced, so the method also syncs those that the background flush would skip. A later call then closes
  // them.
  env::Task<void> CloseIdleFiles();
  // A new log initially exists only in memory. This method creates the directory and files of each log that
  // already existed at the previous call and still has no files.
  env::Task<void> CreateFiles();
  // Registers a partition whose log has no files yet. It must be called in the lane of the LogDirectories.
  void AddNewPartition(std::shared_ptr<Partition> partition) {
    new_partitions_.push_back(std::move(partition));
  }

 private:
  using Partitions = std::vector<std::shared_ptr<Partition>>;

  // Flushes the logs that are due now. Returns true if the caller should check again immediately.
  env::Task<bool> FlushDueLogs();
  // Flushes `partitions` with one sync of their file system. Returns false if that is not supported.
  env::Task<bool> FlushTogether(DirectoryId directory, const Partitions& partitions);
  env::Task<bool> FlushOneByOne(const Partitions& partitions);

  env::Env& env_;
  LogDirectories& directories_;
  const PartitionRegistry& partitions_;
  const storage::FlushTimes flush_times_;
  // Each flush that FlushForFenced() requests has a sequence number. `fenced_` maps each fenced broker to the
  // number of the latest flush that was requested for it.
  std::atomic<uint64_t> requested_flush_ = 0, completed_flush_ = 0;
  AtomicSharedPtr<const std::map<NodeId, uint64_t>> fenced_{
      std::make_shared<const std::map<NodeId, uint64_t>>()};
  Partitions new_partitions_;  // The lane of `directories_` guards this member.
  Partitions without_files_;   // The partitions whose files the next CreateFiles() creates.
};

}  // namespace dohle::replica
