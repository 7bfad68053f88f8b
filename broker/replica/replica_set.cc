#include "broker/replica/replica_set.h"

#include <deque>
#include <set>

#include "absl/strings/str_join.h"
#include "broker/metadata/leader_recovery.h"
#include "broker/metadata/replica_sync.h"
#include "broker/replica/partition/archive_leader.h"
#include "broker/storage/set_aside.h"
#include "lib/env/for_each_bounded.h"
#include "lib/env/limited_log.h"

namespace dohle::replica {
namespace {

// The number of partitions whose leadership is set concurrently, so that a partition that is waiting for its
// disk does not delay all others.
constexpr size_t kMaxConcurrentLeadershipChanges = 64;

Leadership LeadershipOf(const metadata::PartitionRegistration& registration) {
  const auto copy = [](const auto& ids) { return std::vector<NodeId>(ids.begin(), ids.end()); };
  return {.leader = registration.leader,
          .leader_epoch = registration.leader_epoch,
          .partition_epoch = registration.partition_epoch,
          .in_sync_replicas = copy(registration.isr),
          .replicas = copy(registration.replicas),
          .adding_replicas = copy(registration.adding_replicas),
          .removing_replicas = copy(registration.removing_replicas),
          .awaits_sync =
              metadata::OnlyRemovesReplicas(registration.adding_replicas, registration.removing_replicas),
          .eligible_leader_replicas = copy(registration.elr)};
}

// After an unclean election, this broker must not lead a partition until it has copied the missing records
// from the object store. Returns `changed` with kArchiveLeader as the leader of those partitions. `altered`
// receives the modified registrations, and must outlive the result.
std::vector<AssignedPartition> WithArchiveLeaders(const metadata::MetadataImage& image, NodeId self,
                                                  std::vector<AssignedPartition> changed,
                                                  std::deque<metadata::PartitionRegistration>& altered) {
  for (AssignedPartition& each : changed) {
    if (each.registration->leader != self || !metadata::AwaitsRefill(image, *each.registration)) continue;
    altered.emplace_back(*each.registration).leader = kArchiveLeader;
    each.registration = &altered.back();
  }
  return changed;
}

// Sets the leadership of `partition`. If its leader epoch has changed, it fills in `change` for the fetchers.
env::Task<void> SetLeadershipOf(NodeId node_id, std::shared_ptr<Partition> partition, Leadership leadership,
                                ReplicaFetchers::Change* change) {
  auto applied = co_await partition->SetLeadership(std::move(leadership));
  if (!applied.ok()) {
    log::Error("replica", "Cannot apply the leadership change to {}: {}", ToString(partition->name()),
               Message(applied.status()));
    co_return;
  }
  if (applied->kind == LeadershipChange::Kind::kNothing) co_return;
  const bool leads = applied->kind == LeadershipChange::Kind::kLeader;
  // A broker must never fetch from itself.
  DOHLE_CHECK(leads == (applied->leader == node_id));
  log::Debug("replica", "Broker {} is the {} of {} in leader epoch {}.", node_id.value(),
             leads ? "leader" : "follower", ToString(partition->name()), applied->leader_epoch.value());
  *change = {std::move(partition), leads ? kNoNode : applied->leader, applied->copies, applied->leader_epoch};
}

// Removes a replica that has gone offline from its fetcher. `fetchers` may be null. If the replica kept
// fetching an idle partition, the leader would consider it caught up and add it to the ISR again. The next
// write would then wait for replica.lag.time.max.ms.
env::Task<void> StopFetching(ReplicaFetchers* fetchers, std::shared_ptr<Partition> partition) {
  if (fetchers == nullptr) co_return;
  std::vector<ReplicaFetchers::Change> changes;
  changes.push_back({std::move(partition)});
  co_await fetchers->Follow(std::move(changes));
}

// If `update` takes a log directory of another broker offline, notifies the partitions that `self` leads and
// that have a follower in that directory. If such a follower is outside the ISR, the controller does not
// change the partition, and the leader's high watermark could keep waiting for the follower to join.
env::Task<void> ReportOfflineFollowers(const metadata::MetadataUpdate& update, NodeId self,
                                       const PartitionRegistry& partitions) {
  if (update.before == nullptr) co_return;
  for (const NodeId broker : update.changes.brokers) {
    const metadata::BrokerRegistration* before = update.before->cluster.Broker(broker);
    const metadata::BrokerRegistration* after = update.after->cluster.Broker(broker);
    if (before == nullptr || after == nullptr || before->log_dirs == after->log_dirs) continue;
    const auto concerned = [&](const Partition& partition) {
      const TopicPartition& name = partition.name();
      const auto* registration = update.after->topics.Partition(name.topic, name.partition);
      return registration != nullptr && registration->leader == self && registration->HasReplica(broker) &&
             std::ranges::count(after->log_dirs, registration->DirectoryOf(broker)) == 0;
    };
    for (const auto& partition : partitions.Filter(concerned)) co_await partition->OnFollowerOffline(broker);
  }
}

// Returns true if the checkpoints of the previous process list partitions that have no log in that directory.
bool CheckpointsListUnknownLogs(const storage::LogRegistry& logs) {
  for (const auto& directory : logs.directories()) {
    if (directory->offline()) continue;
    const auto is_elsewhere = [&](const auto& entry) {
      return logs.DirectoryOf(entry.first) != directory->properties().directory_id;
    };
    if (std::ranges::any_of(directory->manifest(), is_elsewhere)) return true;
    for (const auto* offsets : {&directory->recovery_points(), &directory->log_start_offsets()}) {
      if (std::any_of(offsets->begin(), offsets->end(), is_elsewhere)) return true;
    }
  }
  return false;
}

// Returns true if the previous process has crashed. A power failure may then have hit the other brokers too.
bool FollowsCrash(const storage::LogRegistry& logs) {
  return !std::ranges::all_of(logs.directories(),
                              [](const auto& directory) { return directory->clean_shutdown(); });
}

// Returns true if the replicas that remain after `update` has reassigned `partition` may not have synced their logs.
bool RemainingReplicasMayBeUnsynced(const metadata::MetadataUpdate& update, const Partition& partition) {
  const auto state_in =
      [&partition](const metadata::ImagePtr& image) -> const metadata::PartitionRegistration* {
    const metadata::TopicImage* topic = image == nullptr ? nullptr : image->topics.Find(partition.topic_id());
    return topic == nullptr ? nullptr : topic->Partition(partition.name().partition);
  };
  const metadata::PartitionRegistration* before = state_in(update.before);
  const metadata::PartitionRegistration* after = state_in(update.after);
  if (after == nullptr) return false;
  if (!metadata::AllSyncTheirReplicas(*update.after, after->isr)) return true;
  // A new replica syncs before it joins the ISR, whichever controller is active.
  const auto has_joined = [after](NodeId id) { return after->InIsr(id); };
  const bool replaced = before != nullptr && std::ranges::any_of(before->adding_replicas, has_joined);
  return !replaced && metadata::MayRemoveReplicasAtOnce(*update.after);
}

// Decides what happens to the log of a replica that was reassigned away, after its directory has been renamed
// for deletion. If the other copies are not known to be durable and intact, the function sets the log aside
// and returns true. Otherwise, it only writes a marker file into the directory, so that the broker sets the
// log aside if it crashes before the deletion. The function blocks.
bool KeepReassignedLog(storage::Log& log, bool others_unsynced, bool may_predate_crash) {
  // In a tiered topic, the remaining replicas may have some records only in the object store. They verified
  // those objects before they skipped or dropped the segments. This copy may therefore be deleted, unless one
  // of the objects may have become unusable since then.
  const std::optional<bool> unusable = storage::HoldsUnusableUpload(log);
  storage::SetAsideDescriptor descriptor;
  if (unusable == true) descriptor = DescriptorOf(log, storage::SetAsideDescriptor::Origin::kUnusableObject);
  // If the marker file cannot be written, for example on a full disk, the log is set aside. After a crash,
  // the broker would delete an unmarked log without any check.
  const bool marked = storage::DescribeSetAside(log.file_system(), log.directory(), descriptor).ok();
  const bool in_doubt = others_unsynced || !marked || unusable.value_or(true);
  const bool keep = (in_doubt && log.size_bytes() > 0) || (may_predate_crash && marked);
  if (keep) storage::KeepDeletedLog(log.file_system(), log.directory());
  return keep;
}

// Syncs the directories in `paths`, which makes the marker files and the renames of reassigned replicas
// durable. The function blocks.
void SyncAfterReassignment(env::FileSystem& file_system, const std::set<std::string>& paths) {
  for (const std::string& path : paths) {
    if (const Status synced = file_system.SyncDirectory(path); !synced.ok())
      log::Error("replica", "Cannot sync {} after a reassignment: {}", path, Message(synced));
  }
}

}  // namespace

ReplicaSet::ReplicaSet(ReplicaSetOptions options, env::Env& env, storage::LogRegistry& logs,
                       PartitionRegistry& partitions, LogConfigOf log_config_of)
    : options_(std::move(options)),
      env_(env),
      partitions_(partitions),
      log_config_of_(std::move(log_config_of)),
      directories_(env, logs, partitions, options_.recovery_threads(), options_.pacing) {
  directories_.set_on_offline(
      [this](std::shared_ptr<Partition> partition) { return StopFetching(fetchers_, std::move(partition)); });
}

env::Task<void> ReplicaSet::Publish(const MetadataUpdate& update) {
  const bool first = default_config_ == nullptr;
  if (first || ChangesTopicDefaults(update, options_.node_id))
    default_config_ = log_config_of_(*update.after, "");
  DOHLE_CHECK(default_config_ != nullptr);
  if (first) co_await LoadLogs(update);
  if (fetchers_ != nullptr && options_.fetchers_per_leader && ChangesTopicDefaults(update, options_.node_id))
    co_await fetchers_->Resize(options_.fetchers_per_leader());
  mover_.quota().Update(update);
  leader_quota_.Update(update);
  const uint64_t quota_version = follower_quota_.version();
  follower_quota_.Update(update);
  if (fetchers_ != nullptr && follower_quota_.version() != quota_version) co_await fetchers_->WakeAll();
  disposal_.set_image(update.after);
  co_await RemovePartitions(update);
  co_await unloadable_.Remove(unloadable_.FindUnassigned(update), default_config_->file_delete_delay_ms);
  // Until the metadata contains the registration of this process, the broker skips the partitions that it
  // leads. When the registration arrives, all partitions are therefore processed, and not only the changed
  // ones.
  const bool all = own_registration_.ObserveImage(*update.after) || update.changes.everything;
  const std::vector<AssignedPartition> changed = ChangedPartitions(update, options_.node_id, all);
  if (own_registration_.begun())
    co_await unloadable_.Remove(unloadable_.FindReplaceable(changed), std::nullopt);
  co_await CreateMissingLogs(update, changed);
  if (own_registration_.begun()) co_await omitted_.ForgetUnneededDirectories(*update.after);
  std::deque<metadata::PartitionRegistration> altered;
  const std::vector<AssignedPartition> roles =
      own_registration_.begun() ? WithArchiveLeaders(*update.after, options_.node_id, changed, altered)
                                : changed;
  co_await SetKeyOrder(*update.after, changed);
  co_await SetLeadership(roles);
  co_await leaderless_.Update(*update.after, changed);
  co_await ReportOfflineFollowers(update, options_.node_id, partitions_);
  co_await ApplyBrokerChanges(update);
  if (!first) co_await ApplyConfigChanges(update);
  if (all && own_registration_.begun()) {
    // The topic settings are applied again now that they are known to be current. If tiering was disabled
    // while this broker was down, the replicas give up their remote records only at this point.
    for (const auto& partition : partitions_.All()) {
      const std::shared_ptr<const storage::LogConfig> config = partition->config();
      co_await partition->SetConfig(config);
    }
  }
  mover_.set_image(update.after);
  const std::vector<std::shared_ptr<Partition>> reduced = ReducedPartitions(update, changed, partitions_);
  co_await maintenance_.FlushNow(reduced);
  for (const auto& partition : reduced) co_await partition->CheckFollowers();
}

std::shared_ptr<const storage::LogConfig> ReplicaSet::ConfigOf(const metadata::MetadataImage& image,
                                                               std::string_view topic) const {
  return image.configs.Topic(topic).empty() ? default_config_ : log_config_of_(image, topic);
}

std::shared_ptr<Partition> ReplicaSet::MakePartition(storage::LoadedLog loaded, Offset high_watermark) {
  return std::make_shared<Partition>(options_.node_id, std::move(loaded), high_watermark, env_.blocking_pool,
                                     options_.flush_times, &directories_, options_.replication);
}

env::Task<void> ReplicaSet::LoadLogs(const MetadataUpdate& update) {
  DOHLE_CHECK(partitions_.size() == 0);
  env::LaneGuard in_lane = co_await directories_.EnterLane();
  storage::LogRegistry& logs = directories_.registry();
  storage::LogRegistry::ConfigOf config_of = [this, image = update.after](const std::string& topic) {
    return ConfigOf(*image, topic);
  };
  storage::LogRegistry::IsAssigned belongs = [this, image = update.after](const TopicPartition& partition,
                                                                          const TopicId& stored) {
    return TopicIdOfLog(*image, options_.node_id, partition, stored).has_value();
  };
  const int64_t now_ms = env_.clock.WallTimeMs();
  storage::LoadReport report = co_await logs.Load(env_.blocking_pool, std::move(config_of),
                                                  std::move(belongs), now_ms, options_.recovery_threads());
  directories_.PublishOffline();
  // A log directory that cannot be listed is offline, even if the broker only lacks a permission or a file
  // descriptor. That cause is passed on, so that it is not reported as a disk failure.
  Status unlisted;
  for (const storage::LoadFailure& failure : report.failures) {
    if (failure.partition.topic.empty() && !env::IsDeviceFailure(failure.status))
      unlisted.Update(failure.status);
  }
  directories_.ReportIfAllFailed(unlisted);
  for (std::string& path : report.to_be_removed) {
    const bool may_be_needed = FollowsCrash(logs) || MayBeLastCopy(env_.file_system, *update.after, path);
    if (!may_be_needed || !storage::KeepIfMarked(env_.file_system, path))
      directories_.RemoveLater(std::move(path), now_ms);
  }
  for (const storage::LoadFailure& failure : report.failures)
    unloadable_.OnLoadFailure(*update.after, failure);
  const storage::OffsetCheckpoint high_watermarks = logs.ReadHighWatermarks();
  std::vector<std::shared_ptr<Partition>> found;
  // If a log has lost flushed records, the checkpoints are rewritten below. Its stored recovery point must be
  // lowered before new records reuse the lost offsets.
  const bool lost_records = std::ranges::any_of(report.logs, [](const storage::LoadedLog& loaded) {
    return loaded.log->load_findings() != nullptr && loaded.log->load_findings()->lost_flushed_records;
  });
  for (storage::LoadedLog& loaded : report.logs) {
    const std::optional<TopicId> topic_id =
        TopicIdOfLog(*update.after, options_.node_id, loaded.partition, loaded.topic_id);
    if (const auto* directory = logs.FindDirectory(loaded.directory_id); directory->offline()) {
      if (topic_id) unloadable_.Add({loaded.partition, "", OkStatus(), loaded.directory_id, *topic_id});
      continue;
    }
    if (!topic_id) {
      log::Warning("replica",
                   "The log in {} belongs to no topic of this cluster. Renaming it as a stray log.",
                   loaded.log->directory());
      auto removed = logs.Remove(*loaded.log, storage::PartitionDirectoryKind::kStray);
      if (!removed.ok()) log::Error("replica", "Cannot rename the stray log: {}", Message(removed.status()));
      continue;
    }
    loaded.topic_id = *topic_id;
    const Offset high_watermark = storage::OffsetOf(high_watermarks, loaded.partition).value_or(Offset(0));
    found.push_back(MakePartition(std::move(loaded), high_watermark));
  }
  std::ranges::sort(found, {}, &Partition::name);
  partitions_.Add(std::move(found));
  const bool checkpoints_outdated = lost_records || CheckpointsListUnknownLogs(logs);
  in_lane.Leave();
  if (checkpoints_outdated) co_await directories_.DropCheckpointsOfRemovedLogs();
  co_await mover_.Resume(std::move(report.moves));
}

bool ReplicaSet::MayCreate(const MetadataUpdate& update, const AssignedPartition& assigned) {
  storage::LogRegistry& logs = directories_.registry();
  const TopicPartition partition{assigned.topic->name, assigned.partition};
  if (omitted_.MustWait(assigned, own_registration_.begun()) || unloadable_.Contains(partition)) return false;
  if (logs.offline_paths().empty()) return true;
  // Some directory is offline, but the metadata assigns this replica to an online one (KIP-858). The log was
  // not found there, so it has never had files and may be created.
  const auto* directory = logs.FindDirectory(assigned.registration->DirectoryOf(options_.node_id));
  if (directory != nullptr && !directory->offline()) return true;
  // An existing replica may have its log in the offline directory. Creating an empty log would lose its
  // records.
  const auto* topic = update.before == nullptr ? nullptr : update.before->topics.Find(assigned.topic->id);
  const auto* before = topic == nullptr ? nullptr : topic->Partition(assigned.partition);
  const bool was_here = before != nullptr && before->HasReplica(options_.node_id);
  if (!update.changes.everything && !was_here) return true;
  log::Warning(
      "replica",
      "Partition {} has no log in any online log directory. It stays offline until {} is online again.",
      ToString(partition), absl::StrJoin(logs.offline_paths(), " or "));
  return false;
}

// Creates the missing logs in memory only, so that a topic with thousands of partitions is available
// immediately. Each log gets its files with its first record or from LogMaintenance::CreateFiles().
env::Task<void> ReplicaSet::CreateMissingLogs(const MetadataUpdate& update,
                                              const std::vector<AssignedPartition>& changed) {
  const auto missing = [&](const AssignedPartition& each) {
    return partitions_.Find(each.topic->id, each.partition) == nullptr;
  };
  // Most updates create no log. They return without entering the lane, which a checkpoint write may hold for
  // a long time.
  if (update.changes.deleted_topics.empty() && std::ranges::none_of(changed, missing)) co_return;
  std::vector<std::shared_ptr<Partition>> begun;
  env::LaneGuard in_lane = co_await directories_.EnterLane();
  storage::LogRegistry& logs = directories_.registry();
  const std::vector<std::string> cordoned =
      options_.cordoned ? options_.cordoned() : std::vector<std::string>();
  const int64_t now_ms = env_.clock.WallTimeMs();
  for (const auto& [id, name] : update.changes.deleted_topics) mover_.ForgetPreferredDirectories(id);
  const metadata::TopicImage* topic = nullptr;
  std::shared_ptr<const storage::LogConfig> config;
  for (const AssignedPartition& each : changed) {
    if (!missing(each) || !MayCreate(update, each)) continue;
    if (std::exchange(topic, each.topic) != each.topic) config = ConfigOf(*update.after, topic->name);
    const DirectoryId directory = each.registration->DirectoryOf(options_.node_id);
    std::optional<DirectoryId> where;
    if (logs.FindDirectory(directory) != nullptr) {
      where = directory;
    } else if (directory != kUnassignedDirectory && directory != kLostDirectory &&
               directory != kMigratingDirectory) {
      log::LimitedWarning(
          "replica",
          "Creating an empty replica of {}-{}, because its log directory (id {}) was replaced or removed. If "
          "that is a mistake, stop the broker and restore the directory before clients write to the "
          "partition.",
          topic->name, each.partition.value(), ToString(directory));
    }
    const std::optional<DirectoryId> preferred = mover_.TakePreferredDirectory({topic->id, each.partition});
    if (preferred && !logs.FindDirectory(*preferred)->offline()) where = preferred;
    const TopicPartition name{topic->name, each.partition};
    auto log = logs.Begin(name, topic->id, config, now_ms, where, cordoned);
    if (!log.ok()) {
      log::Error("replica", "Cannot create the replica of {} on this broker: {}", ToString(name),
                 Message(log.status()));
      continue;
    }
    begun.push_back(MakePartition(std::move(*log), Offset(0)));
    maintenance_.AddNewPartition(begun.back());
  }
  partitions_.Add(std::move(begun));
}

env::Task<void> ReplicaSet::RemovePartitions(const MetadataUpdate& update) {
  const std::vector<std::shared_ptr<Partition>> removed =
      RemovedPartitions(update, options_.node_id, partitions_);
  if (removed.empty()) co_return;
  partitions_.Remove(removed);
  if (fetchers_ != nullptr) {
    std::vector<ReplicaFetchers::Change> changes;
    for (const auto& partition : removed) changes.push_back({partition, kNoNode});
    co_await fetchers_->Follow(std::move(changes));
  }
  std::vector<std::pair<const Partition*, std::unique_ptr<storage::Log>>> released;
  std::set<DirectoryId> directories;
  for (const auto& partition : removed) {
    std::unique_ptr<storage::Log> log = co_await partition->Release();
    // The future log is removed first, because the next start would promote a future log that has no current
    // log.
    co_await mover_.Abandon(*partition);
    // A released partition cannot begin another move, which would leave a future log behind.
    DOHLE_CHECK(!partition->future_replica().active());
    if (log == nullptr) continue;
    directories.insert(partition->directory_id());
    released.emplace_back(partition.get(), std::move(log));
  }
  for (const DirectoryId& directory : directories)
    co_await directories_.DropCheckpointsOfRemovedLogs(directory);
  env::LaneGuard in_lane = co_await directories_.EnterLane();
  std::vector<ReassignedLog> delayed;
  auto remove = [&] {
    const int64_t now_ms = env_.clock.WallTimeMs();
    const bool may_predate_crash = !own_registration_.begun() && FollowsCrash(directories_.registry());
    std::set<std::string> marked;
    std::set<std::string> parents;
    for (const auto& [partition, owned] : released) {
      storage::Log& log = *owned;
      const bool reassigned = update.after->topics.Find(partition->topic_id()) != nullptr;
      const bool may_be_needed = reassigned && log.size_bytes() > 0;
      auto path = directories_.registry().Remove(log);
      if (!path.ok()) {
        log::Error("replica", "Cannot remove {}: {}", log.directory(), Message(path.status()));
        continue;
      }
      if (may_be_needed) parents.insert(env::ParentPath(*path));
      if (reassigned &&
          KeepReassignedLog(log, RemainingReplicasMayBeUnsynced(update, *partition), may_predate_crash))
        continue;
      if (may_be_needed) {
        marked.insert(*path);
        delayed.push_back({KeyOf(*partition), partition->directory_id(), std::move(*path),
                           absl::Milliseconds(log.config().file_delete_delay_ms)});
      } else {
        directories_.RemoveLater(std::move(*path), now_ms + log.config().file_delete_delay_ms);
      }
    }
    // The marker files and the renames must survive a power failure. The next start would delete a log
    // without its marker, and would treat a log with its old name as unknown. The syncs come after all
    // changes, so that one commit of the file system covers them.
    SyncAfterReassignment(env_.file_system, marked);
    SyncAfterReassignment(env_.file_system, parents);
  };
  co_await OnIoThread(env_.blocking_pool, remove);
  in_lane.Leave();
  for (ReassignedLog& log : delayed) co_await disposal_.RemoveLater(std::move(log));
}

env::Task<void> ReplicaSet::SetKeyOrder(const metadata::MetadataImage& image,
                                        const std::vector<AssignedPartition>& changed) {
  const metadata::TopicImage* topic = nullptr;
  std::optional<kafka::KeyOrder> order;
  for (const AssignedPartition& each : changed) {
    if (each.registration->leader != options_.node_id) continue;
    if (std::exchange(topic, each.topic) != each.topic) order = image.KeyOrderOf(topic);
    if (!order.has_value()) continue;
    const std::shared_ptr<Partition> partition = partitions_.Find(topic->id, each.partition);
    if (partition == nullptr || partition->config()->key_order == order) continue;
    const auto config = std::make_shared<storage::LogConfig>(*partition->config());
    config->key_order = order;
    co_await partition->SetConfig(config, /*is_current=*/false);
  }
}

env::Task<void> ReplicaSet::SetLeadership(const std::vector<AssignedPartition>& changed) {
  std::vector<ReplicaFetchers::Change> changes(changed.size());
  const auto nothing = []() -> env::Task<void> { co_return; };
  const auto set = [&](size_t i) -> env::Task<void> {
    // Until this process is registered, the metadata may name an epoch in which the previous process led and
    // appended records that are lost now. Leading in that epoch again could put different records at the same
    // offsets.
    if (changed[i].registration->leader == options_.node_id && !own_registration_.begun()) return nothing();
    auto partition = partitions_.Find(changed[i].topic->id, changed[i].partition);
    if (partition == nullptr) return nothing();
    return SetLeadershipOf(options_.node_id, std::move(partition), LeadershipOf(*changed[i].registration),
                           &changes[i]);
  };
  co_await env::ForEachBounded(changed.size(), kMaxConcurrentLeadershipChanges, set);
  std::erase_if(changes, [](const auto& change) { return change.partition == nullptr; });
  if (fetchers_ == nullptr || changes.empty()) co_return;
  co_await fetchers_->Follow(std::move(changes));
}

std::vector<NodeId> ReplicaSet::FlushedForFenced() const {
  // While this broker's metadata may be outdated, it confirms no flush. Another broker may have been unfenced
  // and fenced again in the meantime, which would require a new flush.
  if (options_.replication != nullptr && options_.replication->may_be_outdated()) return {};
  return maintenance_.FlushedForFenced();
}

env::Task<void> ReplicaSet::ApplyBrokerChanges(const MetadataUpdate& update) {
  if (update.before == nullptr || update.changes.everything || !update.changes.brokers.empty()) {
    // When another broker is fenced, this one flushes all its logs. The disk of the fenced broker may be
    // replaced next, so it must not hold the only durable copy of a record. The flush runs in the background,
    // because waiting for it here would delay the failover.
    std::vector<NodeId> changed, unchanged;
    for (const auto& [id, broker] : update.after->cluster.brokers) {
      if (!broker.fenced || id == options_.node_id) continue;
      const bool is_new = update.before == nullptr || update.changes.everything ||
                          std::ranges::count(update.changes.brokers, id) > 0;
      (is_new ? changed : unchanged).push_back(id);
    }
    maintenance_.FlushForFenced(changed, unchanged);
  }
  if (update.before == nullptr) co_return;
  const auto serves = [](const metadata::BrokerRegistration* broker) {
    return broker != nullptr && !broker->fenced;
  };
  for (const NodeId broker : update.changes.brokers) {
    const bool is_back = serves(update.after->cluster.Broker(broker));
    if (serves(update.before->cluster.Broker(broker)) == is_back) continue;
    const auto concerned = [&](const Partition& partition) {
      // This cheap check avoids the metadata lookup for the partitions that this broker does not lead,
      // typically two of three. That matters when a rolling restart changes many brokers at once.
      if (!partition.has_followers()) return false;
      const TopicPartition& name = partition.name();
      const auto* registration = update.after->topics.Partition(name.topic, name.partition);
      return registration != nullptr && registration->leader == options_.node_id &&
             registration->HasReplica(broker) && !(is_back && registration->InIsr(broker));
    };
    for (const auto& partition : partitions_.Filter(concerned)) {
      // A single co_await of a conditional expression would destroy a task twice in GCC 12.
      if (is_back) {
        co_await partition->OnBrokerUnfenced(broker);
      } else {
        co_await partition->CheckFollowers();
      }
    }
  }
}

env::Task<void> ReplicaSet::ApplyConfigChanges(const MetadataUpdate& update) {
  using metadata::ConfigResourceType;
  if (ChangesTopicDefaults(update, options_.node_id)) {
    std::map<std::string, std::shared_ptr<const storage::LogConfig>> configs;
    for (const auto& partition : partitions_.All()) {
      auto& config = configs[partition->name().topic];
      if (config == nullptr) config = ConfigOf(*update.after, partition->name().topic);
      co_await partition->SetConfig(config, own_registration_.begun());
    }
    co_return;
  }
  for (const metadata::ConfigResource& resource : update.changes.configs) {
    if (resource.type != ConfigResourceType::kTopic) continue;
    const metadata::TopicImage* topic = update.after->topics.Find(resource.name);
    if (topic == nullptr || update.changes.created_topics.contains(topic->id)) continue;
    const auto config = ConfigOf(*update.after, resource.name);
    for (PartitionIndex index(0); index < PartitionIndex(topic->partition_count()); ++index) {
      if (auto partition = partitions_.Find(topic->id, index))
        co_await partition->SetConfig(config, own_registration_.begun());
    }
  }
}

env::Task<void> ReplicaSet::CheckFollowers() {
  const auto followed = [](const Partition& partition) { return partition.has_followers(); };
  for (const auto& partition : partitions_.Filter(followed)) co_await partition->CheckFollowers();
}

env::Task<LogsHealth> ReplicaSet::CheckHealth() {
  LogsHealth health;
  health.storage_errors = directories_.storage_errors();
  health.max_dirty_ratio = compactor_.max_dirty_ratio();
  health.ms_since_cleaner_ran = compactor_.ms_since_cleaner_ran();
  if (fetchers_ != nullptr) health.fetchers = co_await fetchers_->Health();
  env::LaneGuard in_lane = co_await directories_.EnterLane();
  health.offline_directories = directories_.registry().offline_paths();
  health.directories = health.offline_directories;
  for (const auto& directory : directories_.registry().directories()) {
    if (!directory->offline()) health.directories.push_back(directory->path());
  }
  co_return health;
}

std::vector<DirectoryAssignment> ReplicaSet::UnknownDirectories(const metadata::MetadataImage& image,
                                                                size_t max) const {
  std::vector<DirectoryAssignment> unknown;
  for (const auto& partition : partitions_.All()) {
    if (unknown.size() >= max) break;
    const auto* registration = image.topics.Partition(partition->name().topic, partition->name().partition);
    if (registration == nullptr || !registration->HasReplica(options_.node_id)) continue;
    const DirectoryId directory = partition->future_replica().announced_directory_id();
    if (registration->DirectoryOf(options_.node_id) == directory) continue;
    unknown.push_back({partition->topic_id(), partition->name().partition, directory});
  }
  return unknown;
}

}  // namespace dohle::replica
