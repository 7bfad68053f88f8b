// Moves one member of a consumer group towards its target (KIP-848), like Kafka's CurrentAssignmentBuilder. A
// member first gives up the partitions that are not in its target. It then moves to the epoch of the target, and
// receives each new partition as soon as no other member owns it. The function is pure.
//
// Two members never own a partition at the same time, for these reasons:
// - A member owns a partition from the moment that it is assigned, even if the response is lost.
// - The ownership ends only when the member reports a list without the partition, leaves, or is removed. A
//   removed member may still be running, but its commits are refused.
// - The release precedes the next owner's record in the log, and that owner's response waits for its record.
//   A failed write or a new coordinator can therefore lose the release only if no client knows of the new
//   owner.
#pragma once

#include <optional>

#include "broker/coordinator/consumer/consumer_group.h"

namespace dohle::coordinator {

struct MemberReport {
  // The partitions that the member reports as owned. Null means "unchanged", which never confirms a revocation.
  const AssignedPartitions* owned = nullptr;
  bool subscription_changed = false;
  // The epoch in the member's request, if that is older than its current epoch.
  std::optional<int32_t> older_epoch;
};

// Returns the next state of `member`, or nullopt if it stays the same. The cached topics of `group` must be up to
// date. For a member that has reached its target, the function takes constant time.
std::optional<CurrentAssignment> Reconcile(const ConsumerGroup& group, const ConsumerMember& member,
                                           const MemberReport& report, const ConsumerGroupRules& rules);

}  // namespace dohle::coordinator
