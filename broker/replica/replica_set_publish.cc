// Implements the methods of ReplicaSet that apply a metadata update. They create and remove replicas, and
// change their leaders and configurations.
#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "absl/strings/str_join.h"
#include "broker/replica/replica_fetchers.h"
#include "broker/replica/replica_set.h"
#include "lib/base/log.h"
#include "lib/env/for_each_bounded.h"

namespace dohle::replica {
namespace {

using metadata::MetadataUpdate;

// The number of partitions whose leadership is set concurrently, so that a partition that is waiting for its
// disk does not delay all others.
constexpr size_t kSetTogether = 64;

Leadership LeadershipOf(const metadata::PartitionRegistration& registration) {
  Leadership leadership;
  leadership.leader = registration.leader;
  leadership.leader_epoch = registration.leader_epoch;
  leadership.partition_epoch = registration.partition_epoch;
  leadership.in_sync_replicas.assign(registration.isr.begin(), registration.isr.end());
  leadership.replicas.assign(registration.replicas.begin(), registration.replicas.end());
  leadership.adding_replicas.assign(registration.adding_replicas.begin(), registration.adding_replicas.end());
  leadership.removing_replicas.assign(registration.removing_replicas.begin(),
                                      registration.removing_replicas.end());
  leadership.recovered = registration.leader_recovery_state == metadata::LeaderRecoveryState::kRecovered;
  return leadership;
}

// Sets the leadership of `partition`. If its leader epoch has changed, it fills in `change` for the fetchers.
env::Task<void> SetLeadershipOf(NodeId node_id, std::shared_ptr<Partition> partition, Leadership leadership,
                                ReplicaFetchers::Change* change) {
  auto taken = co_await partition->SetLeadership(std::move(leadership));
  if (!taken.ok()) {
    log::Error("replica", "Cannot apply the leadership change to {}: {}", ToString(partition->name()),
               Message(taken.status()));
    co_return;
  }
  if (taken->kind == LeadershipChange::Kind::kNothing) co_return;
  log::Debug("replica", "Broker {} is the {} of {} in leader epoch {}.", node_id.value(),
             taken->kind == LeadershipChange::Kind::kLeader ? "leader" : "follower",
             ToString(partition->name()), taken->leader_epoch.value());
  change->partition = std::move(partition);
  if (taken->kind == LeadershipChange::Kind::kFollower) change->leader = taken->leader;
  change->copies = taken->copies;
  change->leader_epoch = taken->leader_epoch;
}

// Returns true if the broker defaults that topics inherit may have changed. The settings of other brokers are
// ignored, because they change often. For example, each broker's restart permit is such a setting.
bool TouchesDefaults(const MetadataUpdate& update, NodeId self) {
  using metadata::ConfigResource;
  using metadata::ConfigResourceType;
  const std::set<ConfigResource>& configs = update.changes.configs;
  return update.changes.everything || configs.contains(ConfigResource{ConfigResourceType::kBroker, ""}) ||
         configs.contains(ConfigResource{ConfigResourceType::kBroker, std::to_string(self.value())});
}

// Returns true if the checkpoints of the previous process list partitions that have no log in that directory.
bool CheckpointsListUnknownLogs(const storage::LogRegistry& logs) {
  for (const auto& directory : logs.directories()) {
    if (directory->offline()) continue;
    const auto of_another = [&](const auto& entry) {
      return logs.DirectoryOf(entry.first) != directory->properties().directory_id;
    };
    for (const auto* offsets : {&directory->recovery_points(), &directory->log_start_offsets()}) {
      if (std::any_of(offsets->begin(), offsets->end(), of_another)) return true;
    }
  }
  return false;
}

// Rewrites the checkpoints without the entries of removed logs, which would otherwise apply to the next logs
// with the same names.
env::Task<void> RemoveDeletedLogsFromCheckpoints(ReplicaSet& replicas,
                                                 std::optional<DirectoryId> only = std::nullopt) {
  const Status written = co_await replicas.WriteCheckpoints(only);
  if (!written.ok())
    log::Error("replica", "Cannot remove deleted logs from the checkpoint files: {}", Message(written));
}

}  // namespace

env::Task<void> ReplicaSet::Publish(const MetadataUpdate& update) {
  const bool first = !std::exchange(loaded_, true);
  if (first || TouchesDefaults(update, options_.node_id)) default_config_ = log_config_of_(*update.after, "");
  if (first) {
    std::vector<storage::InterruptedMove> moves = co_await LoadStored(update);
    bool outdated = false;
    {
      env::LaneGuard in_lane = co_await registry_lane_.Enter();
      outdated = CheckpointsListUnknownLogs(logs_);
    }
    if (outdated) co_await RemoveDeletedLogsFromCheckpoints(*this);
    co_await ResumeMoves(std::move(moves));
  }
  moves_quota_.Update(update);
  leader_quota_.Update(update);
  const uint64_t quota_version = follower_quota_.version();
  follower_quota_.Update(update);
  if (fetchers_ != nullptr && follower_quota_.version() != quota_version) co_await fetchers_->WakeAll();
  co_await RemovePartitions(update);
  co_await RemoveUnloadable(UnloadableOf(update));
  // The partitions that this broker leads were skipped until the metadata contained its registration, so all
  // partitions are processed at that point.
  const bool all = own_registration_.ObserveImage(*update.after) || update.changes.everything;
  const std::vector<Touched> touched = TouchedBy(update, all);
  co_await DiscardCorruptLogs(touched);
  co_await CreateMissingLogs(update, touched);
  co_await SetLeadership(touched);
  co_await ApplyBrokerChanges(update);
  if (!first) co_await ApplyConfigChanges(update);
  published_ = update.after;
}

bool ReplicaSet::MayCreate(const MetadataUpdate& update, const Touched& touched) const {
  if (unloadable_.empty() && logs_.offline_paths().empty()) return true;
  const TopicPartition partition{touched.topic->name, touched.partition};
  if (unloadable_.contains(partition)) return false;
  if (logs_.offline_paths().empty()) return true;
  // The metadata assigns the replica to an online directory (KIP-858). As it is not there, it never had
  // files.
  const auto* directory = logs_.FindDirectory(touched.registration->DirectoryOf(options_.node_id));
  if (directory != nullptr && !directory->offline()) return true;
  // An existing replica may have its log in the offline directory. Creating an empty log would lose its
  // records.
  const auto* topic = update.before == nullptr ? nullptr : update.before->topics.Find(touched.topic->id);
  const auto* before = topic == nullptr ? nullptr : topic->Partition(touched.partition);
  const bool was_here = before != nullptr && before->HasReplica(options_.node_id);
  if (!update.changes.everything && !was_here) return true;
  log::Warning(
      "replica",
      "Partition {} has no log in any online log directory. It stays offline until {} is online again.",
      ToString(partition), absl::StrJoin(logs_.offline_paths(), " or "));
  return false;
}

std::vector<ReplicaSet::Touched> ReplicaSet::TouchedBy(const MetadataUpdate& update, bool all) const {
  std::vector<Touched> touched;
  const auto add = [&](const metadata::TopicImage& topic, PartitionIndex index) {
    const metadata::PartitionRegistration* registration = topic.Partition(index);
    if (registration != nullptr && registration->HasReplica(options_.node_id))
      touched.push_back({&topic, index, registration});
  };
  if (all) {
    for (const auto& [id, topic] : update.after->topics.by_id) {
      for (const auto& [index, registration] : topic.partitions) add(topic, index);
    }
    return touched;
  }
  for (const auto& [id, indexes] : update.changes.partitions) {
    const metadata::TopicImage* topic = update.after->topics.Find(id);
    if (topic == nullptr) continue;
    for (const PartitionIndex index : indexes) add(*topic, index);
  }
  return touched;
}

std::vector<std::shared_ptr<Partition>> ReplicaSet::PartitionsRemovedBy(const MetadataUpdate& update) const {
  std::vector<std::shared_ptr<Partition>> gone;
  const auto stays = [&](const TopicId& id, PartitionIndex index) {
    const metadata::TopicImage* topic = update.after->topics.Find(id);
    const auto* registration = topic == nullptr ? nullptr : topic->Partition(index);
    return registration != nullptr && registration->HasReplica(options_.node_id);
  };
  if (update.changes.everything) {
    for (auto& partition : partitions_.All()) {
      if (!stays(partition->topic_id(), partition->name().partition)) gone.push_back(std::move(partition));
    }
    return gone;
  }
  for (const auto& [id, name] : update.changes.deleted_topics) {
    const metadata::TopicImage* before = update.before->topics.Find(id);
    if (before == nullptr) continue;
    for (const auto& [index, registration] : before->partitions) {
      if (auto partition = partitions_.Find(id, index)) gone.push_back(std::move(partition));
    }
  }
  // These partitions were reassigned to other brokers.
  for (const auto& [id, indexes] : update.changes.partitions) {
    for (const PartitionIndex index : indexes) {
      if (stays(id, index)) continue;
      if (auto partition = partitions_.Find(id, index)) gone.push_back(std::move(partition));
    }
  }
  return gone;
}

std::vector<storage::LoadFailure> ReplicaSet::UnloadableOf(const MetadataUpdate& update) const {
  std::vector<storage::LoadFailure> found;
  const auto& deleted = update.changes.deleted_topics;
  for (const auto& [partition, failure] : unloadable_) {
    const auto changed = update.changes.partitions.find(failure.topic_id);
    const bool reassigned =
        changed != update.changes.partitions.end() && changed->second.contains(partition.partition);
    const bool gone =
        std::any_of(deleted.begin(), deleted.end(),
                    [&name = partition.topic](const auto& topic) { return topic.second == name; });
    if (!reassigned && !gone) continue;
    // The log may belong to a newer topic with the same name, in which case it is kept.
    if (!TopicIdOf(*update.after, partition, failure.topic_id)) found.push_back(failure);
  }
  return found;
}

env::Task<void> ReplicaSet::RemovePartitions(const MetadataUpdate& update) {
  const std::vector<std::shared_ptr<Partition>> gone = PartitionsRemovedBy(update);
  if (gone.empty()) co_return;
  partitions_.Remove(gone);
  if (fetchers_ != nullptr) {
    std::vector<ReplicaFetchers::Change> changes;
    for (const auto& partition : gone) changes.push_back({partition, kNoNode});
    co_await fetchers_->Follow(std::move(changes));
  }
  std::vector<std::unique_ptr<storage::Log>> logs;
  std::set<DirectoryId> directories;
  for (const auto& partition : gone) {
    auto log = co_await partition->Release();
    // The future log is removed first, because the next start would promote a future log that has no current
    // log.
    std::unique_ptr<storage::FutureLog> future = co_await partition->EndMove();
    if (future != nullptr) co_await RemoveFuture(std::move(future));
    if (log == nullptr) continue;
    directories.insert(partition->directory_id());
    logs.push_back(std::move(log));
  }
  for (const DirectoryId& directory : directories)
    co_await RemoveDeletedLogsFromCheckpoints(*this, directory);
  env::LaneGuard in_lane = co_await registry_lane_.Enter();
  auto remove = [&] {
    const int64_t now_ms = env_.clock.WallTimeMs();
    for (auto& log : logs) {
      auto path = logs_.Remove(*log);
      if (path.ok()) {
        removals_.Add(std::move(*path), now_ms + log->config().file_delete_delay_ms);
      } else {
        log::Error("replica", "Cannot remove {}: {}", log->directory(), Message(path.status()));
      }
    }
    return true;
  };
  co_await env::RunBlocking<bool>(env_.blocking_pool, remove);
}

env::Task<void> ReplicaSet::SetLeadership(const std::vector<Touched>& touched) {
  std::vector<ReplicaFetchers::Change> changes(touched.size());
  const auto nothing = []() -> env::Task<void> { co_return; };
  const auto set = [&](size_t i) -> env::Task<void> {
    // Until this process is registered, the metadata may name an epoch in which the previous process led and
    // appended records that are lost now. Leading in that epoch again could put different records at the same
    // offsets.
    if (touched[i].registration->leader == options_.node_id && !own_registration_.begun()) return nothing();
    auto partition = partitions_.Find(touched[i].topic->id, touched[i].partition);
    if (partition == nullptr) return nothing();
    return SetLeadershipOf(options_.node_id, std::move(partition), LeadershipOf(*touched[i].registration),
                           &changes[i]);
  };
  co_await env::ForEachBounded(touched.size(), kSetTogether, set);
  std::erase_if(changes, [](const auto& change) { return change.partition == nullptr; });
  if (fetchers_ == nullptr || changes.empty()) co_return;
  co_await fetchers_->Follow(std::move(changes));
}

env::Task<void> ReplicaSet::ApplyBrokerChanges(const MetadataUpdate& update) {
  if (update.before == nullptr) co_return;
  const auto serves = [](const metadata::BrokerRegistration* broker) {
    return broker != nullptr && !broker->fenced;
  };
  for (const NodeId broker : update.changes.brokers) {
    const bool is_back = serves(update.after->cluster.Broker(broker));
    if (serves(update.before->cluster.Broker(broker)) == is_back) continue;
    const auto concerned = [&](const Partition& partition) {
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
  if (TouchesDefaults(update, options_.node_id)) {
    std::map<std::string, std::shared_ptr<const storage::LogConfig>> configs;
    for (const auto& partition : partitions_.All()) {
      auto& config = configs[partition->name().topic];
      if (config == nullptr) config = ConfigOf(*update.after, partition->name().topic);
      co_await partition->SetConfig(config);
    }
    co_return;
  }
  for (const metadata::ConfigResource& resource : update.changes.configs) {
    if (resource.type != ConfigResourceType::kTopic) continue;
    const metadata::TopicImage* topic = update.after->topics.Find(resource.name);
    if (topic == nullptr || update.changes.created_topics.contains(topic->id)) continue;
    const auto config = ConfigOf(*update.after, resource.name);
    for (PartitionIndex index(0); index < PartitionIndex(topic->partition_count()); ++index) {
      if (auto partition = partitions_.Find(topic->id, index)) co_await partition->SetConfig(config);
    }
  }
}

}  // namespace dohle::replica
