#include "broker/replica/log_disposal.h"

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

// Returns true if the partition exists, and has no leader or an unacknowledged loss.
bool MayLackRecords(const metadata::MetadataImage& image, const TopicIdPartition& key) {
  const metadata::TopicImage* topic = image.topics.Find(key.topic_id);
  const auto* state = topic == nullptr ? nullptr : topic->Partition(key.partition);
  if (state == nullptr) return false;
  // The entry that counts the losses beyond kafka::kMaxLosses names no partition, so it stands for all.
  const auto may_count_it = [](const kafka::Loss& loss) {
    return loss.cause == kafka::LossCause::kNotListed && !loss.acknowledged();
  };
  return state->leader == kNoNode ||
         std::ranges::any_of(metadata::LossesOf(image, TopicId(), PartitionIndex(-1)), may_count_it) ||
         !std::ranges::all_of(metadata::LossesOf(image, key.topic_id, key.partition),
                              &kafka::Loss::acknowledged);
}

void WarnAboutFullDisk(const std::string& path) {
  log::LimitedWarning(
      "replica",
      "Keeping {} on an almost full disk, because it may be a last copy. Enlarge the volume, or "
      "save its records and then acknowledge the partition's losses once it has a leader.",
      path);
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
  return key && MayLackRecords(image, *key);
}

env::Task<void> LogDisposal::RemoveLater(ReassignedLog log) {
  DOHLE_CHECK(log.path.ends_with("-delete") && image_.load() != nullptr);
  const env::LaneGuard in_lane = co_await lane_.Enter();
  pending_.push_back({std::move(log), env_.clock.Now()});
}

env::Task<void> LogDisposal::RemoveDue(env::MonotonicTime now) {
  env::LaneGuard in_lane = co_await lane_.Enter();
  const metadata::ImagePtr image = image_.load();
  const bool outdated = MetadataMayBeOutdated();
  std::vector<std::string> kept, due;
  std::vector<Pending> waiting;
  for (Pending& pending : std::exchange(pending_, {})) {
    if (outdated) pending.since = now;
    const bool space_is_low = directories_.reserve(pending.log.directory_id).low();
    // The end of the delay would be too late for this check. An only replica that has lost its disk leads again
    // before it reports the loss.
    if (MayLackRecords(*image, pending.log.partition)) {
      kept.push_back(std::move(pending.log.path));
    } else if (space_is_low || now - pending.since >= std::max(pending.log.delay, kMinDelay)) {
      due.push_back(std::move(pending.log.path));
    } else {
      waiting.push_back(std::move(pending));
    }
  }
  pending_ = std::move(waiting);
  auto set_aside = [&] {
    for (const std::string& path : kept) storage::KeepDeletedLog(env_.file_system, path);
  };
  // The lane is held during the renames, so that CountLastCopies() finds each log under one of its names.
  if (!kept.empty()) co_await OnIoThread(env_.blocking_pool, set_aside);
  in_lane.Leave();
  auto remove = [&] {
    for (const std::string& path : due) {
      const Status removed = storage::RemoveOwnFiles(env_.file_system, path);
      if (!removed.ok()) log::Error("replica", "Cannot remove {}: {}", path, Message(removed));
    }
  };
  if (!due.empty()) co_await OnIoThread(env_.blocking_pool, remove);
}

env::Task<void> LogDisposal::RemoveExpiredSetAside() {
  const metadata::ImagePtr image = image_.load();
  if (image == nullptr) co_return;
  const bool outdated = MetadataMayBeOutdated();
  std::string kept_on_full_disk;
  const auto is_needed = [&](const std::string& path, bool space_is_low) {
    if (outdated && !space_is_low) return true;
    const std::optional<TopicIdPartition> key = Identify(env_.file_system, *image, path);
    if (!key || !MayLackRecords(*image, *key)) return false;
    if (!space_is_low) return true;
    // A current replica may need the space before it can lead.
    if (image->topics.Find(key->topic_id)->Partition(key->partition)->HasReplica(node_id_)) return false;
    kept_on_full_disk = path;
    return true;
  };
  co_await directories_.RemoveExpiredSetAside(is_needed);
  if (!kept_on_full_disk.empty()) WarnAboutFullDisk(kept_on_full_disk);
}

env::Task<int32_t> LogDisposal::CountLastCopies() {
  env::LaneGuard in_lane = co_await lane_.Enter();
  const metadata::ImagePtr image = image_.load();
  int32_t count = 0;
  for (const Pending& pending : pending_) count += MayLackRecords(*image, pending.log.partition) ? 1 : 0;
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
