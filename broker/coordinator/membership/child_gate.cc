#include "broker/coordinator/membership/child_gate.h"

#include <algorithm>
#include <utility>

#include "lib/base/check.h"
#include "lib/base/rule.h"
#include "lib/kafka/partition_history.h"

namespace dohle::coordinator {
namespace {

// The heartbeats of a large group must not repeat the decisions more often than this.
constexpr absl::Duration kChildCheckInterval = absl::Milliseconds(250);
// The members commit at different times, so a free child waits this long for the others.
constexpr absl::Duration kChildBatchDelay = absl::Seconds(3);
// In this time, all brokers learn of a growth, and a leader that notices it starts the rebalance itself.
constexpr absl::Duration kGrowthNoticeDelay = absl::Seconds(3);
// A child without an offset waits this long at most for the search for its start.
constexpr absl::Duration kStartPatience = absl::Seconds(30);
// New members fetch their offsets within this time.
constexpr absl::Duration kOffsetFetchPatience = absl::Seconds(3);

bool MustWait(const std::vector<ChildAdmission>& decisions, int32_t partition) {
  if (decisions.empty() || partition < 0) return false;
  return partition >= std::ssize(decisions) ||
         decisions[static_cast<size_t>(partition)].waits_for.has_value();
}

WithheldChildren::Topic& TrackedTopic(Group& group, std::string_view name, const Uuid& id, int64_t now_ms) {
  WithheldChildren::Topic& tracked = group.withheld.topics[std::string(name)];
  if (tracked.id == id) return tracked;
  std::set<int32_t> partitions = std::move(tracked.partitions);
  tracked = {};
  tracked.id = id;
  tracked.tracked_since_ms = now_ms;
  tracked.partitions = std::move(partitions);
  return tracked;
}

}  // namespace

ChildGate::Filter::Filter(const ChildGate& gate, Group& group) : gate_(gate), group_(group) {
  group.withheld.known = true;
  group.withheld.assigned_at = gate.core_.now.monotonic;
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
  return topics_ != nullptr && DOHLE_RULE(withhold_children) && group.WaitsForParents();
}

bool ChildGate::KeepsKeyOrder(std::string_view topic) const {
  const std::optional<TopicLookup::Topic> found = topics_->Find(topic);
  return found && found->keeps_key_order;
}

bool ChildGate::HasCommitted(const Group& group, std::string_view name,
                             const TopicLookup::OrderedTopic& topic) const {
  for (int32_t partition = 0; partition < topic.partition_count; ++partition) {
    const std::optional<int64_t> position = core_.offsets.PositionOf(group.id(), name, topic.id, partition);
    // The coordinator itself stores the start of a group, and the offset 0 in a child.
    if (!position || (*position == 0 && topic.growths.ParentOf(PartitionIndex(partition)))) continue;
    if (core_.offsets.Latest(group.id(), name, partition)->metadata != kGroupStartMetadata) return true;
  }
  return false;
}

std::vector<ChildAdmission> ChildGate::Decide(const Group& group, std::string_view name,
                                              const TopicLookup::OrderedTopic& topic,
                                              WithheldChildren::Topic& tracked) const {
  const env::MonotonicTime now = core_.now.monotonic;
  const bool knows_start = tracked.start != nullptr && tracked.start->done;
  // An offset whose write is still in progress counts, because the assignment follows it in the log. The same holds for
  // the group's start, which is written together with the assignment.
  const auto committed = [&](int32_t partition) {
    const std::optional<int64_t> position = core_.offsets.PositionOf(group.id(), name, topic.id, partition);
    if (position || !knows_start || partition >= std::ssize(tracked.start->offsets)) return position;
    return std::optional(tracked.start->offsets[static_cast<size_t>(partition)]);
  };
  // librdkafka commits nothing in a partition from which it has received no record.
  const auto position_in = [&](int32_t parent) {
    const std::optional<int64_t> position = committed(parent);
    if (position || !knows_start || parent >= std::ssize(tracked.start->lowest_lookups)) return position;
    return std::optional(tracked.start->lowest_lookups[static_cast<size_t>(parent)]);
  };
  const auto holds_no_record = [&](int32_t parent, int64_t position, int64_t barrier) {
    return !topic.restoring &&
           topics_->HoldsNoRecord({std::string(name), topic.id, parent, position, barrier});
  };
  // An empty group does not read the parent, and a restore may still import the offsets.
  const bool reads = group.member_count() > 0 && !topic.restoring;
  const bool has_committed = HasCommitted(group, name, topic);
  const auto never_commits = [&](int32_t child) {
    if (!reads) return false;
    const auto since = tracked.without_offset_since.try_emplace(child, now).first;
    const bool has_waited = now - since->second >= kCommitPatience;
    if (!has_committed) return has_waited;
    if (!has_waited) tracked.without_offset_since.erase(since);
    // The first commit in a child that the group has got in this way must not take the child away again.
    return has_waited && !committed(topic.growths.ParentOf(PartitionIndex(child))->partition.value());
  };
  const bool awaits_start = !(knows_start && tracked.start->joined_ms) && group.member_count() > 0 &&
                            now - tracked.first_withheld_at < kStartPatience;
  std::vector<ChildAdmission> decisions;
  for (int32_t partition = 0; partition < topic.partition_count; ++partition) {
    ChildAdmission& admission = decisions.emplace_back(
        AdmitChild(topic.growths, partition, {position_in, holds_no_record, never_commits}));
    if (admission.waits_for || !awaits_start || !tracked.first_withheld.contains(partition) ||
        committed(partition))
      continue;
    if (const auto origin = topic.growths.ParentOf(PartitionIndex(partition)))
      admission = {.waits_for = origin->partition.value()};
  }
  DOHLE_CHECK(decisions.empty() || decisions.front() == ChildAdmission());
  return decisions;
}

std::vector<ChildAdmission> ChildGate::DecideAndTrack(Group& group, std::string_view name) const {
  const std::optional<TopicLookup::OrderedTopic> topic = topics_->FindOrdered(name);
  if (!topic) return {};
  WithheldChildren::Topic& tracked = TrackedTopic(group, name, topic->id, core_.now.wall_ms);
  std::vector<ChildAdmission> decisions = Decide(group, name, *topic, tracked);
  if (!tracked.first_withheld.empty()) return decisions;
  for (int32_t child = 0; child < topic->partition_count; ++child) {
    if (MustWait(decisions, child)) tracked.first_withheld.insert(child);
  }
  tracked.first_withheld_ms = core_.now.wall_ms;
  tracked.first_withheld_at = core_.now.monotonic;
  return decisions;
}

void ChildGate::OnOffsetFetch(Group& group) const {
  if (group.withheld.topics.empty() || group.member_count() == 0 || !Covers(group)) return;
  for (auto& [name, tracked] : group.withheld.topics) {
    if (tracked.partitions.empty() || tracked.first_withheld.empty()) continue;
    // Members that were running before the growth have started earlier, and have the offset 0 in the children.
    if (tracked.first_withheld_ms != tracked.tracked_since_ms) continue;
    const GroupStart* last = tracked.start.get();
    if (last != nullptr && last->joined_ms && (!last->done || !last->offsets.empty())) continue;
    FindStart(group, name, tracked, tracked.first_withheld_ms);
  }
}

void ChildGate::FindStart(const Group& group, const std::string& name, WithheldChildren::Topic& tracked,
                          std::optional<int64_t> joined_ms) const {
  const std::optional<TopicLookup::Topic> topic = topics_->Find(name);
  bool lacks_offset = false;
  for (int32_t partition = 0; topic && partition < topic->partition_count && !lacks_offset; ++partition)
    lacks_offset = !core_.offsets.PositionOf(group.id(), name, tracked.id, partition);
  if (!lacks_offset) return;
  auto search = std::make_shared<GroupStart>();
  search->topic = name;
  search->topic_id = tracked.id;
  search->joined_ms = joined_ms;
  const MemberSummary members = group.SummarizeMembers([](std::string_view) { return false; });
  // The members may have started before this broker became their coordinator.
  search->running_since_ms =
      std::min(tracked.tracked_since_ms, members.assigned_ms > 0 ? members.assigned_ms : INT64_MAX);
  for (const std::string_view id : members.client_ids)
    search->clients.push_back(kafka::OffsetLookups::HashClientId(id));
  std::ranges::sort(search->clients);
  tracked.start = search;
  topics_->FindStart(std::move(search));
}

void ChildGate::Recover(Group& group, absl::FunctionRef<AssignedPartitions()> assigned) const {
  group.withheld.known = true;
  group.withheld.assigned_at = core_.now.monotonic;
  const auto names = group.Subscriptions([this](std::string_view name) { return KeepsKeyOrder(name); });
  if (names.empty()) return;
  AssignedPartitions all = assigned();
  std::ranges::sort(all);
  for (const std::string_view name : names) {
    const std::optional<TopicLookup::OrderedTopic> topic = topics_->FindOrdered(name);
    if (!topic || topic->growths.list.empty()) continue;
    WithheldChildren::Topic& tracked = TrackedTopic(group, name, topic->id, core_.now.wall_ms);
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
  for (auto& [name, topic] : withheld.topics) {
    if (topic.partitions.empty()) continue;
    const std::vector<ChildAdmission> decisions = DecideAndTrack(group, name);
    // Members that were running before the growth fetch no offsets, so nothing else would start a search.
    const GroupStart* last = topic.start.get();
    const bool needs_search =
        last == nullptr || (last->done && !last->joined_ms && last->lowest_lookups.empty());
    if (needs_search && !topic.first_withheld.empty() &&
        now - topic.first_withheld_at >= kOffsetFetchPatience)
      FindStart(group, name, topic, std::nullopt);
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
    TrackedTopic(group, topic, plain->id, core_.now.wall_ms).partitions.insert(plain->partition_count - 1);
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
    const auto found = group.withheld.topics.find(name);
    WithheldChildren::Topic tracked;
    if (found != group.withheld.topics.end() && found->second.id == topic->id) tracked = found->second;
    int32_t partition = 0;
    for (const ChildAdmission& admission : Decide(group, name, *topic, tracked)) {
      if (admission != ChildAdmission()) waits.push_back({std::string(name), partition, admission});
      ++partition;
    }
  }
  return waits;
}

}  // namespace dohle::coordinator
