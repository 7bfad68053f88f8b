#include "broker/storage/registry/log_registry.h"

#include <algorithm>
#include <atomic>
#include <limits>
#include <tuple>

#include "broker/storage/files/own_files.h"
#include "lib/base/check.h"
#include "lib/base/log.h"
#include "lib/env/one_shot.h"

namespace dohle::storage {

StatusOr<std::unique_ptr<LogRegistry>> LogRegistry::Open(env::FileSystem& file_system, env::Random& random,
                                                         const std::vector<std::string>& paths,
                                                         const std::string& metadata_directory) {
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
      return FailedPreconditionError(
          "{} belongs to node {} of cluster {}, but {} belongs to node {} of cluster {}. Check log.dirs",
          registry->directories_.front()->path(), first.node_id.value(), first.cluster_id, directory->path(),
          own.node_id.value(), own.cluster_id);
  }
  registry->UpdateDirectoryLists(metadata_directory);
  return registry;
}

void LogRegistry::UpdateDirectoryLists(const std::string& metadata_directory) {
  DirectoryList opened;
  for (const auto& directory : directories_) {
    opened.push_back({directory->id(), directory->path()});
    list_paths_.push_back(env::JoinPath(directory->path(), kDirectoryListFile));
  }
  if (!metadata_directory.empty() &&
      std::ranges::count(opened, metadata_directory, &ListedDirectory::path) == 0)
    list_paths_.push_back(env::JoinPath(metadata_directory, kDirectoryListFile));
  std::vector<DirectoryList> stored;
  for (const std::string& path : list_paths_)
    stored.push_back(ParseDirectoryList(file_system_.ReadFileToString(path).value_or("")));
  absent_ = FindAbsentDirectories(stored, opened);
  // A node with a single directory has no other place in which it could remember that one.
  if (list_paths_.size() == 1 && stored.front().empty()) return;
  if (const Status written = WriteDirectoryLists(); !written.ok())
    log::Warning("storage", "Cannot record which log directories are in use: {}", Message(written));
}

Status LogRegistry::WriteDirectoryLists() {
  DirectoryList list;
  for (const auto& directory : directories_) list.push_back({directory->id(), directory->path()});
  list.insert(list.end(), absent_.begin(), absent_.end());
  const std::string text = EncodeDirectoryList(list);
  Status written;
  for (const std::string& path : list_paths_) {
    if (file_system_.ReadFileToString(path).value_or("") != text)
      written.Update(file_system_.WriteFileAtomically(path, text));
  }
  return written;
}

DirectoryList LogRegistry::omitted_directories() const {
  DirectoryList omitted = absent_;
  std::erase_if(omitted, [this](const ListedDirectory& directory) {
    return std::ranges::any_of(offline_paths_,
                               [&](const std::string& path) { return IsSamePath(path, directory.path); });
  });
  return omitted;
}

Status LogRegistry::ForgetOmitted(const DirectoryId& id) {
  std::erase_if(absent_, [&id](const ListedDirectory& directory) { return directory.id == id; });
  return WriteDirectoryLists();
}

std::vector<StoredLog> LogRegistry::FindLogs(LoadReport& report) {
  std::vector<StoredLog> logs;
  for (const auto& directory : directories_) {
    const Status listed = ListStoredLogs(*directory, logs, report.to_be_removed);
    if (listed.ok()) continue;
    report.failures.push_back({{}, directory->path(), listed, directory->id()});
    MarkOffline(directory->id());
  }
  const auto is_future = [](const StoredLog& log) {
    return log.stored.kind == PartitionDirectoryKind::kFuture;
  };
  if (std::ranges::any_of(logs, is_future)) ResolveInterruptedMoves(logs, report);
  std::erase_if(logs, is_future);
  return logs;
}

