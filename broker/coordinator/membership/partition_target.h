// Computes the target assignment of a consumer group or a share group with one of the assignors. The functions are
// pure.
#pragma once

#include <algorithm>
#include <map>
#include <optional>
#include <tuple>
#include <vector>

#include "broker/coordinator/membership/membership.h"
#include "broker/coordinator/membership/partitions.h"

namespace dohle::coordinator {

// The distinct subscriptions of a group may have this many topics in total. Members can share a regular expression
// that matches many topics, so the memory budget does not bound this number.
inline constexpr size_t kMaxSubscriptionEntries = 2'000'000;

// Returns the number of partitions of the cached topics of `group`.
inline size_t SubscribedPartitionCount(const EpochGroup& group) {
  size_t count = 0;
  for (const auto& [name, topic] : group.cache.topics) count += static_cast<size_t>(topic.partition_count);
  return count;
}

namespace internal {

template <typename Member>
int64_t NextHeartbeatMs(const Member& member, env::MonotonicTime now) {
  constexpr int64_t kOverdueHeartbeatMs =
      1'000;  // A member whose heartbeat is later than this may have died.
  const int64_t remaining_ms = absl::ToInt64Milliseconds(member.session.heartbeat_due - now);
  if (member.current.epoch == kStaticLeaveEpoch || remaining_ms < -kOverdueHeartbeatMs) return INT32_MAX;
  return std::max<int64_t>(remaining_ms, 0);
}

// Builds the topics and the distinct subscriptions of an AssignorInput.
template <typename G>
class SubscriptionTable {
 public:
  using Metadata = G::Metadata;

  // Both arguments must outlive this object.
  SubscriptionTable(const G& group, AssignorInput* input) : group_(group), input_(*input) {
    for (const auto& [name, topic] : group.cache.topics) {
      topic_indexes_.emplace(name, input_.topics.size());
      input_.topics.push_back({topic.id, topic.partition_count});
    }
  }

  // Returns the index of the subscription in `metadata`, and adds the subscription if it is new.
  size_t IndexOf(const Metadata& metadata) {
    const auto [entry, is_new] = indexes_.try_emplace(&metadata, input_.subscriptions.size());
    if (!is_new) return entry->second;
    input_.subscriptions.emplace_back();
    AddTopics(metadata.topics);
    if constexpr (kHasRegex) {
      if (const auto* resolved = group_.FindResolvedRegex(metadata.regex)) AddTopics(resolved->topics);
    }
    return entry->second;
  }
  size_t entry_count() const { return entry_count_; }

 private:
  static constexpr bool kHasRegex = requires(const Metadata& metadata) { metadata.regex; };

  struct BySubscription {
    bool operator()(const Metadata* a, const Metadata* b) const {
      if constexpr (kHasRegex) return std::tie(a->regex, a->topics) < std::tie(b->regex, b->topics);
      return a->topics < b->topics;
    }
  };

  void AddTopics(const std::vector<std::string>& names) {
    entry_count_ += names.size();
    for (const std::string& name : names) {
      const auto found = topic_indexes_.find(std::string_view(name));
      if (found != topic_indexes_.end()) input_.subscriptions.back().push_back(found->second);
    }
  }

  const G& group_;
  AssignorInput& input_;
  absl::flat_hash_map<std::string_view, size_t, StringHash, StringEqual> topic_indexes_;
  std::map<const Metadata*, size_t, BySubscription> indexes_;
  size_t entry_count_ = 0;
};

}  // namespace internal

// Calls `assign`, which works like Assign(), and returns the targets that change. Returns nullopt if the group
// exceeds kMaxSubscriptionEntries. The cached topics of `group` must be up to date. Partitions move between the
// members whose heartbeats are due first after `now`.
template <typename G, typename Assign>
std::optional<TargetChanges<typename G::Member>> ComputePartitionTarget(const G& group,
                                                                        env::MonotonicTime now,
                                                                        const Assign& assign) {
  const auto members = group.UnorderedMembers();
  AssignorInput input;
  internal::SubscriptionTable<G> subscriptions(group, &input);
  TargetChanges<typename G::Member> result;
  input.members.reserve(members.size());
  for (const auto* member : members) {
    AssignorInput::Member& added = input.members.emplace_back();
    added.member_id = member->id;
    if constexpr (requires { member->metadata.instance_id; }) {
      if (member->metadata.instance_id) added.instance_id = *member->metadata.instance_id;
    }
    added.subscription = subscriptions.IndexOf(member->metadata);
    added.target = member->target;
    added.next_heartbeat_ms = internal::NextHeartbeatMs(*member, now);
    result.work += std::max<size_t>(member->metadata.topics.size(), 1);
    if (subscriptions.entry_count() <= kMaxSubscriptionEntries) continue;
    log::LimitedWarning(
        "coordinator",
        "Cannot assign the partitions of group {:.256}, because its distinct subscriptions have "
        "more than {} topics in total. Give its members equal subscriptions, or split the group.",
        group.id(), kMaxSubscriptionEntries);
    return std::nullopt;
  }
  for (ChangedTarget& changed : assign(input))
    result.changes.push_back({members[changed.member], std::move(changed.target)});
  std::ranges::sort(result.changes, {},
                    [](const auto& change) { return std::string_view(change.member->id); });
  result.work += SubscribedPartitionCount(group) + subscriptions.entry_count();
  return result;
}

}  // namespace dohle::coordinator
