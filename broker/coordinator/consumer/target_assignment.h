// Computes the target assignment of a consumer group with one of the assignors (KIP-848). The functions are pure.
#pragma once

#include <optional>
#include <vector>

#include "broker/coordinator/consumer/consumer_group.h"

namespace dohle::coordinator {

// Returns the configured assignor that most members ask for. A tie goes to the one that is configured first.
Assignor PreferredAssignor(const ConsumerGroup& group, const GroupConfig& config);

// Returns the number of partitions of the cached topics of `group`.
size_t SubscribedPartitionCount(const ConsumerGroup& group);

struct TargetChanges {
  struct Change {
    const ConsumerMember* member;
    AssignedPartitions target;
  };
  std::vector<Change> changes;  // In the order of the member IDs.
  size_t work = 0;  // The number of members, partitions and subscribed topics that were processed.
};

// The distinct subscriptions of a group may have this many topics in total. Members can share a regular expression
// that matches many topics, so the memory budget does not bound this number.
inline constexpr size_t kMaxSubscriptionEntries = 2'000'000;

// Returns the targets that change, or nullopt if the group exceeds kMaxSubscriptionEntries. The cached topics of
// `group` must be up to date. Partitions move between the members whose heartbeats are due first after `now`.
std::optional<TargetChanges> ComputeTarget(const ConsumerGroup& group, Assignor assignor,
                                           env::MonotonicTime now);

}  // namespace dohle::coordinator
