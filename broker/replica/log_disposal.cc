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

// Returns the topic that `name` refers to, or null. `name` is the topic part of the name of a renamed
// partition directory. The rename truncates long topic names, so a long `name` also matches a topic whose
// name starts with it.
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

// Returns the partition of the directory `path`, or nothing if that partition no longer exists. Blocks.
std::optional<TopicIdPartition> Identify(env::FileSystem& file_system, const metadata::MetadataImage& image,
                                         const std::string& path) {
  const auto name = storage::ParsePartitionDirectoryName(path.substr(path.rfind('/') + 1));
  if (!name) return std::nullopt;
  const metadata::TopicImage* topic =
      image.topics.Find(storage::ReadPartitionMetadata(file_system, path).value_or(TopicId()));
  // The topic id in the partition.metadata file has no checksum, so an unknown id may be damaged and does not
  // prove that the topic was deleted. The topic is then looked up by its name.
  if (topic == nullptr) topic = FindTopicByDirectoryName(image, name->partition.topic);
  if (topic == nullptr || topic->Partition(name->partition.partition) == nullptr) return std::nullopt;
  return TopicIdPartition{topic->id, name->partition.partition};
}

// Returns true if the partition exists, and has no leader or an unacknowledged loss.
bool MayLackRecords(const metadata::MetadataImage& image, const TopicIdPartition& key) {
  const metadata::TopicImage* topic = image.topics.Find(key.topic_id);
  const auto* state = topic == nullptr ? nullptr : topic->Partition(key.partition);
  if (state == nullptr) return false;
  // The metadata lists at most kafka::kMaxLosses data losses. Further losses are only counted, in one entry
  // that names no partition. While that entry is unacknowledged, any partition may have lost records.
  const auto may_count_it = [](const kafka::Loss& loss) {
    return loss.cause == kafka::LossCause::kNotListed && !loss.acknowledged();
  };
  return state->leader == kNoNode ||
         std::ranges::any_of(metadata::LossesOf(image, TopicId(), PartitionIndex(-1)), may_count_it) ||
         !std::ranges::all_of(metadata::LossesOf(image, key.topic_id, key.partition),
                              &kafka::Loss::acknowledged);
}

}  // namespace

const metadata::TopicImage* FindTopicOf(const metadata::MetadataImage& image,
                                        const storage::StrayDirectory& directory) {
  return directory.topic_id.is_zero() ? FindTopicByDirectoryName(image, directory.partition.topic)
                                      : image.topics.Find(directory.topic_id);
}

std::optional<kafka::Loss> LossOfSetAside(const metadata::MetadataImage& image, NodeId broker,
                                          const storage::StrayDirectory& directory) {
  using enum storage::SetAsideDescriptor::Origin;
  const storage::SetAsideDescriptor& descriptor = directory.descriptor.value();
  const metadata::TopicImage* topic = FindTopicOf(image, directory);
  kafka::Loss loss{.topic = topic == nullptr ? directory.partition.topic : topic->name,
                   .topic_id = topic == nullptr ? directory.topic_id : topic->id,
                   .partition = directory.partition.partition.value(),
                   .cause = kafka::LossCause::kSetAside,
                   .first_offset = descriptor.first_offset.value(),
                   .end_offset = descriptor.end_offset.value(),
                   .broker = broker.value(),
                   .set_aside = directory.path,
                   .time_ms = directory.time_ms};
  const bool was_deleted = topic == nullptr && descriptor.origin != kUnknownLog;
  if (was_deleted || kafka::HasDisposableRecords(loss.topic)) return std::nullopt;
  const auto may_have_records_of = [&](const kafka::Loss& other) {
    return !other.acknowledged() && (loss.end_offset < 0 || other.first_offset < loss.end_offset);
  };
  switch (descriptor.origin) {
    case kDiverged:
      loss.cause = kafka::LossCause::kIncompleteLeader;
      loss.leader_epoch = descriptor.last_epoch.value();
      return loss;
    case kCorrupt:
      loss.cause = kafka::LossCause::kNoIntactCopy;
      return loss;
    case kUnknownLog:
      loss.cause = kafka::LossCause::kStrayLog;
      return loss;
    case kUnusableObject:
      return loss;
    case kPrecaution:
    case kCutOff:
      break;
  }
  const auto listed = metadata::LossesOf(image, loss.topic_id, directory.partition.partition);
  return std::ranges::any_of(listed, may_have_records_of) ? std::optional(loss) : std::nullopt;
}

bool MayBeLastCopy(env::FileSystem& file_system, const metadata::MetadataImage& image,
                   const std::string& path) {
  const std::optional<TopicIdPartition> key = Identify(file_system, image, path);
  return key && MayLackRecords(image, *key);
}

