#include "broker/storage/registry/stored_log.h"

#include <map>

#include "broker/storage/lost_segments.h"
#include "broker/storage/registry/recovered_tail.h"
#include "lib/base/log.h"

namespace dohle::storage {
namespace {

// Returns true if a segment in `directory` starts with the batch that `inventory` lists for it. An older
// directory of the same name, which belongs to a deleted topic, has other batches.
StatusOr<bool> HasListedBatch(const PartitionDirectory& directory, const LogInventory& inventory) {
  for (const SegmentInventory& segment : inventory.segments) {
    DOHLE_ASSIGN_OR_RETURN(const uint32_t crc, ReadFirstBatchCrc(directory.PlaceOf(segment.base_offset)));
    if (crc != 0 && crc == segment.first_batch_crc) return true;
  }
  return false;
}

// Sets the topic id of `log`. Returns its entry in the manifest, or null if no entry describes this log.
StatusOr<const PartitionCheckpoint*> IdentifyLog(env::FileSystem& file_system, const IsAssigned& belongs,
                                                 StoredLog& log) {
  const TopicPartition& partition = log.stored.partition;
  const StatusOr<TopicId> stored = ReadPartitionMetadata(file_system, log.stored.path);
  if (!stored.ok() && !IndicatesDamage(stored.status())) return stored.status();
  if (!stored.ok())
    log::Warning("storage", "Cannot read the topic id of a log: {}", Message(stored.status()));
  log.topic_id = stored.value_or(TopicId());
  const auto found = log.directory->manifest().find(partition);
  if (found == log.directory->manifest().end()) return nullptr;
  const PartitionCheckpoint& entry = found->second;
  if (entry.topic_id.is_zero() || entry.topic_id == log.topic_id) return &entry;
  // The topic was recreated after the manifest was written.
  if (!log.topic_id.is_zero() && belongs(partition, log.topic_id)) return nullptr;
  const PartitionDirectory directory(file_system, partition, log.stored.path);
  DOHLE_ASSIGN_OR_RETURN(const bool proven, HasListedBatch(directory, entry.inventory));
  if (!proven) return log.topic_id.is_zero() && belongs(partition, entry.topic_id) ? &entry : nullptr;
  log.topic_id = entry.topic_id;
  const std::string path = directory.PathOf(kPartitionMetadataFile);
  log::Warning("storage", "{} is missing or wrong. Restoring the topic id {}.", path,
               ToString(entry.topic_id));
  // A full disk does not keep the log offline, because the next start can prove the topic id again.
  const Status written = file_system.WriteFileAtomically(path, EncodePartitionMetadata(entry.topic_id));
  if (env::IsDeviceFailure(written)) return written;
  return &entry;
}

// Returns true unless `log` is known to differ from the log that ended at `end` when it was closed.
bool IsAsClosed(const StoredLog& log, Offset end, const IsAssigned& belongs) {
  // Such a log stays offline, and the manifest keeps its entry for the next start.
  if (!log.status.ok()) return !IndicatesDamage(log.status);
  const LoadFindings* findings = log.log->load_findings();
  if (log.log->log_end_offset() != end || (findings != nullptr && findings->lost_flushed_records))
    return false;
  // A log with a damaged topic id is about to be replaced with an empty one.
  const TopicPartition& partition = log.stored.partition;
  const auto entry = log.directory->manifest().find(partition);
  const bool id_is_confirmed =
      entry != log.directory->manifest().end() && entry->second.topic_id == log.topic_id;
  return id_is_confirmed || belongs(partition, log.topic_id) || !belongs(partition, TopicId());
}

}  // namespace

Status ListStoredLogs(LogDirectory& directory, std::vector<StoredLog>& logs,
                      std::vector<std::string>& to_be_removed) {
  DOHLE_ASSIGN_OR_RETURN(std::vector<StoredPartition> partitions, directory.ListPartitions());
  const StatusOr<OffsetCheckpoint> cleaner_offsets = directory.ReadCleanerOffsets();
  if (env::IsDeviceFailure(cleaner_offsets.status())) return cleaner_offsets.status();
  if (!cleaner_offsets.ok())
    log::Warning(
        "storage",
        "Compaction will start from the beginning of each log, because its checkpoint cannot be read: {}",
        Message(cleaner_offsets.status()));
  for (StoredPartition& stored : partitions) {
    if (stored.kind == PartitionDirectoryKind::kDelete) {
      to_be_removed.push_back(stored.path);
    } else if (stored.kind != PartitionDirectoryKind::kStray) {
      const auto cleaned_to =
          cleaner_offsets.ok() ? OffsetOf(*cleaner_offsets, stored.partition) : std::nullopt;
      logs.push_back({&directory, std::move(stored), cleaned_to});
    }
  }
  return OkStatus();
}

Status PromoteFutureLog(env::FileSystem& file_system, StoredLog& future) {
  DOHLE_CHECK(future.stored.kind == PartitionDirectoryKind::kFuture);
  std::string path = env::JoinPath(future.directory->path(), ToString(future.stored.partition));
  DOHLE_RETURN_IF_ERROR(file_system.Rename(future.stored.path, path));
  DOHLE_RETURN_IF_ERROR(file_system.SyncDirectory(future.directory->path()));
  log::Info("storage", "Completed an interrupted move between log directories. The log is now in {}.", path);
  future.stored.path = std::move(path);
  future.stored.kind = PartitionDirectoryKind::kCurrent;
  future.was_copied = true;
  return OkStatus();
}

void OpenStoredLog(env::FileSystem& file_system, std::shared_ptr<const LogConfig> config,
                   const IsAssigned& belongs, int64_t now_ms, StoredLog& log) {
  DOHLE_CHECK(log.stored.kind == PartitionDirectoryKind::kCurrent && log.log == nullptr);
  const StatusOr<const PartitionCheckpoint*> entry = IdentifyLog(file_system, belongs, log);
  log.status = entry.ok() ? CheckLogCanBeServed(*config) : entry.status();
  if (!log.status.ok()) return;
  const TopicPartition& partition = log.stored.partition;
  LogOpenOptions options{&file_system, log.stored.path, partition, std::move(config)};
  options.clean_shutdown = log.closed();
  options.has_checkpoints = true;
  options.now_ms = now_ms;
  options.recovery_point = OffsetOf(log.directory->recovery_points(), partition).value_or(Offset(0));
  options.log_start_offset = OffsetOf(log.directory->log_start_offsets(), partition).value_or(Offset(0));
  options.manifest = *entry;
  options.cleaned_to = log.cleaned_to;
  if (*entry != nullptr) {
    options.recovery_point = std::max(options.recovery_point, (*entry)->recovery_point);
    log.cleaned_to =
        log.directory->ConfirmOffset(partition, log.cleaned_to, &PartitionCheckpoint::cleaned_to);
  }
  // A log that was copied from a compacted one has gaps too, although it may have no cleaner checkpoint yet.
  if (!log.cleaned_to && file_system.Exists(env::JoinPath(log.stored.path, kCompactionStateFile))) {
    log.cleaned_to = Offset(0);
    options.cleaned_to = std::max(options.cleaned_to, log.cleaned_to);
  }
  // Dohle compacts only below the checkpointed recovery point, but Apache Kafka may have compacted beyond it.
  options.was_cleaned = options.cleaned_to.value_or(Offset(0)) > options.recovery_point;
  auto opened = Log::Open(options);
  log.status = opened.status();
  if (opened.ok()) log.log = *std::move(opened);
}

void FlushRecoveredLogs(const LogDirectory& directory, std::span<StoredLog> logs, int64_t now_ms) {
  std::vector<Status*> statuses;
  std::vector<Log*> opened;
  bool recovered = false;
  for (StoredLog& log : logs) {
    if (log.directory != &directory) continue;
    recovered = recovered || !log.closed();
    if (!log.status.ok()) continue;
    statuses.push_back(&log.status);
    opened.push_back(log.log.get());
  }
  if (!recovered) return;
  const std::vector<Status> flushed =
      FlushRecoveredTails(opened, directory.whole_file_system().get(), now_ms);
  DOHLE_CHECK(flushed.size() == statuses.size());
  for (size_t i = 0; i < flushed.size(); ++i) {
    // A flush that fails on a full disk does not fail the load, because SafeEndOffset() hides the unflushed
    // records from consumers.
    if (env::IsDeviceFailure(flushed[i])) *statuses[i] = flushed[i];
  }
}

bool DetectLostRecords(std::span<const std::unique_ptr<LogDirectory>> directories,
                       std::span<const StoredLog> logs, const IsAssigned& belongs) {
  std::multimap<TopicPartition, const StoredLog*> found;
  for (const StoredLog& log : logs) found.emplace(log.stored.partition, &log);
  bool lost_records = false;
  for (const auto& directory : directories) {
    if (directory->offline() || !directory->clean_shutdown()) continue;
    if (!directory->knows_its_logs()) {
      lost_records = true;
      log::Warning("storage", "No file lists the logs of {}, so the broker reports an unclean shutdown.",
                   directory->path());
    }
    OffsetCheckpoint ends = directory->recovery_points();
    for (const auto& [partition, entry] : directory->manifest()) {
      if (belongs(partition, entry.topic_id))
        ends[partition] = std::max(OffsetOf(ends, partition).value_or(Offset(0)), entry.recovery_point);
    }
    for (const auto& [partition, recovery_point] : ends) {
      const auto [first, last] = found.equal_range(partition);
      const auto is_complete = [&belongs, end = recovery_point](const auto& log) {
        return IsAsClosed(*log.second, end, belongs);
      };
      if (recovery_point == Offset(0) || std::any_of(first, last, is_complete)) continue;
      lost_records = true;
      log::Error("storage",
                 "{} in {} no longer contains all records up to offset {}. The broker reports an unclean "
                 "shutdown, so that another replica leads until this one has caught up.",
                 ToString(partition), directory->path(), recovery_point.value());
    }
  }
  return lost_records;
}

}  // namespace dohle::storage
