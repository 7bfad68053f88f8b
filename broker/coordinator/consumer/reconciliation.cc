#include "broker/coordinator/consumer/reconciliation.h"

#include <algorithm>

namespace dohle::coordinator {
namespace {

bool MayOwnAny(const MemberReport& report, const OwnedPartitions& partitions) {
  return std::ranges::any_of(partitions, [&report](const OwnedPartition& partition) {
    return report.owned == nullptr || std::ranges::binary_search(*report.owned, partition.id);
  });
}

// Answers whether a member subscribes to a topic that exists. Consecutive questions about one topic are cheap.
class SubscriptionTest {
 public:
  SubscriptionTest(const ConsumerGroup& group, const ConsumerMember& member)
      : group_(group), member_(member) {}

  bool Includes(const TopicId& topic) {
    if (last_topic_ != topic) {
      const auto name = group_.cache.topic_names.find(topic);
      last_result_ = name != group_.cache.topic_names.end() && group_.Subscribes(member_, name->second);
      last_topic_ = topic;
    }
    return last_result_;
  }

 private:
  const ConsumerGroup& group_;
  const ConsumerMember& member_;
  TopicId last_topic_;  // No topic has the initial, zero ID.
  bool last_result_ = false;
};

// Adds the partitions of the topics that the member has dropped to a revocation that is in progress.
CurrentAssignment ExtendRevocation(const ConsumerGroup& group, const ConsumerMember& member) {
  SubscriptionTest subscription(group, member);
  CurrentAssignment next = member.current;
  next.assigned.clear();
  for (const OwnedPartition& owned : member.current.assigned)
    (subscription.Includes(owned.id.topic) ? next.assigned : next.revoking).push_back(owned);
  std::ranges::sort(next.revoking, {}, &OwnedPartition::id);
  return next;
}

CurrentAssignment StepTowardsTarget(const ConsumerGroup& group, const ConsumerMember& member,
                                    const MemberReport& report, const ConsumerGroupRules& rules) {
  const CurrentAssignment& current = member.current;
  SubscriptionTest subscription(group, member);
  CurrentAssignment next{.epoch = current.epoch, .previous_epoch = current.previous_epoch};
  for (const OwnedPartition& owned : current.assigned) {
    const bool kept =
        subscription.Includes(owned.id.topic) && std::ranges::binary_search(member.target, owned.id);
    (kept ? next.assigned : next.revoking).push_back(owned);
  }
  if (MayOwnAny(report, next.revoking)) {
    // The epoch stays the same, so that the member can still commit the offsets of these partitions.
    next.state = ReconciliationState::kUnrevokedPartitions;
    return next;
  }
  // The member has confirmed that it uses none of these partitions, so other members may now receive them.
  next.revoking.clear();
  next.epoch = group.assignment_epoch();
  // The previous epoch is the one that the member knows, even if several responses in a row were lost.
  if (next.epoch != current.epoch) next.previous_epoch = report.older_epoch.value_or(current.epoch);
  for (const AssignedPartition& partition : member.target) {
    if (!subscription.Includes(partition.topic) || FindOwned(current.assigned, partition) != nullptr)
      continue;
    const ConsumerMember* owner = group.OwnerOf(partition);
    if (owner == nullptr || owner == &member || !rules.wait_for_revocation) {
      next.assigned.push_back({partition, next.epoch});
    } else {
      next.state = ReconciliationState::kUnreleasedPartitions;
    }
  }
  std::ranges::sort(next.assigned, {}, &OwnedPartition::id);
  return next;
}

}  // namespace

std::optional<CurrentAssignment> Reconcile(const ConsumerGroup& group, const ConsumerMember& member,
                                           const MemberReport& report, const ConsumerGroupRules& rules) {
  const CurrentAssignment& current = member.current;
  DOHLE_CHECK(group.cache.topics_version.has_value());
  const bool revoking = MayOwnAny(report, current.revoking);
  const bool at_target =
      current.state == ReconciliationState::kStable && current.epoch == group.assignment_epoch();
  if ((revoking || at_target) && !report.subscription_changed) return std::nullopt;
  CurrentAssignment next =
      revoking ? ExtendRevocation(group, member) : StepTowardsTarget(group, member, report, rules);
  if (next == current) return std::nullopt;
  // A member that is revoking partitions gets neither a new partition nor a new epoch.
  for (const OwnedPartition& owned : next.revoking)
    DOHLE_CHECK(FindOwned(next.assigned, owned.id) == nullptr);
  DOHLE_CHECK(next.revoking.empty() || next.epoch == current.epoch);
  DOHLE_CHECK(next.revoking.empty() || next.assigned.size() <= current.assigned.size());
  return next;
}

}  // namespace dohle::coordinator
