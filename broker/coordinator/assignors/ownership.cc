#include "broker/coordinator/assignors/ownership.h"

#include <algorithm>
#include <map>
#include <numeric>
#include <utility>

#include "lib/base/check.h"

namespace dohle::coordinator {
namespace {

// Returns the indices of `items` in the order `less`.
template <typename Item, typename Less>
std::vector<size_t> SortedIndices(const std::vector<Item>& items, Less less) {
  std::vector<size_t> indices(items.size());
  std::iota(indices.begin(), indices.end(), size_t{0});
  std::ranges::sort(indices, [&](size_t a, size_t b) { return less(items[a], items[b]); });
  return indices;
}

}  // namespace

Ownership::Ownership(const AssignorInput& input, MemberOrder order)
    : input_(input), member_at_rank_(SortedIndices(input.members, order)) {
  DOHLE_CHECK(members() < kNobody);
  const std::vector<size_t> positions = SortTopics();
  FormCohorts(positions);
  for (size_t i = 0; i < positions.size(); ++i) {
    Topic& topic = topics_[positions[i]];
    if (topic.cohorts.empty()) continue;
    topic.owners.assign(static_cast<size_t>(std::max(0, input.topics[i].partitions)), kNobody);
  }
}

std::vector<size_t> Ownership::SortTopics() {
  std::vector<size_t> positions(input_.topics.size());
  topics_.reserve(positions.size());
  for (const size_t i :
       SortedIndices(input_.topics, [](const auto& a, const auto& b) { return a.id < b.id; })) {
    positions[i] = topics_.size();
    topics_.emplace_back().id = input_.topics[i].id;
  }
  return positions;
}

void Ownership::FormCohorts(const std::vector<size_t>& topic_positions) {
  constexpr size_t kNotSeen = std::numeric_limits<size_t>::max();
  std::vector<size_t> cohort_of_subscription(input_.subscriptions.size(), kNotSeen);
  std::map<std::vector<size_t>, size_t> cohort_of_topics;
  cohort_at_rank_.reserve(members());
  for (Rank rank = 0; rank < members(); ++rank) {
    const size_t subscription = input_.members[member_at_rank_[rank]].subscription;
    DOHLE_CHECK(subscription < input_.subscriptions.size());
    size_t& cohort = cohort_of_subscription[subscription];
    if (cohort == kNotSeen) {
      std::vector<size_t> subscribed;
      for (const size_t i : input_.subscriptions[subscription]) {
        DOHLE_CHECK(i < topic_positions.size());
        subscribed.push_back(topic_positions[i]);
      }
      std::ranges::sort(subscribed);
      subscribed.erase(std::unique(subscribed.begin(), subscribed.end()), subscribed.end());
      const auto [entry, added] = cohort_of_topics.try_emplace(std::move(subscribed), cohorts_.size());
      cohort = entry->second;
      if (added) {
        cohorts_.emplace_back();
        for (const size_t topic : entry->first) topics_[topic].cohorts.push_back(cohort);
      }
    }
    cohorts_[cohort].members.push_back(rank);
    cohort_at_rank_.push_back(cohort);
  }
}

size_t Ownership::CountSubscribers(const Topic& topic) const {
  size_t count = 0;
  for (const size_t cohort : topic.cohorts) count += cohorts_[cohort].members.size();
  return count;
}

void Ownership::KeepPreviousTargets() {
  for (Rank rank = 0; rank < members(); ++rank) {
    for (const AssignedPartition& previous : input_.members[member_at_rank_[rank]].target) {
      const auto topic = std::ranges::lower_bound(topics_, previous.topic, {}, &Topic::id);
      if (topic == topics_.end() || topic->id != previous.topic) continue;
      if (previous.partition < 0 || std::cmp_greater_equal(previous.partition, topic->owners.size()))
        continue;
      Rank& owner = topic->owners[static_cast<size_t>(previous.partition)];
      if (owner == kNobody && std::ranges::binary_search(topic->cohorts, cohort_of(rank))) owner = rank;
    }
  }
}

template <typename Visit>
void Ownership::ForEachPartition(Visit visit) const {
  for (const Topic& topic : topics_) {
    for (size_t i = 0; i < topic.owners.size(); ++i) {
      DOHLE_CHECK(topic.owners[i] != kNobody);
      visit(AssignedPartition{topic.id, static_cast<int32_t>(i)}, member_at_rank_[topic.owners[i]]);
    }
  }
}

std::vector<ChangedTarget> Ownership::Changes() const {
  // The first pass only compares, so that nothing is allocated for the members whose targets stay the same.
  struct Comparison {
    size_t partitions = 0;
    bool changed = false;
    size_t change = 0;  // An index into the result.
  };
  std::vector<Comparison> comparisons(members());
  ForEachPartition([&](const AssignedPartition& partition, size_t member) {
    const std::span<const AssignedPartition> previous = input_.members[member].target;
    const size_t position = comparisons[member].partitions++;
    if (position >= previous.size() || previous[position] != partition) comparisons[member].changed = true;
  });
  std::vector<ChangedTarget> changes;
  for (size_t member = 0; member < members(); ++member) {
    Comparison& comparison = comparisons[member];
    if (comparison.partitions != input_.members[member].target.size()) comparison.changed = true;
    if (!comparison.changed) continue;
    comparison.change = changes.size();
    changes.push_back({member, {}});
    changes.back().target.reserve(comparison.partitions);
  }
  ForEachPartition([&](const AssignedPartition& partition, size_t member) {
    if (comparisons[member].changed) changes[comparisons[member].change].target.push_back(partition);
  });
  return changes;
}

}  // namespace dohle::coordinator
