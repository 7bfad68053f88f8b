// Translates the subscriptions and assignments that classic consumers embed in JoinGroup and SyncGroup. They name
// topics, whereas a consumer group uses topic IDs.
//
// As in Kafka, a newer version is read as the newest known one, and trailing bytes are ignored. Partitions that do
// not exist are left out. The functions are pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "broker/coordinator/consumer/consumer_member.h"
#include "broker/coordinator/state/partition_log.h"

namespace dohle::coordinator {

// The protocol type of classic groups whose members are consumers.
inline constexpr std::string_view kConsumerProtocolType = "consumer";

struct EmbeddedSubscription {
  std::vector<std::string> topics;  // Distinct and in ascending order.
  AssignedPartitions owned;         // Empty for a member that revokes all partitions before it joins.
  std::optional<std::string> rack_id;
};

struct EmbeddedAssignment {
  AssignedPartitions partitions;
  bool has_user_data = false;  // Only a custom assignor adds such data.
};

// These functions return nullopt if `bytes` is malformed. An assignment may be empty.
std::optional<EmbeddedSubscription> ReadEmbeddedSubscription(std::string_view bytes,
                                                             const TopicLookup& topics);
std::optional<EmbeddedAssignment> ReadEmbeddedAssignment(std::string_view bytes, const TopicLookup& topics);

// Returns the assignment `bytes` without the partitions that `remove` selects, and with its user data. Returns nullopt
// if it selects none, or if `bytes` is malformed.
std::optional<std::string> RemoveFromEmbeddedAssignment(
    std::string_view bytes, absl::FunctionRef<bool(std::string_view topic, int32_t partition)> remove);

// Encodes the assigned partitions of the classic `member`, in the version of its subscription.
std::string WriteEmbeddedAssignment(const ConsumerMember& member, const TopicLookup& topics);

}  // namespace dohle::coordinator
