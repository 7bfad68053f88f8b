// Keeps the replicas of this broker consistent with the cluster metadata. As a metadata publisher, it loads,
// creates and removes logs, wraps them in Partition objects, and passes leadership changes to those. It also
// implements the periodic tasks that Maintenance schedules.
//
// The metadata log calls Publish() for one update at a time. The other methods may be called from any
// executor.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "broker/metadata/own_registration.h"
#include "broker/metadata/publisher.h"
#include "broker/replica/delayed_removal.h"
#include "broker/replica/fetch_plan.h"
#include "broker/replica/log_rate_limiter.h"
#include "broker/replica/partition_registry.h"
#include "broker/replica/replica_fetchers.h"
#include "broker/replica/replication_quota.h"
#include "broker/storage/log_registry.h"
#include "lib/env/env.h"
#include "lib/env/lane.h"

namespace dohle::replica {

// Returns the log configuration of `topic`. For an empty name, it returns the configuration of topics that
// have no overrides. It must be thread-safe.
using LogConfigOf = std::function<std::shared_ptr<const storage::LogConfig>(
    const metadata::MetadataImage& image, std::string_view topic)>;

struct ReplicaSetOptions {
  NodeId node_id = kNoNode;
  // The incarnation id with which this process registers. The broker leads no partition until the metadata
  // contains that registration. If the id is zero, it does not wait.
  Uuid incarnation_id;
  int recovery_threads = 2;  // num.recovery.threads.per.data.dir
  // Returns the memory limit of the cleaner's offset map. It is called at the start of each compaction.
  std::function<uint64_t()> cleaner_memory_bytes = [] { return uint64_t{128} << 20; };
  IoThrottle::Rate cleaner_rate;  // log.cleaner.io.max.bytes.per.second. Null means no limit.
  storage::FlushTimes flush_times;
  // Returns the paths of the cordoned log directories (KIP-1066). If it is null, none is cordoned.
  std::function<std::vector<std::string>()> cordoned;
  const ReplicationContext* replication = nullptr;  // It may be null if there are no other brokers.
};

// The state of the log directories, the cleaner and the fetchers, for metrics.
struct LogsHealth {
  std::vector<std::string> directories;  // All entries of log.dirs, including the offline ones.
  std::vector<std::string> offline_directories;
  uint64_t storage_errors = 0;  // The number of storage failures since the broker started.
  // The highest dirty ratio of any compacted log at the cleaner's last check, between 0 and 1.
  double max_dirty_ratio = 0;
  // The time since the cleaner's last check, or since the broker started if there was none.
  int64_t ms_since_cleaner_ran = 0;
  FetchersHealth fetchers;
  // The broker fills these in from its ReplicaRepairer and its LogScrubber.
  uint64_t damaged_replicas = 0;
  uint64_t damage_found = 0;
  uint64_t repairs = 0;
  uint64_t scrubbed_bytes = 0;
  uint64_t scrub_passes = 0;
};

// A log directory and its replicas, for DescribeLogDirs.
struct DirectorySummary {
  std::string path;
  bool offline = false;
  int64_t total_bytes = -1;
  int64_t usable_bytes = -1;
  std::vector<PartitionSummary> partitions;
  std::vector<std::pair<TopicPartition, FutureSummary>> futures;  // The replicas that are being moved here.
};

// The log directories that have failed. They stay offline until the broker restarts. A directory that could
// not be opened at startup appears only in `paths`, because its id is unknown.
struct OfflineDirectories {
  std::vector<DirectoryId> ids;
  std::vector<std::string> paths;
};

// The log directory of a replica, for AssignReplicasToDirs (KIP-858).
struct DirectoryAssignment {
  TopicId topic_id;
  PartitionIndex partition;
  DirectoryId directory_id;
};

class ReplicaSet : public metadata::MetadataPublisher, public StorageListener {
 public:
  // `env`, `logs` and `partitions` must outlive this object.
  ReplicaSet(ReplicaSetOptions options, env::Env& env, storage::LogRegistry& logs,
             PartitionRegistry& partitions, LogConfigOf log_config_of);

