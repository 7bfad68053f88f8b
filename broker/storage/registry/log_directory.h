// Represents one entry of log.dirs, with its meta.properties, its lock, its checkpoint files and the list of
// its partitions.
//
// A LogDirectory is owned by LogRegistry and is not thread-safe. After an I/O error of the device, it is
// marked offline. Its partitions must then be taken offline, while the other directories keep working
// (KIP-112).
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/storage/files/checkpoint_file.h"
#include "broker/storage/files/partition_directory.h"
#include "broker/storage/log_manifest.h"
#include "broker/storage/registry/meta_properties.h"
#include "lib/base/ids.h"
#include "lib/base/status.h"
#include "lib/env/file_system.h"

namespace dohle::storage {

inline constexpr std::string_view kRecoveryPointCheckpoint = "recovery-point-offset-checkpoint";
inline constexpr std::string_view kLogStartCheckpoint = "log-start-offset-checkpoint";
inline constexpr std::string_view kHighWatermarkCheckpoint = "replication-offset-checkpoint";
inline constexpr std::string_view kCleanerCheckpoint = "cleaner-offset-checkpoint";
inline constexpr std::string_view kCleanShutdownFile = ".kafka_cleanshutdown";
inline constexpr std::string_view kLockFile = ".lock";
inline constexpr std::string_view kMetadataPartition = "__cluster_metadata-0";

// The directory of a partition, as it was found on the disk.
struct StoredPartition {
  TopicPartition partition;
  PartitionDirectoryKind kind = PartitionDirectoryKind::kCurrent;
  std::string path;
};

class LogDirectory {
 public:
  // Locks the directory and reads its meta.properties and checkpoints. It also removes the clean shutdown
  // file, so that the next start recognizes a crash. Returns kFailedPrecondition if another process holds the
  // lock, and kNotFound if the directory is not formatted. `file_system` must outlive the result.
  static StatusOr<std::unique_ptr<LogDirectory>> Open(env::FileSystem& file_system, const std::string& path);

  const std::string& path() const { return path_; }
  const MetaProperties& properties() const { return properties_; }
  const DirectoryId& id() const { return properties_.directory_id; }
  // Returns true if the previous process shut down cleanly.
  bool clean_shutdown() const { return clean_shutdown_; }
  // Returns the broker epoch at the last clean shutdown, or -1 if it is unknown. The broker sends it in its
  // registration, so that the controller knows that no records were lost (KIP-966).
  BrokerEpoch previous_broker_epoch() const { return previous_broker_epoch_; }
  // Returns the incarnation id of the previous process if that process shut down cleanly before it received a
  // response to its registration. Otherwise, it returns zero. The new process reuses the id, because the
  // controller may have registered it with a broker epoch that this node never received.
  const Uuid& unacknowledged_incarnation() const { return unacknowledged_incarnation_; }
  // Resets the two values above, because the directory has lost records since that shutdown.
  void ForgetPreviousProcess();
  // Returns false if neither the manifest nor the recovery point checkpoint could be read. It is then unknown
  // which logs the directory should contain.
  bool knows_its_logs() const { return knows_its_logs_; }
  // These three methods return the files as Open() has read them. A missing or corrupt file has no entries.
  const LogManifest& manifest() const { return manifest_; }
  const OffsetCheckpoint& recovery_points() const { return recovery_points_; }
  const OffsetCheckpoint& log_start_offsets() const { return log_start_offsets_; }

  // Lists the partition directories, except for that of the metadata log.
  StatusOr<std::vector<StoredPartition>> ListPartitions() const;

  // Writes the manifest and the four checkpoint files. `partitions` must contain every partition in this
  // directory, because all other entries are dropped (but see KeepCheckpointsOf()). Partitions of other
  // directories are ignored.
  //
  // A file is written only if its content has changed. The exception is the high watermark checkpoint, which
  // is always written so that an idle broker also notices a failing disk.
  Status WriteCheckpoints(const std::vector<PartitionCheckpoint>& partitions);
  // Makes the next WriteCheckpoints() write all files, in case another program has modified them.
  void InvalidateWrittenCheckpoints() { written_.clear(); }
  // Preserves the checkpoint entries of a partition that could not be loaded, except for its recovery point.
  // WriteCheckpoints() includes them until ForgetCheckpointsOf() is called, so that the next start can use
  // them.
  void KeepCheckpointsOf(const TopicPartition& partition);
  void ForgetCheckpointsOf(const TopicPartition& partition) { unloaded_.erase(partition); }
  // Returns the checkpointed high watermarks after ConfirmOffset().
  StatusOr<OffsetCheckpoint> ReadHighWatermarks() const;
  // Returns `stored`, which is a high watermark or a cleaner offset from a checkpoint, but at most the value of
  // `field` in the manifest. A value that is too low is harmless for both. The manifest also replaces a missing
  // value. It is ignored if it is older than the recovery point checkpoint.
  std::optional<Offset> ConfirmOffset(const TopicPartition& partition, std::optional<Offset> stored,
                                      std::optional<Offset> PartitionCheckpoint::* field) const;
  StatusOr<OffsetCheckpoint> ReadCleanerOffsets() const { return ReadLenient(kCleanerCheckpoint); }
  // Writes the clean shutdown file, which lets the next start skip recovery. All logs must be closed and the
  // checkpoints must be written. The next start returns the arguments from previous_broker_epoch() and
  // unacknowledged_incarnation().
  Status MarkCleanShutdown(BrokerEpoch broker_epoch, const Uuid& unacknowledged_incarnation = Uuid());

  bool offline() const { return offline_; }
  void MarkOffline() { offline_ = true; }
  // Returns a handle for syncing the directory's whole file system, or null if that is not supported.
  const std::shared_ptr<env::FileSystemSyncer>& whole_file_system() const { return whole_file_system_; }

 private:
  LogDirectory(env::FileSystem& file_system, std::string path)
      : file_system_(file_system), path_(std::move(path)) {}
  Status ReadCleanShutdownMark();
  Status ReadManifest();
  StatusOr<OffsetCheckpoint> ReadLenient(std::string_view name) const;
  Status WriteIfChanged(std::string_view name, const std::string& text);

  env::FileSystem& file_system_;
  std::string path_;
  std::unique_ptr<env::FileLock> lock_;
  std::shared_ptr<env::FileSystemSyncer> whole_file_system_;
  MetaProperties properties_;
  bool clean_shutdown_ = false;
  bool offline_ = false;
  BrokerEpoch previous_broker_epoch_{-1};
  Uuid unacknowledged_incarnation_;
  bool knows_its_logs_ = false;
  LogManifest manifest_;
  OffsetCheckpoint recovery_points_;
  OffsetCheckpoint log_start_offsets_;
  std::map<TopicPartition, PartitionCheckpoint> unloaded_;
  // The hash of the last written content of each checkpoint, by file name.
  std::map<std::string_view, size_t> written_;
};

}  // namespace dohle::storage
