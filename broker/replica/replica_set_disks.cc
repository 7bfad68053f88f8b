// Implements the methods of ReplicaSet for background flushes, failed log directories and corrupt logs.
#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

#include "broker/replica/replica_set.h"
#include "broker/storage/flush_schedule.h"
#include "lib/base/log.h"

namespace dohle::replica {
namespace {

constexpr int64_t kCheckpointWhileFlushingMs = 5000;
constexpr size_t kFewFlushes = 16;
constexpr int kMaxFlushChecks = 10;

}  // namespace

env::Task<void> ReplicaSet::FlushTails() {
  for (int look = 0; look < kMaxFlushChecks; ++look) {
    const bool more = co_await FlushDueLogs();
    if (!more) co_return;
  }
}

env::Task<bool> ReplicaSet::FlushDueLogs() {
  const std::vector<std::shared_ptr<Partition>> all =
      partitions_.Filter([](const Partition& partition) { return partition.unflushed_bytes() > 0; });
  std::vector<storage::UnflushedLog> unflushed;
  const int64_t now_ms = env_.clock.WallTimeMs();
  for (size_t i = 0; i < all.size(); ++i) {
    if (all[i]->unflushed_bytes() > 0)
      unflushed.push_back(
          {i, all[i]->unflushed_bytes(), now_ms - all[i]->unflushed_since_ms(), all[i]->config()->flush_ms});
  }
  std::map<DirectoryId, std::vector<std::shared_ptr<Partition>>> due;
  for (const size_t i : storage::PlanBackgroundFlush(unflushed, storage::FlushLimits())) {
    due[all[i]->directory_id()].push_back(all[i]);
  }
  bool many = false;
  for (const auto& [directory, partitions] : due) {
    // Each fsync commits the file system's journal, so thousands of them could not keep up with the
    // producers.
    bool together = false;
    if (partitions.size() >= kFewFlushes) together = co_await FlushTogether(directory, partitions);
    if (!together) co_await FlushOneByOne(partitions);
    many = many || together;
  }
  if (due.empty()) co_return false;
  // A flush shortens recovery only after the new recovery point is in the checkpoint.
  Status written = co_await WriteCheckpoints();
  if (!written.ok()) log::Error("replica", "Cannot write the checkpoint files: {}", Message(written));
  co_return many&& written.ok();
}

env::Task<bool> ReplicaSet::FlushTogether(DirectoryId id,
                                          const std::vector<std::shared_ptr<Partition>>& partitions) {
  std::shared_ptr<env::FileSystemSyncer> whole;
  {
    env::LaneGuard in_lane = co_await registry_lane_.Enter();
    const storage::LogDirectory* directory = logs_.FindDirectory(id);
    if (directory != nullptr && !directory->offline()) whole = directory->whole_file_system();
  }
  if (whole == nullptr) co_return false;
  std::vector<std::pair<std::shared_ptr<Partition>, storage::FlushPlan>> begun;
  for (const auto& partition : partitions) {
    auto plan = co_await partition->BeginFlush(id);
    if (plan) begun.emplace_back(partition, *std::move(plan));
  }
  auto sync = [this, &whole] {
    return options_.flush_times.Measure(
        [&whole] { return storage::FlushPlan::ClassifySyncResult(whole->Sync()); });
  };
  const Status synced = co_await env::RunBlocking<Status>(env_.blocking_pool, sync);
  const int64_t now_ms = env_.clock.WallTimeMs();
  for (auto& [partition, plan] : begun) co_await partition->EndFlush(std::move(plan), synced, now_ms);
  co_return true;
}

env::Task<void> ReplicaSet::FlushOneByOne(const std::vector<std::shared_ptr<Partition>>& partitions) {
  int64_t written_ms = env_.clock.WallTimeMs();
  for (const auto& partition : partitions) {
    Status flushed = co_await partition->Flush(env_.clock.WallTimeMs());
    if (!flushed.ok() && !absl::IsFailedPrecondition(flushed) && !env::IsDeviceFailure(flushed)) {
      log::Error("replica", "Cannot flush {}: {}", ToString(partition->name()), Message(flushed));
    }
    // On a slow disk, the loop can take long, so the completed flushes are checkpointed in between.
    if (env_.clock.WallTimeMs() - written_ms <= kCheckpointWhileFlushingMs) continue;
    Status early = co_await WriteCheckpoints();
    if (!early.ok()) log::Error("replica", "Cannot write the checkpoint files: {}", Message(early));
    written_ms = env_.clock.WallTimeMs();
  }
}

// ---- Failed directories

void ReplicaSet::PublishOffline() {
  auto offline = std::make_shared<OfflineDirectories>();
  offline->paths = logs_.offline_paths();
  for (const auto& directory : logs_.directories()) {
    if (directory->offline()) offline->ids.push_back(directory->properties().directory_id);
  }
  offline_.store(std::move(offline));
}

void ReplicaSet::DirectoryFailed(const DirectoryId& directory, const TopicPartition& partition,
                                 const Status& failure) {
  ++storage_errors_;
  Status cause = MakeStatus(StatusCode::kDataLoss, "{}: {}", ToString(partition), Message(failure));
  env::Spawn(*env_.executors.front(), TakeOffline(directory, std::move(cause)));
}

env::Task<void> ReplicaSet::TakeOffline(DirectoryId id, Status cause) {
  std::string path;
  {
    env::LaneGuard in_lane = co_await registry_lane_.Enter();
    if (!logs_.MarkOffline(id)) co_return;
    path = logs_.FindDirectory(id)->path();
    PublishOffline();
  }
  log::Error("replica",
             "The log directory {} has failed, so it is offline with all of its partitions: {}. Other log "
             "directories are not affected. Repair or replace the disk, then restart the broker.",
             path, Message(cause));
  const Status offline =
      env::MarkDeviceFailure(MakeStatus(StatusCode::kDataLoss, "the log directory {} is offline", path));
  std::vector<std::unique_ptr<storage::Log>> logs;
  for (const auto& partition : partitions_.All()) {
    if (partition->directory_id() != id) continue;
    std::unique_ptr<storage::Log> log = co_await partition->GoOffline(id, offline);
    logs.push_back(std::move(log));
  }
  // The moves are cancelled last, because EndMove() waits for a copy step, which may hang on the failed disk.
  for (const auto& partition : partitions_.Filter([](const Partition& one) { return one.moving(); })) {
    // If the source has failed, the partial copy is left on the destination disk.
    const bool is_in_directory = partition->directory_id() == id;
    const std::optional<DirectoryId> to = is_in_directory ? std::nullopt : std::optional(id);
    const std::unique_ptr<storage::FutureLog> future = co_await partition->EndMove(to);
  }
  auto close = [&logs] {
    logs.clear();
    return true;
  };
  co_await env::RunBlocking<bool>(env_.blocking_pool, close);
}

// ---- Corrupt logs

// A replica that is neither in the ISR nor an eligible leader replica (KIP-966) cannot be elected and is not
// counted until it has caught up, so discarding its log is safe. The decision waits for this process's
// registration, because older metadata may not show yet that the replica was in sync.
env::Task<void> ReplicaSet::DiscardCorruptLogs(const std::vector<Touched>& touched) {
  if (unloadable_.empty() || !own_registration_.begun()) co_return;
  std::vector<storage::LoadFailure> given_up;
  for (const Touched& each : touched) {
    const metadata::PartitionRegistration& partition = *each.registration;
    const auto found = unloadable_.find({each.topic->name, each.partition});
    if (found == unloadable_.end() || !found->second.corrupt() || partition.leader == kNoNode) continue;
    const auto& eligible = partition.elr;
    const bool counted = partition.leader == options_.node_id || partition.InIsr(options_.node_id) ||
                         std::find(eligible.begin(), eligible.end(), options_.node_id) != eligible.end();
    if (counted) continue;
    log::Warning("replica",
                 "The log in {} is corrupt and will be removed. Its leader, broker {}, has a complete copy.",
                 found->second.path, partition.leader.value());
    given_up.push_back(found->second);
  }
  co_await RemoveUnloadable(std::move(given_up));
}

env::Task<void> ReplicaSet::RemoveUnloadable(std::vector<storage::LoadFailure> failures) {
  // A log on an offline disk cannot be removed. LogRegistry::Load() handles it when the disk has returned.
  const std::shared_ptr<const OfflineDirectories> offline = offline_.load();
  std::erase_if(failures, [&](const storage::LoadFailure& failure) {
    const bool out_of_reach =
        std::find(offline->ids.begin(), offline->ids.end(), failure.directory_id) != offline->ids.end();
    if (out_of_reach) unloadable_.erase(failure.partition);
    return out_of_reach;
  });
  if (failures.empty()) co_return;
  {
    env::LaneGuard in_lane = co_await registry_lane_.Enter();
    for (const storage::LoadFailure& failure : failures) logs_.ForgetUnloaded(failure.partition);
  }
  // The checkpoints are rewritten first, because their old entries would otherwise apply to the new logs.
  std::map<DirectoryId, Status> forgotten;
  for (const storage::LoadFailure& failure : failures) {
    if (forgotten.contains(failure.directory_id)) continue;
    Status written = co_await WriteCheckpoints(failure.directory_id);
    forgotten.emplace(failure.directory_id, std::move(written));
  }
  env::LaneGuard in_lane = co_await registry_lane_.Enter();
  const int64_t due_ms = env_.clock.WallTimeMs() + default_config_->file_delete_delay_ms;
  auto remove = [&] {
    for (const storage::LoadFailure& failure : failures) {
      Status removed = forgotten.at(failure.directory_id);
      if (removed.ok()) {
        StatusOr<std::string> path = logs_.RemoveUnloaded(failure);
        removed = path.status();
        if (path.ok()) removals_.Add(*std::move(path), due_ms);
      }
      if (removed.ok()) {
        unloadable_.erase(failure.partition);
      } else {
        log::Error("replica", "Cannot remove {}, so its partition stays offline: {}", failure.path,
                   Message(removed));
      }
    }
    return true;
  };
  co_await env::RunBlocking<bool>(env_.blocking_pool, remove);
}

void ReplicaSet::RequestFailed(const TopicPartition& partition, std::string_view what,
                               const Status& failure) {
  ++storage_errors_;
  LogRateLimiter& limit = absl::IsResourceExhausted(failure)  ? no_room_
                          : absl::IsPermissionDenied(failure) ? read_only_
                                                              : corrupt_;
  const std::optional<uint64_t> suppressed = limit.Admit(MonotonicMs());
  if (!suppressed) return;
  const std::string more =
      *suppressed == 0 ? "" : fmt::format(" ({} similar messages were suppressed)", *suppressed);
  log::Error("replica", "The {1} failed for partition {0}: {2}{3}", ToString(partition), what,
             Message(failure), more);
}

std::vector<DirectoryAssignment> ReplicaSet::UnknownDirectories(const metadata::MetadataImage& image,
                                                                size_t max) const {
  std::vector<DirectoryAssignment> unknown;
  for (const auto& partition : partitions_.All()) {
    if (unknown.size() >= max) break;
    const auto* registration = image.topics.Partition(partition->name().topic, partition->name().partition);
    if (registration == nullptr || !registration->HasReplica(options_.node_id)) continue;
    const DirectoryId directory = partition->announced_directory_id();
    if (registration->DirectoryOf(options_.node_id) == directory) continue;
    unknown.push_back({partition->topic_id(), partition->name().partition, directory});
  }
  return unknown;
}

}  // namespace dohle::replica
