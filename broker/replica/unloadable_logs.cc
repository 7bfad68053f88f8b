#include "broker/replica/unloadable_logs.h"

#include "lib/base/log.h"

namespace dohle::replica {

bool UnloadableLogs::SetAsideIfStray(const metadata::MetadataImage& image,
                                     const storage::LoadFailure& failure) {
  const storage::LogDirectory* directory = directories_.registry().FindDirectory(failure.directory_id);
  if (failure.partition.topic.empty() || directory == nullptr) return false;
  if (TopicIdOfLog(image, node_id_, failure.partition, failure.topic_id)) return false;
  if (directory->offline()) return true;  // The next start with that directory sets the log aside.
  const auto path = directories_.registry().RemoveUnloaded(failure, storage::PartitionDirectoryKind::kStray);
  if (!path.ok()) return false;
  directories_.registry().ForgetUnloaded(failure.partition);
  log::Warning("replica", "The log in {} belongs to no topic of this cluster. Renaming it as a stray log.",
               failure.path);
  return true;
}

void UnloadableLogs::OnLoadFailure(const metadata::MetadataImage& image,
                                   const storage::LoadFailure& failure) {
  if (SetAsideIfStray(image, failure)) return;
  Add(failure);
  if (absl::IsUnimplemented(failure.status)) {
    log::Error("replica", "The log in {} stays offline and unchanged, because {}.", failure.path,
               Message(failure.status));
    return;
  }
  log::Error("replica",
             "Cannot load the log in {}, so the partition stays offline{}: {}. {}, "
             "then restart the broker.",
             failure.path, failure.corrupt() ? " unless another broker has a complete copy" : "",
             Message(failure.status),
             absl::IsResourceExhausted(failure.status)
                 ? "Keep the log, provide more space or file descriptors"
                 : "Repair or remove the log");
}

std::vector<storage::LoadFailure> UnloadableLogs::FindUnassigned(
    const metadata::MetadataUpdate& update) const {
  std::vector<storage::LoadFailure> found;
  const auto& deleted = update.changes.deleted_topics;
  for (const auto& [partition, failure] : logs_) {
    const auto changed = update.changes.partitions.find(failure.topic_id);
    const bool reassigned =
        changed != update.changes.partitions.end() && changed->second.contains(partition.partition);
    const bool gone = std::ranges::any_of(
        deleted, [&name = partition.topic](const auto& topic) { return topic.second == name; });
    if (!reassigned && !gone) continue;
    // The log may belong to a newer topic with the same name, in which case it is kept.
    if (!TopicIdOfLog(*update.after, node_id_, partition, failure.topic_id)) found.push_back(failure);
  }
  return found;
}

std::vector<storage::LoadFailure> UnloadableLogs::FindReplaceable(
    const std::vector<AssignedPartition>& changed) const {
  std::vector<storage::LoadFailure> replaceable;
  if (logs_.empty()) return replaceable;
  for (const AssignedPartition& each : changed) {
    const metadata::PartitionRegistration& partition = *each.registration;
    const auto found = logs_.find({each.topic->name, each.partition});
    if (found == logs_.end() || !found->second.corrupt() || !HasCompleteCopyElsewhere(partition, node_id_))
      continue;
    log::Warning(
        "replica",
        "The log in {} is corrupt and will be set aside. Its leader, broker {}, has a complete copy.",
        found->second.path, partition.leader.value());
    replaceable.push_back(found->second);
  }
  return replaceable;
}

env::Task<void> UnloadableLogs::Remove(std::vector<storage::LoadFailure> failures,
                                       std::optional<int64_t> delay_ms) {
  // Renaming any other log would remove the files of a partition that is in service.
  for (const storage::LoadFailure& failure : failures) DOHLE_CHECK(Contains(failure.partition));
  // A log on an offline disk cannot be removed. LogRegistry::Load() handles it when the disk has returned.
  const std::shared_ptr<const OfflineDirectories> offline = directories_.offline();
  std::erase_if(failures, [&](const storage::LoadFailure& failure) {
    const bool out_of_reach = std::ranges::count(offline->ids, failure.directory_id) > 0;
    if (out_of_reach) logs_.erase(failure.partition);
    return out_of_reach;
  });
  if (failures.empty()) co_return;
  {
    env::LaneGuard in_lane = co_await directories_.EnterLane();
    for (const storage::LoadFailure& failure : failures)
      directories_.registry().ForgetUnloaded(failure.partition);
  }
  // The checkpoints are rewritten first, because their old entries would otherwise apply to the new logs.
  std::map<DirectoryId, Status> forgotten;
  for (const storage::LoadFailure& failure : failures) {
    if (forgotten.contains(failure.directory_id)) continue;
    Status written = co_await directories_.WriteCheckpoints(failure.directory_id);
    forgotten.emplace(failure.directory_id, std::move(written));
  }
  env::LaneGuard in_lane = co_await directories_.EnterLane();
  const int64_t now_ms = env_.clock.WallTimeMs();
  const auto kind =
      delay_ms ? storage::PartitionDirectoryKind::kDelete : storage::PartitionDirectoryKind::kStray;
  auto remove = [&] {
    for (const storage::LoadFailure& failure : failures) {
      Status removed = forgotten.at(failure.directory_id);
      if (removed.ok()) {
        StatusOr<std::string> path = directories_.registry().RemoveUnloaded(failure, kind);
        removed = path.status();
        if (path.ok() && delay_ms) directories_.RemoveLater(*path, now_ms + *delay_ms);
      }
      if (removed.ok()) {
        logs_.erase(failure.partition);
      } else {
        log::Error("replica", "Cannot remove {}, so its partition stays offline: {}", failure.path,
                   Message(removed));
      }
    }
  };
  co_await OnIoThread(env_.blocking_pool, remove);
}

}  // namespace dohle::replica
