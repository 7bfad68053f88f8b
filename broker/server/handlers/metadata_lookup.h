// Metadata queries that several request handlers share. The functions may be called on any thread.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "broker/metadata/image.h"
#include "broker/replica/partition.h"
#include "lib/base/ids.h"
#include "lib/kafka/error_code.h"

namespace dohle::server {

struct Services;

// Returns the error for a partition of which this broker has no replica open:
//  - UNKNOWN_TOPIC_OR_PARTITION if the partition does not exist, or UNKNOWN_TOPIC_ID for an unknown topic id,
//  - KAFKA_STORAGE_ERROR if it is assigned to this broker, which implies that its log directory is offline,
//  - NOT_LEADER_OR_FOLLOWER otherwise.
kafka::ErrorCode MissingPartitionError(const Services& services, std::string_view topic,
                                       PartitionIndex partition);
kafka::ErrorCode MissingPartitionError(const Services& services, const TopicId& topic,
                                       PartitionIndex partition);

// Returns the Kafka error code for the result of a leader epoch check (KIP-320).
kafka::ErrorCode EpochError(replica::FetchError problem);

// Returns whether `topic` is one of Kafka's three internal topics, which the coordinators write.
bool IsInternalTopic(std::string_view topic);
inline constexpr std::string_view kConsumerOffsetsTopic = "__consumer_offsets";
inline constexpr std::string_view kTransactionStateTopic = "__transaction_state";
inline constexpr std::string_view kShareGroupStateTopic = "__share_group_state";

// The authorized operations that responses report. Dohle has no authorizer, so every operation that applies
// to the resource type is allowed. Bit n represents the AclOperation with code n.
inline constexpr int32_t kAllTopicOperations = 3576;
inline constexpr int32_t kAllClusterOperations = 8096;
inline constexpr int32_t kAllGroupOperations = 3400;

// Returns the endpoint that `broker` advertises for `listener`, or null if the broker lacks that listener.
const metadata::ListenerEndpoint* EndpointFor(const metadata::BrokerRegistration& broker,
                                              std::string_view listener);

// Returns the ids of the replicas that clients of `listener` cannot use. A replica is offline if its broker
// is unknown, is fenced or lacks the listener, or if its log directory is offline.
std::vector<int32_t> OfflineReplicas(const metadata::MetadataImage& image,
                                     const metadata::PartitionRegistration& partition,
                                     std::string_view listener);

// Returns the broker id that responses report to clients as the controller. Any unfenced broker with
// `listener` is suitable, because every broker forwards requests to the active controller. The function
// prefers the active controller itself, and then this broker. It returns kNoNode if no broker is suitable.
NodeId ControllerForClients(const Services& services, const metadata::MetadataImage& image,
                            std::string_view listener);

}  // namespace dohle::server
