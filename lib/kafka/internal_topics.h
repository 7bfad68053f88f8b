// The names of Kafka's internal topics, which the coordinators write.
#pragma once

#include <cstdint>
#include <string_view>

namespace dohle::kafka {

inline constexpr std::string_view kConsumerOffsetsTopic = "__consumer_offsets";
inline constexpr std::string_view kTransactionStateTopic = "__transaction_state";
inline constexpr std::string_view kShareGroupStateTopic = "__share_group_state";

// A batch of an internal topic that has this base sequence and no producer id is committed only after all in-sync
// replicas have flushed it. In the transaction log, only the leader flushes it, which suffices because the longest log
// wins the election after a power failure. Apache Kafka ignores the sequence of such a batch.
inline constexpr int32_t kDurableBatchSequence = 1;

inline bool IsInternalTopic(std::string_view topic) {
  return topic == kConsumerOffsetsTopic || topic == kTransactionStateTopic || topic == kShareGroupStateTopic;
}

}  // namespace dohle::kafka
