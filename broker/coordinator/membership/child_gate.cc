#include "broker/coordinator/membership/child_gate.h"

#include <algorithm>
#include <utility>

#include "lib/base/check.h"

namespace dohle::coordinator {
namespace {

// The heartbeats of a large group must not repeat the decisions more often than this.
constexpr absl::Duration kChildCheckInterval = absl::Milliseconds(250);
// The members commit at different times, so a free child waits this long for the others.
constexpr absl::Duration kChildBatchDelay = absl::Seconds(3);
// In this time, all brokers learn of a growth, and a leader that notices it starts the rebalance itself.
constexpr absl::Duration kGrowthNoticeDelay = absl::Seconds(3);

bool MustWait(const std::vector<ChildAdmission>& decisions, int32_t partition) {
  if (decisions.empty() || partition < 0) return false;
  return partition >= std::ssize(decisions) ||
         decisions[static_cast<size_t>(partition)].waits_for.has_value();
}

WithheldChildren::Topic& TrackedTopic(Group& group, std::string_view name, const Uuid& id) {
  WithheldChildren::Topic& tracked = group.withheld.topics[std::string(name)];
  if (std::exchange(tracked.id, id) != id) tracked.without_offset_since.clear();
  return tracked;
}

}  // namespace

ChildGate::Filter::Filter(const ChildGate& gate, Group& group) : gate_(gate), group_(group) {
  group.withheld.known = true;
  group.withheld.free_since.reset();
  for (auto& [name, topic] : group.withheld.topics) topic.partitions.clear();
}

bool ChildGate::Filter::Withholds(std::string_view topic, int32_t partition) {
  if (!gate_.Covers(group_)) return false;
  auto decided = decisions_.find(topic);
  if (decided == decisions_.end()) {
    decided = decisions_.emplace(topic, gate_.DecideAndTrack(group_, topic)).first;
    // The group must get these children later even if its leader does not know them yet.
    for (int32_t child = 0; child < std::ssize(decided->second); ++child) {
      if (MustWait(decided->second, child)) group_.withheld.topics[decided->first].partitions.insert(child);
    }
  }
  if (!MustWait(decided->second, partition)) return false;
  // A leader can assign any number, but a higher partition will never exist.
  if (partition < kafka::kMaxOrderedPartitions)
    group_.withheld.topics[decided->first].partitions.insert(partition);
  return true;
}

bool ChildGate::Covers(const Group& group) const {
  return topics_ != nullptr && core_.config.consumer_rules.withhold_children && group.WaitsForParents();
}

bool ChildGate::KeepsKeyOrder(std::string_view topic) const {
  const std::optional<TopicLookup::Topic> found = topics_->Find(topic);
  return found && found->keeps_key_order;
}

std::vector<ChildAdmission> ChildGate::Decide(
    const Group& group, std::string_view name, const TopicLookup::OrderedTopic& topic,
    std::map<int32_t, env::MonotonicTime>& without_offset_since) const {
  // An offset whose write is still in progress counts, because the assignment follows it in the log.
  const auto committed = [&](int32_t partition) {
    return core_.offsets.PositionOf(group.id(), name, topic.id, partition);
  };
  const auto holds_no_record = [&](int32_t parent, int64_t position, int64_t barrier) {
    return !topic.restoring &&
           topics_->HoldsNoRecord({std::string(name), topic.id, parent, position, barrier});
  };
  const auto never_commits = [&](int32_t child) {
    // An empty group does not read the parent, and a restore may still import the offset.
    if (group.member_count() == 0 || topic.restoring) return false;
    const env::MonotonicTime now = core_.now.monotonic;
    return now - without_offset_since.try_emplace(child, now).first->second >= kCommitPatience;
  };
  std::vector<ChildAdmission> decisions;
  for (int32_t partition = 0; partition < topic.partition_count; ++partition)
    decisions.push_back(AdmitChild(topic.growths, partition, {committed, holds_no_record, never_commits}));
  DOHLE_CHECK(decisions.empty() || decisions.front() == ChildAdmission());
  return decisions;
}

std::vector<ChildAdmission> ChildGate::DecideAndTrack(Group& group, std::string_view name) const {
  const std::optional<TopicLookup::OrderedTopic> topic = topics_->FindOrdered(name);
  if (!topic) return {};
  return Decide(group, name, *topic, TrackedTopic(group, name, topic->id).without_offset_since);
}

void ChildGate::Recover(Group& group, absl::FunctionRef<AssignedPartitions()> assigned) const {
  group.withheld.known = true;
  const auto names = group.Subscriptions([this](std::string_view name) { return KeepsKeyOrder(name); });
  if (names.empty()) return;
  AssignedPartitions all = assigned();
  std::ranges::sort(all);
  for (const std::string_view name : names) {
    const std::optional<TopicLookup::OrderedTopic> topic = topics_->FindOrdered(name);
    if (!topic || topic->growths.list.empty()) continue;
    WithheldChildren::Topic& tracked = TrackedTopic(group, name, topic->id);
    tracked.partitions.clear();
    for (int32_t child = topic->growths.list.front().from; child < topic->growths.list.back().to; ++child) {
      if (std::ranges::binary_search(all, AssignedPartition{topic->id, child})) {
        // A group that never commits must not lose the child again.
        tracked.without_offset_since[child] = core_.now.monotonic + -kCommitPatience;
      } else {
        tracked.partitions.insert(child);
      }
    }
  }
}

bool ChildGate::HasReleased(Group& group, absl::FunctionRef<AssignedPartitions()> assigned) const {
  WithheldChildren& withheld = group.withheld;
  if ((withheld.known && withheld.topics.empty()) || !Covers(group)) return false;
  if (!withheld.known) Recover(group, assigned);
  const env::MonotonicTime now = core_.now.monotonic;
  if (now < withheld.next_check) return false;
  withheld.next_check = now + kChildCheckInterval;
  bool any_free = false, any_waits = false;
  for (const auto& [name, topic] : withheld.topics) {
    if (topic.partitions.empty()) continue;
    const std::vector<ChildAdmission> decisions = DecideAndTrack(group, name);
    for (const int32_t child : topic.partitions) {
      if (!MustWait(decisions, child)) {
        any_free = true;
      } else if (child >= std::ssize(decisions) ||
                 !topic.partitions.contains(*decisions[static_cast<size_t>(child)].waits_for)) {
        // A child whose ancestor is withheld too cannot become free during the delay.
        any_waits = true;
      }
    }
  }
  if (!any_free) return false;
  if (!withheld.free_since) withheld.free_since = now;
  if (any_waits && now - *withheld.free_since < kChildBatchDelay) return false;
  for (auto& [name, topic] : withheld.topics) topic.partitions.clear();
  return true;
}

void ChildGate::OnGrowth(Group& group, const std::string& topic) const {
  if (group.type() != GroupType::kClassic || group.member_count() == 0 || !Covers(group) ||
      !group.IsSubscribedTo(topic))
    return;
  if (const std::optional<TopicLookup::OrderedTopic> ordered = topics_->FindOrdered(topic)) {
    if (ordered->growths.stage() != kafka::KeyGrowth::Stage::kPreparing) group.withheld.known = false;
  } else if (const std::optional<TopicLookup::Topic> plain = topics_->Find(topic)) {
    TrackedTopic(group, topic, plain->id).partitions.insert(plain->partition_count - 1);
    group.withheld.next_check = core_.now.monotonic + kGrowthNoticeDelay;
  }
}

std::vector<WaitingChild> ChildGate::WaitsOf(const Group& group) const {
  // After a restore or a reset, a group has only offsets, and gets its protocol from its next member.
  const bool has_only_offsets = topics_ != nullptr && group.ListedProtocolType().empty();
  if (!has_only_offsets && !Covers(group)) return {};
  std::vector<std::string_view> names =
      group.Subscriptions([this](std::string_view name) { return KeepsKeyOrder(name); });
  const OffsetStore::Topics* offsets = core_.offsets.Find(group.id());
  if (group.member_count() == 0 && offsets != nullptr) {
    for (const auto& [name, partitions] : *offsets) names.push_back(name);
    std::ranges::sort(names);
  }
  std::vector<WaitingChild> waits;
  for (const std::string_view name : names) {
    const std::optional<TopicLookup::OrderedTopic> topic = topics_->FindOrdered(name);
    if (!topic || topic->growths.list.empty()) continue;
    std::map<int32_t, env::MonotonicTime> without_offset_since;
    if (const auto tracked = group.withheld.topics.find(name); tracked != group.withheld.topics.end())
      without_offset_since = tracked->second.without_offset_since;
    int32_t partition = 0;
    for (const ChildAdmission& admission : Decide(group, name, *topic, without_offset_since)) {
      if (admission != ChildAdmission()) waits.push_back({std::string(name), partition, admission});
      ++partition;
    }
  }
  return waits;
}

}  // namespace dohle::coordinator
