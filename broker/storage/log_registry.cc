#include "broker/storage/log_registry.h"

#include <algorithm>
#include <atomic>
#include <limits>
#include <set>
#include <tuple>

#include "broker/storage/file_names.h"
#include "broker/storage/recovered_tail.h"
#include "lib/base/log.h"
#include "lib/env/one_shot.h"

namespace dohle::storage {

struct LogRegistry::LoadJob {
  LogDirectory* directory = nullptr;
  StoredPartition stored;
  TopicId topic_id;
  LoadedLog loaded;
  Status status;
  std::optional<Offset> cleaned_to;
  bool was_copied = false;  // True if this is a future log that was promoted during this start.
  bool closed = false;      // True if a clean shutdown has closed and synced this log.
};

namespace {

template <typename Job>
void FlushRecovered(const LogDirectory& directory, std::vector<Job>& jobs, int64_t now_ms) {
  std::vector<Job*> recovered;
  std::vector<Log*> logs;
  for (Job& job : jobs) {
    if (job.directory != &directory || !job.status.ok()) continue;
    recovered.push_back(&job);
    logs.push_back(job.loaded.log.get());
  }
  const std::vector<Status> flushed = FlushRecoveredTails(logs, directory.whole_file_system().get(), now_ms);
  for (size_t i = 0; i < flushed.size(); ++i) {
    // A flush that fails on a full disk does not fail the load, because SafeEndOffset() hides the unflushed
    // records from consumers.
    if (env::IsDeviceFailure(flushed[i])) recovered[i]->status = flushed[i];
  }
}

}  // namespace

StatusOr<std::unique_ptr<LogRegistry>> LogRegistry::Open(env::FileSystem& file_system, env::Random& random,
                                                         const std::vector<std::string>& paths) {
  auto registry = std::unique_ptr<LogRegistry>(new LogRegistry(file_system, random));
  Status failure;
  for (const std::string& path : paths) {
    auto directory = LogDirectory::Open(file_system, path);
    if (directory.ok()) {
      registry->directories_.push_back(*std::move(directory));
    } else if (env::IsDeviceFailure(directory.status()) || absl::IsPermissionDenied(directory.status())) {
      log::Error("storage",
                 "The log directory {} is offline, so its partitions are not served: {}. Repair the "
                 "directory or remove it from log.dirs, then restart the broker.",
                 path, Message(directory.status()));
      registry->offline_paths_.push_back(path);
      // The result is a device failure only if all directories have one.
      if (failure.ok() || env::IsDeviceFailure(failure)) failure = directory.status();
    } else {
      return directory.status();
    }
  }
  if (registry->directories_.empty()) {
    Status none =
        MakeStatus(absl::IsPermissionDenied(failure) ? failure.code() : StatusCode::kDataLoss,
                   "none of the {} log directories can be used: {}", paths.size(), Message(failure));
    return env::IsDeviceFailure(failure) ? env::MarkDeviceFailure(std::move(none)) : none;
  }
  const MetaProperties& first = registry->directories_.front()->properties();
  for (const auto& directory : registry->directories_) {
    const MetaProperties& own = directory->properties();
    if (own.cluster_id != first.cluster_id || own.node_id != first.node_id)
      return MakeStatus(
          StatusCode::kFailedPrecondition,
          "{} belongs to node {} of cluster {}, but {} belongs to node {} of cluster {}. Check log.dirs",
          registry->directories_.front()->path(), first.node_id.value(), first.cluster_id, directory->path(),
          own.node_id.value(), own.cluster_id);
  }
  return registry;
}

std::vector<LogRegistry::LoadJob> LogRegistry::PlanLoad(LoadReport& report) {
  std::vector<LoadJob> jobs;
  for (const auto& directory : directories_) {
    auto partitions = directory->ListPartitions();
    if (!partitions.ok()) {
      report.failures.push_back(
          {{}, directory->path(), partitions.status(), directory->properties().directory_id});
      MarkOffline(directory->properties().directory_id);
      continue;
    }
    auto cleaner_offsets = directory->ReadCleanerOffsets();
    if (env::IsDeviceFailure(cleaner_offsets.status())) {
      report.failures.push_back(
          {{}, directory->path(), cleaner_offsets.status(), directory->properties().directory_id});
      MarkOffline(directory->properties().directory_id);
      continue;
    }
    if (!cleaner_offsets.ok())
      log::Warning(
          "storage",
          "Compaction will start from the beginning of each log, because its checkpoint cannot be read: {}",
          Message(cleaner_offsets.status()));
    for (StoredPartition& stored : *partitions) {
      if (stored.kind == PartitionDirectoryKind::kDelete) {
        report.to_be_removed.push_back(stored.path);
      } else if (stored.kind != PartitionDirectoryKind::kStray) {
        LoadJob& job = jobs.emplace_back();
        job.directory = directory.get();
        job.stored = std::move(stored);
        if (cleaner_offsets.ok()) job.cleaned_to = OffsetOf(*cleaner_offsets, job.stored.partition);
      }
    }
  }
  const bool moves = std::any_of(jobs.begin(), jobs.end(), [](const LoadJob& job) {
    return job.stored.kind == PartitionDirectoryKind::kFuture;
  });
  if (moves) ResolveInterruptedMoves(jobs, report);
  return jobs;
}

Status LogRegistry::BecomeCurrent(LoadJob& job) {
  std::string path = env::JoinPath(job.directory->path(), ToString(job.stored.partition));
  DOHLE_RETURN_IF_ERROR(file_system_.Rename(job.stored.path, path));
  DOHLE_RETURN_IF_ERROR(file_system_.SyncDirectory(job.directory->path()));
  log::Info("storage", "Completed an interrupted move between log directories. The log is now in {}.", path);
  job.stored.path = std::move(path);
  job.stored.kind = PartitionDirectoryKind::kCurrent;
  job.was_copied = true;
  return OkStatus();
}

void LogRegistry::ResolveInterruptedMoves(std::vector<LoadJob>& jobs, LoadReport& report) {
  using Kind = PartitionDirectoryKind;
  std::map<TopicPartition, int> current;
  std::map<TopicPartition, int> future;
  for (const LoadJob& job : jobs) {
    if (job.stored.kind == Kind::kCurrent) ++current[job.stored.partition];
    if (job.stored.kind == Kind::kFuture) ++future[job.stored.partition];
  }
  for (LoadJob& job : jobs) {
    const StoredPartition& stored = job.stored;
    if (stored.kind != Kind::kFuture) continue;
    const DirectoryId& directory = job.directory->properties().directory_id;
    const LoadFailure unsettled{stored.partition, stored.path, OkStatus(), directory};
    Status settled;
    if (current.contains(stored.partition)) {
      // The partial copy is removed before the move restarts, because with two copies it would be impossible
      // to know which one is complete.
      StatusOr<std::string> removed = RemoveUnloaded(unsettled);
      settled = removed.status();
      if (removed.ok()) {
        report.to_be_removed.push_back(*std::move(removed));
        report.moves.push_back({stored.partition, directory});
      }
    } else if (!offline_paths_.empty() || future[stored.partition] > 1) {
      settled = MakeStatus(StatusCode::kFailedPrecondition,
                           "it may be an incomplete copy of a log in an offline log directory");
    } else {
      // No current log exists. FutureLog::Replace() renames the current log only after the copy is complete,
      // so the copy can be used.
      settled = BecomeCurrent(job);
    }
    if (settled.ok()) continue;
    log::Error("storage", "Not using the future log in {}: {}", stored.path, Message(settled));
    if (env::IsDeviceFailure(settled)) MarkOffline(directory);
    if (current.contains(stored.partition)) continue;
    report.failures.push_back(unsettled);
    report.failures.back().status = std::move(settled);
  }
  std::erase_if(jobs, [](const LoadJob& job) { return job.stored.kind == Kind::kFuture; });
}

void LogRegistry::RunJob(LoadJob& job, const ConfigOf& config_of, int64_t now_ms) {
  auto topic_id = ReadPartitionMetadata(file_system_, job.stored.path);
  if (!topic_id.ok() && !IndicatesDamage(topic_id.status())) {
    job.status = topic_id.status();
    return;
  }
  if (!topic_id.ok())
    log::Warning("storage", "Cannot read the topic id of a log: {}", Message(topic_id.status()));
  job.topic_id = topic_id.ok() ? *topic_id : TopicId();
  LogOpenOptions options;
  options.file_system = &file_system_;
  options.directory = job.stored.path;
  options.partition = job.stored.partition;
  options.config = config_of(job.stored.partition.topic);
  // As in Kafka, the recovery point checkpoint of a clean shutdown lists exactly the logs that were closed.
  // It lists neither a future log nor a log that the previous process failed to load.
  job.closed = job.directory->clean_shutdown() && !job.was_copied &&
               job.directory->recovery_points().contains(job.stored.partition);
  options.clean_shutdown = job.closed;
  options.has_checkpoints = true;
  options.now_ms = now_ms;
  const auto offset_in = [&](const OffsetCheckpoint& offsets) {
    return OffsetOf(offsets, job.stored.partition).value_or(Offset(0));
  };
  options.recovery_point = offset_in(job.directory->recovery_points());
  options.log_start_offset = offset_in(job.directory->log_start_offsets());
  // Dohle compacts only below the checkpointed recovery point (see ReplicaSet::Clean()), but Apache Kafka may
  // have compacted beyond it.
  options.was_cleaned = job.cleaned_to.value_or(Offset(0)) > options.recovery_point;
  auto opened = Log::Open(options);
  job.status = opened.status();
  if (!opened.ok()) return;
  job.loaded = {job.stored.partition, job.topic_id, job.directory->properties().directory_id,
                *std::move(opened), job.cleaned_to};
}

env::Task<LoadReport> LogRegistry::Load(env::BlockingPool& pool, ConfigOf config_of, IsAssigned belongs,
                                        int64_t now_ms, int parallel) {
  LoadReport report;
  std::vector<LoadJob> jobs = PlanLoad(report);
  auto next = std::make_shared<std::atomic<size_t>>(0);
  std::vector<std::shared_ptr<env::OneShot<bool>>> workers;
  for (int i = 0; i < parallel; ++i) {
    auto done = std::make_shared<env::OneShot<bool>>();
    workers.push_back(done);
    pool.Submit([this, done, next, &jobs, &config_of, now_ms] {
      for (size_t job = (*next)++; job < jobs.size(); job = (*next)++) RunJob(jobs[job], config_of, now_ms);
      done->Set(true);
    });
  }
  for (const auto& worker : workers) co_await worker->WaitForever();
  auto flush = [this, &jobs, now_ms] {
    for (const auto& directory : directories_) {
      const bool recovered = std::any_of(jobs.begin(), jobs.end(), [&](const LoadJob& job) {
        return !job.closed && job.directory == directory.get();
      });
      if (recovered) FlushRecovered(*directory, jobs, now_ms);
    }
    return true;
  };
  co_await env::RunBlocking<bool>(pool, flush);
  DetectLostRecords(jobs);
  for (LoadJob& job : jobs) {
    if (job.status.ok()) {
      RegisterLoadedLog(std::move(job.loaded), belongs, report);
    } else {
      log::Error("storage", "Cannot load the log in {}: {}", job.stored.path, Message(job.status));
      job.directory->KeepCheckpointsOf(job.stored.partition);
      report.failures.push_back({job.stored.partition, job.stored.path, job.status,
                                 job.directory->properties().directory_id, job.topic_id});
      // Corrupt files affect only their own partition, whereas a device failure affects the whole directory.
      if (env::IsDeviceFailure(job.status)) MarkOffline(job.directory->properties().directory_id);
    }
  }
  co_return report;
}

void LogRegistry::DetectLostRecords(const std::vector<LoadJob>& jobs) {
  std::set<TopicPartition> complete;
  for (const LoadJob& job : jobs) {
    const LoadFindings* findings = job.status.ok() ? job.loaded.log->load_findings() : nullptr;
    const bool lost = IndicatesDamage(job.status) || (findings != nullptr && findings->lost_flushed_records);
    if (!lost) complete.insert(job.stored.partition);
  }
  for (const auto& directory : directories_) {
    if (directory->offline() || !directory->clean_shutdown()) continue;
    for (const auto& [partition, recovery_point] : directory->recovery_points()) {
      if (recovery_point == Offset(0) || complete.contains(partition)) continue;
      lost_records_ = true;
      log::Error("storage",
                 "{} in {} no longer contains all records up to offset {}. The broker reports an unclean "
                 "shutdown, so that another replica leads until this one has caught up.",
                 ToString(partition), directory->path(), recovery_point.value());
    }
  }
}

void LogRegistry::RegisterLoadedLog(LoadedLog loaded, const IsAssigned& belongs, LoadReport& report) {
  const auto placed = placement_.find(loaded.partition);
  // A log whose directory has failed during the load is not registered, so it cannot conflict with another
  // log (see MarkOffline()).
  const bool lost = FindDirectory(loaded.directory_id)->offline();
  if (lost || placed == placement_.end()) {
    if (!lost) Place(loaded.partition, loaded.directory_id);
    report.logs.push_back(std::move(loaded));
    return;
  }
  // Two directories contain this partition, which has two possible causes. A failing disk may have carried
  // out a rename that FutureLog::Replace() saw fail, so that the old log stayed in use. Or a disk has
  // returned with the log of a topic that was deleted and recreated while the disk was offline.
  LoadedLog& other = *std::find_if(report.logs.begin(), report.logs.end(), [&](const LoadedLog& known) {
    return known.partition == loaded.partition && known.directory_id == placed->second;
  });
  const auto rank = [&](const LoadedLog& one) {
    return std::tuple(belongs(one.partition, one.topic_id), one.log->latest_epoch(),
                      one.log->log_end_offset());
  };
  if (rank(other) < rank(loaded)) std::swap(other, loaded);
  log::Error("storage", "Partition {} has a second log in {}, which {}. Renaming it as a stray log.",
             ToString(loaded.partition), loaded.log->directory(),
             belongs(loaded.partition, loaded.topic_id) ? "is not ahead of the other log"
                                                        : "belongs to an earlier topic with the same name");
  const StatusOr<std::string> removed = Remove(*loaded.log, PartitionDirectoryKind::kStray);
  if (!removed.ok()) log::Error("storage", "Cannot rename the stray log: {}", Message(removed.status()));
  placement_.erase(other.partition);
  Place(other.partition, other.directory_id);
}

LogDirectory* LogRegistry::EmptiestDirectory(const std::vector<std::string>& avoided) {
  LogDirectory* emptiest = nullptr;
  auto least = std::make_pair(true, std::numeric_limits<size_t>::max());
  for (const auto& directory : directories_) {
    const bool avoid = std::find(avoided.begin(), avoided.end(), directory->path()) != avoided.end();
    const auto cost = std::make_pair(avoid, counts_[directory->properties().directory_id]);
    if (directory->offline() || cost >= least) continue;
    least = cost;
    emptiest = directory.get();
  }
  return emptiest;
}

void LogRegistry::Place(const TopicPartition& partition, const DirectoryId& directory) {
  ForgetUnloaded(partition);
  placement_[partition] = directory;
  ++counts_[directory];
}

StatusOr<LoadedLog> LogRegistry::Begin(const TopicPartition& partition, const TopicId& topic_id,
                                       std::shared_ptr<const LogConfig> config, int64_t now_ms,
                                       std::optional<DirectoryId> wanted,
                                       const std::vector<std::string>& avoided) {
  if (placement_.contains(partition))
    return MakeStatus(StatusCode::kAlreadyExists, "{} already has a log", ToString(partition));
  const LogDirectory* chosen = wanted ? FindDirectory(*wanted) : EmptiestDirectory(avoided);
  if (chosen == nullptr || chosen->offline())
    return MakeStatus(StatusCode::kNotFound, "no log directory is online for {}", ToString(partition));
  LogOpenOptions options;
  options.file_system = &file_system_;
  options.directory = env::JoinPath(
      chosen->path(), PartitionDirectoryNameOf(partition, PartitionDirectoryKind::kCurrent, Uuid()));
  options.partition = partition;
  options.config = std::move(config);
  options.now_ms = now_ms;
  const DirectoryId id = chosen->properties().directory_id;
  Place(partition, id);
  return LoadedLog{partition, topic_id, id, Log::Begin(options, topic_id), std::nullopt};
}

StatusOr<std::unique_ptr<Log>> LogRegistry::CreateFutureLog(const TopicPartition& partition,
                                                            const TopicId& topic_id,
                                                            std::shared_ptr<const LogConfig> config,
                                                            int64_t now_ms, const DirectoryId& directory) {
  const LogDirectory* chosen = FindDirectory(directory);
  if (chosen == nullptr || chosen->offline())
    return MakeStatus(StatusCode::kDataLoss, "the log directory for {} is offline", ToString(partition));
  LogOpenOptions options;
  options.file_system = &file_system_;
  options.directory =
      env::JoinPath(chosen->path(),
                    PartitionDirectoryNameOf(partition, PartitionDirectoryKind::kFuture, random_.NextUuid()));
  options.partition = partition;
  options.config = std::move(config);
  options.now_ms = now_ms;
  return Log::Begin(options, topic_id);
}

StatusOr<std::string> LogRegistry::RemoveFuture(Log& future) {
  std::string path = RenamedPartitionDirectory(future.directory(), future.partition(),
                                               PartitionDirectoryKind::kDelete, random_.NextUuid());
  DOHLE_RETURN_IF_ERROR(future.RenameDurably(path));
  return path;
}

void LogRegistry::RecordMove(const TopicPartition& partition, const DirectoryId& to) {
  const auto placed = placement_.find(partition);
  if (placed == placement_.end()) return;  // The partition was deleted during the move.
  --counts_[placed->second];
  if (FindDirectory(to)->offline()) {
    placement_.erase(placed);
    return;
  }
  placed->second = to;
  ++counts_[to];
}

Status LogRegistry::Restore(Log& replaced) {
  return replaced.RenameDurably(
      env::JoinPath(env::ParentPath(replaced.directory()), ToString(replaced.partition())));
}

StatusOr<std::string> LogRegistry::Remove(Log& log, PartitionDirectoryKind kind) {
  std::string path = RenamedPartitionDirectory(log.directory(), log.partition(), kind, random_.NextUuid());
  DOHLE_RETURN_IF_ERROR(log.RenameDirectory(path));
  const auto placed = placement_.find(log.partition());
  if (placed != placement_.end()) {
    --counts_[placed->second];
    placement_.erase(placed);
  }
  return path;
}

StatusOr<std::string> LogRegistry::RemoveUnloaded(const LoadFailure& failure, PartitionDirectoryKind kind) {
  std::string path = RenamedPartitionDirectory(failure.path, failure.partition, kind, random_.NextUuid());
  DOHLE_RETURN_IF_ERROR(file_system_.Rename(failure.path, path));
  DOHLE_RETURN_IF_ERROR(file_system_.SyncDirectory(env::ParentPath(path)));
  return path;
}

void LogRegistry::ForgetUnloaded(const TopicPartition& partition) {
  for (const auto& directory : directories_) directory->ForgetCheckpointsOf(partition);
}

LogRegistry::DirectoryFailures LogRegistry::WriteCheckpoints(
    const std::vector<PartitionCheckpoint>& partitions, uint64_t turn, std::optional<DirectoryId> only) {
  DirectoryFailures failures;
  for (const auto& directory : directories_) {
    const DirectoryId& id = directory->properties().directory_id;
    if (directory->offline() || (only && *only != id) || turn < checkpoint_turns_[id]) continue;
    Status written = directory->WriteCheckpoints(partitions);
    if (written.ok()) {
      checkpoint_turns_[id] = turn;
      continue;
    }
    log::Error("storage", "Cannot write the checkpoint files in {}: {}", directory->path(), Message(written));
    failures.emplace(id, std::move(written));
  }
  return failures;
}

Status LogRegistry::ShutDown(const std::vector<PartitionCheckpoint>& partitions, BrokerEpoch broker_epoch,
                             const Uuid& unacknowledged_incarnation, const DirectoryFailures& unclosed) {
  Status first_failure;
  for (const auto& directory : directories_) {
    if (directory->offline()) continue;
    directory->InvalidateWrittenCheckpoints();
    const auto failed = unclosed.find(directory->properties().directory_id);
    Status marked = failed == unclosed.end() ? directory->WriteCheckpoints(partitions) : failed->second;
    if (marked.ok()) marked = directory->MarkCleanShutdown(broker_epoch, unacknowledged_incarnation);
    if (marked.ok()) continue;
    log::Error("storage",
               "Cannot mark {} as cleanly shut down, so its logs will be recovered at the next start: {}",
               directory->path(), Message(marked));
    if (first_failure.ok()) first_failure = std::move(marked);
  }
  return first_failure;
}

OffsetCheckpoint LogRegistry::ReadHighWatermarks() const {
  OffsetCheckpoint all;
  for (const auto& directory : directories_) {
    const DirectoryId& id = directory->properties().directory_id;
    const StatusOr<OffsetCheckpoint> own = directory->ReadHighWatermarks();
    if (!own.ok()) {
      log::Warning("storage", "Cannot read the high watermarks of {}: {}. The broker continues without them.",
                   directory->path(), Message(own.status()));
      continue;
    }
    // A disk that was offline may still have an entry for an earlier topic with the same name.
    for (const auto& [partition, offset] : *own) {
      if (DirectoryOf(partition).value_or(id) == id) all.emplace(partition, offset);
    }
  }
  return all;
}

LogDirectory* LogRegistry::FindDirectory(const DirectoryId& id) {
  for (const auto& directory : directories_) {
    if (directory->properties().directory_id == id) return directory.get();
  }
  return nullptr;
}

StatusOr<DirectoryId> LogRegistry::FindOnline(std::string_view path) const {
  const auto same = [path](std::string_view own) {
    while (own.size() > 1 && own.ends_with('/')) own.remove_suffix(1);
    return own == path;
  };
  for (const auto& directory : directories_) {
    if (!directory->offline() && same(directory->path())) return directory->properties().directory_id;
  }
  if (std::any_of(offline_paths_.begin(), offline_paths_.end(), same))
    return MakeStatus(StatusCode::kDataLoss, "the log directory {} is offline", path);
  return MakeStatus(StatusCode::kNotFound, "{} is not a log directory of this broker", path);
}

std::optional<DirectoryId> LogRegistry::DirectoryOf(const TopicPartition& partition) const {
  const auto found = placement_.find(partition);
  return found == placement_.end() ? std::nullopt : std::optional(found->second);
}

bool LogRegistry::MarkOffline(const DirectoryId& id) {
  LogDirectory* directory = FindDirectory(id);
  if (directory == nullptr || directory->offline()) return false;
  directory->MarkOffline();
  offline_paths_.push_back(directory->path());
  // The logs are unregistered, so that their topics can be deleted and recreated in another directory.
  absl::erase_if(placement_, [&id](const auto& placed) { return placed.second == id; });
  counts_.erase(id);
  return true;
}

BrokerEpoch LogRegistry::previous_broker_epoch() const {
  if (lost_records_) return BrokerEpoch(-1);
  BrokerEpoch epoch = directories_.front()->previous_broker_epoch();
  for (const auto& directory : directories_) {
    if (directory->previous_broker_epoch() != epoch) return BrokerEpoch(-1);
  }
  return epoch;
}

Uuid LogRegistry::unacknowledged_incarnation() const {
  const Uuid& incarnation = directories_.front()->unacknowledged_incarnation();
  for (const auto& directory : directories_) {
    if (directory->unacknowledged_incarnation() != incarnation) return Uuid();
  }
  return incarnation;
}

}  // namespace dohle::storage
