#include "broker/coordinator/consumer/target_assignment.h"

#include <algorithm>
#include <map>
#include <tuple>
#include <utility>

namespace dohle::coordinator {
namespace {

// A member whose heartbeat is later than this may have died.
constexpr int64_t kOverdueHeartbeatMs = 1'000;

int64_t NextHeartbeatMs(const ConsumerMember& member, env::MonotonicTime now) {
  const int64_t remaining_ms = absl::ToInt64Milliseconds(member.session.heartbeat_due - now);
  if (member.current.epoch == kStaticLeaveEpoch || remaining_ms < -kOverdueHeartbeatMs) return INT32_MAX;
  return std::max<int64_t>(remaining_ms, 0);
}

// Builds the topics and the distinct subscriptions of an AssignorInput.
class SubscriptionTable {
 public:
  // Both arguments must outlive this object.
  SubscriptionTable(const ConsumerGroup& group, AssignorInput* input) : group_(group), input_(*input) {
    for (const auto& [name, topic] : group.cache.topics) {
      topic_indexes_.emplace(name, input_.topics.size());
      input_.topics.push_back({topic.id, topic.partition_count});
    }
  }

  // Returns the index of the subscription in `metadata`, and adds the subscription if it is new.
  size_t IndexOf(const ConsumerMemberMetadata& metadata) {
    const auto [entry, is_new] = indexes_.try_emplace(&metadata, input_.subscriptions.size());
    if (!is_new) return entry->second;
    input_.subscriptions.emplace_back();
    AddTopics(metadata.topics);
    if (const ResolvedRegex* resolved = group_.FindResolvedRegex(metadata.regex)) AddTopics(resolved->topics);
    return entry->second;
  }
  size_t entry_count() const { return entry_count_; }

 private:
  struct BySubscription {
    bool operator()(const ConsumerMemberMetadata* a, const ConsumerMemberMetadata* b) const {
      return std::tie(a->regex, a->topics) < std::tie(b->regex, b->topics);
    }
  };

  void AddTopics(const std::vector<std::string>& names) {
    entry_count_ += names.size();
    for (const std::string& name : names) {
      const auto found = topic_indexes_.find(std::string_view(name));
      if (found != topic_indexes_.end()) input_.subscriptions.back().push_back(found->second);
    }
  }

  const ConsumerGroup& group_;
  AssignorInput& input_;
  absl::flat_hash_map<std::string_view, size_t, StringHash, StringEqual> topic_indexes_;
  std::map<const ConsumerMemberMetadata*, size_t, BySubscription> indexes_;
  size_t entry_count_ = 0;
};

}  // namespace

Assignor PreferredAssignor(const ConsumerGroup& group, const GroupConfig& config) {
  std::optional<Assignor> preferred;
  size_t most_votes = 0;
  for (const std::string& name : config.consumer_assignors) {
    const auto found = group.assignor_counts().find(name);
    const size_t votes = found == group.assignor_counts().end() ? 0 : found->second;
    const std::optional<Assignor> assignor = FindAssignor(name);
    if (!assignor || (preferred && votes <= most_votes)) continue;
    preferred = assignor;
    most_votes = votes;
  }
  return preferred.value_or(Assignor::kUniform);
}

size_t SubscribedPartitionCount(const ConsumerGroup& group) {
  size_t count = 0;
  for (const auto& [name, topic] : group.cache.topics) count += static_cast<size_t>(topic.partition_count);
  return count;
}

std::optional<TargetChanges> ComputeTarget(const ConsumerGroup& group, Assignor assignor,
                                           env::MonotonicTime now) {
  const std::vector<const ConsumerMember*> members = group.UnorderedMembers();
  AssignorInput input;
  SubscriptionTable subscriptions(group, &input);
  TargetChanges result;
  input.members.reserve(members.size());
  for (const ConsumerMember* member : members) {
    AssignorInput::Member& added = input.members.emplace_back();
    added.member_id = member->id;
    if (member->metadata.instance_id) added.instance_id = *member->metadata.instance_id;
    added.subscription = subscriptions.IndexOf(member->metadata);
    added.target = member->target;
    added.next_heartbeat_ms = NextHeartbeatMs(*member, now);
    result.work += std::max<size_t>(member->metadata.topics.size(), 1);
    if (subscriptions.entry_count() > kMaxSubscriptionEntries) return std::nullopt;
  }
  for (ChangedTarget& changed : Assign(assignor, input))
    result.changes.push_back({members[changed.member], std::move(changed.target)});
  std::ranges::sort(result.changes, {},
                    [](const TargetChanges::Change& change) { return std::string_view(change.member->id); });
  result.work += SubscribedPartitionCount(group) + subscriptions.entry_count();
  return result;
}

}  // namespace dohle::coordinator
