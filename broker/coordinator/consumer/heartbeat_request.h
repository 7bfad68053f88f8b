// Validates a ConsumerGroupHeartbeat request (KIP-848) and converts its fields. The errors and their messages
// match those of Apache Kafka. The functions are pure.
#pragma once

#include <optional>

#include "broker/coordinator/consumer/consumer_membership.h"
#include "lib/kafka/messages/consumer_group_heartbeat_request.h"

namespace dohle::coordinator {

// Returns the error for a request that is invalid whatever the state of its group is. The function may compile a
// regular expression, so it should be called outside the shard's lane.
std::optional<MemberError> ValidateConsumerHeartbeat(const kafka::ConsumerGroupHeartbeatRequest& request,
                                                     int16_t version, const GroupConfig& config);

// Returns whether the request has all fields, which clients send when they join and after an error.
bool IsFullHeartbeat(const kafka::ConsumerGroupHeartbeatRequest& request);

// Returns the partitions that the member reports as owned, or nullopt if the request does not list them.
std::optional<AssignedPartitions> ReportedPartitions(const kafka::ConsumerGroupHeartbeatRequest& request);

// Returns a copy of `old` with the fields that the request sets, and without the metadata of a classic member.
// Returns nullopt if the request lists no topics and changes nothing. A request that lists topics always yields a
// copy, which may equal `old`.
std::optional<ConsumerMemberMetadata> UpdatedMetadata(const ConsumerMemberMetadata& old, const Call& call,
                                                      const kafka::ConsumerGroupHeartbeatRequest& request);

}  // namespace dohle::coordinator