  // Sets the fetchers that replicate the partitions of which this broker is a follower. It must be called
  // before the first Publish(), and `fetchers` must outlive the last one. Without fetchers, nothing is
  // replicated.
  void SetFetchers(ReplicaFetchers* fetchers) { fetchers_ = fetchers; }
  ReplicationQuota& leader_quota() { return leader_quota_; }
  ReplicationQuota& follower_quota() { return follower_quota_; }

  std::string_view name() const override { return "replicas"; }
  env::Task<void> Publish(const metadata::MetadataUpdate& update) override;

  // Writes the current recovery points, log start offsets, high watermarks and cleaner offsets to all log
  // directories, or only to the directory `only`. A failure does not affect the other directories. Returns
  // the first error.
  env::Task<Status> WriteCheckpoints(std::optional<DirectoryId> only = std::nullopt);
  // Rolls old segments, applies retention and expires producers, for one partition after the other. The
  // deleted files are scheduled for removal after file.delete.delay.ms.
  env::Task<void> ApplyRetention();
  // Forgets the producers that have been idle for producer.id.expiration.ms.
  env::Task<void> ExpireProducers();
  // Flushes the logs whose unflushed data is large or old, so that a recovery has little to read.
  env::Task<void> FlushTails();
  // Calls Partition::CheckFollowers() for every partition that this broker leads.
  env::Task<void> CheckFollowers();
  // Closes the files that were not used since the last call.
  env::Task<void> CloseIdleFiles();
  // Creates the directories and files of the logs that were new at the previous call and still have none.
  env::Task<void> CreateFiles();
  // Compacts logs in the order of their dirty ratio until none is due. A log that fails is skipped until the
  // next call. A corrupt log is skipped until it has been repaired. Only one call may run at a time.
  env::Task<void> CleanLogs();
  // Makes the current call of CleanLogs() return soon, and later calls immediately. It is thread-safe.
  void StopCleaning() {
    cleaning_stopped_ = true;
    cleaner_throttle_.Stop();
  }
  // Removes the files and directories whose deletion delay has elapsed.
  env::Task<void> RemoveDueFiles();

  // Returns the id of the log directory at `path`, for AlterReplicaLogDirs (KIP-113). Returns kNotFound if
  // there is no such directory, and kDataLoss if it is offline.
  env::Task<StatusOr<DirectoryId>> FindDirectory(std::string path);
  // Starts moving a replica to `directory`, and cancels any move to another directory. Returns OK if the
  // replica is already there or the move has started. Returns kUnavailable if this broker has no such replica
  // yet, and remembers the directory in case it is assigned later. Returns kDataLoss if any log directory is
  // offline and a new move would be needed. Other errors come from the file system.
  env::Task<Status> MoveTo(TopicIdPartition name, DirectoryId directory);
  // Continues all moves, one replica after the other and as fast as the quota allows. Only one call may run
  // at a time.
  env::Task<void> MoveReplicas();
  // Makes the current call of MoveReplicas() return soon, and later calls immediately. It is thread-safe.
  void StopMoving() { moves_stopped_ = true; }

  env::Task<std::vector<DirectorySummary>> DescribeDirectories();
  env::Task<LogsHealth> CheckHealth();

  // Implements StorageListener. It takes all partitions in `directory` offline asynchronously.
  void DirectoryFailed(const DirectoryId& directory, const TopicPartition& partition,
                       const Status& failure) override;
  // Implements StorageListener. It counts the failure, and logs each kind of failure at most every ten
  // seconds.
  void RequestFailed(const TopicPartition& partition, std::string_view what, const Status& failure) override;
  // Returns the directories that are offline now. It is thread-safe.
  std::shared_ptr<const OfflineDirectories> offline_directories() const { return offline_.load(); }
  // Returns up to `max` replicas whose log directory in `image` differs from
  // Partition::announced_directory_id(). The caller reports them to the controller (KIP-858).
  std::vector<DirectoryAssignment> UnknownDirectories(const metadata::MetadataImage& image, size_t max) const;

