// All log directories of a broker: opens what is there, makes and removes the logs of partitions.
//
// No lock: one owner, at start the composition root, then the lane of the replica layer. A Log, once handed
// out, belongs to its partition's lane; the registry remembers only where it lies. Everything here may block:
// I/O threads.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "broker/storage/log.h"
#include "broker/storage/log_directory.h"
#include "lib/env/blocking_pool.h"
#include "lib/env/random.h"
#include "lib/env/task.h"

namespace dohle::storage {

struct LoadedLog {
  TopicPartition partition;
  TopicId topic_id;  // zero: the directory has no partition.metadata
  DirectoryId directory_id;
  std::unique_ptr<Log> log;
  std::optional<Offset> cleaned_to;  // of the cleaner's checkpoint
};

struct LoadFailure {
  TopicPartition partition;
  std::string path;
  Status status;
  DirectoryId directory_id;
  TopicId topic_id = {};  // zero: unknown

  // Not for want of the disk.
  bool corrupt() const { return absl::IsDataLoss(status) && !env::IsDeviceFailure(status); }
};

// From the directory where the partition's log lies to this one (FutureLog). What was copied is thrown away.
struct InterruptedMove {
  TopicPartition partition;
  DirectoryId to;
};

struct LoadReport {
  std::vector<LoadedLog> logs;
  std::vector<InterruptedMove> moves;
  std::vector<LoadFailure> failures;  // of single partitions; an I/O error also took the directory offline
  std::vector<std::string> to_be_removed;  // -delete directories that the last run left
};

class LogRegistry {
 public:
  using ConfigOf = std::function<std::shared_ptr<const LogConfig>(const std::string& topic)>;
  // Whether the log with that topic id (zero: unknown) is one that this broker is to have.
  using Belongs = std::function<bool(const TopicPartition&, const TopicId& stored)>;

  // Locks and reads the directories. One with an I/O error, or that may not be written to, is left out and
  // listed in offline_paths(); any other failure, or that none is left, fails. They must agree in cluster and
  // node.
  static StatusOr<std::unique_ptr<LogRegistry>> Open(env::FileSystem& file_system, env::Random& random,
                                                     const std::vector<std::string>& paths);

  // Opens every log, `parallel` at a time, and recovers those that need it. `config_of` is called on I/O
  // threads. Of two logs of one partition, in two directories, the one that `belongs` is taken, or else the
  // longer; the other is set aside as stray.
  env::Task<LoadReport> Load(env::BlockingPool& pool, ConfigOf config_of, Belongs belongs, int64_t now_ms,
                             int parallel);

  // In the directory with the fewest partitions, one of the `avoided` (paths) only if all are; or in the one
  // named. Doesn't block: nothing is written yet (Log::Begin). kAlreadyExists, kNotFound (no such directory,
  // or none is online).
  StatusOr<LoadedLog> Begin(const TopicPartition& partition, const TopicId& topic_id,
                            std::shared_ptr<const LogConfig> config, int64_t now_ms,
                            std::optional<DirectoryId> directory = std::nullopt,
                            const std::vector<std::string>& avoided = {});
  // The log that is to take the place of the partition's own (FutureLog), in another directory. Doesn't
  // block.
  StatusOr<std::unique_ptr<Log>> BeginFuture(const TopicPartition& partition, const TopicId& topic_id,
                                             std::shared_ptr<const LogConfig> config, int64_t now_ms,
                                             const DirectoryId& directory);
  // It won't: renames its directory to -delete, for good. To be removed with RemovePath.
  StatusOr<std::string> RemoveFuture(Log& future);
  // It has: the partition lies there now.
  void NoteMoved(const TopicPartition& partition, const DirectoryId& to);
  // The directory to which it has moved is lost: the log that was replaced gets its name back, for the next
  // start.
  Status Restore(Log& replaced);
  // Renames the directory of a log to -delete (or -stray); the log may still serve reads that are under way.
  // The path is to be removed after file.delete.delay.ms with RemovePath.
  StatusOr<std::string> Remove(Log& log, PartitionDirectoryKind kind = PartitionDirectoryKind::kDelete);
  // The same of the directory of a log that couldn't be loaded. Before checkpoints are written
  // ForgetUnloaded: what they say of it isn't to be believed of another in its place.
  StatusOr<std::string> RemoveUnloaded(const LoadFailure& failure,
                                       PartitionDirectoryKind kind = PartitionDirectoryKind::kDelete);
  void ForgetUnloaded(const TopicPartition& partition);
  Status RemovePath(const std::string& path) { return file_system_.RemoveRecursively(path); }

