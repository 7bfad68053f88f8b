// Keeps the replicas of this broker consistent with the cluster metadata. As a metadata publisher, it loads,
// creates and removes logs, wraps them in Partition objects, and passes leadership changes to those. It also
// owns the objects that work on all replicas: LogDirectories, MoveScheduler, LogMaintenance and LogCompactor.
//
// The metadata log calls Publish() for one update at a time. The other methods may be called from any
// executor.
#pragma once

#include "broker/metadata/own_registration.h"
#include "broker/metadata/publisher.h"
#include "broker/replica/fetcher/replica_fetchers.h"
#include "broker/replica/leaderless_logs.h"
#include "broker/replica/log_compactor.h"
#include "broker/replica/log_disposal.h"
#include "broker/replica/log_maintenance.h"
#include "broker/replica/move_scheduler.h"
#include "broker/replica/omitted_logs.h"
#include "broker/replica/unloadable_logs.h"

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
  // Returns num.recovery.threads.per.data.dir. It is called when the logs are loaded, and during construction.
  std::function<int()> recovery_threads = [] { return 2; };
  // Returns num.replica.fetchers. If it is null, the number is fixed.
  std::function<int()> fetchers_per_leader;
  PacingLimits pacing{PacingLimits::kDefaultDirtyBytes};  // These limits apply to each log directory.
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

// The log directory of a replica, for AssignReplicasToDirs (KIP-858).
struct DirectoryAssignment {
  TopicId topic_id;
  PartitionIndex partition;
  DirectoryId directory_id;
};

class ReplicaSet : public metadata::MetadataPublisher {
 public:
  // `env`, `logs` and `partitions` must outlive this object.
  ReplicaSet(ReplicaSetOptions options, env::Env& env, storage::LogRegistry& logs,
             PartitionRegistry& partitions, LogConfigOf log_config_of);

  // Returns the number of replicas. It may be called from any thread.
  size_t size() const { return partitions_.size(); }
  // Returns the number of logs that were loaded or created so far. It may be called from any thread.
  uint64_t added_count() const { return partitions_.added_count(); }

  // Sets the fetchers that replicate the partitions of which this broker is a follower. It must be called
  // before the first Publish(), and `fetchers` must outlive the last one and all open logs. Without fetchers,
  // nothing is replicated.
  void SetFetchers(ReplicaFetchers* fetchers) { fetchers_ = fetchers; }
  ReplicationQuota& leader_quota() { return leader_quota_; }
  ReplicationQuota& follower_quota() { return follower_quota_; }
  LogDirectories& directories() { return directories_; }
  const LogDirectories& directories() const { return directories_; }
  LogDisposal& disposal() { return disposal_; }
  MoveScheduler& mover() { return mover_; }
  LogMaintenance& maintenance() { return maintenance_; }
  LogCompactor& compactor() { return compactor_; }
  // Returns each fenced broker for which this broker has flushed all its logs since that broker was fenced
  // (see LogMaintenance::FlushForFenced()). It is thread-safe.
  std::vector<NodeId> FlushedForFenced() const;
  LeaderlessLogs::Report leaderless_logs() const { return leaderless_.Current(); }

  std::string_view name() const override { return "replicas"; }
  env::Task<void> Publish(const metadata::MetadataUpdate& update) override;

  // Calls Partition::CheckFollowers() for every partition that this broker leads.
  env::Task<void> CheckFollowers();
  env::Task<LogsHealth> CheckHealth();
  // Returns up to `max` replicas whose log directory in `image` differs from
  // FutureReplica::announced_directory_id(). The caller reports them to the controller (KIP-858).
  std::vector<DirectoryAssignment> UnknownDirectories(const metadata::MetadataImage& image, size_t max) const;

 private:
  using MetadataUpdate = metadata::MetadataUpdate;

  // Returns the configuration of `topic`. All topics without overrides share one object.
  std::shared_ptr<const storage::LogConfig> ConfigOf(const metadata::MetadataImage& image,
                                                     std::string_view topic) const;
  std::shared_ptr<Partition> MakePartition(storage::LoadedLog loaded, Offset high_watermark);
  // Loads the logs at startup, and resumes the moves that the previous process did not complete.
  env::Task<void> LoadLogs(const MetadataUpdate& update);
  // Returns true if it is safe to create an empty log for a partition that has none. The caller is in the
  // lane of `directories_`.
  bool MayCreate(const MetadataUpdate& update, const AssignedPartition& assigned);
  env::Task<void> RemovePartitions(const MetadataUpdate& update);
  env::Task<void> CreateMissingLogs(const MetadataUpdate& update,
                                    const std::vector<AssignedPartition>& changed);
  // Applies the settings that keep keys in order when partitions are added (see KeyGate) to the partitions
  // that this broker leads. It runs before SetLeadership(), because a new leader must know these settings
  // before its first append. All other topic settings are applied after the leadership.
  env::Task<void> SetKeyOrder(const metadata::MetadataImage& image,
                              const std::vector<AssignedPartition>& changed);
  env::Task<void> SetLeadership(const std::vector<AssignedPartition>& changed);
  // Handles brokers that were fenced or unfenced. An unfenced broker may join the ISRs of the partitions that
  // this broker leads, and requests stop waiting for a fenced broker.
  env::Task<void> ApplyBrokerChanges(const MetadataUpdate& update);
  env::Task<void> ApplyConfigChanges(const MetadataUpdate& update);

  const ReplicaSetOptions options_;
  env::Env& env_;
  PartitionRegistry& partitions_;
  const LogConfigOf log_config_of_;
  LogDirectories directories_;
  MoveScheduler mover_{options_.node_id, env_, directories_, partitions_};
  LogMaintenance maintenance_{env_, directories_, partitions_, options_.flush_times};
  LogCompactor compactor_{env_, directories_, partitions_, options_.cleaner_memory_bytes,
                          options_.cleaner_rate};
  ReplicationQuota leader_quota_{ReplicationQuota::Side::kLeader, options_.node_id};
  ReplicationQuota follower_quota_{ReplicationQuota::Side::kFollower, options_.node_id};
  LogDisposal disposal_{options_.node_id, env_,           directories_,
                        partitions_,      log_config_of_, options_.replication};
  ReplicaFetchers* fetchers_ = nullptr;
  // Only Publish() changes the members below.
  metadata::OwnRegistration own_registration_{options_.node_id, options_.incarnation_id};
  UnloadableLogs unloadable_{options_.node_id, env_, directories_};
  OmittedLogs omitted_{options_.node_id, env_, directories_, partitions_};
  LeaderlessLogs leaderless_{partitions_, unloadable_};
  // The configuration of topics without overrides. It is null until the first Publish().
  std::shared_ptr<const storage::LogConfig> default_config_;
};

}  // namespace dohle::replica
