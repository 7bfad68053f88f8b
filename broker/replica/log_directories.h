// Manages what the replicas in the broker's log directories have in common. It serializes access to the
// storage::LogRegistry, writes the checkpoint files, removes deleted files after a delay, takes failed
// directories offline (KIP-112), and marks the directories at a clean shutdown.
//
// Unless documented otherwise, the methods may be called from any executor, but not from inside a lane.
#pragma once

#include <functional>
#include <map>
#include <string>

#include "broker/replica/partition/partition_registry.h"
#include "lib/base/atomic_shared_ptr.h"
#include "lib/env/env.h"

namespace dohle::replica {

// A log directory and its replicas, for DescribeLogDirs.
struct DirectorySummary {
  std::string path;
  bool offline = false;
  int64_t total_bytes = -1;
  int64_t usable_bytes = -1;
  std::vector<PartitionSummary> partitions;
  std::vector<std::pair<TopicPartition, FutureSummary>> futures;  // The replicas that are being moved here.
  int64_t set_aside_bytes = 0;  // The size of the stray directories at the last MeasureSetAside().
};

// The log directories that have failed. They stay offline until the broker restarts. A directory that could
// not be opened at startup appears only in `paths`, because its id is unknown.
struct OfflineDirectories {
  std::vector<DirectoryId> ids;
  std::vector<std::string> paths;
};

class LogDirectories : public StorageListener {
 public:
  // `env`, `logs` and `partitions` must outlive this object. `threads` I/O threads close the logs at
  // shutdown. `pacing` applies to each directory.
  LogDirectories(env::Env& env, storage::LogRegistry& logs, const PartitionRegistry& partitions, int threads,
                 PacingLimits pacing = PacingLimits(PacingLimits::kDefaultDirtyBytes));
  ~LogDirectories() override;

  // Sets the function that is called when the broker cannot continue, because its last log directory or the one at
  // `metadata_path` has failed (KIP-858). The function's first argument names that part. Call it before any log is loaded.
  using OnFatal = std::function<void(std::string_view part, const Status& cause)>;
  void set_on_fatal(std::string metadata_path, OnFatal callback) {
    metadata_path_ = std::move(metadata_path);
    on_fatal_ = std::move(callback);
  }
  // If all log directories are offline, calls the function from set_on_fatal(). The function receives
  // `other_cause` if that is an error. Otherwise, it receives a device failure, which allows the operator to
  // replace the disks. This method is thread-safe.
  void ReportIfAllFailed(const Status& other_cause = OkStatus()) const;

  // Sets the function that is called, outside of any lane, for each partition that a failed directory takes offline.
  // Call it before any log is loaded.
  using OnOffline = std::function<env::Task<void>(std::shared_ptr<Partition>)>;
  void set_on_offline(OnOffline callback) { on_offline_ = std::move(callback); }
  // Takes `partition` offline if its log is in the failed directory `id`, and returns that log. Every such replica must
  // pass through this method, so that it stops fetching. Call it outside of any lane.
  env::Task<std::unique_ptr<storage::Log>> TakeReplicaOffline(Partition& partition, DirectoryId id,
                                                              Status cause);

  // Enters the lane that guards the registry. The next three methods must be called in it.
  env::Lane::Entry EnterLane() { return lane_.Enter(); }
  storage::LogRegistry& registry() { return logs_; }
  // Schedules a file or directory for removal at the wall time `due_ms`, so that reads in progress can
  // finish.
  void RemoveLater(std::string path, int64_t due_ms) { removals_.emplace(due_ms, std::move(path)); }
  // Updates offline() from the registry.
  void PublishOffline();

  // Returns the directories that are offline now. It is thread-safe.
  std::shared_ptr<const OfflineDirectories> offline() const { return offline_.load(); }
  bool IsOffline(const DirectoryId& directory) const;
  // Returns the number of storage failures since the broker started. It is thread-safe.
  uint64_t storage_errors() const { return storage_errors_; }
  // Returns the id of the log directory at `path`, for AlterReplicaLogDirs (KIP-113). Returns kNotFound if
  // there is no such directory, and kDataLoss if it is offline.
  env::Task<StatusOr<DirectoryId>> Find(std::string path);
  env::Task<std::vector<DirectorySummary>> Describe();

