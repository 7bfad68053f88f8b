#include "broker/storage/stored_log.h"

#include <set>

#include "broker/storage/recovered_tail.h"
#include "lib/base/log.h"

namespace dohle::storage {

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

void OpenStoredLog(env::FileSystem& file_system, std::shared_ptr<const LogConfig> config, int64_t now_ms,
                   StoredLog& log) {
  DOHLE_CHECK(log.stored.kind == PartitionDirectoryKind::kCurrent && log.log == nullptr);
  const StatusOr<TopicId> topic_id = ReadPartitionMetadata(file_system, log.stored.path);
  if (!topic_id.ok() && !IndicatesDamage(topic_id.status())) {
    log.status = topic_id.status();
    return;
  }
  if (!topic_id.ok())
    log::Warning("storage", "Cannot read the topic id of a log: {}", Message(topic_id.status()));
  log.topic_id = topic_id.value_or(TopicId());
  const TopicPartition& partition = log.stored.partition;
  LogOpenOptions options{&file_system, log.stored.path, partition, std::move(config)};
  options.clean_shutdown = log.closed();
  options.has_checkpoints = true;
  options.now_ms = now_ms;
  options.recovery_point = OffsetOf(log.directory->recovery_points(), partition).value_or(Offset(0));
  options.log_start_offset = OffsetOf(log.directory->log_start_offsets(), partition).value_or(Offset(0));
  // Dohle compacts only below the checkpointed recovery point, but Apache Kafka may have compacted beyond it.
  options.was_cleaned = log.cleaned_to.value_or(Offset(0)) > options.recovery_point;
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
                       std::span<const StoredLog> logs) {
  std::set<TopicPartition> complete;
  for (const StoredLog& log : logs) {
    const LoadFindings* findings = log.status.ok() ? log.log->load_findings() : nullptr;
    const bool lost = IndicatesDamage(log.status) || (findings != nullptr && findings->lost_flushed_records);
    if (!lost) complete.insert(log.stored.partition);
  }
  bool lost_records = false;
  for (const auto& directory : directories) {
    if (directory->offline() || !directory->clean_shutdown()) continue;
    for (const auto& [partition, recovery_point] : directory->recovery_points()) {
      if (recovery_point == Offset(0) || complete.contains(partition)) continue;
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