  // Of all directories, or of `only` one. Every partition that exists there has an entry: what isn't listed
  // is forgotten. `turn`: the caller's count, taken before it began to collect them. Where those of a later
  // turn are written nothing is done: they have a truncation or a deletion that these may not know of. The
  // directories whose checkpoints aren't written, each with the reason.
  using DirectoryFailures = std::map<DirectoryId, Status>;
  DirectoryFailures WriteCheckpoints(const std::vector<PartitionCheckpoint>& partitions, uint64_t turn,
                                     std::optional<DirectoryId> only = std::nullopt);
  // After the logs are closed, but for those in the `unclosed` directories: checkpoints, then the mark, in
  // each directory where that can be done. The first failure.
  Status ShutDown(const std::vector<PartitionCheckpoint>& partitions, BrokerEpoch broker_epoch,
                  const Uuid& unheard_incarnation = Uuid(), const DirectoryFailures& unclosed = {});
  // kNoOffset if there is none.
  OffsetCheckpoint ReadHighWatermarks() const;

  const std::vector<std::unique_ptr<LogDirectory>>& directories() const { return directories_; }
  const std::vector<std::string>& offline_paths() const { return offline_paths_; }
  LogDirectory* FindDirectory(const DirectoryId& id);
  // By its path, as in log.dirs. kNotFound: it isn't there; kDataLoss: it is offline.
  StatusOr<DirectoryId> FindOnline(std::string_view path) const;
  std::optional<DirectoryId> DirectoryOf(const TopicPartition& partition) const;
  // After a failure of the device (env::IsDeviceFailure): true the first time.
  bool MarkOffline(const DirectoryId& id);
  // -1: unknown, or the directories disagree (one was replaced). It is also -1 if Load() found that flushed
  // records have disappeared. The controller then treats the shutdown as unclean and prefers other replicas
  // as leaders (KIP-966), so that those do not truncate their logs to match this broker.
  BrokerEpoch previous_broker_epoch() const;
  Uuid unheard_incarnation() const;  // zero, too, where the directories don't agree

 private:
  struct LoadJob;
  LogRegistry(env::FileSystem& file_system, env::Random& random)
      : file_system_(file_system), random_(random) {}
  void RunJob(LoadJob& job, const ConfigOf& config_of, int64_t now_ms);
  LogDirectory* EmptiestDirectory(const std::vector<std::string>& avoided);
  void Place(const TopicPartition& partition, const DirectoryId& directory);
  std::vector<LoadJob> PlanLoad(LoadReport& report);
  // Ends what the last run left of moves between directories.
  void SettleFutures(std::vector<LoadJob>& jobs, LoadReport& report);
  Status BecomeCurrent(LoadJob& job);
  void DetectLostRecords(const std::vector<LoadJob>& jobs);
  void TakeIn(LoadedLog loaded, const Belongs& belongs, LoadReport& report);

  env::FileSystem& file_system_;
  env::Random& random_;
  bool lost_records_ = false;
  std::vector<std::unique_ptr<LogDirectory>> directories_;
  std::vector<std::string> offline_paths_;
  absl::flat_hash_map<TopicPartition, DirectoryId> placement_;
  absl::flat_hash_map<DirectoryId, size_t> counts_;  // of placement_
  absl::flat_hash_map<DirectoryId, uint64_t> checkpoint_turns_;
};

}  // namespace dohle::storage
