#include "broker/replica/loss/loss_watcher.h"

#include <algorithm>
#include <utility>

#include "broker/metadata/leader_recovery.h"
#include "broker/metadata/losses.h"
#include "broker/metadata/recovered_image.h"
#include "broker/replica/log_disposal.h"
#include "lib/env/limited_log.h"
#include "lib/env/run_on.h"
#include "lib/env/sleep.h"

namespace dohle::replica {
namespace {

using kafka::Loss;
using metadata::MetadataImage;
using metadata::PartitionRegistration;

// The usual interval between two searches for directories with set-aside records. It can be long, because a
// follower that has set records aside usually rejoins the ISR, and that metadata change triggers an earlier
// search.
constexpr absl::Duration kDirectorySearchInterval = absl::Seconds(30);
constexpr absl::Duration kSoonestDirectorySearch = absl::Seconds(1);
constexpr absl::Duration kFindingsPollInterval = absl::Milliseconds(10);
// When a partition directory is renamed, a topic name of at least this length may have been truncated.
constexpr size_t kShortenedTopicBytes = 200;

// Returns the state of a partition that has a replica on `broker`, or null.
const PartitionRegistration* FindReplica(const MetadataImage& image, const TopicIdPartition& key,
                                         NodeId broker) {
  const metadata::TopicImage* topic = image.topics.Find(key.topic_id);
  const PartitionRegistration* state = topic == nullptr ? nullptr : topic->Partition(key.partition);
  return state != nullptr && state->HasReplica(broker) ? state : nullptr;
}

// Returns true if `broker` is in the ISR of a partition that has a working leader. A leader that is still
// copying records from the object store does not count, because it may yet recover the missing ones.
bool ServesInSync(const MetadataImage& image, const PartitionRegistration& state, NodeId broker) {
  return state.leader != kNoNode && state.InIsr(broker) && !metadata::AwaitsRefill(image, state);
}

int64_t GenerationOf(const metadata::BrokerRegistration& broker) {
  return broker.epoch.value() / recovery::kGenerationOffsets;
}

// Returns true if the stray log in `directory` may indicate that the cluster has lost metadata. Returns false
// if the usual explanation is plausible, which is that its topic was deleted or its replica was reassigned
// while the broker was down.
bool IsUnexplained(const MetadataImage& image, NodeId broker, int64_t known_generation,
                   const storage::LogRegistry& logs, const storage::StrayDirectory& directory) {
  const metadata::BrokerRegistration* own = image.cluster.Broker(broker);
  // The metadata may have lost the log's topic in two cases. A recovery of the quorum shows in a cleared
  // incarnation id, or in a registration with a newer generation. A return to an older copy of the metadata
  // shows in a broker epoch that is older than the one on disk.
  if (own != nullptr && (own->incarnation_id.is_zero() || GenerationOf(*own) > known_generation ||
                         own->epoch < logs.previous_broker_epoch()))
    return true;
  if (directory.topic_id.is_zero() || image.topics.Find(directory.topic_id) != nullptr) return false;
  if (own == nullptr) return true;
  // After a clean shutdown, the manifests of the log directories list every log that the broker has served.
  // If none of them lists this log, a deletion or a reassignment cannot explain it.
  const auto proves_it_unknown = [&](const auto& each) {
    const auto entry = each->manifest().find(directory.partition);
    return each->clean_shutdown() && !each->manifest().empty() &&
           (entry == each->manifest().end() || entry->second.topic_id != directory.topic_id);
  };
  return std::ranges::all_of(logs.directories(), proves_it_unknown) &&
         directory.partition.topic.size() < kShortenedTopicBytes;
}

// Returns true if only the recovery point checkpoint of `directory` shows that the log of `partition` once continued
// beyond `end`. That happens if the manifest is missing, corrupt or outdated. The checkpoint has no high watermark, so
// any of the missing records may have been committed.
bool LacksUnlistedRecords(const storage::LogDirectory& directory, const Partition& partition, Offset end) {
  // A crash between the writes of the two files explains why they disagree.
  if (!directory.clean_shutdown() && !directory.manifest().empty()) return false;
  const Offset flushed = storage::OffsetOf(directory.recovery_points(), partition.name()).value_or(Offset(0));
  if (flushed <= end) return false;
  const auto entry = directory.manifest().find(partition.name());
  return entry == directory.manifest().end() ||
         (entry->second.topic_id == partition.topic_id() && entry->second.recovery_point < flushed);
}

// Makes a log that has lost its last records forget its idle producers. A producer continues with the
// sequence number after its last acknowledged batch, even if that batch is lost. If the log still remembered
// an earlier batch, it would respond with OUT_OF_ORDER_SEQUENCE_NUMBER, which can be fatal for the producer.
env::Task<void> ForgetSequenceNumbers(Partition& partition) {
  auto forget = [](storage::Log& log, Offset) {
    log.EvictIdleProducers(0);
    return OkStatus();
  };
  // This fails only for a log that is offline, which accepts no batches anyway.
  (co_await partition.WithLog(forget, /*only_from_leader=*/false)).IgnoreError();
}

// Returns the end of the records that `epoch` and the earlier epochs have written, or nothing if the log is offline.
env::Task<std::optional<Offset>> ReadEndOfEpochs(std::shared_ptr<Partition> partition, LeaderEpoch epoch) {
  std::optional<Offset> end;
  auto read = [&](storage::Log& log, Offset) {
    end = log.epochs().EndOffsetFor(epoch, log.log_end_offset()).end_offset;
    if (end == kNoOffset) end = log.log_end_offset();
    return OkStatus();
  };
  if (partition != nullptr) (co_await partition->WithLog(read, /*only_from_leader=*/false)).IgnoreError();
  co_return end;
}

env::Task<void> QueueLoss(std::shared_ptr<std::vector<Loss>> queue, Loss loss) {
  queue->push_back(std::move(loss));
  co_return;
}

}  // namespace

kafka::LossSink LossWatcher::sink() const {
  return [executor = env_.executors.front(), queue = reported_](Loss loss) {
    env::Spawn(*executor, QueueLoss(queue, std::move(loss)));
  };
}

void LossWatcher::Add(Loss loss) {
  if (kafka::HasDisposableRecords(loss.topic)) return;
  loss.broker = node_id_.value();
  if (loss.time_ms == 0) loss.time_ms = env_.clock.WallTimeMs();
  Loss& pending = findings_.losses.try_emplace(LossIdOf(loss), loss).first->second;
  if (loss.can_be_narrowed()) pending.first_offset = std::max(pending.first_offset, loss.first_offset);
}

env::Task<Status> LossWatcher::Record(Loss loss) {
  // Nothing is recorded before the broker has registered. Writing the file too early would overwrite the
  // findings of the previous process before they have been read.
  if (image_ == nullptr) co_return UnavailableError("the broker has not registered yet");
  Add(loss);
  const Status saved = co_await SaveFor({loss.topic_id, PartitionIndex(loss.partition)});
  // If the file cannot be written, Check() still sends the loss to the controller. A later call then succeeds
  // without the file, because the metadata has the loss.
  co_return metadata::FindLoss(*image_, loss) || kafka::HasDisposableRecords(loss.topic) ? OkStatus() : saved;
}

std::vector<Loss> LossWatcher::PendingLosses(const TopicId& topic, PartitionIndex partition) const {
  std::vector<Loss> losses;
  for (const auto& [id, loss] : findings_.losses) {
    if (loss.topic_id == topic && loss.partition == partition.value()) losses.push_back(loss);
  }
  return losses;
}

env::Task<StatusOr<bool>> LossWatcher::JudgesLostEnd(TopicId topic, PartitionIndex partition) {
  const auto log = findings_.incomplete_logs.find({topic, partition});
  if (log == findings_.incomplete_logs.end() || (log->second.may_lack_more && !log->second.was_alone))
    co_return false;
  DOHLE_CO_RETURN_IF_ERROR(co_await SaveFor({topic, partition}));
  co_return true;
}

env::Task<void> LossWatcher::Publish(const metadata::MetadataUpdate& update) {
  const bool all = update.changes.everything;
  if (!std::exchange(started_, true)) co_await ExamineStart(update.after);
  const std::vector<AssignedPartition> changed = ChangedPartitions(update, node_id_, all);
  bool is_check_due = false;
  for (const AssignedPartition& each : changed) {
    const TopicIdPartition key{each.topic->id, each.partition};
    // If a replica was reassigned away and has now returned, it has missed records in between. It no longer
    // counts as having been in sync, even if its log is unchanged since startup.
    if (!all && starts_.contains(key) && FindReplica(*update.before, key, node_id_) == nullptr)
      starts_[key] = kNoOffset;
    const auto log = findings_.incomplete_logs.find(key);
    if (log == findings_.incomplete_logs.end()) continue;
    // A cancelled reassignment can leave an incomplete log as the partition's only replica. This broker must
    // then report the possible loss itself.
    const PartitionRegistration& state = *each.registration;
    const bool unproven = metadata::HasNoCompleteReplica(state) ||
                          state.leader_recovery_state == metadata::LeaderRecoveryState::kRecovering;
    if (state.replicas.size() == 1 && unproven) log->second.was_alone = true;
    is_check_due = is_check_due || log->second.was_alone;
  }
  if (all || !changed.empty() ||
      metadata::LossEntries(*update.before).size() != metadata::LossEntries(*update.after).size())
    next_search_ = std::min(next_search_, env_.clock.Now() + kSoonestDirectorySearch);
  if (const metadata::BrokerRegistration* own = update.after->cluster.Broker(node_id_))
    findings_.quorum_generation = std::max(findings_.quorum_generation, GenerationOf(*own));
  // The findings are saved before the broker registers. Afterwards, the controller overwrites the metadata
  // that shows that a disk was replaced.
  if (!own_registration_.begun() || all) co_await Save();
  own_registration_.ObserveImage(*update.after);
  if (own_registration_.begun()) image_ = update.after;
  if (is_check_due) check_due_.Notify();
}

env::Task<void> LossWatcher::ExamineStart(metadata::ImagePtr image) {
  std::set<DirectoryId> used;
  Findings stored;
  std::string all_text;
  // The list of directories and their checkpoints do not change after the start, so they need no lane.
  auto read = [&] {
    const std::string id = env_.file_system.ReadFileToString("/proc/sys/kernel/random/boot_id").value_or("");
    stored.boot_id = id.substr(0, id.find('\n'));
    for (const auto& directory : directories_.registry().directories()) {
      const auto text = env_.file_system.ReadFileToString(env::JoinPath(directory->path(), kFindingsFile));
      // A disk that is formatted again can get the same directory id. Only the presence of these files
      // therefore shows that an earlier process has used the directory.
      if (!absl::IsNotFound(text.status()) || !directory->manifest().empty() ||
          !directory->recovery_points().empty())
        used.insert(directory->id());
      AddStoredFindings(text.value_or(""), !directory->clean_shutdown(), stored);
      all_text += text.value_or("") + "\n";
    }
  };
  co_await OnIoThread(env_.blocking_pool, read);
  findings_ = std::move(stored);
  flushed_topics_.Load(all_text);
  const std::vector<std::shared_ptr<Partition>> partitions = partitions_.All();
  for (const auto& partition : partitions) co_await ExamineReplica(*image, used, *partition);
  co_await SearchDirectories(image, /*at_start=*/true);
  for (const auto& partition : partitions) {
    const auto log = findings_.incomplete_logs.find({partition->topic_id(), partition->name().partition});
    if (log != findings_.incomplete_logs.end() && log->second.was_alone)
      co_await ForgetSequenceNumbers(*partition);
  }
}

env::Task<void> LossWatcher::ExamineReplica(const MetadataImage& image, const std::set<DirectoryId>& used,
                                            Partition& partition) {
  const TopicIdPartition key{partition.topic_id(), partition.name().partition};
  const PartitionRegistration* state = FindReplica(image, key, node_id_);
  Offset end{0};
  bool has_files = false, lost_last_segment = false;
  auto read = [&](storage::Log& log, Offset) {
    end = log.log_end_offset();
    has_files = log.has_files();
    lost_last_segment = log.load_findings() != nullptr && log.load_findings()->lost_last_segment;
    return OkStatus();
  };
  const Status readable = co_await partition.WithLog(read, /*only_from_leader=*/false);
  if (state == nullptr || !readable.ok() || partition.config()->restoring()) co_return;
  const bool was_in_sync = state->InIsr(node_id_) || absl::c_linear_search(state->elr, node_id_) ||
                           absl::c_linear_search(state->last_known_elr, node_id_);
  starts_[key] = was_in_sync ? end : kNoOffset;
  // Without a boot id, a power failure would look like a crash.
  if (was_in_sync && state->replicas.size() > 1 && !findings_.boot_id.empty())
    findings_.in_sync_at[key] = image.provenance.last_contained_offset;

  IncompleteLog found{.leader_epoch = state->leader_epoch, .was_alone = state->replicas.size() == 1};
  bool is_listed = false, lacks_unlisted = false;
  for (const auto& directory : directories_.registry().directories()) {
    lacks_unlisted = lacks_unlisted || LacksUnlistedRecords(*directory, partition, end);
    const auto entry = directory->manifest().find(partition.name());
    if (entry == directory->manifest().end() || entry->second.topic_id != key.topic_id) continue;
    is_listed = true;
    found.high_watermark = std::max(found.high_watermark, entry->second.high_watermark.value_or(Offset(0)));
    found.may_lack_more = found.may_lack_more || !directory->clean_shutdown();
  }
  const DirectoryId assigned = state->DirectoryOf(node_id_);
  const bool unassigned = assigned == kUnassignedDirectory || assigned == kMigratingDirectory;
  const bool emptied = !is_listed && !has_files && (unassigned ? used.empty() : !used.contains(assigned));
  // After a clean shutdown, the checkpoint shows exactly whether a missing segment had committed records.
  const bool may_lack_end =
      emptied || lacks_unlisted || (lost_last_segment && (found.may_lack_more || !is_listed));
  if (!may_lack_end && found.high_watermark <= end) co_return;
  // If the log already has a finding from an earlier start, that finding keeps its epoch and high watermark.
  // The partition may have reused the lost offsets in a later epoch, so the new values could hide the loss.
  IncompleteLog& log = findings_.incomplete_logs.try_emplace(key, found).first->second;
  log.may_lack_more = log.may_lack_more || found.may_lack_more || may_lack_end;
  log.was_alone = log.was_alone || found.was_alone;
}

env::Task<void> LossWatcher::SearchDirectories(metadata::ImagePtr image, bool at_start) {
  next_search_ = env_.clock.Now() + kDirectorySearchInterval;
  std::vector<storage::StrayDirectory> found;
  auto list = [&] {
    for (const auto& directory : directories_.registry().directories()) {
      if (directories_.IsOffline(directory->id())) continue;
      // A later search repeats a failed one.
      auto listed = storage::ListStrayDirectories(env_.file_system, directory->path());
      if (listed.ok()) std::ranges::move(*listed, std::back_inserter(found));
    }
  };
  co_await OnIoThread(env_.blocking_pool, list);
  for (const storage::StrayDirectory& directory : found) {
    if (!directory.descriptor) {
      co_await ExamineDirectory(*image, directory, at_start);
    } else if (const std::optional<Loss> loss = LossOfSetAside(*image, node_id_, directory);
               loss && !at_start && !metadata::FindLoss(*image, *loss)) {
      Add(*loss);
    }
  }
}

env::Task<void> LossWatcher::ExamineDirectory(const MetadataImage& image, storage::StrayDirectory directory,
                                              bool at_start) {
  using enum storage::SetAsideDescriptor::Origin;
  auto read = [&] { return storage::ReadSetAsideContent(env_.file_system, directory.path); };
  const StatusOr<storage::SetAsideDescriptor> content = co_await OnIoThread(env_.blocking_pool, read);
  const bool is_empty = content.ok() ? content->end_offset == kNoOffset : absl::IsNotFound(content.status());
  // While the broker runs, an empty directory may just be being created, and its creator will write the
  // descriptor.
  if (is_empty && !at_start) co_return;
  const metadata::TopicImage* topic = FindTopicOf(image, directory);
  const TopicIdPartition key{topic == nullptr ? directory.topic_id : topic->id,
                             directory.partition.partition};
  storage::SetAsideDescriptor& descriptor =
      directory.descriptor.emplace(content.value_or(storage::SetAsideDescriptor()));
  descriptor.topic_id = key.topic_id;
  if (const PartitionRegistration* state = FindReplica(image, key, node_id_); state != nullptr && !is_empty) {
    // This broker still has the replica, so either log recovery has cut these records off, or the log could
    // not be loaded. The replica is incomplete if it may end before these records do.
    const std::optional<Offset> end =
        co_await ReadEndOfEpochs(partitions_.Find(key.topic_id, key.partition), state->leader_epoch);
    if (!end) co_return;
    if (!content.ok() || content->end_offset > *end) {
      IncompleteLog& log =
          findings_.incomplete_logs.try_emplace(key, IncompleteLog{state->leader_epoch}).first->second;
      log.may_lack_more = log.may_lack_more || !content.ok() || content->end_offset > log.high_watermark;
      log.was_alone = log.was_alone || state->replicas.size() == 1;
    }
  } else {
    descriptor.origin = kUnknownLog;
    const std::optional<Loss> loss = is_empty ? std::nullopt : LossOfSetAside(image, node_id_, directory);
    // Whether the stray log is unexplained can be determined only at startup. A later search therefore treats
    // it as a loss only if the findings or the metadata already have that loss.
    if (loss && (findings_.losses.contains(LossIdOf(*loss)) || metadata::FindLoss(image, *loss) ||
                 (at_start && IsUnexplained(image, node_id_, findings_.quorum_generation,
                                            directories_.registry(), directory)))) {
      Add(*loss);
    } else {
      descriptor.origin = kPrecaution;
    }
  }
  // Once the directory has a descriptor, the next start does not examine it again. Any finding about it must
  // therefore be saved first. If either write fails, a later search repeats it.
  bool may_describe = descriptor.origin == kPrecaution && FindReplica(image, key, node_id_) == nullptr;
  if (!may_describe) may_describe = co_await Save();
  auto describe = [&] { (void)storage::DescribeSetAside(env_.file_system, directory.path, descriptor); };
  if (may_describe) co_await OnIoThread(env_.blocking_pool, describe);
}

void LossWatcher::Annotate(std::vector<LeaderlessLogs::Description>& logs) const {
  for (LeaderlessLogs::Description& log : logs) {
    const TopicIdPartition key{log.topic_id, PartitionIndex(log.partition_index)};
    const auto start = starts_.find(key);
    log.incomplete = findings_.incomplete_logs.contains(key);
    log.damaged = log.damaged || log.incomplete;
    log.lost_power = findings_.lost_power && start != starts_.end();
    if (const auto seen = findings_.in_sync_at.find(key); seen != findings_.in_sync_at.end())
      log.in_sync_metadata_offset = seen->second.value();
    log.flushed = flushed_topics_.Contains(log.topic_id);
    log.was_in_sync = !log.incomplete && start != starts_.end() && start->second != kNoOffset &&
                      start->second.value() == log.log_end_offset;
  }
}

env::Task<void> LossWatcher::Conclude(const MetadataImage& image, TopicIdPartition key) {
  const IncompleteLog log = findings_.incomplete_logs.at(key);
  std::optional<Offset> kept_end = kNoOffset;
  if (const PartitionRegistration* state = FindReplica(image, key, node_id_)) {
    if (!ServesInSync(image, *state, node_id_)) co_return;
    kept_end = co_await ReadEndOfEpochs(partitions_.Find(key.topic_id, key.partition), log.leader_epoch);
  }
  if (!kept_end) co_return;
  findings_.incomplete_logs.erase(key);
  const metadata::TopicImage* topic = image.topics.Find(key.topic_id);
  if (topic == nullptr) co_return;
  for (Loss& loss : LossesOfIncompleteLog(log, *kept_end)) {
    loss.topic = topic->name;
    loss.topic_id = key.topic_id;
    loss.partition = key.partition.value();
    loss.time_ms = env_.clock.WallTimeMs();
    log::Error("replica", "{}", DescribeLoss(loss));
    Add(std::move(loss));
  }
}

env::Task<bool> LossWatcher::Save() {
  while (saving_) co_await env::Sleep(kFindingsPollInterval);
  saving_ = true;
  const std::string text = FormatFindings(findings_) + flushed_topics_.Format();
  bool complete = true;
  for (const auto& directory : directories_.registry().directories()) {
    const auto saved = saved_.find(directory->id());
    if (directories_.IsOffline(directory->id()) || (saved != saved_.end() && saved->second == text)) continue;
    auto write = [&] {
      return env_.file_system.WriteFileAtomically(env::JoinPath(directory->path(), kFindingsFile), text);
    };
    const Status written = co_await OnIoThread(env_.blocking_pool, write);
    saved_[directory->id()] = text;
    if (written.ok()) continue;
    saved_.erase(directory->id());
    complete = false;
    log::LimitedWarning("replica", "The update of {} will be retried: {}", kFindingsFile, Message(written));
  }
  saving_ = false;
  co_return complete;
}

env::Task<Status> LossWatcher::SaveFor(TopicIdPartition key) {
  const bool complete = co_await Save();
  const std::shared_ptr<Partition> partition = partitions_.Find(key.topic_id, key.partition);
  if (complete || (partition != nullptr && saved_.contains(partition->directory_id()))) co_return OkStatus();
  co_return MakeStatus(StatusCode::kResourceExhausted, "the file {} cannot be written", kFindingsFile);
}

env::Task<int32_t> LossWatcher::CountUnreported() {
  return env::RunOn(*env_.executors.front(), CountOnFirstExecutor());
}

env::Task<int32_t> LossWatcher::CountOnFirstExecutor() {
  const size_t count = findings_.incomplete_logs.size() + findings_.losses.size() + reported_->size();
  co_return image_ == nullptr ? 1 : static_cast<int32_t>(count);
}

env::Task<std::vector<Loss>> LossWatcher::Check() {
  std::vector<Loss> unreported;
  const metadata::ImagePtr image = image_;
  if (image == nullptr) co_return unreported;
  for (Loss& loss : std::exchange(*reported_, {})) Add(std::move(loss));
  if (env_.clock.Now() >= next_search_) co_await SearchDirectories(image, /*at_start=*/false);
  std::erase_if(starts_, [&](const auto& entry) {
    const PartitionRegistration* state = FindReplica(*image, entry.first, node_id_);
    return state == nullptr || ServesInSync(*image, *state, node_id_);
  });
  std::erase_if(findings_.in_sync_at, [&](const auto& entry) { return !starts_.contains(entry.first); });
  if (starts_.empty()) findings_.lost_power = false;
  // After a power failure, no topic is added until all replicas are in sync again. Until then, the list must
  // show which topics were fully flushed before the failure.
  flushed_topics_.Update(partitions_, env_.clock.WallTimeMs(), /*may_add=*/!findings_.lost_power);
  // Only this coroutine removes incomplete logs, so the keys stay valid while it is suspended.
  std::vector<TopicIdPartition> keys;
  for (const auto& [key, log] : findings_.incomplete_logs) keys.push_back(key);
  for (const TopicIdPartition& key : keys) co_await Conclude(*image, key);
  std::erase_if(findings_.losses, [&](const auto& entry) {
    const std::optional<Loss> listed = metadata::FindLoss(*image, entry.second);
    return listed && (!listed->can_be_narrowed() || listed->first_offset >= entry.second.first_offset);
  });
  for (const auto& [id, loss] : findings_.losses) unreported.push_back(loss);
  co_await Save();
  co_return unreported;
}

}  // namespace dohle::replica
