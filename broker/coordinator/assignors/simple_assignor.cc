#include "broker/coordinator/assignors/simple_assignor.h"

#include <algorithm>
#include <deque>
#include <numeric>

#include "lib/base/check.h"

namespace dohle::coordinator {
namespace {

// Some partitions and the members that share them. A place is the use of one partition by one member.
class SharingPool {
 public:
  // `partitions` must be in ascending order. Neither list may be empty. All arguments must outlive the pool.
  SharingPool(const AssignedPartitions& partitions, const std::vector<size_t>& members)
      : partitions_(partitions), members_(members), held_(members.size()) {
    const size_t members_per_partition = (members.size() + partitions.size() - 1) / partitions.size();
    const size_t places = members_per_partition * partitions.size();
    open_places_.assign(partitions.size(), members_per_partition);
    quota_ = places / members.size();
    extra_places_ = places % members.size();
  }

  // Lets the members keep previous partitions, first up to the quota, and then one more while extra places remain.
  void Keep(const AssignorInput& input) {
    for (size_t i = 0; i < members_.size(); ++i) KeepUpTo(i, input.members[members_[i]].target, quota_);
    for (size_t i = 0; i < members_.size() && extra_places_ > 0; ++i) {
      if (held_[i].size() == quota_) KeepUpTo(i, input.members[members_[i]].target, quota_ + 1);
      if (held_[i].size() > quota_) --extra_places_;
    }
  }

  // Hands out the open places. The members at the start of the list get the extra ones.
  void Fill() {
    size_t next = 0;
    for (size_t i = 0; i < members_.size(); ++i) {
      // If partitions have several places, the quota is one, so the member cannot hold this partition already.
      while (held_[i].size() < quota_) {
        while (open_places_[next] == 0) ++next;
        Give(i, next);
      }
    }
    std::deque<size_t> candidates;
    for (size_t i = 0; i < members_.size(); ++i) {
      if (held_[i].size() == quota_) candidates.push_back(i);
    }
    for (; next < partitions_.size(); ++next) {
      while (open_places_[next] > 0) {
        // There are always more candidates than the partition has members.
        const auto found = std::ranges::find_if(candidates, [&](size_t i) { return !Holds(i, next); });
        DOHLE_CHECK(found != candidates.end());
        Give(*found, next);
        candidates.erase(found);
      }
    }
  }

  void AppendTo(std::vector<AssignedPartitions>& targets) const {
    for (size_t i = 0; i < members_.size(); ++i) {
      for (const size_t index : held_[i]) targets[members_[i]].push_back(partitions_[index]);
    }
  }

 private:
  bool Holds(size_t member, size_t index) const {
    return std::ranges::find(held_[member], index) != held_[member].end();
  }
  void Give(size_t member, size_t index) {
    held_[member].push_back(index);
    --open_places_[index];
  }
  void KeepUpTo(size_t member, std::span<const AssignedPartition> previous, size_t limit) {
    std::vector<size_t>& held = held_[member];
    // The held partitions are in ascending order here, so the search continues after the last one.
    auto next = held.empty() ? std::ranges::lower_bound(previous, partitions_.front())
                             : std::ranges::upper_bound(previous, partitions_[held.back()]);
    for (; next != previous.end() && *next <= partitions_.back() && held.size() < limit; ++next) {
      const auto index =
          static_cast<size_t>(std::ranges::lower_bound(partitions_, *next) - partitions_.begin());
      if (partitions_[index] == *next && open_places_[index] > 0) Give(member, index);
    }
  }

  const AssignedPartitions& partitions_;
  const std::vector<size_t>& members_;     // The values are indices into AssignorInput::members.
  std::vector<std::vector<size_t>> held_;  // The indices of the partitions of each member.
  std::vector<size_t> open_places_;        // One entry for each partition.
  size_t quota_ = 0;
  size_t extra_places_ = 0;
};

struct SharedTopic {
  AssignedPartitions partitions;
  std::vector<size_t> subscribers;  // In the order of the member IDs.
};

}  // namespace

std::vector<ChangedTarget> AssignShared(const AssignorInput& input,
                                        absl::FunctionRef<bool(const AssignedPartition&)> is_assignable) {
  std::vector<size_t> by_id(input.members.size());
  std::iota(by_id.begin(), by_id.end(), 0);
  std::ranges::sort(by_id, {}, [&input](size_t member) { return input.members[member].member_id; });
  std::vector<SharedTopic> topics(input.topics.size());
  for (const size_t member : by_id) {
    for (const size_t topic : input.subscriptions[input.members[member].subscription]) {
      std::vector<size_t>& subscribers = topics[topic].subscribers;
      if (subscribers.empty() || subscribers.back() != member) subscribers.push_back(member);
    }
  }
  for (size_t i = 0; i < topics.size(); ++i) {
    for (AssignedPartition next{input.topics[i].id, 0}; next.partition < input.topics[i].partitions;
         ++next.partition) {
      if (is_assignable(next)) topics[i].partitions.push_back(next);
    }
  }
  std::erase_if(topics, [](const SharedTopic& t) { return t.partitions.empty() || t.subscribers.empty(); });
  std::ranges::sort(topics, {}, [](const SharedTopic& topic) { return topic.partitions.front(); });
  if (topics.size() > 1 && std::ranges::all_of(topics, [&](const SharedTopic& t) {
        return t.subscribers == topics[0].subscribers;
      })) {
    AssignedPartitions& all = topics[0].partitions;
    for (size_t i = 1; i < topics.size(); ++i)
      all.insert(all.end(), topics[i].partitions.begin(), topics[i].partitions.end());
    topics.resize(1);
  }
  std::vector<AssignedPartitions> targets(input.members.size());
  for (SharedTopic& topic : topics) {
    std::ranges::stable_sort(topic.subscribers, {},
                             [&targets](size_t member) { return targets[member].size(); });
    SharingPool pool(topic.partitions, topic.subscribers);
    pool.Keep(input);
    pool.Fill();
    pool.AppendTo(targets);
  }
  std::vector<ChangedTarget> changes;
  for (size_t i = 0; i < targets.size(); ++i) {
    std::ranges::sort(targets[i]);
    if (!std::ranges::equal(targets[i], input.members[i].target))
      changes.push_back({i, std::move(targets[i])});
  }
  return changes;
}

}  // namespace dohle::coordinator