  // Closes all logs and marks the directories as cleanly shut down. `unacknowledged_incarnation` is this process's
  // incarnation id if it never received a response to its registration, and zero otherwise. The object must
  // not be used afterwards.
  env::Task<Status> ShutDown(BrokerEpoch broker_epoch, Uuid unacknowledged_incarnation = Uuid());

 private:
  using ImagePtr = metadata::ImagePtr;
  static constexpr absl::Duration kFailureLogInterval = absl::Seconds(10);
  // A partition that is assigned to this broker and is affected by an update. The pointers refer to the
  // update's new image.
  struct Touched {
    const metadata::TopicImage* topic = nullptr;
    PartitionIndex partition;
    const metadata::PartitionRegistration* registration = nullptr;
  };

  // Flushes the logs that are due now. Returns true if the caller should check again immediately.
  env::Task<bool> FlushDueLogs();
  // Flushes `partitions` with one sync of their file system. Returns false if that is not supported.
  env::Task<bool> FlushTogether(DirectoryId directory,
                                const std::vector<std::shared_ptr<Partition>>& partitions);
  env::Task<void> FlushOneByOne(const std::vector<std::shared_ptr<Partition>>& partitions);
  env::Task<void> TakeOffline(DirectoryId directory, Status cause);
  void PublishOffline();
  // Returns true if it is safe to create an empty log for a partition that has none. The caller holds
  // `registry_lane_`.
  bool MayCreate(const metadata::MetadataUpdate& update, const Touched& touched) const;
  // Returns the configuration of `topic`. All topics without overrides share one object.
  std::shared_ptr<const storage::LogConfig> ConfigOf(const metadata::MetadataImage& image,
                                                     std::string_view topic) const;
  // Returns the id of the topic that owns a log whose partition.metadata contains `stored`. Returns nothing
  // if the metadata assigns no such replica to this broker.
  std::optional<TopicId> TopicIdOf(const metadata::MetadataImage& image, const TopicPartition& partition,
                                   const TopicId& stored) const;
  // Renames a log that failed to load to "-stray" if the metadata does not assign it to this broker. Returns
  // true if it no longer blocks a new log with the same name.
  bool SetAsideIfStray(const metadata::MetadataImage& image, const storage::LoadFailure& failure);
  // Loads the logs at startup. Returns the moves between directories that the previous process did not
  // complete.
  env::Task<std::vector<storage::InterruptedMove>> LoadStored(const metadata::MetadataUpdate& update);
  // Removes the corrupt logs that failed to load, provided that the partition has another leader and does not
  // depend on this replica. They are then replicated again.
  env::Task<void> DiscardCorruptLogs(const std::vector<Touched>& touched);
  // Removes the files of logs that failed to load, so that new logs can be created for their partitions.
  env::Task<void> RemoveUnloadable(std::vector<storage::LoadFailure> failures);
  // Returns the logs that failed to load and that `update` has deleted or reassigned to other brokers.
  std::vector<storage::LoadFailure> UnloadableOf(const metadata::MetadataUpdate& update) const;
  // Returns the partitions that `update` has deleted or reassigned to other brokers.
  std::vector<std::shared_ptr<Partition>> PartitionsRemovedBy(const metadata::MetadataUpdate& update) const;
  env::Task<void> RemovePartitions(const metadata::MetadataUpdate& update);
  env::Task<void> CreateMissingLogs(const metadata::MetadataUpdate& update,
                                    const std::vector<Touched>& touched);
  env::Task<void> SetLeadership(const std::vector<Touched>& touched);
  // Handles brokers that were fenced or unfenced. An unfenced broker may join the ISRs of the partitions that
  // this broker leads, and requests stop waiting for a fenced broker.
  env::Task<void> ApplyBrokerChanges(const metadata::MetadataUpdate& update);
  env::Task<Status> BeginMove(std::shared_ptr<Partition> partition, DirectoryId directory);
  // Returns true if the metadata places the replica in `directory`, or records no directories (before
  // KIP-858).
  bool IsKnownIn(const Partition& partition, const DirectoryId& directory) const;
  // Copies the next pieces of a move. If `throttled` is true, it stops when the quota is exhausted.
  env::Task<MoveStep> CopyChunks(std::shared_ptr<Partition> partition, bool throttled);
  env::Task<void> FinishMove(std::shared_ptr<Partition> partition, DirectoryId to);
  // Returns true, and cancels the move, if its destination `to` is offline.
  env::Task<bool> CancelMoveIfOffline(std::shared_ptr<Partition> partition, DirectoryId to);
  env::Task<void> RemoveFuture(std::unique_ptr<storage::FutureLog> future);
  // Restarts interrupted moves from the beginning.
  env::Task<void> ResumeMoves(std::vector<storage::InterruptedMove> moves);
  env::Task<void> ApplyConfigChanges(const metadata::MetadataUpdate& update);
  // Returns the partitions of this broker that `update` changes, or all of them if `all` is true.
  std::vector<Touched> TouchedBy(const metadata::MetadataUpdate& update, bool all) const;
  env::Task<std::vector<storage::PartitionCheckpoint>> CollectCheckpoints(std::optional<DirectoryId> only);
  env::Task<std::shared_ptr<Partition>> FindDirtiest();
  env::Task<StatusOr<storage::CleaningResult>> Clean(Partition& partition);
  int64_t MonotonicMs() const;

