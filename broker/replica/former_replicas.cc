#include "broker/replica/former_replicas.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "broker/metadata/losses.h"
#include "broker/storage/files/own_files.h"
#include "broker/storage/files/partition_directory.h"
#include "broker/storage/set_aside.h"
#include "lib/env/limited_log.h"

namespace dohle::replica {
namespace {

// Returns a null registration unless the partition exists and has no leader.
AssignedPartition FindLeaderless(const metadata::MetadataImage& image, const TopicIdPartition& key) {
  const metadata::TopicImage* topic = image.topics.Find(key.topic_id);
  const auto* state = topic == nullptr ? nullptr : topic->Partition(key.partition);
  return {topic, key.partition, state != nullptr && state->leader == kNoNode ? state : nullptr};
}

// Returns the partition of the directory `path`, or nothing if that partition no longer exists. Blocks.
std::optional<TopicIdPartition> Identify(env::FileSystem& file_system, const metadata::MetadataImage& image,
                                         const std::string& path) {
  const auto name = storage::ParsePartitionDirectoryName(path.substr(path.rfind('/') + 1));
  if (!name) return std::nullopt;
  const metadata::TopicImage* topic =
      image.topics.Find(storage::ReadPartitionMetadata(file_system, path).value_or(TopicId()));
  // The id has no checksum, so an unknown one does not prove that the topic was deleted.
  if (topic == nullptr) topic = FindTopicByDirectoryName(image, name->partition.topic);
  if (topic == nullptr || topic->Partition(name->partition.partition) == nullptr) return std::nullopt;
  return TopicIdPartition{topic->id, name->partition.partition};
}

// Returns true if a former log of the partition may hold records that no replica has. `removed_ms` is the wall time at
// which the replica was removed. If it is unknown, every unacknowledged loss may be the later event.
bool MayBeMissed(const metadata::MetadataImage& image, const TopicIdPartition& key,
                 std::optional<int64_t> removed_ms) {
  // Another node may have dated the loss, and this broker may have learned of the reassignment late.
  constexpr int64_t kClockToleranceMs = 60'000;
  const auto may_be_later = [&](const kafka::Loss& loss) {
    return removed_ms ? loss.time_ms >= *removed_ms - kClockToleranceMs : !loss.acknowledged();
  };
  // The entry that counts the losses beyond kafka::kMaxLosses names no partition, so it stands for all.
  const auto may_count_it = [&](const kafka::Loss& loss) {
    return loss.cause == kafka::LossCause::kNotListed && may_be_later(loss);
  };
  return FindLeaderless(image, key).registration != nullptr ||
         std::ranges::any_of(metadata::LossesOf(image, TopicId(), PartitionIndex(-1)), may_count_it) ||
         std::ranges::any_of(metadata::LossesOf(image, key.topic_id, key.partition), may_be_later);
}

void WarnAboutFullDisk(const std::string& path) {
  log::LimitedWarning(
      "replica",
      "Keeping {} on an almost full disk, because it may be a last copy. Enlarge the volume, or "
      "save its records and then acknowledge the partition's losses once it has a leader.",
      path);
}

// Closes the log, and removes its directory or sets it aside. Blocks.
void DisposeOfFormerLog(const metadata::MetadataImage& image, storage::LoadedLog loaded, int64_t removed_ms) {
  env::FileSystem& file_system = loaded.log->file_system();
  const std::string path = loaded.log->directory();
  DOHLE_CHECK(path.ends_with("-delete"));
  loaded.log.reset();
  if (MayBeMissed(image, {loaded.topic_id, loaded.partition.partition}, removed_ms)) {
    storage::KeepDeletedLog(file_system, path);
    return;
  }
  const Status removed = storage::RemoveOwnFiles(file_system, path);
  if (!removed.ok()) log::Error("replica", "Cannot remove {}: {}", path, Message(removed));
}

// Returns true if the set-aside directory `path` may hold the log of a former replica. KeepDeletedLog() gives such a log
// the file kSettledFile, so it is recognised even if it has lost its topic id. Blocks.
bool MayBeFormerLog(env::FileSystem& file_system, const std::string& path) {
  return file_system.Exists(env::JoinPath(path, storage::kPartitionMetadataFile)) ||
         file_system.Exists(env::JoinPath(path, storage::kSettledFile));
}

// A directory that cannot be listed counts as one copy. Blocks.
int32_t CountSetAsideLastCopies(env::FileSystem& file_system, const metadata::MetadataImage& image,
                                const std::string& log_directory) {
  const auto entries = file_system.List(log_directory);
  if (!entries.ok()) return 1;
  return static_cast<int32_t>(std::ranges::count_if(*entries, [&](const env::DirectoryEntry& entry) {
    const std::string path = env::JoinPath(log_directory, entry.name);
    return path.ends_with("-stray") && MayBeFormerLog(file_system, path) &&
           MayBeLastCopy(file_system, image, path);
  }));
}

}  // namespace

const metadata::TopicImage* FindTopicByDirectoryName(const metadata::MetadataImage& image,
                                                     const std::string& name) {
  constexpr size_t kMinShortenedBytes = 200;
  const metadata::TopicImage* found = image.topics.Find(name);
  if (found != nullptr || name.size() < kMinShortenedBytes) return found;
  for (const auto& [id, topic] : image.topics.by_id) {
    if (topic.name.starts_with(name)) return &topic;
  }
  return nullptr;
}

bool MayBeLastCopy(env::FileSystem& file_system, const metadata::MetadataImage& image,
                   const std::string& path) {
  const std::optional<TopicIdPartition> key = Identify(file_system, image, path);
  return key && MayBeMissed(image, *key, std::nullopt);
}

env::Task<FormerReplica> FormerReplicas::Release(Partition& partition) {
  FormerReplica replica{{partition.name(), partition.topic_id()}};
  LocalLog& local = partition.local_log();
  env::LaneGuard in_lane = co_await local.EnterLane();
  if (local.usable()) {
    const storage::LoadFindings* findings = local.log().load_findings();
    replica.loaded.cleaned_to = local.cleaned_to();
    replica.high_watermark = local.high_watermark();
    replica.intact = !local.damaged() && (findings == nullptr || findings->missing.empty());
  }
  in_lane.Leave();
  replica.loaded.log = co_await partition.Release();
  replica.loaded.directory_id = partition.directory_id();
  co_return replica;
}

env::Task<void> FormerReplicas::Add(FormerReplica replica) {
  DOHLE_CHECK(replica.loaded.log != nullptr && image_.load() != nullptr);
  const TopicIdPartition key{replica.loaded.topic_id, replica.loaded.partition.partition};
  const env::LaneGuard in_lane = co_await lane_.Enter();
  logs_.emplace(key, Kept{std::move(replica), env_.clock.WallTimeMs(), env_.clock.Now()});
}

FormerReplicas::Logs::iterator FormerReplicas::FindUsable(const TopicIdPartition& key) {
  const auto rank = [](Logs::iterator entry) {
    const storage::Log& log = *entry->second.replica.loaded.log;
    return std::pair(log.EpochForOffset(log.log_end_offset() - 1), log.log_end_offset());
  };
  auto best = logs_.end();
  for (auto [each, last] = logs_.equal_range(key); each != last; ++each) {
    const FormerReplica& replica = each->second.replica;
    if (!replica.intact || directories_.IsOffline(replica.loaded.directory_id)) continue;
    if (best == logs_.end() || rank(each) >= rank(best)) best = each;
  }
  return best;
}

env::Task<void> FormerReplicas::VisitLeaderless(const metadata::MetadataUpdate& update, Visitor visit) {
  const env::LaneGuard in_lane = co_await lane_.Enter();
  if (logs_.empty()) co_return;
  std::vector<std::pair<AssignedPartition, const storage::Log*>> found;
  const auto examine = [&](const TopicIdPartition& key) {
    const auto kept = FindUsable(key);
    if (kept == logs_.end()) return;
    const AssignedPartition partition = FindLeaderless(*update.after, key);
    if (partition.registration != nullptr && !partition.registration->HasReplica(node_id_))
      found.emplace_back(partition, kept->second.replica.loaded.log.get());
  };
  if (update.changes.everything) {
    for (const auto& entry : logs_) examine(entry.first);
  }
  for (const auto& [id, indexes] : update.changes.partitions) {
    for (const PartitionIndex index : indexes) examine({id, index});
  }
  if (found.empty()) co_return;
  auto visit_all = [&] {
    for (const auto& [partition, log] : found) visit(partition, *log);
  };
  co_await OnIoThread(env_.blocking_pool, visit_all);
}

env::Task<FormerReplica> FormerReplicas::Reinstate(const AssignedPartition& assigned) {
  if (assigned.registration->leader != kNoNode) co_return FormerReplica();
  env::LaneGuard in_own_lane = co_await lane_.Enter();
  const auto kept = FindUsable({assigned.topic->id, assigned.partition});
  if (kept == logs_.end()) co_return FormerReplica();
  FormerReplica replica = std::move(logs_.extract(kept).mapped().replica);
  in_own_lane.Leave();
  const env::LaneGuard in_lane = co_await directories_.EnterLane();
  auto reinstate = [&] {
    const Status reinstated = directories_.registry().Reinstate(replica.loaded);
    const std::string path = replica.loaded.log->directory();
    if (reinstated.ok()) {
      // A remaining mark would only keep the directory for longer after its next deletion.
      (void)env_.file_system.Remove(env::JoinPath(path, storage::kSetAsideFile));
      log::Warning("replica", "Using the former replica in {} again, because its partition has no leader.",
                   path);
      return;
    }
    log::Error("replica", "Cannot use the former replica in {} again: {}", path, Message(reinstated));
    replica.loaded.log.reset();
    storage::KeepDeletedLog(env_.file_system, path);
  };
  co_await OnIoThread(env_.blocking_pool, reinstate);
  co_return replica;
}

env::Task<void> FormerReplicas::RemoveDue(env::MonotonicTime now) {
  env::LaneGuard in_lane = co_await lane_.Enter();
  const metadata::ImagePtr image = image_.load();
  const bool outdated = replication_ != nullptr && replication_->may_be_outdated();
  std::vector<Kept> due;
  for (auto each = logs_.begin(); each != logs_.end();) {
    auto& [replica, removed_ms, since, warned] = each->second;
    const bool leaderless = FindLeaderless(*image, each->first).registration != nullptr;
    if (outdated || leaderless) since = now;
    const bool space_is_low = directories_.reserve(replica.loaded.directory_id).low();
    if (space_is_low && leaderless && !std::exchange(warned, true))
      WarnAboutFullDisk(replica.loaded.log->directory());
    // A full disk can be the reason for outdated metadata, so only a missing leader outweighs it.
    const bool needs_space = space_is_low && !leaderless;
    const absl::Duration delay = absl::Milliseconds(replica.loaded.log->config().file_delete_delay_ms);
    if (now - since < std::max(delay, kMinDelay) && !needs_space) {
      ++each;
      continue;
    }
    due.push_back(std::move(each->second));
    each = logs_.erase(each);
  }
  in_lane.Leave();
  if (due.empty()) co_return;
  auto dispose = [&] {
    for (Kept& kept : due) DisposeOfFormerLog(*image, std::move(kept.replica.loaded), kept.removed_ms);
  };
  co_await OnIoThread(env_.blocking_pool, dispose);
}

env::Task<void> FormerReplicas::RemoveExpiredSetAside() {
  const metadata::ImagePtr image = image_.load();
  if (image == nullptr) co_return;
  const bool outdated = replication_ != nullptr && replication_->may_be_outdated();
  std::string kept_on_full_disk;
  const auto is_needed = [&](const std::string& path, bool space_is_low) {
    if (outdated && !space_is_low) return true;
    const std::optional<TopicIdPartition> key = Identify(env_.file_system, *image, path);
    if (!key || !MayBeMissed(*image, *key, std::nullopt)) return false;
    if (!space_is_low) return true;
    // A current replica may need the space before it can lead.
    if (image->topics.Find(key->topic_id)->Partition(key->partition)->HasReplica(node_id_)) return false;
    kept_on_full_disk = path;
    return true;
  };
  co_await directories_.RemoveExpiredSetAside(is_needed);
  if (!kept_on_full_disk.empty()) WarnAboutFullDisk(kept_on_full_disk);
}

env::Task<int32_t> FormerReplicas::CountLastCopies() {
  env::LaneGuard in_lane = co_await lane_.Enter();
  const metadata::ImagePtr image = image_.load();
  int32_t count = 0;
  for (const auto& [key, kept] : logs_) count += MayBeMissed(*image, key, kept.removed_ms) ? 1 : 0;
  in_lane.Leave();
  if (image == nullptr) co_return count;
  auto count_set_aside = [&] {
    // The list of directories does not change after the start, so it needs no lane.
    for (const auto& directory : directories_.registry().directories()) {
      if (!directories_.IsOffline(directory->id()))
        count += CountSetAsideLastCopies(env_.file_system, *image, directory->path());
    }
  };
  co_await OnIoThread(env_.blocking_pool, count_set_aside);
  co_return count;
}

}  // namespace dohle::replica
