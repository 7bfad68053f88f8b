// Builds the entries of a ConsumerGroupDescribe response (KIP-848). The function is pure.
#pragma once

#include <string_view>

#include "broker/coordinator/consumer/consumer_group.h"
#include "lib/kafka/messages/consumer_group_describe_response.h"

namespace dohle::coordinator {

// Reports GROUP_ID_NOT_FOUND if `group` is null or is not a consumer group. The partitions of topics that `topics`
// does not know are left out.
kafka::ConsumerGroupDescribeResponse::DescribedGroup DescribeConsumers(std::string_view group_id,
                                                                       const Group* group,
                                                                       const TopicLookup& topics,
                                                                       const GroupConfig& config);

}  // namespace dohle::coordinator
