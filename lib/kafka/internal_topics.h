// The names of Kafka's internal topics, which the coordinators write.
#pragma once

#include <string_view>

namespace dohle::kafka {

inline constexpr std::string_view kConsumerOffsetsTopic = "__consumer_offsets";
inline constexpr std::string_view kTransactionStateTopic = "__transaction_state";
inline constexpr std::string_view kShareGroupStateTopic = "__share_group_state";

inline bool IsInternalTopic(std::string_view topic) {
  return topic == kConsumerOffsetsTopic || topic == kTransactionStateTopic || topic == kShareGroupStateTopic;
}

}  // namespace dohle::kafka
