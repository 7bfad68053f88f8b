#include "lib/kafka/lag/lag_tracker.h"

#include <algorithm>
#include <tuple>
#include <utility>

namespace dohle::kafka::lag {
namespace {

// Compaction can remove the record that a search found, so a search is repeated after this time.
constexpr int64_t kSearchLifetimeMs = 60'000;

// Returns how many times each partition of a group counts towards the limit on a measurement. The result
// repeats the group id for every topic, and the id can be 32 KiB long.
size_t GroupWeight(const std::string& group) { return 1 + group.size() / 128; }

double SecondsBetween(int64_t from_ms, int64_t to_ms) {
  return static_cast<double>(std::max<int64_t>(to_ms - from_ms, 0)) / 1000;
}

}  // namespace

void LagTracker::Begin(std::vector<TopicLeaders> topics, std::vector<ConsumerGroup> groups) {
  auto known = std::exchange(topics_, {});
  for (TopicLeaders& leaders : topics) {
    const auto before = known.find(leaders.topic);
    Topic& topic = topics_[std::move(leaders.topic)];
    if (before != known.end() && before->second.id == leaders.id) topic = std::move(before->second);
    topic.id = leaders.id;
    // A topic never shrinks, but the metadata may come from a broker that has not seen its growth yet.
    topic.partitions.resize(std::max(topic.partitions.size(), leaders.leaders.size()));
    for (size_t i = 0; i < topic.partitions.size(); ++i) {
      Partition& partition = topic.partitions[i];
      partition.leader = i < leaders.leaders.size() ? leaders.leaders[i] : kNoNode;
      partition.bounds_are_current = false;
      partition.committed.clear();
    }
  }
  groups_ = std::move(groups);
  std::ranges::sort(groups_, {}, &ConsumerGroup::id);
  DropExcessTopics();
  for (const ConsumerGroup& group : groups_) {
    for (const auto& [name, offsets] : group.topics) {
      const auto topic = topics_.find(name);
      if (topic == topics_.end()) continue;
      int32_t index = 0;
      for (Partition& partition : topic->second.partitions) {
        const auto committed = offsets.find(index++);
        partition.committed.push_back(committed == offsets.end() ? 0 : committed->second);
      }
    }
  }
}

void LagTracker::DropExcessTopics() {
  // The sums of a topic cost about as much as this many partitions.
  constexpr size_t kTopicOverhead = 8;
  struct Consumed {
    size_t cost;
    size_t partitions;
    ConsumerGroup* group;
    const std::string* topic;
  };
  std::vector<Consumed> consumed;
  size_t total_cost = 0;
  for (ConsumerGroup& group : groups_) {
    for (const auto& [name, offsets] : group.topics) {
      const auto topic = topics_.find(name);
      if (topic == topics_.end()) continue;
      const size_t partitions = topic->second.partitions.size();
      consumed.push_back(
          {(partitions + kTopicOverhead) * GroupWeight(group.id), partitions, &group, &topic->first});
      total_cost += consumed.back().cost;
    }
  }
  unmeasured_partitions_ = 0;
  if (total_cost <= kMaxMeasuredPartitions) return;
  std::stable_sort(consumed.begin(), consumed.end(),
                   [](const Consumed& a, const Consumed& b) { return a.cost < b.cost; });
  for (; total_cost > kMaxMeasuredPartitions; consumed.pop_back()) {
    const Consumed& largest = consumed.back();
    total_cost -= largest.cost;
    unmeasured_partitions_ += largest.partitions;
    largest.group->topics.erase(*largest.topic);
  }
}

std::map<NodeId, std::vector<TopicPartition>> LagTracker::PartitionsByLeader() const {
  std::map<NodeId, std::vector<TopicPartition>> by_leader;
  for (const auto& [name, topic] : topics_) {
    for (size_t i = 0; i < topic.partitions.size(); ++i) {
      const NodeId leader = topic.partitions[i].leader;
      if (leader != kNoNode) by_leader[leader].push_back({name, PartitionIndex(static_cast<int32_t>(i))});
    }
  }
  return by_leader;
}

LagTracker::Partition* LagTracker::Find(const TopicPartition& partition) {
  const auto topic = topics_.find(partition.topic);
  const auto index = static_cast<size_t>(partition.partition.value());
  if (topic == topics_.end() || index >= topic->second.partitions.size()) return nullptr;
  return &topic->second.partitions[index];
}

void LagTracker::SetBounds(const TopicPartition& name, LogBounds bounds) {
  Partition* partition = Find(name);
  if (partition == nullptr) return;
  // The log was truncated, so its offsets may now hold other records.
  if (partition->bounds && bounds.end < partition->bounds->end) partition->results.clear();
  partition->bounds = bounds;
  partition->bounds_are_current = true;
}

std::vector<RecordSearch> LagTracker::PendingSearches(const std::vector<TopicPartition>& names,
                                                      int64_t now_ms) {
  std::multimap<int64_t, RecordSearch> by_last_search;
  for (const TopicPartition& name : names) {
    Partition* partition = Find(name);
    if (partition == nullptr || !partition->bounds_are_current) continue;
    const LogBounds bounds = *partition->bounds;
    std::vector<int64_t> positions;
    for (const int64_t committed : partition->committed) {
      const int64_t position = std::max(committed, bounds.start);
      if (position < bounds.EndFor(position)) positions.push_back(position);
    }
    std::ranges::sort(positions);
    positions.erase(std::unique(positions.begin(), positions.end()), positions.end());
    std::erase_if(partition->results,
                  [&](const auto& entry) { return !std::ranges::binary_search(positions, entry.first); });
    const size_t max_searches = by_last_search.size() + kMaxSearchesPerPartition;
    for (const int64_t position : positions) {
      if (by_last_search.size() == max_searches) break;
      RecordSearch search{
          name, position, position, bounds.EndFor(position), std::nullopt, bounds.MayReadCommitted(position)};
      const auto result = partition->results.find(position);
      if (result != partition->results.end() && now_ms - result->second.searched_ms < kSearchLifetimeMs) {
        search.next_offset = result->second.next_offset;
        search.timestamp_ms = result->second.timestamp_ms;
      }
      if (!search.finished()) by_last_search.emplace(partition->searched_ms, std::move(search));
    }
  }
  std::vector<RecordSearch> searches;
  for (auto& [searched_ms, search] : by_last_search) searches.push_back(std::move(search));
  return searches;
}

void LagTracker::SetResult(const RecordSearch& search, int64_t now_ms) {
  Partition* partition = Find(search.partition);
  if (partition == nullptr || !partition->bounds) return;
  partition->results[search.position] = {search.next_offset, search.timestamp_ms, now_ms};
  partition->searched_ms = now_ms;
}

const TopicLag* LagTracker::PreviousLag(const std::string& group, const std::string& topic) const {
  if (previous_ == nullptr) return nullptr;
  const auto key_of = [](const TopicLag& lag) { return std::tie(lag.group, lag.topic); };
  const auto key = std::tie(group, topic);
  const auto found = std::ranges::lower_bound(previous_->lags, key, {}, key_of);
  return found != previous_->lags.end() && key_of(*found) == key ? &*found : nullptr;
}

void LagTracker::FillLag(const Partition& partition, const PartitionLag* previous, int64_t now_ms,
                         PartitionLag* lag) const {
  lag->position = lag->committed.value_or(0);
  if (!partition.bounds_are_current) lag->stale = true;
  if (!partition.bounds) return;
  lag->position = std::max(lag->position, partition.bounds->start);
  const int64_t end = partition.bounds->EndFor(lag->position);
  lag->records = std::max<int64_t>(end - lag->position, 0);
  if (*lag->records == 0) {
    lag->seconds = 0;
    return;
  }
  if (const auto found = partition.results.find(lag->position); found != partition.results.end()) {
    const SearchResult& result = found->second;
    lag->records = std::max<int64_t>(end - result.next_offset, 0);
    if (result.timestamp_ms) {
      // A producer may write records without a timestamp. Their age is unknown.
      if (*result.timestamp_ms >= 0) lag->seconds = SecondsBetween(*result.timestamp_ms, now_ms);
      return;
    }
    if (result.next_offset >= end) {
      lag->seconds = 0;  // Only transaction markers and aborted records are left.
      return;
    }
  }
  // The record has not been read yet. The previous age is the best estimate for a group that makes progress,
  // and it keeps growing for a group that does not.
  lag->stale = true;
  if (previous == nullptr || !previous->seconds) return;
  const bool stuck = previous->position == lag->position;
  lag->seconds = *previous->seconds + (stuck ? SecondsBetween(previous_->time_ms, now_ms) : 0);
}

std::shared_ptr<const LagSnapshot> LagTracker::Finish(int64_t now_ms) {
  auto snapshot = std::make_shared<LagSnapshot>();
  snapshot->time_ms = now_ms;
  snapshot->unmeasured_partitions = unmeasured_partitions_;
  for (const ConsumerGroup& group : groups_) {
    snapshot->groups.push_back({group.id, group.members, group.idle_members});
    for (const auto& [name, offsets] : group.topics) {
      const auto topic = topics_.find(name);
      if (topic == topics_.end()) continue;
      const TopicLag* previous = PreviousLag(group.id, name);
      TopicLag& lags = snapshot->lags.emplace_back(TopicLag{group.id, name, {}});
      lags.partitions.resize(topic->second.partitions.size());
      for (size_t i = 0; i < lags.partitions.size(); ++i) {
        PartitionLag& lag = lags.partitions[i];
        lag.partition = static_cast<int32_t>(i);
        lag.stale = group.stale;
        if (const auto found = offsets.find(lag.partition); found != offsets.end())
          lag.committed = found->second;
        const bool was_known = previous != nullptr && i < previous->partitions.size();
        FillLag(topic->second.partitions[i], was_known ? &previous->partitions[i] : nullptr, now_ms, &lag);
      }
    }
  }
  for (const auto& [name, topic] : topics_) {
    TopicBounds& bounds = snapshot->topics.emplace_back(TopicBounds{name, topic.id, {}});
    for (const Partition& partition : topic.partitions) bounds.partitions.push_back(partition.bounds);
  }
  previous_ = std::move(snapshot);
  return previous_;
}

}  // namespace dohle::kafka::lag