  // Writes the current recovery points, log start offsets, high watermarks and cleaner offsets to all log
  // directories, or only to the directory `only`. A failure does not affect the other directories. Returns
  // the first error. It updates LocalLog::stored_log_start().
  env::Task<Status> WriteCheckpoints(std::optional<DirectoryId> only = std::nullopt);
  // Writes the checkpoints of all directories. Logs a failure, and returns false in that case.
  env::Task<bool> TryWriteCheckpoints();
  // Writes the checkpoints early if a log has committed its first records or raised its log start offset.
  // Without that write, a broker that restarts could not distinguish a lost log from an empty one, and would
  // serve deleted records again. Call it about once a second.
  env::Task<void> WriteRequestedCheckpoints();
  // Rewrites the checkpoints without the entries of removed logs, which would otherwise apply to the next
  // logs with the same names. A failure is logged.
  env::Task<void> DropCheckpointsOfRemovedLogs(std::optional<DirectoryId> only = std::nullopt);
  // Removes the files and directories whose deletion delay has elapsed. While space is low, the delay
  // is a minute shorter.
  env::Task<void> RemoveDueFiles();
  // Measures the size of the stray directories, which hold records that were set aside, and stores it for
  // Describe(). The call lists the content of all online log directories.
  env::Task<void> MeasureSetAside();
  // Measures the free space of the online directories. It must be called about once a second.
  env::Task<void> MeasureSpace();
  // Returns true if an online directory refuses new records for lack of space, or will do so soon. It is
  // thread-safe.
  bool IsSpaceLow() const;
  // Returns true if an online directory is so full that tiered logs should drop segments. It is thread-safe.
  bool IsFilling() const;
  // Returns DiskPacer::busy_time() of each directory, always in the same order. It is thread-safe.
  std::vector<absl::Duration> BusyTimes() const;
  // Returns the estimate of the free space in the directory of a partition. It is thread-safe.
  const storage::DiskReserve& reserve(const DirectoryId& directory) const { return reserves_.at(directory); }
  // These four methods implement StorageListener.
  void FirstRecordsCommitted() override { has_first_records_ = true; }
  void LogStartAdvanced() override { has_new_starts_ = true; }
  Status ClaimSpace(const DirectoryId& directory, storage::SpaceUse use, uint64_t bytes) override;
  std::shared_ptr<DiskPacer> PacerOf(const DirectoryId& directory) override;

  // Implements StorageListener. It takes all partitions in `directory` offline asynchronously.
  void DirectoryFailed(const DirectoryId& directory, const TopicPartition& partition,
                       const Status& failure) override;
  // Implements StorageListener. It counts the failure, and logs it at a limited rate.
  void RequestFailed(const TopicPartition& partition, std::string_view what, const Status& failure) override;

  // Closes all logs and marks the directories as cleanly shut down. `unacknowledged_incarnation` is this
  // process's incarnation id if it never received a response to its registration, and zero otherwise. No
  // partition can be used afterwards.
  env::Task<Status> ShutDown(BrokerEpoch broker_epoch, Uuid unacknowledged_incarnation = Uuid());

 private:
  env::Task<void> TakeOffline(DirectoryId directory, Status cause);

  env::Env& env_;
  storage::LogRegistry& logs_;
  const PartitionRegistry& partitions_;
  const int threads_;
  std::string metadata_path_;
  OnFatal on_fatal_;
  OnOffline on_offline_;
  std::map<DirectoryId, storage::DiskReserve> reserves_;         // Only the constructor adds entries.
  std::map<DirectoryId, std::shared_ptr<DiskPacer>> pacers_;     // It has the keys of `reserves_`.
  std::map<DirectoryId, std::atomic<int64_t>> set_aside_bytes_;  // So has this map.
  env::Lane lane_;                                               // The lane guards `logs_` and `removals_`.
  std::multimap<int64_t, std::string> removals_;
  std::atomic<uint64_t> checkpoint_turns_{0};
  std::atomic<bool> has_first_records_{false};
  std::atomic<bool> has_new_starts_{false};
  env::MonotonicTime next_write_of_starts_;  // Only WriteRequestedCheckpoints() uses it.
  std::atomic<uint64_t> storage_errors_{0};
  AtomicSharedPtr<const OfflineDirectories> offline_{std::make_shared<const OfflineDirectories>()};
};

}  // namespace dohle::replica
