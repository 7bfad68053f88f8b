// Converts the partitions, records and members of consumer groups to and from text, for ShardHarness.
//
// A set of partitions is written as "t1-0+t1-1". The topic "tN" has the ID that FakeConsumerMetadata gives to the
// Nth topic.
#pragma once

#include <string>
#include <string_view>

#include "broker/coordinator/consumer/consumer_group.h"
#include "lib/kafka/messages/consumer_group_heartbeat_response.h"

namespace dohle::coordinator {

AssignedPartitions ParsePartitionSet(std::string_view text);
std::string ShowPartitionSet(const AssignedPartitions& partitions);
std::string ShowPartitionSet(const OwnedPartitions& partitions);

// Encodes the subscription of a cooperative consumer. `topics` is written as "t1+t2".
std::string CooperativeSubscription(std::string_view topics, std::string_view owned);
// Encodes a set of partitions as the leader of a classic group does. Returns any other text unchanged.
std::string ClassicAssignment(std::string_view text, std::string_view user_data);
// Does the reverse, and omits the user data.
std::string ShowClassicAssignment(std::string_view bytes);

std::string ShowConsumerRecord(const Record& record);
std::string ShowConsumerResponse(const kafka::ConsumerGroupHeartbeatResponse& response);
// Returns all state of `group` that is stored in the log.
std::string DumpConsumers(const ConsumerGroup& group);

}  // namespace dohle::coordinator
