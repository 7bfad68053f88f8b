#include "broker/replica/metadata_changes.h"

#include "broker/metadata/replica_sync.h"

namespace dohle::replica {
namespace {

using metadata::MetadataUpdate;

// Returns the partition's registration if `self` has a replica of it, and null otherwise. `topic` may be
// null.
const metadata::PartitionRegistration* FindAssigned(const metadata::TopicImage* topic, PartitionIndex index,
                                                    NodeId self) {
  const metadata::PartitionRegistration* registration = topic == nullptr ? nullptr : topic->Partition(index);
  return registration != nullptr && registration->HasReplica(self) ? registration : nullptr;
}

}  // namespace

std::vector<AssignedPartition> ChangedPartitions(const MetadataUpdate& update, NodeId self, bool all) {
  std::vector<AssignedPartition> changed;
  const auto add = [&](const metadata::TopicImage* topic, PartitionIndex index) {
    if (const auto* registration = FindAssigned(topic, index, self))
      changed.push_back({topic, index, registration});
  };
  if (all) {
    for (const auto& [id, topic] : update.after->topics.by_id) {
      for (const auto& [index, registration] : topic.partitions) add(&topic, index);
    }
    return changed;
  }
  for (const auto& [id, indexes] : update.changes.partitions) {
    const metadata::TopicImage* topic = update.after->topics.Find(id);
    for (const PartitionIndex index : indexes) add(topic, index);
  }
  return changed;
}

std::vector<std::shared_ptr<Partition>> RemovedPartitions(const MetadataUpdate& update, NodeId self,
                                                          const PartitionRegistry& partitions) {
  const auto stays = [&](const TopicId& id, PartitionIndex index) {
    return FindAssigned(update.after->topics.Find(id), index, self) != nullptr;
  };
  if (update.changes.everything)
    return partitions.Filter(
        [&](const Partition& one) { return !stays(one.topic_id(), one.name().partition); });
  std::vector<std::shared_ptr<Partition>> removed;
  for (const auto& [id, name] : update.changes.deleted_topics) {
    const metadata::TopicImage* before = update.before->topics.Find(id);
    if (before == nullptr) continue;
    for (const auto& [index, registration] : before->partitions) {
      if (auto partition = partitions.Find(id, index)) removed.push_back(std::move(partition));
    }
  }
  // These partitions were reassigned to other brokers.
  for (const auto& [id, indexes] : update.changes.partitions) {
    for (const PartitionIndex index : indexes) {
      if (stays(id, index)) continue;
      if (auto partition = partitions.Find(id, index)) removed.push_back(std::move(partition));
    }
  }
  return removed;
}

std::vector<std::shared_ptr<Partition>> ReducedPartitions(const MetadataUpdate& update,
                                                          const std::vector<AssignedPartition>& changed,
                                                          const PartitionRegistry& partitions) {
  std::vector<std::shared_ptr<Partition>> reduced;
  if (update.before == nullptr) return reduced;
  for (const AssignedPartition& each : changed) {
    const metadata::TopicImage* topic = update.before->topics.Find(each.topic->id);
    const auto* before = topic == nullptr ? nullptr : topic->Partition(each.partition);
    const auto stays = [&each](NodeId id) { return each.registration->HasReplica(id); };
    const auto joins = [&](NodeId id) { return stays(id) && !before->InIsr(id); };
    const bool completed = before != nullptr && !std::ranges::all_of(before->replicas, stays) &&
                           std::ranges::none_of(before->adding_replicas, joins);
    if (!completed && !metadata::OnlyRemovesReplicas(each.registration->adding_replicas,
                                                     each.registration->removing_replicas))
      continue;
    if (auto partition = partitions.Find(each.topic->id, each.partition))
      reduced.push_back(std::move(partition));
  }
  return reduced;
}

std::optional<TopicId> TopicIdOfLog(const metadata::MetadataImage& image, NodeId self,
                                    const TopicPartition& partition, const TopicId& stored) {
  const metadata::TopicImage* topic = image.topics.Find(partition.topic);
  if (FindAssigned(topic, partition.partition, self) == nullptr) return std::nullopt;
  return stored.is_zero() || stored == topic->id ? std::optional(topic->id) : std::nullopt;
}

bool HasCompleteCopyElsewhere(const metadata::PartitionRegistration& partition, NodeId self) {
  return partition.leader != kNoNode && partition.leader != self && !partition.InIsr(self) &&
         std::ranges::count(partition.elr, self) == 0;
}

bool ChangesTopicDefaults(const MetadataUpdate& update, NodeId self) {
  using metadata::ConfigResource;
  using metadata::ConfigResourceType;
  const std::set<ConfigResource>& configs = update.changes.configs;
  return update.changes.everything || configs.contains(ConfigResource{ConfigResourceType::kBroker, ""}) ||
         configs.contains(ConfigResource{ConfigResourceType::kBroker, std::to_string(self.value())});
}

}  // namespace dohle::replica
