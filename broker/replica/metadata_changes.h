// Determines what a metadata update means for the replicas of one broker. The functions are pure, and `self`
// is that broker.
#pragma once

#include "broker/metadata/delta.h"
#include "broker/replica/partition/partition_registry.h"

namespace dohle::replica {

// A partition that is assigned to this broker. The pointers refer to the update's new image.
struct AssignedPartition {
  const metadata::TopicImage* topic = nullptr;
  PartitionIndex partition;
  const metadata::PartitionRegistration* registration = nullptr;
};

// Returns the partitions of this broker that `update` changes, or all of them if `all` is true.
std::vector<AssignedPartition> ChangedPartitions(const metadata::MetadataUpdate& update, NodeId self,
                                                 bool all);
// Returns those of `partitions` that `update` has deleted or reassigned to other brokers.
std::vector<std::shared_ptr<Partition>> RemovedPartitions(const metadata::MetadataUpdate& update, NodeId self,
                                                          const PartitionRegistry& partitions);
// Returns the partitions in `changed` that must be synced, because they lose a replica although no new one joins the
// ISR at that moment. The reassignment either waits for that sync, or `update` has completed it.
std::vector<std::shared_ptr<Partition>> ReducedPartitions(const metadata::MetadataUpdate& update,
                                                          const std::vector<AssignedPartition>& changed,
                                                          const PartitionRegistry& partitions);
// Returns the id of the topic that owns a log whose partition.metadata contains `stored`, which is zero if it
// is unknown. Returns nothing if the metadata assigns no such replica to this broker.
std::optional<TopicId> TopicIdOfLog(const metadata::MetadataImage& image, NodeId self,
                                    const TopicPartition& partition, const TopicId& stored);
// Returns true if another broker leads `partition`, and the replica of `self` is neither in sync nor an
// eligible leader replica (KIP-966). That replica cannot be elected until it has caught up, so it may start
// again empty.
bool HasCompleteCopyElsewhere(const metadata::PartitionRegistration& partition, NodeId self);
// Returns true if the broker defaults that topics inherit may have changed. The settings of other brokers are
// ignored, because they change often. For example, each broker's restart permit is such a setting.
bool ChangesTopicDefaults(const metadata::MetadataUpdate& update, NodeId self);

}  // namespace dohle::replica
