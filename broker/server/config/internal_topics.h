// The names of Kafka's internal topics, which the coordinators write.
#pragma once

#include <string_view>

namespace dohle::server {

inline constexpr std::string_view kConsumerOffsetsTopic = "__consumer_offsets";

inline bool IsInternalTopic(std::string_view topic) {
  return topic == kConsumerOffsetsTopic || topic == "__transaction_state" || topic == "__share_group_state";
}

}  // namespace dohle::server
