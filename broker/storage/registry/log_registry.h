// Manages all log directories of a broker. It loads the existing logs, and creates and removes the logs of
// partitions.
//
// A LogRegistry is not thread-safe. The broker's startup code uses it first, and afterwards it belongs to a
// lane of the replica layer. Each Log that it returns belongs to the lane of its partition, and the registry
// remembers only its directory. Methods that access the disk block, so they should run on I/O threads.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "broker/storage/registry/directory_list.h"
#include "broker/storage/registry/stored_log.h"
#include "lib/env/blocking_pool.h"
#include "lib/env/random.h"
#include "lib/env/task.h"

namespace dohle::storage {

struct LoadedLog {
  TopicPartition partition;
  TopicId topic_id;  // It is zero if the directory has no valid partition.metadata.
  DirectoryId directory_id;
  std::unique_ptr<Log> log;
  std::optional<Offset> cleaned_to;  // The entry in the cleaner checkpoint, if there is one.
};

// Describes a log that could not be loaded. `partition` is empty if a whole log directory could not be
// listed.
struct LoadFailure {
  TopicPartition partition;
  std::string path;
  Status status;
  DirectoryId directory_id;
  TopicId topic_id = {};  // It is zero if it is unknown.

  // Returns true if the log's files are corrupt although the disk works.
  bool corrupt() const { return absl::IsDataLoss(status) && !env::IsDeviceFailure(status); }
};

// A move to the log directory `to` that the previous process did not complete (see FutureLog). The partial
// copy is discarded.
struct InterruptedMove {
  TopicPartition partition;
  DirectoryId to;
};

struct LoadReport {
  std::vector<LoadedLog> logs;
  std::vector<InterruptedMove> moves;
  // The logs that could not be loaded. A device failure has also taken the log's directory offline.
  std::vector<LoadFailure> failures;
  std::vector<std::string> to_be_removed;  // The "-delete" directories that the caller should remove.
};

class LogRegistry {
 public:
  using ConfigOf = std::function<std::shared_ptr<const LogConfig>(const std::string& topic)>;
  using IsAssigned = storage::IsAssigned;

  // Locks and opens the log directories in `paths`. A directory that has an I/O error or is write-protected
  // is skipped and listed in offline_paths(). The call fails after any other error, if no directory is
  // usable, or if the directories have different cluster ids or node ids. `file_system` and `random` must
  // outlive the registry. `metadata_directory` is metadata.log.dir, which also remembers the log directories.
  static StatusOr<std::unique_ptr<LogRegistry>> Open(env::FileSystem& file_system, env::Random& random,
                                                     const std::vector<std::string>& paths,
                                                     const std::string& metadata_directory = "");

  // Opens all logs on `parallel` threads of `pool`, and recovers those that need it. `config_of` is called on
  // those threads. If two directories contain a log for the same partition, the one for which `belongs`
  // returns true is preferred, then the one with the newer leader epoch, and then the longer one. The other
  // log is renamed to "-stray". `parallel` must be positive.
  env::Task<LoadReport> Load(env::BlockingPool& pool, ConfigOf config_of, IsAssigned belongs, int64_t now_ms,
                             int parallel);

  // Creates a new log in `directory`, or by default in the directory with the fewest partitions. The default
  // is one of the paths in `avoided` only if no other directory is online. The call does not block, because
  // the files are created later (see Log::Begin()). Returns kAlreadyExists if the partition has a log, and
  // kNotFound if no suitable directory is online.
  StatusOr<LoadedLog> Begin(const TopicPartition& partition, const TopicId& topic_id,
                            std::shared_ptr<const LogConfig> config, int64_t now_ms,
                            std::optional<DirectoryId> directory = std::nullopt,
                            const std::vector<std::string>& avoided = {});
  // Creates an empty future log in `directory`, which is the destination of a move (see FutureLog). Returns
  // kDataLoss if that directory is unknown or offline. The call does not block.
  StatusOr<std::unique_ptr<Log>> CreateFutureLog(const TopicPartition& partition, const TopicId& topic_id,
                                                 std::shared_ptr<const LogConfig> config, int64_t now_ms,
                                                 const DirectoryId& directory);
  // Abandons a move by durably renaming the future log's directory to "-delete". Returns the new path, which
  // the caller should pass to RemovePath().
  StatusOr<std::string> RemoveFuture(Log& future);
  // Records that a move has completed, so that the partition's log is now in the directory `to`.
  void RecordMove(const TopicPartition& partition, const DirectoryId& to);
  // Gives the old log of a completed move its regular name again, so that the next start loads it. The caller
  // does this if the destination directory failed during the move.
  Status Restore(Log& replaced);
  // Renames the directory of `log` to "-delete" or "-stray", and unregisters the log. Reads that are in
  // progress can finish. Returns the new path. The caller should pass a "-delete" path to RemovePath() after
  // file.delete.delay.ms. If the rename fails, the log stays registered. The rename is not synced.
  StatusOr<std::string> Remove(Log& log, PartitionDirectoryKind kind = PartitionDirectoryKind::kDelete);
  // Does the same as Remove() for a log that could not be loaded. The caller must also call ForgetUnloaded()
  // before the checkpoints are written, so that the old entries are not applied to a new log of the same
  // name.
  StatusOr<std::string> RemoveUnloaded(const LoadFailure& failure,
                                       PartitionDirectoryKind kind = PartitionDirectoryKind::kDelete);
  // Drops the checkpoint entries that were preserved for a log that could not be loaded.
  void ForgetUnloaded(const TopicPartition& partition);
  // Removes a deleted file or log, except for the files that the broker has not created.
  Status RemovePath(const std::string& path);

