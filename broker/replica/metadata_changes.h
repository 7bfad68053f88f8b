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
// Returns the partitions in `changed` whose replication factor a reassignment lowers. Their logs must be
// synced to disk, because they lose a replica without gaining a new one that has just synced. The result
// covers both the reassignments that are waiting for this sync and those that `update` has completed.
std::vector<std::shared_ptr<Partition>> ReducedPartitions(const metadata::MetadataUpdate& update,
                                                          const std::vector<AssignedPartition>& changed,
                                                          const PartitionRegistry& partitions);
// Returns the id of the topic to which the log of `partition` belongs. `stored` is the topic id in the log's
// partition.metadata file, or zero if it is unknown. Returns nothing if the metadata assigns no such replica
// to this broker, or if the topic has another id than `stored`.
std::optional<TopicId> TopicIdOfLog(const metadata::MetadataImage& image, NodeId self,
                                    const TopicPartition& partition, const TopicId& stored);
// Returns true if the replica of `self` may safely be replaced with an empty log. That requires that another
// broker leads `partition`, and that this replica is neither in sync nor an eligible leader replica
// (KIP-966). The replica then cannot be elected until it has caught up.
bool HasCompleteCopyElsewhere(const metadata::PartitionRegistration& partition, NodeId self);
// Returns true if `update` may have changed the broker settings from which topics inherit their defaults.
// Only the cluster-wide settings and those of `self` count. The settings of other brokers change often, for
// example whenever one of them gets a permit to restart.
bool ChangesTopicDefaults(const metadata::MetadataUpdate& update, NodeId self);

}  // namespace dohle::replica
