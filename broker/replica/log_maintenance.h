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

// The number of producers that all logs of a broker with very many partitions remember together.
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
  // Measures the free space, and drops the uploaded segments that cannot wait for ApplyRetention().
  env::Task<void> ManageSpace();
  // Forgets the producers that have been idle for producer.id.expiration.ms.
  env::Task<void> ExpireProducers();
  // If the logs remember too many producers together, reduces them to four fifths of the limit. That limit is 300,000
  // plus 100 for each log with producers, and at most `limit`. producer_shares.h divides it among the logs.
  env::Task<void> LimitProducers(size_t limit);
  // Flushes the logs whose unflushed data is large or old, so that a recovery has little to read.
  env::Task<void> FlushTails();
  // Lets FlushTails() flush every log, because the volumes of the fenced `brokers` may be replaced next. `still_fenced`
  // holds the other fenced brokers. Only the metadata publisher may call it.
  void FlushForFenced(const std::vector<NodeId>& brokers, const std::vector<NodeId>& still_fenced);
  // Returns the fenced brokers for which that flush has succeeded. It may be called from any thread.
  std::vector<NodeId> FlushedForFenced() const;
  // Flushes those of `partitions` that are so many in one log directory that one sync of the file system is
  // faster. The caller must flush each partition afterwards, which does nothing for the flushed ones.
  env::Task<void> FlushIfMany(std::vector<std::shared_ptr<Partition>> partitions);
  // Flushes all of `partitions`. Returns false if that has failed for one that is still online.
  env::Task<bool> FlushNow(std::vector<std::shared_ptr<Partition>> partitions);
  // Closes the files that were not used since the last call. It also syncs written files that the background
  // flush would skip, so that a later call can close them.
  env::Task<void> CloseIdleFiles();
  // Creates the directories and files of the logs that were new at the previous call and still have none.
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
  // The calls of FlushForFenced() are numbered. The map has the number of the last call for each fenced broker.
  std::atomic<uint64_t> requested_flush_ = 0, completed_flush_ = 0;
  AtomicSharedPtr<const std::map<NodeId, uint64_t>> fenced_{
      std::make_shared<const std::map<NodeId, uint64_t>>()};
  Partitions new_partitions_;  // The lane of `directories_` guards this member.
  Partitions without_files_;   // The partitions whose files the next CreateFiles() creates.
};

}  // namespace dohle::replica
