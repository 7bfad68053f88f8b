// Describes streams groups (KIP-1071) to clients. The functions are pure, and their results own their text.
#pragma once

#include <string_view>
#include <vector>

#include "broker/coordinator/streams/streams_group.h"
#include "lib/kafka/messages/streams_group_describe_response.h"
#include "lib/kafka/messages/streams_group_heartbeat_response.h"

namespace dohle::coordinator {

// Returns the entry of a StreamsGroupDescribe response. It has an error if `group` is null or of another kind.
kafka::StreamsGroupDescribeResponse::DescribedGroup DescribeStreams(std::string_view group_id,
                                                                    const Group* group);
// Estimates the memory of such an entry.
size_t StreamsDescriptionBytes(const kafka::StreamsGroupDescribeResponse::DescribedGroup& group);

// Returns the partitions that each member with an endpoint serves, so that an instance can forward interactive
// queries. The cached topics of `group` must be up to date, and it must have a topology.
std::vector<kafka::StreamsGroupHeartbeatResponse::EndpointToPartitions> DescribeEndpoints(
    const StreamsGroup& group);

}  // namespace dohle::coordinator
