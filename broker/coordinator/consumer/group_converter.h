// GroupConverter converts groups that have members between the classic protocol and the consumer protocol
// (KIP-848), as far as group.consumer.migration.policy allows. The members keep their partitions.
//
// A conversion replaces the Group object and writes one atomic batch. If that write fails, ShardCore restores the
// previous object. The class is part of a shard's state machine: it performs no I/O and is not thread-safe.
#pragma once

#include "broker/coordinator/classic/classic_membership.h"
#include "broker/coordinator/consumer/consumer_group.h"

namespace dohle::coordinator {

class ConsumerMembership;

class GroupConverter {
 public:
  // All arguments must outlive this object.
  GroupConverter(ShardCore& core, ClassicMembership& classic, ConsumerMembership& consumers)
      : core_(core), classic_(classic), consumers_(consumers) {}

  // Replaces `group`, which must have members, with a consumer group.
  // Fails with GROUP_ID_NOT_FOUND if the policy forbids an upgrade, if the members are not consumers or use a
  // custom assignor, or if there are too many of them. Waiting requests receive REBALANCE_IN_PROGRESS.
  std::optional<MemberError> Upgrade(const Call& call, ClassicGroup& group);
  // Call it before the members `leaving` are removed. If other members remain and all of them are classic
  // members, it replaces the group with a classic group of those, asks them to rejoin, and returns true.
  bool TryDowngrade(ConsumerGroup& group, const std::vector<const ConsumerMember*>& leaving);

 private:
  ShardCore& core_;
  ClassicMembership& classic_;
  ConsumerMembership& consumers_;
};

}  // namespace dohle::coordinator