  // Maps the id of each directory in which an operation failed to the error.
  using DirectoryFailures = std::map<DirectoryId, Status>;
  // Writes the checkpoints of all online directories, or only those of the directory `only`. `partitions`
  // must contain every partition in those directories, because all other entries are dropped. Returns the
  // directories whose checkpoints could not be written.
  //
  // `turn` is a sequence number that the caller takes before it starts to collect `partitions`. A directory
  // is skipped if it has already been written with a higher number, because those checkpoints may reflect a
  // truncation or deletion that `partitions` does not.
  DirectoryFailures WriteCheckpoints(const std::vector<PartitionCheckpoint>& partitions, uint64_t turn,
                                     std::optional<DirectoryId> only = std::nullopt);
  // Writes the checkpoints and then the clean shutdown file in every online directory. The caller must have
  // closed the logs first. `unclosed` lists the directories in which that failed, and those are skipped. A
  // failure does not affect the other directories. Returns the first error.
  //
  // The file stores `broker_epoch` and `unacknowledged_incarnation`, which the next process reads with
  // previous_broker_epoch() and unacknowledged_incarnation(). The second value is the incarnation id of this
  // process if the process never received a response to its registration, and zero otherwise.
  Status ShutDown(const std::vector<PartitionCheckpoint>& partitions, BrokerEpoch broker_epoch,
                  const Uuid& unacknowledged_incarnation = Uuid(), const DirectoryFailures& unclosed = {});
  // Returns the checkpointed high watermarks of all directories. A directory whose checkpoint cannot be read
  // contributes no entries.
  OffsetCheckpoint ReadHighWatermarks() const;

  const std::vector<std::unique_ptr<LogDirectory>>& directories() const { return directories_; }
  const std::vector<std::string>& offline_paths() const { return offline_paths_; }
  // Returns the directories that an earlier process has used, but that are no longer in log.dirs. They may
  // hold the only copy of a log, and they are remembered across restarts until ForgetOmitted() is called.
  DirectoryList omitted_directories() const;
  // Durably forgets the omitted directory with this id.
  Status ForgetOmitted(const DirectoryId& id);
  // Returns the directory with this id, even if it is offline, or null if there is none.
  LogDirectory* FindDirectory(const DirectoryId& id);
  // Returns the id of the log directory with this path in log.dirs. Returns kNotFound if there is no such
  // directory, and kDataLoss if it is offline.
  StatusOr<DirectoryId> FindOnline(std::string_view path) const;
  std::optional<DirectoryId> DirectoryOf(const TopicPartition& partition) const;
  // Marks a directory as offline after a device failure (see env::IsDeviceFailure()), and unregisters its
  // logs. Returns false if it was already offline or is unknown.
  bool MarkOffline(const DirectoryId& id);
  // Returns the broker epoch of the last clean shutdown. It is -1 if the epoch is unknown, or if the
  // directories disagree, for example because one was replaced. It is also -1 if Load() found that flushed
  // records have disappeared. The controller then treats the shutdown as unclean and prefers other replicas
  // as leaders (KIP-966), so that those do not truncate their logs to match this broker.
  BrokerEpoch previous_broker_epoch() const;
  // Returns the incarnation id of the previous process if that process shut down cleanly before it received a
  // response to its registration. An incarnation id is the random id with which a broker process registers
  // with the controller. The new process reuses the id, because the controller may have registered it with a
  // broker epoch that this node never received. Returns zero if there is no such id, or if the directories
  // disagree.
  Uuid unacknowledged_incarnation() const;

 private:
  LogRegistry(env::FileSystem& file_system, env::Random& random)
      : file_system_(file_system), random_(random) {}
  // Compares the opened directories with the stored lists, and updates those lists. Failures are only logged.
  void UpdateDirectoryLists(const std::string& metadata_directory);
  Status WriteDirectoryLists();
  LogDirectory* EmptiestDirectory(const std::vector<std::string>& avoided);
  void Place(const TopicPartition& partition, const DirectoryId& directory);
  // Removes `partition` from the placement. Returns false if it was not there.
  bool Unplace(const TopicPartition& partition);
  std::vector<StoredLog> FindLogs(LoadReport& report);
  // Completes or discards the moves between directories that the previous process left unfinished.
  void ResolveInterruptedMoves(std::vector<StoredLog>& logs, LoadReport& report);
  void RegisterLoadedLog(LoadedLog loaded, const IsAssigned& belongs, LoadReport& report);

  env::FileSystem& file_system_;
  env::Random& random_;
  std::vector<std::unique_ptr<LogDirectory>> directories_;
  std::vector<std::string> offline_paths_;
  DirectoryList absent_;                 // The directories that are omitted, or that could not be opened.
  std::vector<std::string> list_paths_;  // The copies of the file kDirectoryListFile.
  absl::flat_hash_map<TopicPartition, DirectoryId> placement_;
  absl::flat_hash_map<DirectoryId, size_t> counts_;  // The number of partitions in each directory.
  absl::flat_hash_map<DirectoryId, uint64_t> checkpoint_turns_;
};

}  // namespace dohle::storage
