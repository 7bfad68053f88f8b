#include "lib/kafka/lag/lag_tracker.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "lib/base/client_budget.h"

namespace dohle::kafka::lag {
namespace {

// Compaction can remove the record that a search found, so a search is repeated after this time.
constexpr int64_t kSearchLifetimeMs = 60'000;
// Records that appear between two measurements are spread over at most this time before the second one. That
// limits by how much their lag can be overstated.
constexpr int64_t kMaxSpreadMs = 10'000;
// The arrival of records is unknown if the measurements around it are further apart than this.
constexpr int64_t kMaxSampleGapMs = 120'000;
// A leader's arrival times are ignored if they are later than the known ones by more than this.
constexpr int64_t kMaxCopyDelayMs = 60'000;
// The lag of a new group is unknown while it waits for its assignment and then looks up its first offset, but
// for no longer than these times. A consumer that starts at `earliest` would otherwise briefly have no lag.
constexpr int64_t kAssignmentWaitMs = 10'000;
constexpr int64_t kLookupWaitMs = 2000;
// A smaller lower bound is meaningless, so the lag is reported as unknown instead.
constexpr double kMinLowerBoundSeconds = 1;
// A record that has just arrived has this lag, because 0 means that no record is unread.
constexpr double kMinLagSeconds = 0.001;

// Returns how many times each partition of a group counts towards the limit on a measurement. The result
// repeats the group id for every topic, and the id can be 32 KiB long.
size_t GroupWeight(const std::string& group) { return 1 + group.size() / 128; }

double SecondsBetween(int64_t from_ms, int64_t to_ms) {
  return static_cast<double>(std::max<int64_t>(to_ms - from_ms, 0)) / 1000;
}

template <typename Value>
std::optional<Value> EntryIn(const std::map<std::string, std::map<int32_t, Value>, std::less<>>& topics,
                             const std::string& topic, size_t partition) {
  const auto partitions = topics.find(topic);
  if (partitions == topics.end()) return std::nullopt;
  const auto found = partitions->second.find(static_cast<int32_t>(partition));
  return found == partitions->second.end() ? std::nullopt : std::optional(found->second);
}

bool IsSettled(PositionSource source) {
  return source == PositionSource::kCommit || source == PositionSource::kObserved;
}

// Returns the number of records that a share group with this start offset has not finished.
int64_t UnfinishedRecords(int64_t start_offset, const ShareProgress& progress, const LogBounds& bounds) {
  const int64_t stored = bounds.Unread(start_offset);
  // The finished records may be among those that retention has deleted, so they are not subtracted from `stored`.
  const int64_t unfinished =
      progress.reported_lag.value_or(bounds.end - start_offset - progress.delivery_complete_count);
  return std::clamp<int64_t>(unfinished, 0, stored);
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
      partition.positions.clear();
    }
  }
  groups_ = std::move(groups);
  std::ranges::sort(groups_, {}, &ConsumerGroup::id);
  DropExcessTopics();
  for (ConsumerGroup& group : groups_) {
    std::ranges::sort(group.clients);
    for (const auto& [name, offsets] : group.topics) {
      if (const auto topic = topics_.find(name); topic != topics_.end())
        AddPositions(group, name, topic->second);
    }
  }
}