bool MayRemoveSetAside(const SetAsideFacts& facts) {
  if (!facts.age_ms || facts.may_be_last_copy || facts.metadata_may_be_outdated) return false;
  if (*facts.age_ms >= storage::kSetAsideRetentionMs) return true;
  return facts.space_is_low && facts.topic_retention_ms >= 0 && *facts.age_ms >= facts.topic_retention_ms;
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
    const absl::Duration delay = space_is_low ? kMinDelay : std::max(pending.log.delay, kMinDelay);
    // This check runs on every call, and not only when the delay ends. If the only replica of the partition
    // has lost its disk, it becomes the leader again before it reports the loss. The partition then looks
    // healthy for a while, and a single check at that time would let the last copy be removed.
    if (MayLackRecords(*image, pending.log.partition)) {
      kept.push_back(std::move(pending.log.path));
    } else if (now - pending.since >= delay) {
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

SetAsideFacts LogDisposal::Examine(const storage::StrayDirectory& directory, bool space_is_low,
                                   int64_t now_ms) const {
  SetAsideFacts facts{.metadata_may_be_outdated = MetadataMayBeOutdated(), .space_is_low = space_is_low};
  const metadata::ImagePtr image = image_.load();
  const std::optional<TopicIdPartition> key = Identify(env_.file_system, *image, directory.path);
  facts.may_be_last_copy = key && MayLackRecords(*image, *key);
  if (directory.descriptor) {
    facts.age_ms = now_ms - directory.time_ms;
    if (const std::optional<kafka::Loss> loss = LossOfSetAside(*image, node_id_, directory)) {
      const std::optional<kafka::Loss> listed = metadata::FindLoss(*image, *loss);
      if (!listed || !listed->acknowledged()) facts.may_be_last_copy = true;
    }
  }
  facts.topic_retention_ms = 0;
  if (key) {
    const auto config = config_of_(*image, image->topics.Find(key->topic_id)->name);
    facts.topic_retention_ms = config->cleanup_delete ? config->retention_ms : -1;
  }
  return facts;
}

Status LogDisposal::RemoveExpiredIn(const storage::LogDirectory& directory, int64_t now_ms) const {
  DOHLE_ASSIGN_OR_RETURN(const auto strays,
                         storage::ListStrayDirectories(env_.file_system, directory.path()));
  const bool space_is_low = directories_.reserve(directory.id()).low();
  for (const storage::StrayDirectory& stray : strays) {
    const std::string& path = stray.path;
    const SetAsideFacts facts = Examine(stray, space_is_low, now_ms);
    if (MayRemoveSetAside(facts)) {
      log::Info("replica", "Removing {}, whose records were set aside {} ms ago.", path, *facts.age_ms);
      DOHLE_RETURN_IF_ERROR(storage::RemoveOwnFiles(env_.file_system, path));
    } else if (facts.may_be_last_copy) {
      log::LimitedWarning(
          "replica",
          "Keeping {}, because it may hold the last copy of records. Its partition has no leader or an "
          "unacknowledged loss. Save the records before you acknowledge that loss.",
          path);
    }
  }
  return OkStatus();
}

env::Task<void> LogDisposal::RemoveExpiredSetAside(int64_t now_ms) {
  if (image_.load() == nullptr) co_return;
  auto remove = [&] {
    // The list of directories does not change after the start, so it needs no lane.
    for (const auto& directory : directories_.registry().directories()) {
      if (directories_.IsOffline(directory->id())) continue;
      if (const Status removed = RemoveExpiredIn(*directory, now_ms); !removed.ok())
        log::Error("replica", "Cannot remove old stray logs from {}: {}", directory->path(),
                   Message(removed));
    }
  };
  co_await OnIoThread(env_.blocking_pool, remove);
}

env::Task<int32_t> LogDisposal::CountLastCopies() {
  env::LaneGuard in_lane = co_await lane_.Enter();
  const metadata::ImagePtr image = image_.load();
  int32_t count = 0;
  for (const Pending& pending : pending_) count += MayLackRecords(*image, pending.log.partition) ? 1 : 0;
  in_lane.Leave();
  if (image == nullptr) co_return count;
  // A replica that is still assigned to this broker can hold a last copy too, if its uploaded copy in tiered
  // storage is missing or damaged. Such a replica must be counted, because the operator can replace a volume
  // without moving all of its replicas away.
  auto count_unusable = [&count](storage::Log& log, Offset) {
    if (!storage::HoldsUnusableUpload(log).value_or(true)) return OkStatus();
    ++count;
    log::LimitedWarning(
        "replica",
        "{} may hold the last copy of records, because one of their objects is unusable or the "
        "catalog is not known yet. Check the object storage.",
        log.directory());
    return OkStatus();
  };
  const auto is_tiered = [](const Partition& partition) { return partition.config()->remote_storage_enable; };
  for (const auto& partition : partitions_.Filter(is_tiered))
    (co_await partition->WithLog(count_unusable, /*only_from_leader=*/false)).IgnoreError();
  auto count_set_aside = [&] {
    // The list of directories does not change after the start, so it needs no lane.
    for (const auto& directory : directories_.registry().directories()) {
      if (directories_.IsOffline(directory->id())) continue;
      const auto strays = storage::ListStrayDirectories(env_.file_system, directory->path());
      if (!strays.ok()) ++count;  // A directory that cannot be listed counts as one copy.
      for (const storage::StrayDirectory& stray : strays.value_or(std::vector<storage::StrayDirectory>()))
        count += Examine(stray, /*space_is_low=*/false, /*now_ms=*/0).may_be_last_copy ? 1 : 0;
    }
  };
  co_await OnIoThread(env_.blocking_pool, count_set_aside);
  co_return count;
}

}  // namespace dohle::replica
