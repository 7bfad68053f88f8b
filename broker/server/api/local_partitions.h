// Finds the replica on this broker for a partition that a request names, and explains why there is none.
#pragma once

#include <memory>
#include <type_traits>

#include "broker/metadata/publisher.h"
#include "broker/replica/partition/partition_registry.h"
#include "broker/server/api/access.h"
#include "lib/kafka/error_code.h"

namespace dohle::server {

// This class is thread-safe and cheap to copy. `Topic` is either a TopicId or a string type with the name.
class LocalPartitions {
 public:
  // `registry` and `metadata` must outlive this object and its copies.
  LocalPartitions(NodeId node_id, const replica::PartitionRegistry& registry,
                  const metadata::MetadataCache& metadata)
      : node_id_(node_id), registry_(registry), metadata_(metadata) {}

  // Returns the replica, or null if this broker has none open.
  template <typename Topic>
  std::shared_ptr<replica::Partition> Find(const Topic& topic, PartitionIndex index) const {
    return registry_.Find(topic, index);
  }

  // Returns the error for a partition for which Find() returned null:
  //  - UNKNOWN_TOPIC_OR_PARTITION if the partition does not exist, or UNKNOWN_TOPIC_ID for an unknown id,
  //  - KAFKA_STORAGE_ERROR if it is assigned to this broker, which implies that its log directory is offline,
  //  - NOT_LEADER_OR_FOLLOWER otherwise.
  template <typename Topic>
  kafka::ErrorCode MissingError(const Topic& topic, PartitionIndex index) const {
    const metadata::ImagePtr image = metadata_.Current();
    const metadata::TopicImage* found = image->topics.Find(topic);
    if (found == nullptr && std::is_same_v<Topic, TopicId>) return kafka::ErrorCode::kUnknownTopicId;
    const metadata::PartitionRegistration* registration =
        found == nullptr ? nullptr : found->Partition(index);
    if (registration == nullptr) return kafka::ErrorCode::kUnknownTopicOrPartition;
    return registration->HasReplica(node_id_) ? kafka::ErrorCode::kKafkaStorageError
                                              : kafka::ErrorCode::kNotLeaderOrFollower;
  }

  // Authorizes an operation on a topic that a request names by its id. `replica` is a result of Find() for that
  // topic, and may be null. With an authorizer, an unknown id gets UNKNOWN_TOPIC_ID. The caller must then
  // not look the id up again, because the topic could appear after the check.
  kafka::ErrorCode AuthorizeTopicId(const RequestContext& context, AclOperation operation, const TopicId& id,
                                    const replica::Partition* replica) const;

 private:
  const NodeId node_id_;
  const replica::PartitionRegistry& registry_;
  const metadata::MetadataCache& metadata_;
};

}  // namespace dohle::server
