// The hash of the topics that a group subscribes to (KIP-1101). A group stores the hash, and it computes a new target
// assignment when the hash changes. The values equal Apache Kafka's, so a group does not rebalance when its
// coordinator moves between Apache Kafka and Dohle.
//
// The functions may be called on any thread. All text is UTF-8.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "lib/base/uuid.h"

namespace dohle::coordinator {

// Appends the rack of each replica of `partition` to `racks`, in any order. A rack appears once for each of its
// replicas. A replica is left out if its broker is not registered or has no rack. The views must stay valid until
// HashTopic() returns.
using AppendRacks = absl::FunctionRef<void(int32_t partition, std::vector<std::string_view>& racks)>;

// Returns the hash of one topic. The time is linear in the number of replicas, so callers should keep the result.
int64_t HashTopic(const TopicId& id, std::string_view name, int32_t partitions, AppendRacks append_racks);

struct NamedTopicHash {
  std::string_view name;
  int64_t hash = 0;
};

// Returns the metadata hash of a group, or 0 if `topics` is empty. `topics` lists each subscribed topic that exists
// once, in any order.
int64_t HashGroupTopics(std::vector<NamedTopicHash> topics);

}  // namespace dohle::coordinator