  const ReplicaSetOptions options_;
  env::Env& env_;
  storage::LogRegistry& logs_;
  PartitionRegistry& partitions_;
  const LogConfigOf log_config_of_;
  ReplicationQuota leader_quota_;
  ReplicationQuota follower_quota_;
  ReplicationQuota moves_quota_;
  ReplicaFetchers* fetchers_ = nullptr;
  // Only Publish() uses this member and the next one.
  bool loaded_ = false;
  metadata::OwnRegistration own_registration_;
  // The lane guards `logs_`, `removals_`, `new_partitions_` and `preferred_directories_`.
  env::Lane registry_lane_;
  std::atomic<uint64_t> checkpoint_turns_{0};
  DelayedRemoval removals_;
  std::atomic<std::shared_ptr<const OfflineDirectories>> offline_{
      std::make_shared<const OfflineDirectories>()};
  // Each kind of failure has its own limit, because each requires a different action from the administrator.
  LogRateLimiter no_room_{kFailureLogInterval};
  LogRateLimiter read_only_{kFailureLogInterval};
  LogRateLimiter corrupt_{kFailureLogInterval};
  std::atomic<uint64_t> storage_errors_{0};
  // The logs whose files exist but could not be loaded. Only Publish() uses this member.
  std::map<TopicPartition, storage::LoadFailure> unloadable_;
  std::atomic<bool> cleaning_stopped_{false};
  std::atomic<bool> moves_stopped_{false};
  // The image of the last Publish() that has completed.
  std::atomic<ImagePtr> published_;
  // The directories that MoveTo() has requested for replicas that are not on this broker yet.
  std::map<TopicIdPartition, DirectoryId> preferred_directories_;
  std::atomic<double> max_dirty_ratio_{0};
  std::atomic<int64_t> cleaner_ran_ms_;  // The monotonic time of the cleaner's last check.
  IoThrottle cleaner_throttle_{env_.clock, options_.cleaner_rate};
  // The corrupt logs that CleanLogs() skips until their Partition::repair_count() has changed.
  std::map<std::weak_ptr<Partition>, uint32_t, std::owner_less<>> uncleanable_;
  // The logs that failed, and the directories whose checkpoints could not be written, during the current call
  // of CleanLogs().
  std::set<TopicPartition> skipped_logs_;
  std::set<DirectoryId> unwritable_;
  // The configuration of topics without overrides. Only Publish() changes it, before it uses it.
  std::shared_ptr<const storage::LogConfig> default_config_;
  std::vector<std::shared_ptr<Partition>> new_partitions_;
  // The partitions whose files the next CreateFiles() creates. Only that method uses this member.
  std::vector<std::shared_ptr<Partition>> without_files_;
};

}  // namespace dohle::replica