void LogRegistry::ResolveInterruptedMoves(std::vector<StoredLog>& logs, LoadReport& report) {
  using Kind = PartitionDirectoryKind;
  std::map<TopicPartition, int> current;
  std::map<TopicPartition, int> future;
  for (const StoredLog& found : logs) {
    if (found.stored.kind == Kind::kCurrent) ++current[found.stored.partition];
    if (found.stored.kind == Kind::kFuture) ++future[found.stored.partition];
  }
  for (StoredLog& found : logs) {
    const StoredPartition& stored = found.stored;
    if (stored.kind != Kind::kFuture) continue;
    const DirectoryId& directory = found.directory->id();
    const LoadFailure failure{stored.partition, stored.path, OkStatus(), directory};
    Status resolved;
    if (current.contains(stored.partition)) {
      // The partial copy is removed before the move restarts, because with two copies it would be impossible
      // to know which one is complete.
      StatusOr<std::string> removed = RemoveUnloaded(failure);
      resolved = removed.status();
      if (removed.ok()) {
        report.to_be_removed.push_back(*std::move(removed));
        report.moves.push_back({stored.partition, directory});
      }
    } else if (!offline_paths_.empty() || !absent_.empty() || future[stored.partition] > 1) {
      resolved = FailedPreconditionError(
          "it may be an incomplete copy of a log in a directory that is offline or missing from log.dirs");
    } else {
      // No current log exists. FutureLog::Replace() renames the current log only after the copy is complete,
      // so the copy can be used.
      resolved = PromoteFutureLog(file_system_, found);
    }
    if (resolved.ok()) continue;
    log::Error("storage", "Not using the future log in {}: {}", stored.path, Message(resolved));
    if (env::IsDeviceFailure(resolved)) MarkOffline(directory);
    if (current.contains(stored.partition)) continue;
    report.failures.push_back(failure);
    report.failures.back().status = std::move(resolved);
  }
}

env::Task<LoadReport> LogRegistry::Load(env::BlockingPool& pool, ConfigOf config_of, IsAssigned belongs,
                                        int64_t now_ms, int parallel) {
  DOHLE_CHECK(parallel > 0);
  LoadReport report;
  std::vector<StoredLog> logs = FindLogs(report);
  auto next = std::make_shared<std::atomic<size_t>>(0);
  std::vector<std::shared_ptr<env::OneShot<bool>>> workers;
  for (int i = 0; i < parallel; ++i) {
    auto done = std::make_shared<env::OneShot<bool>>();
    workers.push_back(done);
    pool.Submit([this, done, next, &logs, &config_of, &belongs, now_ms] {
      for (size_t n = (*next)++; n < logs.size(); n = (*next)++)
        OpenStoredLog(file_system_, config_of(logs[n].stored.partition.topic), belongs, now_ms, logs[n]);
      done->Set(true);
    });
  }
  for (const auto& worker : workers) co_await worker->WaitForever();
  auto flush = [this, &logs, now_ms] {
    for (const auto& directory : directories_) FlushRecoveredLogs(*directory, logs, now_ms);
    return true;
  };
  co_await env::RunBlocking<bool>(pool, flush);
  if (DetectLostRecords(directories_, logs, belongs)) {
    for (const auto& directory : directories_) directory->ForgetPreviousProcess();
  }
  for (StoredLog& found : logs) {
    if (found.status.ok()) {
      DOHLE_CHECK(found.log != nullptr);
      RegisterLoadedLog({found.stored.partition, found.topic_id, found.directory->id(), std::move(found.log),
                         found.cleaned_to},
                        belongs, report);
    } else {
      log::Error("storage", "Cannot load the log in {}: {}", found.stored.path, Message(found.status));
      found.directory->KeepCheckpointsOf(found.stored.partition);
      report.failures.push_back(
          {found.stored.partition, found.stored.path, found.status, found.directory->id(), found.topic_id});
      // Corrupt files affect only their own partition, whereas a device failure affects the whole directory.
      if (env::IsDeviceFailure(found.status)) MarkOffline(found.directory->id());
    }
  }
  co_return report;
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
  const auto registered = std::find_if(report.logs.begin(), report.logs.end(), [&](const LoadedLog& known) {
    return known.partition == loaded.partition && known.directory_id == placed->second;
  });
  DOHLE_CHECK(registered != report.logs.end());
  LoadedLog& other = *registered;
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
  Unplace(other.partition);
  Place(other.partition, other.directory_id);
}

LogDirectory* LogRegistry::EmptiestDirectory(const std::vector<std::string>& avoided) {
  LogDirectory* emptiest = nullptr;
  auto least = std::make_pair(true, std::numeric_limits<size_t>::max());
  for (const auto& directory : directories_) {
    const bool avoid = std::find(avoided.begin(), avoided.end(), directory->path()) != avoided.end();
    const auto cost = std::make_pair(avoid, counts_[directory->id()]);
    if (directory->offline() || cost >= least) continue;
    least = cost;
    emptiest = directory.get();
  }
  return emptiest;
}

void LogRegistry::Place(const TopicPartition& partition, const DirectoryId& directory) {
  ForgetUnloaded(partition);
  const bool inserted = placement_.emplace(partition, directory).second;
  DOHLE_CHECK(inserted);
  ++counts_[directory];
}

bool LogRegistry::Unplace(const TopicPartition& partition) {
  const auto placed = placement_.find(partition);
  if (placed == placement_.end()) return false;
  DOHLE_CHECK(counts_[placed->second] > 0);
  --counts_[placed->second];
  placement_.erase(placed);
  return true;
}