void LagTracker::AddPositions(const ConsumerGroup& group, const std::string& name, Topic& topic) const {
  const TopicLag* previous = topic.measured ? PreviousLag(group.id, name) : nullptr;
  // A running member may have started at the end of the log, which only its coordinator can find out.
  const bool may_estimate = group.estimate_start || group.members == 0 || group.type == GroupType::kShare;
  const bool has_commits = !group.topics.at(name).empty() && may_estimate;
  for (size_t i = 0; i < topic.partitions.size(); ++i) {
    Position position{&group, 0, has_commits ? PositionSource::kLogStart : PositionSource::kUnknown};
    const std::optional<ShareProgress> progress = EntryIn(group.share_progress, name, i);
    if (progress && !progress->known) {
      position = {&group, 0, PositionSource::kUnknown, true};
    } else if (const std::optional<int64_t> committed = EntryIn(group.topics, name, i)) {
      position = {&group, *committed, PositionSource::kCommit};
    } else if (group.type == GroupType::kShare) {
      // The partition's leader chooses the start offset at the first fetch. Only a partition that was added later,
      // and that has no state yet, is expected to start at its beginning.
      if (progress) position.source = PositionSource::kUnknown;
    } else if (const std::optional<int64_t> start = EntryIn(group.start_offsets, name, i)) {
      position = {&group, *start, PositionSource::kObserved};
    } else if (previous != nullptr && i >= previous->partitions.size()) {
      position.source = PositionSource::kObserved;
    } else if (previous != nullptr && !previous->partitions[i].committed) {
      position = {&group, previous->partitions[i].position, previous->partitions[i].source};
    }
    topic.partitions[i].positions.push_back(position);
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
  std::vector<ClientDemand> demands;
  for (const Consumed& each : consumed) demands.push_back({each.group->owner(), each.cost});
  const std::vector<bool> granted = GrantFairly(demands, kMaxMeasuredPartitions);
  for (size_t i = 0; i < consumed.size(); ++i) {
    if (granted[i]) continue;
    unmeasured_partitions_ += consumed[i].partitions;
    consumed[i].group->incomplete = true;
    consumed[i].group->topics.erase(*consumed[i].topic);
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

void LagTracker::SetBounds(const TopicPartition& name, LogBounds bounds, int64_t now_ms) {
  Partition* partition = Find(name);
  if (partition == nullptr) return;
  ArrivalTimes& arrivals = partition->arrivals;
  // The log was truncated, so its offsets may now hold other records.
  if (partition->bounds && bounds.end < partition->bounds->end) {
    partition->results.clear();
    partition->truncated = true;
    arrivals.Trim(bounds.start, std::max<int64_t>(bounds.end, 0));
  }
  if (partition->positions.empty()) {
    arrivals = {};
  } else if (bounds.end > arrivals.end()) {
    std::optional<int64_t> first_ms;
    const int64_t gap_ms = now_ms - partition->bounds_ms;
    if (partition->bounds && arrivals.end() >= partition->bounds->end && gap_ms <= kMaxSampleGapMs) {
      const int64_t spread_ms = std::min(gap_ms, kMaxSpreadMs);
      first_ms = now_ms - spread_ms + spread_ms / (bounds.end - arrivals.end());
    }
    arrivals.Add(bounds.end, first_ms, now_ms);
  }
  partition->bounds = bounds;
  partition->bounds_ms = now_ms;
  partition->bounds_are_current = true;
}

bool LagTracker::NeedsHistory(const TopicPartition& name) {
  const Partition* partition = Find(name);
  if (partition == nullptr || !partition->bounds_are_current) return false;
  return std::ranges::any_of(partition->positions, [&](const Position& position) {
    return !IsSettled(position.source) ||
           std::max(position.offset, partition->bounds->start) < partition->bounds->end;
  });
}

void LagTracker::SetHistory(const TopicPartition& name, std::optional<PartitionHistory> history) {
  Partition* partition = Find(name);
  if (partition == nullptr || !partition->bounds) return;
  int64_t oldest = partition->bounds->end;
  for (Position& position : partition->positions) {
    const ConsumerGroup& group = *position.group;
    const bool is_share = group.type == GroupType::kShare;
    const bool has_times = history && group.assigned_ms && !is_share;
    if (has_times && !IsSettled(position.source)) {
      if (const std::optional<int64_t> start = history->lookups.StartOf(group.clients, *group.assigned_ms))
        position = {&group, *start, PositionSource::kObserved};
    }
    if (position.source == PositionSource::kUnknown && (is_share || !group.estimate_start)) {
      // An empty log has no lag, wherever the group will start.
      if (!position.unreadable && partition->bounds->start == partition->bounds->end)
        position = {&group, partition->bounds->end, PositionSource::kJoin};
    } else if (position.source == PositionSource::kUnknown) {
      const int64_t joined =
          has_times ? history->arrivals.FirstAfter(*group.assigned_ms) : partition->bounds->end;
      const int64_t wait_ms = group.clients.empty() ? kAssignmentWaitMs : kLookupWaitMs;
      const bool expects_lookup = has_times && partition->bounds_ms - wait_ms < *group.assigned_ms;
      if (!expects_lookup || joined <= partition->bounds->start)
        position = {&group, joined, PositionSource::kJoin};
    }
    oldest = std::min(oldest, std::max(position.offset, partition->bounds->start));
  }
  if (!history) return;
  if (const std::optional<Arrival> known = partition->arrivals.Of(oldest)) {
    const std::optional<Arrival> reported = history->arrivals.Of(oldest);
    // A replica that has crashed has lost its latest times.
    if (!reported || (reported->may_be_earlier && reported->time_ms > known->time_ms)) return;
    // A replica that was rebuilt or reassigned knows only when it copied the records.
    if (partition->arrivals_from != partition->leader && reported->time_ms > known->time_ms + kMaxCopyDelayMs)
      return;
  }
  partition->arrivals = std::move(history->arrivals);
  partition->arrivals_from = partition->leader;
}

std::vector<RecordSearch> LagTracker::PendingSearches(const std::vector<TopicPartition>& names,
                                                      int64_t now_ms) {
  std::multimap<int64_t, RecordSearch> by_last_search;
  for (const TopicPartition& name : names) {
    Partition* partition = Find(name);
    if (partition == nullptr || !partition->bounds_are_current) continue;
    const LogBounds bounds = *partition->bounds;
    std::vector<int64_t> positions;
    for (const Position& of_group : partition->positions) {
      if (of_group.source == PositionSource::kUnknown) continue;
      const int64_t position = std::max(of_group.offset, bounds.start);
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
        search.guessed = result->second.guessed;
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
  partition->results[search.position] = {search.next_offset,
                                         search.timestamp_ms,
                                         now_ms,
                                         search.is_append_time,
                                         std::max(search.record_offset, search.next_offset),
                                         search.guessed};
  partition->searched_ms = now_ms;
}

const TopicLag* LagTracker::PreviousLag(const std::string& group, const std::string& topic) const {
  if (previous_ == nullptr) return nullptr;
  const auto key_of = [](const TopicLag& lag) { return std::tie(lag.group, lag.topic); };
  const auto key = std::tie(group, topic);
  const auto found = std::ranges::lower_bound(previous_->lags, key, {}, key_of);
  return found != previous_->lags.end() && key_of(*found) == key ? &*found : nullptr;
}

void LagTracker::FillSeconds(const Partition& partition, int64_t offset, std::optional<double> carried,
                             int64_t now_ms, PartitionLag* lag) {
  const Arrival arrival = partition.arrivals.Of(offset).value_or(Arrival{now_ms, true});
  const double seconds = std::max(SecondsBetween(arrival.time_ms, now_ms), kMinLagSeconds);
  if (!arrival.may_be_earlier) {
    lag->seconds = seconds;
    return;
  }
  lag->stale = true;
  const double lower_bound = std::max(seconds, carried.value_or(0));
  if (lower_bound >= kMinLowerBoundSeconds) lag->seconds = lower_bound;
}

void LagTracker::FillLag(const Partition& partition, int64_t end, const PartitionLag* previous,
                         int64_t now_ms, PartitionLag* lag) const {
  if (!partition.bounds_are_current || lag->source == PositionSource::kUnknown) lag->stale = true;
  if (!partition.bounds || lag->source == PositionSource::kUnknown) return;
  if (lag->committed && partition.bounds_are_current) {
    lag->beyond_end = partition.bounds->BeyondEnd(*lag->committed);
  } else if (previous != nullptr && previous->committed == lag->committed) {
    // A valid commit can exceed bounds that were read before it, so only an earlier finding counts.
    lag->beyond_end = previous->beyond_end;
  }
  if (lag->beyond_end > 0) {
    lag->stale = true;
    return;
  }
  lag->position = partition.bounds->FirstUnread(lag->position);
  lag->next_record = lag->position;
  lag->records = std::max<int64_t>(end - lag->position, 0);
  if (*lag->records == 0) {
    lag->seconds = 0;
    return;
  }
  std::optional<double> carried;
  if (previous != nullptr && previous->position == lag->position && previous->seconds > 0.0)
    carried = *previous->seconds + SecondsBetween(previous_->time_ms, now_ms);
  int64_t searched_to = lag->position;
  if (const auto found = partition.results.find(lag->position); found != partition.results.end()) {
    const SearchResult& result = found->second;
    if (!result.guessed) lag->next_record = result.record_offset;
    lag->records = std::max<int64_t>(end - result.next_offset, 0);
    if (result.timestamp_ms) {
      if (*result.timestamp_ms >= 0) lag->record_age_seconds = SecondsBetween(*result.timestamp_ms, now_ms);
      if (result.is_append_time && lag->record_age_seconds) {
        lag->seconds = std::max(*lag->record_age_seconds, kMinLagSeconds);
      } else if (carried && !previous->stale) {
        lag->seconds = carried;  // The history becomes coarser with age, so the first result is the best one.
      } else {
        FillSeconds(partition, result.record_offset, carried, now_ms, lag);
      }
      if (!lag->record_age_seconds) lag->record_age_seconds = lag->seconds;
      return;
    }
    if (result.next_offset >= end) {
      lag->seconds = 0;  // Only transaction markers and aborted records are left.
      return;
    }
    searched_to = result.next_offset;
  }
  // A share group also counts the records of open transactions, which no search reaches.
  if (searched_to >= partition.bounds->EndFor(lag->position))
    return FillSeconds(partition, searched_to, carried, now_ms, lag);
  // The record has not been read yet. Unless the group has just moved, its position may be at a transaction marker
  // that is much older than the record.
  lag->stale = true;
  lag->seconds = carried;
  if (previous != nullptr && previous->position != lag->position)
    FillSeconds(partition, lag->position, std::nullopt, now_ms, lag);
}

std::shared_ptr<const LagSnapshot> LagTracker::Finish(int64_t now_ms) {
  auto snapshot = std::make_shared<LagSnapshot>();
  snapshot->time_ms = now_ms;
  snapshot->unmeasured_partitions = unmeasured_partitions_;
  std::map<const Topic*, size_t> visited_groups;
  for (const ConsumerGroup& group : groups_) {
    snapshot->groups.push_back(
        {group.id, group.members, group.idle_members, group.type, group.owner(), group.incomplete});
    for (const auto& [name, offsets] : group.topics) {
      const auto topic = topics_.find(name);
      if (topic == topics_.end()) continue;
      const TopicLag* previous = topic->second.measured ? PreviousLag(group.id, name) : nullptr;
      const size_t group_index = visited_groups[&topic->second]++;
      TopicLag& lags = snapshot->lags.emplace_back(TopicLag{group.id, name, {}, group.owner()});
      lags.unassigned = std::ranges::binary_search(group.unassigned_topics, name);
      lags.partitions.resize(topic->second.partitions.size());
      for (size_t i = 0; i < lags.partitions.size(); ++i) {
        PartitionLag& lag = lags.partitions[i];
        lag.partition = static_cast<int32_t>(i);
        lag.stale = group.stale;
        if (const std::optional<int64_t> parent = EntryIn(group.withheld, name, i))
          lag.waits_for = static_cast<int32_t>(*parent);
        lag.released_without_offset = EntryIn(group.released_without_offset, name, i).has_value();
        const Partition& partition = topic->second.partitions[i];
        lag.carried_over = group.stale || !partition.bounds_are_current;
        lag.position = partition.positions[group_index].offset;
        lag.source = partition.positions[group_index].source;
        if (lag.source == PositionSource::kCommit) lag.committed = lag.position;
        const bool was_known = previous != nullptr && i < previous->partitions.size() && !partition.truncated;
        const LogBounds bounds = partition.bounds.value_or(LogBounds());
        int64_t end = bounds.EndFor(std::max(lag.position, bounds.start));
        int64_t max_records = INT64_MAX;
        if (group.type == GroupType::kShare) {
          const ShareProgress progress = EntryIn(group.share_progress, name, i).value_or(ShareProgress());
          max_records = UnfinishedRecords(lag.position, progress, bounds);
          end = max_records > 0 ? bounds.end : lag.position;
        }
        FillLag(partition, end, was_known ? &previous->partitions[i] : nullptr, now_ms, &lag);
        if (lag.records) lag.records = std::min(*lag.records, max_records);
      }
    }
  }
  for (auto& [name, topic] : topics_) {
    topic.measured = true;
    TopicBounds& bounds = snapshot->topics.emplace_back(TopicBounds{name, topic.id, {}});
    for (Partition& partition : topic.partitions) {
      bounds.partitions.push_back(partition.bounds);
      if (partition.bounds && !partition.bounds_are_current) bounds.carried_over = true;
      partition.truncated = false;
    }
  }
  judges_.Judge(*snapshot);
  previous_ = std::move(snapshot);
  return previous_;
}

}  // namespace dohle::kafka::lag
