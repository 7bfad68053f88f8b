#include "broker/replica/loss/loss_watcher.h"

#include <algorithm>
#include <utility>

#include "broker/metadata/leader_recovery.h"
#include "broker/metadata/losses.h"
#include "broker/metadata/recovered_image.h"
#include "broker/replica/log_disposal.h"
#include "broker/storage/set_aside.h"
#include "lib/base/text_list.h"
#include "lib/env/limited_log.h"
#include "lib/env/run_on.h"
#include "lib/env/sleep.h"

namespace dohle::replica {
namespace {

using kafka::Loss;
using metadata::MetadataImage;
using metadata::PartitionRegistration;
using SuspicionKind = Suspicion::Kind;

// A follower that has set records aside usually rejoins the ISR afterwards, which causes an earlier search.
constexpr absl::Duration kDirectorySearchInterval = absl::Seconds(30);
constexpr absl::Duration kSoonestDirectorySearch = absl::Seconds(1);
constexpr absl::Duration kSuspicionsPollInterval = absl::Milliseconds(10);
// Only names of at least this length are shortened in the name of a directory.
constexpr size_t kShortenedTopicBytes = 200;

// These lines in kSuspicionsFile store the members of LossWatcher with the same names.
constexpr std::string_view kBootIdPrefix = "# boot ";
constexpr std::string_view kLostPowerLine = "# lost power";
constexpr std::string_view kQuorumWasRecoveredLine = "# quorum was recovered";

// Returns an id that lasts as long as the page cache, or an empty string.
std::string ReadBootId(env::FileSystem& file_system) {
  const std::string id = file_system.ReadFileToString("/proc/sys/kernel/random/boot_id").value_or("");
  return id.substr(0, id.find('\n'));
}

// `stored` is the content of kSuspicionsFile. The crash of a process alone leaves its unflushed records intact.
bool HasLostPower(std::string_view stored, std::string_view boot_id, bool crashed) {
  return std::ranges::any_of(NonEmptyParts(stored, '\n'), [&](std::string_view line) {
    return line == kLostPowerLine ||
           (crashed && line.starts_with(kBootIdPrefix) && line.substr(kBootIdPrefix.size()) != boot_id);
  });
}

std::string PartitionKey(SuspicionKind kind, const TopicId& topic, int32_t partition) {
  return fmt::format("{} {} {}", static_cast<int>(kind), ToString(topic), partition);
}

std::string KeyOf(const Suspicion& suspicion) {
  const Loss& loss = suspicion.loss;
  if (loss.has_directory()) return loss.set_aside;
  return suspicion.kind == SuspicionKind::kLost ? LossIdOf(loss)
                                                : PartitionKey(suspicion.kind, loss.topic_id, loss.partition);
}

const PartitionRegistration* FindState(const MetadataImage& image, const TopicId& id, PartitionIndex index) {
  const metadata::TopicImage* topic = image.topics.Find(id);
  return topic == nullptr ? nullptr : topic->Partition(index);
}

// A leader that awaits a refill may still get its records back from the bucket.
bool ServesInSync(const MetadataImage& image, const PartitionRegistration& state, NodeId broker) {
  return state.leader != kNoNode && state.InIsr(broker) && !metadata::AwaitsRefill(image, state);
}

LeaderEpoch DoubtfulEpoch(const MetadataImage& image, const Loss& loss, const PartitionRegistration& state,
                          LeaderEpoch of_records) {
  if (metadata::SpansRecovery(of_records, state.leader_epoch)) return of_records;
  LeaderEpoch epoch = kNoLeaderEpoch;
  for (const Loss& stored : metadata::LossesOf(image, loss.topic_id, PartitionIndex(loss.partition))) {
    if (stored.cause == kafka::LossCause::kUncleanElection || stored.cause == kafka::LossCause::kDisksLost)
      epoch = std::max(epoch, LeaderEpoch(stored.leader_epoch));
  }
  // The loss of such an election may be among those that the metadata only counts.
  const auto counts_unlisted = [](const Loss& stored) {
    return stored.cause == kafka::LossCause::kNotListed && !stored.acknowledged();
  };
  const bool overflowed = std::ssize(metadata::LossEntries(image)) > kafka::kMaxLosses &&
                          std::ranges::any_of(metadata::LossesIn(image), counts_unlisted);
  return overflowed ? state.leader_epoch : epoch;
}

// Returns the partitions whose logs have lost their ends, and cannot get them back from another replica.
std::vector<std::shared_ptr<Partition>> OnlyReplicasThatWereShortened(
    const MetadataImage& image, const std::map<std::string, Suspicion>& suspicions,
    const PartitionRegistry& partitions) {
  std::vector<std::shared_ptr<Partition>> shortened;
  for (const auto& [key, suspicion] : suspicions) {
    const PartitionIndex index(suspicion.loss.partition);
    const PartitionRegistration* state = FindState(image, suspicion.loss.topic_id, index);
    if (suspicion.kind != SuspicionKind::kShortened || state == nullptr || state->replicas.size() != 1)
      continue;
    if (auto partition = partitions.Find(suspicion.loss.topic_id, index))
      shortened.push_back(std::move(partition));
  }
  return shortened;
}

// A producer continues after its acknowledged batches even if the log has lost them. If the log remembered an earlier
// batch, it would respond with OUT_OF_ORDER_SEQUENCE_NUMBER, which can be fatal for the producer.
env::Task<void> ForgetSequenceNumbers(Partition& partition) {
  auto forget = [](storage::Log& log, Offset) {
    log.EvictIdleProducers(0);
    return OkStatus();
  };
  // This fails only for a log that is offline, which accepts no batches anyway.
  const Status forgotten = co_await partition.WithLog(forget, /*only_from_leader=*/false);
  forgotten.IgnoreError();
}

env::Task<void> QueueLoss(std::shared_ptr<std::vector<Loss>> queue, Loss loss) {
  queue->push_back(std::move(loss));
  co_return;
}

}  // namespace

LossWatcher::LossWatcher(NodeId node_id, const Uuid& incarnation_id, env::Env& env,
                         LogDirectories& directories, const PartitionRegistry& partitions)
    : node_id_(node_id),
      env_(env),
      directories_(directories),
      partitions_(partitions),
      own_registration_(node_id, incarnation_id) {}

kafka::LossSink LossWatcher::sink() const {
  return [executor = env_.executors.front(), queue = reported_](Loss loss) {
    env::Spawn(*executor, QueueLoss(queue, std::move(loss)));
  };
}

env::Task<Status> LossWatcher::Record(Loss loss) {
  if (kafka::HasDisposableRecords(loss.topic)) co_return OkStatus();
  // An earlier write would replace the suspicions that the start has not read yet.
  if (image_ == nullptr) co_return UnavailableError("the broker has not registered yet");
  while (saving_) co_await env::Sleep(kSuspicionsPollInterval);
  Add({SuspicionKind::kLost, loss});
  co_await Save();
  // Check() also reports a loss that the file lacks, so a later attempt succeeds without the file.
  if (metadata::LossEntries(*image_).contains(LossIdOf(loss))) co_return OkStatus();
  co_return CheckSaved(loss.topic_id, PartitionIndex(loss.partition));
}

Status LossWatcher::CheckSaved(const TopicId& topic, PartitionIndex index) const {
  const std::shared_ptr<Partition> partition = partitions_.Find(topic, index);
  // The list of directories does not change after the start, so it needs no lane.
  for (const auto& directory : directories_.registry().directories()) {
    const bool needed = partition == nullptr || partition->directory_id() == directory->id();
    if (needed && failed_paths_.contains(directory->path()))
      return MakeStatus(StatusCode::kResourceExhausted, "the file {} cannot be written", kSuspicionsFile);
  }
  return OkStatus();
}

std::vector<Loss> LossWatcher::PendingLosses(const TopicId& topic, PartitionIndex partition) const {
  std::vector<Loss> losses;
  for (const auto& [key, suspicion] : suspicions_) {
    const Loss& loss = suspicion.loss;
    if (suspicion.kind == SuspicionKind::kLost && loss.topic_id == topic &&
        loss.partition == partition.value())
      losses.push_back(loss);
  }
  return losses;
}

env::Task<StatusOr<bool>> LossWatcher::JudgesLostEnd(TopicId topic, PartitionIndex partition) {
  while (saving_) co_await env::Sleep(kSuspicionsPollInterval);
  if (image_ != nullptr) co_await Save();
  const auto start = starts_.find({topic, partition});
  const bool crashed = start == starts_.end() || start->second.crashed;
  const bool judges = std::ranges::any_of(suspicions_, [&](const auto& entry) {
    const auto& [kind, loss, in_doubt, outvoted] = entry.second;
    if (loss.topic_id != topic || loss.partition != partition.value()) return false;
    if (kind == SuspicionKind::kEmptied) return in_doubt;
    return kind == SuspicionKind::kShortened && loss.end_offset > 0 && (!crashed || loss.first_offset >= 0);
  });
  if (judges) DOHLE_CO_RETURN_IF_ERROR(CheckSaved(topic, partition));
  co_return judges;
}

void LossWatcher::Add(Suspicion suspicion) {
  suspicion.loss.broker = node_id_.value();
  if (suspicion.loss.time_ms == 0) suspicion.loss.time_ms = env_.clock.WallTimeMs();
  const auto [entry, is_new] = suspicions_.try_emplace(KeyOf(suspicion), suspicion);
  if (!is_new && suspicion.kind == SuspicionKind::kLost && entry->second.kind != SuspicionKind::kLost) {
    entry->second = suspicion;  // A search has found the directory before its creator has reported it.
    unsaved_ = true;
  }
  int64_t& first_offset = entry->second.loss.first_offset;
  const bool narrows = suspicion.loss.can_be_narrowed() && suspicion.loss.first_offset > first_offset;
  if (narrows) first_offset = suspicion.loss.first_offset;
  unsaved_ = unsaved_ || is_new || narrows;
}

env::Task<std::vector<std::string>> LossWatcher::OnlinePaths() {
  const env::LaneGuard in_lane = co_await directories_.EnterLane();
  std::vector<std::string> paths;
  for (const auto& directory : directories_.registry().directories()) {
    if (!directory->offline()) paths.push_back(directory->path());
  }
  co_return paths;
}

env::Task<void> LossWatcher::Publish(const metadata::MetadataUpdate& update) {
  if (!std::exchange(started_, true)) co_await ExamineStart(update.after);
  const std::vector<AssignedPartition> changed =
      ChangedPartitions(update, node_id_, update.changes.everything);
  // A replica that returns after a reassignment has missed records, even if its log is as it was at the start.
  for (const AssignedPartition& each : changed) {
    const auto start = starts_.find({each.topic->id, each.partition});
    if (start == starts_.end() || update.changes.everything) continue;
    const PartitionRegistration* before = FindState(*update.before, each.topic->id, each.partition);
    if (before != nullptr && !before->HasReplica(node_id_))
      start->second.in_sync = start->second.last_known = false;
  }
  // A directory that the search finds only after a comparison would count as its result.
  const auto is_first_comparison = [this](const AssignedPartition& each) {
    const auto start = starts_.find({each.topic->id, each.partition});
    return start != starts_.end() && !start->second.compared &&
           metadata::HasNoCompleteReplica(*each.registration);
  };
  if (std::ranges::any_of(changed, is_first_comparison))
    co_await FindDirectories(update.after, /*at_start=*/false);
  NoteComparisons(changed);
  if (!changed.empty()) next_search_ = std::min(next_search_, env_.clock.Now() + kSoonestDirectorySearch);
  // The survivor of a recovery may have missed that a replica had left its ISR. A recovery clears the incarnation ids.
  const metadata::BrokerRegistration* own = update.after->cluster.Broker(node_id_);
  if (own != nullptr && own->incarnation_id.is_zero() && !quorum_was_recovered_)
    quorum_was_recovered_ = unsaved_ = true;
  // After the registration, the controller overwrites the evidence of a replaced disk or of a recovery.
  if (!own_registration_.begun() || update.changes.everything) co_await Save();
  own_registration_.ObserveImage(*update.after);
  if (own_registration_.begun()) image_ = update.after;
}

env::Task<void> LossWatcher::ExamineStart(metadata::ImagePtr image) {
  const std::vector<std::string> paths = co_await OnlinePaths();
  std::string stored;
  std::set<std::string> without_file;
  std::map<std::string, std::string> text_by_path;
  auto read = [&] {
    boot_id_ = ReadBootId(env_.file_system);
    for (const std::string& path : paths) {
      const StatusOr<std::string> text =
          env_.file_system.ReadFileToString(env::JoinPath(path, kSuspicionsFile));
      if (absl::IsNotFound(text.status())) without_file.insert(path);
      text_by_path[path] = text.value_or("");
      stored += text_by_path[path] + "\n";
    }
  };
  co_await OnIoThread(env_.blocking_pool, read);
  for (Suspicion& suspicion : ParseSuspicions(stored)) Add(std::move(suspicion));
  flushed_topics_.Load(stored);
  quorum_was_recovered_ = stored.find(kQuorumWasRecoveredLine) != std::string::npos;
  // A disk that is formatted again can get the same id, so only the files show that a broker has used it before. The
  // list of directories and their checkpoints do not change after the start, so they need no lane.
  unsaved_ = unsaved_ || !without_file.empty() || stored.find(boot_id_) == std::string::npos;
  std::set<DirectoryId> used;
  std::map<DirectoryId, std::set<std::string>> stored_keys;
  for (const auto& directory : directories_.registry().directories()) {
    lost_power_ = lost_power_ || HasLostPower(stored, boot_id_, !directory->clean_shutdown());
    if (!without_file.contains(directory->path()) || !directory->manifest().empty() ||
        !directory->recovery_points().empty())
      used.insert(directory->id());
    for (const Suspicion& suspicion : ParseSuspicions(text_by_path[directory->path()]))
      stored_keys[directory->id()].insert(KeyOf(suspicion));
  }
  const std::vector<std::shared_ptr<Partition>> partitions = partitions_.All();
  for (const auto& partition : partitions) co_await ExamineReplica(*image, used, stored_keys, *partition);
  co_await FindDirectories(image, /*at_start=*/true);
  const auto shortened = OnlyReplicasThatWereShortened(*image, suspicions_, partitions_);
  for (const auto& partition : shortened) co_await ForgetSequenceNumbers(*partition);
}

env::Task<void> LossWatcher::ExamineReplica(const MetadataImage& image, const std::set<DirectoryId>& used,
                                            const std::map<DirectoryId, std::set<std::string>>& stored_keys,
                                            Partition& partition) {
  const TopicPartition& name = partition.name();
  const PartitionRegistration* state = FindState(image, partition.topic_id(), name.partition);
  Offset end{0};
  bool has_files = false;
  LeaderEpoch first_epoch = kNoLeaderEpoch;
  auto read = [&](storage::Log& log, Offset) {
    end = log.log_end_offset();
    has_files = log.has_files();
    first_epoch = log.EpochForOffset(log.log_start_offset());
    return OkStatus();
  };
  const Status readable = co_await partition.WithLog(read, /*only_from_leader=*/false);
  if (state == nullptr || !readable.ok() || partition.config()->restoring()) co_return;
  starts_[{partition.topic_id(), name.partition}] = {
      end, state->InIsr(node_id_) || absl::c_linear_search(state->elr, node_id_),
      absl::c_linear_search(state->last_known_elr, node_id_)};

  const DirectoryId assigned = state->DirectoryOf(node_id_);
  const bool unassigned = assigned == kUnassignedDirectory || assigned == kMigratingDirectory;
  const bool lost_directory = unassigned ? used.empty() : !used.contains(assigned);
  const storage::PartitionCheckpoint* listed = nullptr;
  bool& crashed = starts_[{partition.topic_id(), name.partition}].crashed;
  for (const auto& directory : directories_.registry().directories()) {
    const auto entry = directory->manifest().find(name);
    if (entry == directory->manifest().end() || entry->second.topic_id != partition.topic_id()) continue;
    if (listed == nullptr || listed->high_watermark < entry->second.high_watermark) listed = &entry->second;
    crashed = crashed || !directory->clean_shutdown();
  }
  Suspicion suspicion{.loss = {.topic = name.topic,
                               .topic_id = partition.topic_id(),
                               .partition = name.partition.value(),
                               .leader_epoch = state->leader_epoch.value()},
                      .in_doubt = state->replicas.size() == 1};
  const auto emptied =
      suspicions_.find(PartitionKey(SuspicionKind::kEmptied, partition.topic_id(), name.partition.value()));
  if (emptied != suspicions_.end() && emptied->second.in_doubt && end > Offset(0) &&
      first_epoch != kNoLeaderEpoch && first_epoch.value() <= emptied->second.loss.leader_epoch) {
    // A refill also brings back old epochs, but into a log directory that has stored the suspicion.
    const auto keys = stored_keys.find(partition.directory_id());
    if (keys == stored_keys.end() || !keys->second.contains(emptied->first)) {
      suspicions_.erase(emptied);  // The old disk has returned before the empty log could serve.
      unsaved_ = true;
    }
  }
  if (listed != nullptr && listed->high_watermark.value_or(end) > end) {
    suspicion.kind = SuspicionKind::kShortened;
    suspicion.loss.end_offset = listed->high_watermark->value();
    if (crashed && state->replicas.size() == 1) suspicion.loss.first_offset = end.value();
    Add(std::move(suspicion));
  } else if (listed == nullptr && !has_files && lost_directory) {
    suspicion.kind = SuspicionKind::kEmptied;
    Add(std::move(suspicion));
  }
}

// A log usually becomes stray because its topic was deleted or its replica was moved while the broker was down.
bool LossWatcher::IsUnexplained(const MetadataImage& image, const storage::StrayDirectory& directory) const {
  const storage::LogRegistry& logs = directories_.registry();
  const metadata::BrokerRegistration* own = image.cluster.Broker(node_id_);
  // A recovery of the quorum clears the incarnation ids, and an older copy of the metadata has an older broker epoch.
  if (own != nullptr && (own->incarnation_id.is_zero() || own->epoch < logs.previous_broker_epoch()))
    return true;
  if (directory.topic_id.is_zero() || image.topics.Find(directory.topic_id) != nullptr) return false;
  if (own == nullptr) return true;
  // After a clean shutdown, the manifests list every log that the broker has served.
  bool complete = true, listed = false;
  for (const auto& each : logs.directories()) {
    complete = complete && each->clean_shutdown() && !each->manifest().empty();
    const auto entry = each->manifest().find(directory.partition);
    listed = listed || (entry != each->manifest().end() && entry->second.topic_id == directory.topic_id);
  }
  return complete && !listed && directory.partition.topic.size() < kShortenedTopicBytes;
}

Suspicion LossWatcher::SuspectDirectory(const MetadataImage& image, const storage::StrayDirectory& directory,
                                        bool at_start) const {
  const metadata::TopicImage* topic = directory.topic_id.is_zero()
                                          ? FindTopicByDirectoryName(image, directory.partition.topic)
                                          : image.topics.Find(directory.topic_id);
  const PartitionIndex index = directory.partition.partition;
  const PartitionRegistration* state = topic == nullptr ? nullptr : topic->Partition(index);
  Suspicion suspicion{.kind = SuspicionKind::kShortened,
                      .loss = {.topic = topic == nullptr ? directory.partition.topic : topic->name,
                               .topic_id = topic == nullptr ? directory.topic_id : topic->id,
                               .partition = index.value(),
                               .set_aside = directory.path}};
  if (state == nullptr || (!directory.marked && !state->HasReplica(node_id_))) {
    suspicion.kind = SuspicionKind::kStrayLog;
    suspicion.in_doubt = at_start && IsUnexplained(image, directory);
    return suspicion;
  }
  const auto start = starts_.find({topic->id, index});
  const bool compared = start != starts_.end() && start->second.compared;
  suspicion.loss.leader_epoch = state->leader_epoch.value();
  // The copy of a replica that was reassigned is not the only one, even if the partition has one replica.
  suspicion.in_doubt = state->HasReplica(node_id_) && (compared || state->replicas.size() == 1);
  suspicion.outvoted = compared && start->second.in_sync;
  return suspicion;
}

env::Task<void> LossWatcher::FindDirectories(metadata::ImagePtr image, bool at_start) {
  next_search_ = env_.clock.Now() + kDirectorySearchInterval;
  const std::vector<std::string> paths = co_await OnlinePaths();
  std::vector<storage::StrayDirectory> found;
  auto list = [&] {
    for (const std::string& path : paths) {
      // A later search repeats a failed one. The directories do not expire until then.
      auto listed = storage::ListUnsettledDirectories(env_.file_system, path);
      if (listed.ok()) std::ranges::move(*listed, std::back_inserter(found));
    }
  };
  co_await OnIoThread(env_.blocking_pool, list);
  for (const storage::StrayDirectory& directory : found) {
    // Later, a directory lacks the mark only while it is being created.
    if (suspicions_.contains(directory.path) || !(directory.marked || at_start)) continue;
    Suspicion suspicion = SuspectDirectory(*image, directory, at_start);
    Loss& loss = suspicion.loss;
    const auto shortened =
        suspicions_.find(PartitionKey(SuspicionKind::kShortened, loss.topic_id, loss.partition));
    if (at_start && shortened != suspicions_.end() && suspicion.kind == SuspicionKind::kShortened) {
      // The directory holds a part of the missing end, so both are one loss.
      loss.end_offset = shortened->second.loss.end_offset;
      loss.leader_epoch = shortened->second.loss.leader_epoch;
      suspicion.in_doubt = suspicion.in_doubt || shortened->second.in_doubt;
      suspicions_.erase(shortened);
    }
    // The metadata may know the directory although kSuspicionsFile was lost.
    for (Loss& stored : metadata::LossesOf(*image, loss.topic_id, PartitionIndex(loss.partition))) {
      if (stored.broker == node_id_.value() && stored.set_aside == directory.path && !stored.acknowledged())
        suspicion = {SuspicionKind::kLost, std::move(stored)};
    }
    Add(std::move(suspicion));
  }
}

void LossWatcher::NoteComparisons(const std::vector<AssignedPartition>& changed) {
  std::set<TopicIdPartition> compared;
  for (const AssignedPartition& each : changed) {
    const PartitionRegistration& state = *each.registration;
    const bool incomplete = metadata::HasNoCompleteReplica(state);
    // A cancelled reassignment can leave an emptied replica alone. The controller then has no logs to compare.
    if (state.replicas.size() == 1 &&
        (incomplete || state.leader_recovery_state == metadata::LeaderRecoveryState::kRecovering)) {
      const auto emptied =
          suspicions_.find(PartitionKey(SuspicionKind::kEmptied, each.topic->id, each.partition.value()));
      if (emptied != suspicions_.end()) emptied->second.in_doubt = unsaved_ = true;
    }
    const TopicIdPartition key{each.topic->id, each.partition};
    const auto start = starts_.find(key);
    if (state.leader == node_id_ &&
        state.leader_recovery_state == metadata::LeaderRecoveryState::kRecovering && start != starts_.end() &&
        start->second.crashed) {
      const auto shortened =
          suspicions_.find(PartitionKey(SuspicionKind::kShortened, each.topic->id, each.partition.value()));
      if (shortened != suspicions_.end()) {
        shortened->second.loss.first_offset = start->second.end_offset.value();
        unsaved_ = true;
      }
    }
    if (!incomplete) continue;
    if (start != starts_.end()) start->second.compared = true;
    compared.insert(key);
  }
  if (compared.empty()) return;
  // These suspicions do not become outvoted, because their records were set aside before this comparison.
  for (auto& [key, suspicion] : suspicions_) {
    const TopicIdPartition id{suspicion.loss.topic_id, PartitionIndex(suspicion.loss.partition)};
    if (compared.contains(id) && suspicion.kind == SuspicionKind::kShortened)
      suspicion.in_doubt = unsaved_ = true;
  }
}

void LossWatcher::Annotate(std::vector<LeaderlessLogs::Description>& logs) const {
  for (LeaderlessLogs::Description& log : logs) {
    const auto start = starts_.find({log.topic_id, PartitionIndex(log.partition_index)});
    log.emptied =
        suspicions_.contains(PartitionKey(SuspicionKind::kEmptied, log.topic_id, log.partition_index));
    log.damaged = log.damaged || suspicions_.contains(PartitionKey(SuspicionKind::kShortened, log.topic_id,
                                                                   log.partition_index));
    log.lost_power = lost_power_ && start != starts_.end();
    log.flushed = flushed_topics_.Contains(log.topic_id);
    log.was_in_sync = !log.emptied && !quorum_was_recovered_ && start != starts_.end() &&
                      (start->second.in_sync || start->second.last_known) &&
                      start->second.end_offset.value() == log.log_end_offset;
  }
}

env::Task<void> LossWatcher::Decide(metadata::ImagePtr image, std::string key) {
  const Suspicion before = suspicions_.at(key);
  const Loss& loss = before.loss;
  const PartitionIndex index(loss.partition);
  const PartitionRegistration* state = FindState(*image, loss.topic_id, index);
  const bool is_stray = before.kind == SuspicionKind::kStrayLog;
  if (kafka::HasDisposableRecords(loss.topic) || (state == nullptr && !is_stray)) {
    co_await Settle(key);
    co_return;
  }
  LossEvidence evidence;
  if (!is_stray && state->HasReplica(node_id_)) {
    const std::shared_ptr<Partition> partition = partitions_.Find(loss.topic_id, index);
    DOHLE_CHECK(ServesInSync(*image, *state, node_id_));
    if (partition == nullptr) co_return;
    // The lane also ensures that a truncation has finished filling the directory.
    auto read = [&](storage::Log& log, Offset) {
      evidence.kept = KeptHistory{log.epochs(), log.log_end_offset()};
      return OkStatus();
    };
    const Status readable = co_await partition->WithLog(read, /*only_from_leader=*/false);
    if (!readable.ok()) co_return;
  }
  if (loss.has_directory()) {
    auto read = [&] { return storage::ReadSetAsideContent(env_.file_system, loss.set_aside); };
    const StatusOr<storage::SetAsideContent> content = co_await OnIoThread(env_.blocking_pool, read);
    if (content.ok()) evidence.content = *content;
    evidence.unreadable = !content.ok() && !absl::IsNotFound(content.status());
    if (evidence.unreadable)
      log::Warning("replica", "Cannot read the records in {}: {}", loss.set_aside, Message(content.status()));
  }
  if (loss.has_directory() && std::ranges::count(*reported_, loss.set_aside, &Loss::set_aside) > 0) co_return;
  if (!is_stray) evidence.doubtful_epoch = DoubtfulEpoch(*image, loss, *state, evidence.content.last_epoch);
  std::optional<Loss> verdict = Judge(suspicions_.at(key), evidence);
  if (!verdict) {
    co_await Settle(key);
    co_return;
  }
  log::Error("replica", "{}", DescribeLoss(*verdict));
  suspicions_.erase(key);
  Add({SuspicionKind::kLost, *std::move(verdict)});
  unsaved_ = true;
}

env::Task<void> LossWatcher::Settle(std::string key) {
  if (const Suspicion& suspicion = suspicions_.at(key); suspicion.loss.has_directory()) {
    const bool is_stray =
        suspicion.kind == SuspicionKind::kStrayLog || suspicion.loss.cause == kafka::LossCause::kStrayLog;
    auto settle = [&]() -> Status {
      // A whole log that a start has renamed gets its mark only now, so that not even a full disk removes it before it
      // is known to be no loss. Any other directory lacks the mark only if an administrator wants to keep it.
      if (is_stray || env_.file_system.Exists(env::JoinPath(key, storage::kPartitionMetadataFile)))
        DOHLE_RETURN_IF_ERROR(storage::MarkSetAside(env_.file_system, key));
      return storage::SettleSetAside(env_.file_system, key);
    };
    const Status settled = co_await OnIoThread(env_.blocking_pool, settle);
    if (!settled.ok() && !absl::IsNotFound(settled)) co_return;
  }
  suspicions_.erase(key);
  unsaved_ = true;
}

env::Task<void> LossWatcher::Save() {
  if (!unsaved_ || saving_) co_return;
  saving_ = true;
  const std::vector<std::string> paths = co_await OnlinePaths();
  unsaved_ = false;
  std::string text;
  if (!boot_id_.empty()) text += fmt::format("{}{}\n", kBootIdPrefix, boot_id_);
  if (lost_power_) text += fmt::format("{}\n", kLostPowerLine);
  if (quorum_was_recovered_) text += fmt::format("{}\n", kQuorumWasRecoveredLine);
  text += flushed_topics_.Format();
  for (const auto& [key, suspicion] : suspicions_) text += FormatSuspicion(suspicion);
  std::set<std::string> failed;
  auto write = [&] {
    Status result;
    for (const std::string& directory : paths) {
      const Status status =
          env_.file_system.WriteFileAtomically(env::JoinPath(directory, kSuspicionsFile), text);
      if (!status.ok()) failed.insert(directory);
      result.Update(status);
    }
    return result;
  };
  const Status written = co_await OnIoThread(env_.blocking_pool, write);
  saving_ = false;
  failed_paths_ = std::move(failed);
  if (written.ok()) co_return;
  unsaved_ = true;
  log::LimitedWarning("replica", "The update of {} will be retried: {}", kSuspicionsFile, Message(written));
}

env::Task<int32_t> LossWatcher::CountUnreported() {
  return env::RunOn(*env_.executors.front(), CountOnFirstExecutor());
}

env::Task<int32_t> LossWatcher::CountOnFirstExecutor() {
  if (image_ == nullptr) co_return 1;
  int32_t count = 0;
  const std::vector<std::string> paths = co_await OnlinePaths();
  for (const std::string& path : paths) {
    auto list = [&] { return storage::ListUnsettledDirectories(env_.file_system, path); };
    const auto listed = co_await OnIoThread(env_.blocking_pool, list);
    const auto is_new = [this](const storage::StrayDirectory& directory) {
      return directory.marked && !suspicions_.contains(directory.path);
    };
    count += listed.ok() ? static_cast<int32_t>(std::ranges::count_if(*listed, is_new)) : 1;
  }
  if (count > 0) next_search_ = env_.clock.Now();
  const metadata::ConfigMap& entries = metadata::LossEntries(*image_);
  for (const auto& [key, suspicion] : suspicions_) {
    if (suspicion.kind != SuspicionKind::kLost || !entries.contains(LossIdOf(suspicion.loss))) ++count;
  }
  co_return count + static_cast<int32_t>(reported_->size());
}

env::Task<std::vector<Loss>> LossWatcher::Check() {
  std::vector<Loss> unreported;
  const metadata::ImagePtr image = image_;
  if (image == nullptr) co_return unreported;
  for (Loss& loss : std::exchange(*reported_, {})) {
    if (!kafka::HasDisposableRecords(loss.topic)) Add({SuspicionKind::kLost, std::move(loss)});
  }
  if (env_.clock.Now() >= next_search_) {
    co_await FindDirectories(image, /*at_start=*/false);
    // A replica sets its records aside before it rejoins the ISR, so the search has seen those directories.
    std::erase_if(starts_, [&](const auto& entry) {
      const PartitionRegistration* state = FindState(*image, entry.first.topic_id, entry.first.partition);
      return state == nullptr || !state->HasReplica(node_id_) || ServesInSync(*image, *state, node_id_);
    });
    if (starts_.empty() && (lost_power_ || quorum_was_recovered_)) {
      lost_power_ = quorum_was_recovered_ = false;
      unsaved_ = true;
    }
  }
  // After a power failure, the list must describe the time before it until all replicas are in sync again.
  if (flushed_topics_.Update(partitions_, env_.clock.WallTimeMs(), /*may_add=*/!lost_power_)) unsaved_ = true;
  // Only this coroutine removes suspicions from now on, so the keys stay valid while it is suspended.
  std::vector<std::string> undecided, finished;
  for (const auto& [key, suspicion] : suspicions_) {
    const PartitionRegistration* state =
        FindState(*image, suspicion.loss.topic_id, PartitionIndex(suspicion.loss.partition));
    const bool catches_up = suspicion.kind != SuspicionKind::kStrayLog && state != nullptr &&
                            state->HasReplica(node_id_) && !ServesInSync(*image, *state, node_id_);
    if (suspicion.kind != SuspicionKind::kLost && !catches_up) undecided.push_back(key);
  }
  for (const std::string& key : undecided) co_await Decide(image, key);
  const metadata::ConfigMap& entries = metadata::LossEntries(*image);
  for (const auto& [key, suspicion] : suspicions_) {
    if (suspicion.kind != SuspicionKind::kLost) continue;
    const Loss& loss = suspicion.loss;
    const auto entry = entries.find(LossIdOf(loss));
    const Loss stored = entry == entries.end() ? Loss() : kafka::ParseLoss(entry->second);
    if (entry == entries.end() || (loss.can_be_narrowed() && stored.first_offset < loss.first_offset)) {
      unreported.push_back(loss);
    } else if (stored.acknowledged() || !loss.has_directory()) {
      finished.push_back(key);
    }
  }
  for (const std::string& key : finished) co_await Settle(key);
  co_await Save();
  co_return unreported;
}

}  // namespace dohle::replica
