#include "broker/replica/replica_set.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <utility>

#include "absl/strings/str_join.h"
#include "broker/replica/closing_logs.h"
#include "broker/storage/disk_diagnosis.h"
#include "lib/base/log.h"
#include "lib/env/limited_log.h"
#include "lib/env/time_slice.h"

namespace dohle::replica {
namespace {

// The summary has sizes only if the disk is full or write-protected. The operator takes an offline directory
// without sizes for a failed disk, and replaces it.
DirectorySummary DescribeOfflineDirectory(env::FileSystem& file_system, const storage::LogRegistry& logs,
                                          const std::string& path) {
  // A file system that turns read-only while it is in use does so after an I/O error.
  const bool was_opened = std::ranges::any_of(
      logs.directories(), [&](const auto& directory) { return directory->path() == path; });
  const bool disk_works =
      storage::IsDiskFull(file_system, path) || (!was_opened && storage::IsWriteProtected(file_system, path));
  if (!disk_works) return {path, true, -1, -1, {}, {}};
  const env::SpaceInfo space = file_system.Space(path).value_or(env::SpaceInfo());
  return {path, true, static_cast<int64_t>(space.total_bytes), static_cast<int64_t>(space.free_bytes),
          {},   {}};
}

}  // namespace

using metadata::MetadataImage;
using metadata::MetadataUpdate;

ReplicaSet::ReplicaSet(ReplicaSetOptions options, env::Env& env, storage::LogRegistry& logs,
                       PartitionRegistry& partitions, LogConfigOf log_config_of)
    : options_(options),
      env_(env),
      logs_(logs),
      partitions_(partitions),
      log_config_of_(std::move(log_config_of)),
      leader_quota_(ReplicationQuota::Side::kLeader, options_.node_id),
      follower_quota_(ReplicationQuota::Side::kFollower, options_.node_id),
      moves_quota_(ReplicationQuota::Side::kDirectories, options_.node_id),
      own_registration_(options_.node_id, options_.incarnation_id),
      cleaner_ran_ms_(MonotonicMs()) {}

std::shared_ptr<const storage::LogConfig> ReplicaSet::ConfigOf(const MetadataImage& image,
                                                               std::string_view topic) const {
  return image.configs.Topic(topic).empty() ? default_config_ : log_config_of_(image, topic);
}

std::optional<TopicId> ReplicaSet::TopicIdOf(const MetadataImage& image, const TopicPartition& partition,
                                             const TopicId& stored) const {
  const metadata::TopicImage* topic = image.topics.Find(partition.topic);
  if (topic == nullptr || (!stored.is_zero() && stored != topic->id)) return std::nullopt;
  const metadata::PartitionRegistration* registration = topic->Partition(partition.partition);
  if (registration == nullptr || !registration->HasReplica(options_.node_id)) return std::nullopt;
  return topic->id;
}

bool ReplicaSet::SetAsideIfStray(const MetadataImage& image, const storage::LoadFailure& failure) {
  const storage::LogDirectory* directory = logs_.FindDirectory(failure.directory_id);
  if (failure.partition.topic.empty() || directory == nullptr) return false;
  if (TopicIdOf(image, failure.partition, failure.topic_id)) return false;
  if (directory->offline()) return true;  // The next start with that directory sets the log aside.
  const auto path = logs_.RemoveUnloaded(failure, storage::PartitionDirectoryKind::kStray);
  if (!path.ok()) return false;
  logs_.ForgetUnloaded(failure.partition);
  log::Warning("replica", "The log in {} belongs to no topic of this cluster. Renaming it as a stray log.",
               failure.path);
  return true;
}

env::Task<std::vector<storage::InterruptedMove>> ReplicaSet::LoadStored(const MetadataUpdate& update) {
  env::LaneGuard in_lane = co_await registry_lane_.Enter();
  storage::LogRegistry::ConfigOf config_of = [this, image = update.after](const std::string& topic) {
    return ConfigOf(*image, topic);
  };
  storage::LogRegistry::IsAssigned belongs = [this, image = update.after](const TopicPartition& partition,
                                                                          const TopicId& stored) {
    return TopicIdOf(*image, partition, stored).has_value();
  };
  const int64_t now_ms = env_.clock.WallTimeMs();
  storage::LoadReport report = co_await logs_.Load(env_.blocking_pool, std::move(config_of),
                                                   std::move(belongs), now_ms, options_.recovery_threads);
  PublishOffline();
  for (std::string& path : report.to_be_removed) removals_.Add(std::move(path), now_ms);
  for (const storage::LoadFailure& failure : report.failures) {
    if (SetAsideIfStray(*update.after, failure)) continue;
    unloadable_[failure.partition] = failure;
    log::Error("replica",
               "Cannot load the log in {}, so the partition stays offline{}: {}. Repair or remove the log, "
               "then restart the broker.",
               failure.path, failure.corrupt() ? " unless another broker has a complete copy" : "",
               Message(failure.status));
  }
  const storage::OffsetCheckpoint high_watermarks = logs_.ReadHighWatermarks();
  std::vector<std::shared_ptr<Partition>> found;
  for (storage::LoadedLog& loaded : report.logs) {
    const std::optional<TopicId> topic_id = TopicIdOf(*update.after, loaded.partition, loaded.topic_id);
    if (const auto* directory = logs_.FindDirectory(loaded.directory_id); directory->offline()) {
      if (topic_id)
        unloadable_[loaded.partition] = {loaded.partition, "", OkStatus(), loaded.directory_id, *topic_id};
      continue;
    }
    if (!topic_id) {
      log::Warning("replica",
                   "The log in {} belongs to no topic of this cluster. Renaming it as a stray log.",
                   loaded.log->directory());
      auto removed = logs_.Remove(*loaded.log, storage::PartitionDirectoryKind::kStray);
      if (!removed.ok()) log::Error("replica", "Cannot rename the stray log: {}", Message(removed.status()));
      continue;
    }
    loaded.topic_id = *topic_id;
    const Offset high_watermark = storage::OffsetOf(high_watermarks, loaded.partition).value_or(Offset(0));
    found.push_back(std::make_shared<Partition>(options_.node_id, std::move(loaded), high_watermark,
                                                env_.blocking_pool, options_.flush_times, this,
                                                options_.replication));
  }
  std::sort(found.begin(), found.end(), [](const auto& a, const auto& b) { return a->name() < b->name(); });
  partitions_.Add(std::move(found));
  co_return std::move(report.moves);
}

// Creates the missing logs in memory only, so that a topic with thousands of partitions is available
// immediately. Each log gets its files with its first record or from CreateFiles().
env::Task<void> ReplicaSet::CreateMissingLogs(const MetadataUpdate& update,
                                              const std::vector<Touched>& touched) {
  const auto missing = [&](const Touched& each) {
    return partitions_.Find(each.topic->id, each.partition) == nullptr;
  };
  // Most updates create nothing. They avoid the lane, which a checkpoint write may hold for a long time.
  if (update.changes.deleted_topics.empty() && std::none_of(touched.begin(), touched.end(), missing))
    co_return;
  std::vector<std::shared_ptr<Partition>> begun;
  env::LaneGuard in_lane = co_await registry_lane_.Enter();
  const int64_t now_ms = env_.clock.WallTimeMs();
  const std::vector<std::string> cordoned =
      options_.cordoned ? options_.cordoned() : std::vector<std::string>();
  for (const auto& [id, name] : update.changes.deleted_topics) {
    std::erase_if(preferred_directories_, [&](const auto& one) { return one.first.topic_id == id; });
  }
  const metadata::TopicImage* topic = nullptr;
  std::shared_ptr<const storage::LogConfig> config;
  for (const Touched& each : touched) {
    if (!missing(each) || !MayCreate(update, each)) continue;
    if (std::exchange(topic, each.topic) != each.topic) config = ConfigOf(*update.after, topic->name);
    const DirectoryId directory = each.registration->DirectoryOf(options_.node_id);
    std::optional<DirectoryId> where;
    if (logs_.FindDirectory(directory) != nullptr) {
      where = directory;
    } else if (directory != kUnassignedDirectory && directory != kLostDirectory &&
               directory != kMigratingDirectory) {
      log::LimitedWarning(
          "replica",
          "Creating an empty replica of {}-{}, because its log directory (id {}) is not in log.dirs. If that "
          "is a mistake, stop the broker and restore log.dirs before clients write to the partition.",
          topic->name, each.partition.value(), ToString(directory));
    }
    const TopicIdPartition key{each.topic->id, each.partition};
    const auto preferred = preferred_directories_.extract(key);
    if (!preferred.empty() && !logs_.FindDirectory(preferred.mapped())->offline()) where = preferred.mapped();
    const TopicPartition name{topic->name, each.partition};
    auto log = logs_.Begin(name, topic->id, config, now_ms, where, cordoned);
    if (!log.ok()) {
      log::Error("replica", "Cannot create the replica of {} on this broker: {}", ToString(name),
                 Message(log.status()));
      continue;
    }
    begun.push_back(std::make_shared<Partition>(options_.node_id, std::move(*log), Offset(0),
                                                env_.blocking_pool, options_.flush_times, this,
                                                options_.replication));
  }
  new_partitions_.insert(new_partitions_.end(), begun.begin(), begun.end());
  partitions_.Add(std::move(begun));
}

env::Task<void> ReplicaSet::CreateFiles() {
  std::vector<std::shared_ptr<Partition>> due = std::exchange(without_files_, {});
  {
    env::LaneGuard in_lane = co_await registry_lane_.Enter();
    without_files_ = std::exchange(new_partitions_, {});
  }
  for (auto& partition : due) {
    const Status created = co_await partition->CreateFiles();
    if (absl::IsResourceExhausted(created)) without_files_.push_back(std::move(partition));
  }
}

env::Task<std::vector<storage::PartitionCheckpoint>> ReplicaSet::CollectCheckpoints(
    std::optional<DirectoryId> only) {
  std::vector<storage::PartitionCheckpoint> checkpoints;
  const auto asked = [&only](const Partition& partition) {
    return !only || *only == partition.directory_id() || partition.moving();
  };
  for (const auto& partition : partitions_.Filter(asked)) {
    std::vector<storage::PartitionCheckpoint> own = co_await partition->Checkpoints();
    std::move(own.begin(), own.end(), std::back_inserter(checkpoints));
  }
  co_return checkpoints;
}

env::Task<Status> ReplicaSet::WriteCheckpoints(std::optional<DirectoryId> only) {
  using Failures = storage::LogRegistry::DirectoryFailures;
  const uint64_t turn = ++checkpoint_turns_;
  const std::vector<storage::PartitionCheckpoint> checkpoints = co_await CollectCheckpoints(only);
  env::LaneGuard in_lane = co_await registry_lane_.Enter();
  auto write = [&] { return logs_.WriteCheckpoints(checkpoints, turn, only); };
  const Failures failures = co_await env::RunBlocking<Failures>(env_.blocking_pool, write);
  for (const auto& [directory, failure] : failures) {
    if (env::IsDeviceFailure(failure)) env::Spawn(*env_.executors.front(), TakeOffline(directory, failure));
  }
  co_return failures.empty() ? OkStatus() : failures.begin()->second;
}

env::Task<void> ReplicaSet::ApplyRetention() {
  for (const auto& partition : partitions_.All()) {
    const int64_t now_ms = env_.clock.WallTimeMs();
    auto deleted = co_await partition->Maintain(now_ms);
    if (!deleted.ok()) {
      if (absl::IsFailedPrecondition(deleted.status())) continue;  // The partition was deleted.
      log::Error("replica", "Cannot apply retention to {}: {}", ToString(partition->name()),
                 Message(deleted.status()));
      continue;
    }
    if (deleted->empty()) continue;
    const int64_t due_ms = now_ms + partition->config()->file_delete_delay_ms;
    env::LaneGuard in_lane = co_await registry_lane_.Enter();
    for (std::string& path : *deleted) removals_.Add(std::move(path), due_ms);
  }
}

env::Task<std::shared_ptr<Partition>> ReplicaSet::FindDirtiest() {
  std::shared_ptr<Partition> dirtiest;
  double ratio = -1;
  double dirtiest_ratio = 0;
  for (const auto& partition : partitions_.All()) {
    const auto config = partition->config();
    if (!config->cleanup_compact || uncleanable_.contains(partition)) continue;
    auto judged = co_await partition->ComputeCleanliness(env_.clock.WallTimeMs());
    if (!judged.ok()) continue;
    dirtiest_ratio = std::max(dirtiest_ratio, judged->ratio());
    if (!judged->due(config->min_cleanable_dirty_ratio) || judged->ratio() <= ratio) continue;
    if (skipped_logs_.contains(partition->name()) || unwritable_.contains(partition->directory_id()))
      continue;
    ratio = judged->ratio();
    dirtiest = partition;
  }
  max_dirty_ratio_ = dirtiest_ratio;
  cleaner_ran_ms_ = MonotonicMs();
  co_return dirtiest;
}

// The log is flushed and its recovery point is checkpointed first. Compaction creates gaps, and recovery
// treats a gap above the checkpointed recovery point as a lost tail.
env::Task<StatusOr<storage::CleaningResult>> ReplicaSet::Clean(Partition& partition) {
  DOHLE_CO_RETURN_IF_ERROR(co_await partition.Flush(env_.clock.WallTimeMs()));
  // The recovery point is read before the write, because a concurrent flush can raise it at any time.
  const std::vector<storage::PartitionCheckpoint> checkpoints = co_await partition.Checkpoints();
  const Offset checkpointed = checkpoints.empty() ? Offset(0) : checkpoints.front().recovery_point;
  Status written = co_await WriteCheckpoints(partition.directory_id());
  if (!written.ok()) {
    unwritable_.insert(partition.directory_id());
    co_return written;
  }
  const storage::CleaningLimits limits{options_.cleaner_memory_bytes()};
  const storage::HashKey hash_key{env_.random.Next(), env_.random.Next()};
  co_return co_await partition.Clean(checkpointed, limits, hash_key, env_.clock.WallTimeMs(),
                                     cleaning_stopped_, cleaner_throttle_);
}

env::Task<void> ReplicaSet::CleanLogs() {
  skipped_logs_.clear();
  unwritable_.clear();
  std::erase_if(uncleanable_, [](const auto& entry) {
    const std::shared_ptr<Partition> partition = entry.first.lock();
    return partition == nullptr || partition->repair_count() != entry.second;
  });
  while (!cleaning_stopped_) {
    std::shared_ptr<Partition> partition = co_await FindDirtiest();
    if (partition == nullptr) co_return;
    const uint32_t repair_count = partition->repair_count();
    auto cleaned = co_await Clean(*partition);
    if (!cleaned.ok()) {
      if (absl::IsCancelled(cleaned.status())) co_return;
      skipped_logs_.insert(partition->name());
      // The partition was deleted, or it is being moved or repaired.
      if (absl::IsFailedPrecondition(cleaned.status())) continue;
      // Other failures, such as a concurrent truncation or a full disk, are retried by the next call.
      if (absl::IsDataLoss(cleaned.status())) uncleanable_.emplace(partition, repair_count);
      log::Warning("replica", "Cannot compact {}{}: {}", ToString(partition->name()),
                   absl::IsDataLoss(cleaned.status()) ? " until it is repaired or the broker restarts" : "",
                   Message(cleaned.status()));
      continue;
    }
    log::Info("replica", "Compacted {} from {} segments with {} bytes to {} segments with {} bytes.",
              ToString(partition->name()), cleaned->segments_before, cleaned->bytes_before,
              cleaned->segments_after, cleaned->bytes_after);
    Status written = co_await WriteCheckpoints(partition->directory_id());
    if (!written.ok()) log::Error("replica", "Cannot write cleaner-offset-checkpoint: {}", Message(written));
  }
}

env::Task<void> ReplicaSet::CheckFollowers() {
  const auto followed = [](const Partition& partition) { return partition.has_followers(); };
  for (const auto& partition : partitions_.Filter(followed)) co_await partition->CheckFollowers();
}

env::Task<void> ReplicaSet::CloseIdleFiles() {
  for (const auto& partition : partitions_.All()) co_await partition->CloseIdleFiles(env_.clock.WallTimeMs());
}

env::Task<void> ReplicaSet::ExpireProducers() {
  for (const auto& partition : partitions_.All())
    co_await partition->ExpireProducers(env_.clock.WallTimeMs());
}

env::Task<void> ReplicaSet::RemoveDueFiles() {
  std::vector<std::string> due;
  {
    env::LaneGuard in_lane = co_await registry_lane_.Enter();
    due = removals_.TakeDue(env_.clock.WallTimeMs());
  }
  if (due.empty()) co_return;
  auto remove = [&] {
    for (const std::string& path : due) {
      Status removed = logs_.RemovePath(path);
      if (!removed.ok()) log::Error("replica", "Cannot remove {}: {}", path, Message(removed));
    }
    return true;
  };
  co_await env::RunBlocking<bool>(env_.blocking_pool, remove);
}

env::Task<std::vector<DirectorySummary>> ReplicaSet::DescribeDirectories() {
  std::map<DirectoryId, DirectorySummary> by_directory;
  env::TimeSlice slice(env::TimeSlice::kCheapIterations);
  for (const auto& partition : partitions_.All()) {
    if (slice.IsOver()) co_await slice.Pause();
    PartitionSummary own = co_await partition->Summarize();
    if (own.future) by_directory[own.future->directory_id].futures.emplace_back(own.partition, *own.future);
    by_directory[own.directory_id].partitions.push_back(std::move(own));
  }
  std::vector<DirectorySummary> summaries;
  env::LaneGuard in_lane = co_await registry_lane_.Enter();
  auto look = [&] {
    for (const auto& directory : logs_.directories()) {
      if (directory->offline()) continue;  // The next loop lists it.
      DirectorySummary summary = std::move(by_directory[directory->properties().directory_id]);
      summary.path = directory->path();
      if (auto space = directory->Space(); space.ok()) {
        summary.total_bytes = static_cast<int64_t>(space->total_bytes);
        summary.usable_bytes = static_cast<int64_t>(space->free_bytes);
      }
      summaries.push_back(std::move(summary));
    }
    for (const std::string& path : logs_.offline_paths()) {
      // A path must not be listed twice. A directory that failed while it was in use appears in both lists.
      const bool told = std::any_of(summaries.begin(), summaries.end(),
                                    [&](const DirectorySummary& summary) { return summary.path == path; });
      if (!told) summaries.push_back(DescribeOfflineDirectory(env_.file_system, logs_, path));
    }
    return true;
  };
  co_await env::RunBlocking<bool>(env_.blocking_pool, look);
  co_return summaries;
}

env::Task<LogsHealth> ReplicaSet::CheckHealth() {
  LogsHealth health;
  health.storage_errors = storage_errors_.load(std::memory_order_relaxed);
  health.max_dirty_ratio = max_dirty_ratio_;
  health.ms_since_cleaner_ran = MonotonicMs() - cleaner_ran_ms_;
  if (fetchers_ != nullptr) health.fetchers = co_await fetchers_->Health();
  env::LaneGuard in_lane = co_await registry_lane_.Enter();
  health.offline_directories = logs_.offline_paths();
  health.directories = health.offline_directories;
  for (const auto& directory : logs_.directories()) {
    if (!directory->offline()) health.directories.push_back(directory->path());
  }
  co_return health;
}

int64_t ReplicaSet::MonotonicMs() const { return env_.clock.Now().nanoseconds() / 1'000'000; }

env::Task<Status> ReplicaSet::ShutDown(BrokerEpoch broker_epoch, Uuid unacknowledged_incarnation) {
  std::vector<storage::PartitionCheckpoint> checkpoints;
  std::vector<ClosingLog> logs;
  for (const auto& partition : partitions_.All()) {
    std::vector<storage::PartitionCheckpoint> own = co_await partition->Checkpoints();
    auto log = co_await partition->Release();
    if (log == nullptr || own.empty()) continue;
    own.front().recovery_point = log->log_end_offset();
    checkpoints.push_back(std::move(own.front()));
    logs.push_back({std::move(log), nullptr});
  }
  env::LaneGuard in_lane = co_await registry_lane_.Enter();
  for (size_t i = 0; i < logs.size(); ++i)
    logs[i].directory = logs_.FindDirectory(checkpoints[i].directory_id);
  (void)co_await CloseLogs(env_.blocking_pool, logs, options_.recovery_threads);
  storage::LogRegistry::DirectoryFailures unclosed;
  for (size_t i = 0; i < logs.size(); ++i) {
    if (!logs[i].closed.ok()) unclosed.emplace(checkpoints[i].directory_id, logs[i].closed);
  }
  auto mark = [&] { return logs_.ShutDown(checkpoints, broker_epoch, unacknowledged_incarnation, unclosed); };
  co_return co_await env::RunBlocking<Status>(env_.blocking_pool, mark);
}

}  // namespace dohle::replica