StatusOr<LoadedLog> LogRegistry::Begin(const TopicPartition& partition, const TopicId& topic_id,
                                       std::shared_ptr<const LogConfig> config, int64_t now_ms,
                                       std::optional<DirectoryId> wanted,
                                       const std::vector<std::string>& avoided) {
  DOHLE_RETURN_IF_ERROR(CheckLogCanBeServed(*config));
  if (placement_.contains(partition))
    return MakeStatus(StatusCode::kAlreadyExists, "{} already has a log", ToString(partition));
  const LogDirectory* chosen = wanted ? FindDirectory(*wanted) : EmptiestDirectory(avoided);
  if (chosen == nullptr || chosen->offline())
    return MakeStatus(StatusCode::kNotFound, "no log directory is online for {}", ToString(partition));
  LogOpenOptions options{&file_system_, env::JoinPath(chosen->path(), ToString(partition)), partition,
                         std::move(config)};
  options.now_ms = now_ms;
  Place(partition, chosen->id());
  return LoadedLog{partition, topic_id, chosen->id(), Log::Begin(options, topic_id), std::nullopt};
}

StatusOr<std::unique_ptr<Log>> LogRegistry::CreateFutureLog(const TopicPartition& partition,
                                                            const TopicId& topic_id,
                                                            std::shared_ptr<const LogConfig> config,
                                                            int64_t now_ms, const DirectoryId& directory) {
  const LogDirectory* chosen = FindDirectory(directory);
  if (chosen == nullptr || chosen->offline())
    return DataLossError("the log directory for {} is offline", ToString(partition));
  const std::string name =
      PartitionDirectoryNameOf(partition, PartitionDirectoryKind::kFuture, random_.NextUuid());
  LogOpenOptions options{&file_system_, env::JoinPath(chosen->path(), name), partition, std::move(config)};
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
  DOHLE_CHECK(FindDirectory(to) != nullptr);
  // The partition may have been deleted during the move.
  if (!Unplace(partition) || FindDirectory(to)->offline()) return;
  placement_[partition] = to;
  ++counts_[to];
}

Status LogRegistry::Restore(Log& replaced) {
  return replaced.RenameDurably(
      env::JoinPath(env::ParentPath(replaced.directory()), ToString(replaced.partition())));
}

StatusOr<std::string> LogRegistry::Remove(Log& log, PartitionDirectoryKind kind) {
  std::string path = RenamedPartitionDirectory(log.directory(), log.partition(), kind, random_.NextUuid());
  DOHLE_RETURN_IF_ERROR(log.RenameDirectory(path));
  Unplace(log.partition());
  return path;
}

StatusOr<std::string> LogRegistry::RemoveUnloaded(const LoadFailure& failure, PartitionDirectoryKind kind) {
  std::string path = RenamedPartitionDirectory(failure.path, failure.partition, kind, random_.NextUuid());
  DOHLE_RETURN_IF_ERROR(file_system_.Rename(failure.path, path));
  DOHLE_RETURN_IF_ERROR(file_system_.SyncDirectory(env::ParentPath(path)));
  return path;
}

Status LogRegistry::RemovePath(const std::string& path) { return RemoveOwnFiles(file_system_, path); }

void LogRegistry::ForgetUnloaded(const TopicPartition& partition) {
  for (const auto& directory : directories_) directory->ForgetCheckpointsOf(partition);
}

LogRegistry::DirectoryFailures LogRegistry::WriteCheckpoints(
    const std::vector<PartitionCheckpoint>& partitions, uint64_t turn, std::optional<DirectoryId> only) {
  DirectoryFailures failures;
  for (const auto& directory : directories_) {
    const DirectoryId& id = directory->id();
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
    const auto failed = unclosed.find(directory->id());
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
    const DirectoryId& id = directory->id();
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
    if (directory->id() == id) return directory.get();
  }
  return nullptr;
}

StatusOr<DirectoryId> LogRegistry::FindOnline(std::string_view path) const {
  const auto same = [path](std::string_view own) {
    while (own.size() > 1 && own.ends_with('/')) own.remove_suffix(1);
    return own == path;
  };
  for (const auto& directory : directories_) {
    if (!directory->offline() && same(directory->path())) return directory->id();
  }
  if (std::any_of(offline_paths_.begin(), offline_paths_.end(), same))
    return DataLossError("the log directory {} is offline", path);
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
  const size_t placed_before = placement_.size();
  absl::erase_if(placement_, [&id](const auto& placed) { return placed.second == id; });
  DOHLE_CHECK(placed_before - placement_.size() == counts_[id]);
  counts_.erase(id);
  return true;
}

BrokerEpoch LogRegistry::previous_broker_epoch() const {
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
