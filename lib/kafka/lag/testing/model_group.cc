#include "lib/kafka/lag/testing/model_group.h"

#include <algorithm>
#include <cmath>

#include "lib/base/check.h"

namespace dohle::kafka::lag {

ModelGroup::ModelGroup(int32_t partitions, int32_t consumers) {
  Resize(partitions, consumers);
  paused_until_seconds_ = 0;
}

void ModelGroup::Resize(int32_t partitions, int32_t consumers) {
  DOHLE_CHECK(partitions >= this->partitions() && consumers >= 0);
  if (partitions == this->partitions() && consumers == this->consumers()) return;
  // A consumer commits before it gives up its partitions.
  for (Partition& partition : partitions_) partition.committed = partition.read;
  const double discovered_seconds = partitions_.empty() ? 0 : now_seconds_ + behaviour.discovery_seconds;
  partitions_.resize(static_cast<size_t>(partitions), {.discovered_seconds = discovered_seconds});
  polled_.assign(static_cast<size_t>(consumers), 0);
  paused_until_seconds_ = now_seconds_ + behaviour.rebalance_seconds;
  next_commits_.assign(static_cast<size_t>(consumers), -1);
}

double ModelGroup::Unread(size_t partition) const {
  if (behaviour.blocked.contains(static_cast<int32_t>(partition))) return 0;
  return partitions_[partition].end - partitions_[partition].read;
}

size_t ModelGroup::FirstPartition(size_t consumer) const {
  const size_t consumers = next_commits_.size();
  return consumer * (partitions_.size() / consumers) + std::min(consumer, partitions_.size() % consumers);
}

double ModelGroup::UnreadBy(size_t consumer) const {
  double unread = 0;
  for (size_t i = FirstPartition(consumer); i < FirstPartition(consumer + 1); ++i) unread += Unread(i);
  return unread;
}

void ModelGroup::Read(size_t consumer, double records) {
  const double unread = UnreadBy(consumer);
  if (unread <= 0) return;
  const double share = std::min(records / unread, 1.0);
  for (size_t i = FirstPartition(consumer); i < FirstPartition(consumer + 1); ++i) {
    const double taken = behaviour.reads_in_turn ? std::min(Unread(i), records) : share * Unread(i);
    partitions_[i].read += taken;
    records -= taken;
  }
}

void ModelGroup::Step(double seconds, double per_second, double hot_share) {
  now_seconds_ += seconds;
  const size_t consumers = next_commits_.size();
  std::vector<double> wanted(consumers);
  const auto is_known = [&](const Partition& partition) {
    return partition.discovered_seconds <= now_seconds_;
  };
  const auto known = static_cast<size_t>(std::ranges::count_if(partitions_, is_known));
  for (size_t i = 0; i < known; ++i) {
    Partition& partition = partitions_[i];
    const double share = (1 - hot_share) / static_cast<double>(known) + (i == 0 ? hot_share : 0);
    partition.end += per_second * seconds * share;
    if (per_second * share > 0) partition.arrivals.push_back({partition.end, now_seconds_});
    while (!partition.arrivals.empty() && partition.arrivals.front().end < std::floor(partition.committed))
      partition.arrivals.pop_front();
  }
  if (now_seconds_ <= paused_until_seconds_) return;
  for (size_t consumer = 0; consumer < consumers; ++consumer) wanted[consumer] = UnreadBy(consumer);
  double total = 0;
  for (double& records : wanted) total += records = std::min(records, behaviour.speed * seconds);
  const double granted = total > 0 ? std::min(behaviour.shared_limit * seconds / total, 1.0) : 0;
  for (size_t consumer = 0; consumer < consumers; ++consumer) {
    if (polled_[consumer] <= 1e-9) polled_[consumer] = std::min(UnreadBy(consumer), behaviour.poll_records);
    Read(consumer, wanted[consumer] * granted);
    polled_[consumer] -= wanted[consumer] * granted;
    double& next_commit = next_commits_[consumer];
    // The golden ratio spreads the phases.
    const double phase = std::fmod(0.618 * static_cast<double>(consumer + 1), 1);
    if (next_commit < 0) next_commit = now_seconds_ + phase * behaviour.commit_seconds;
    if (now_seconds_ < next_commit || polled_[consumer] > 1e-9) continue;
    next_commit = (behaviour.poll_records > 0 ? now_seconds_ : next_commit) + behaviour.commit_seconds;
    for (size_t i = FirstPartition(consumer); i < FirstPartition(consumer + 1); ++i)
      partitions_[i].committed = partitions_[i].read;
  }
}

// Returns the age of the record at `offset`, or 0 if it has not arrived completely.
double ModelGroup::AgeSeconds(const Partition& partition, double offset) const {
  const auto arrival =
      std::ranges::lower_bound(partition.arrivals, std::floor(offset + 1e-6) + 1, {}, &Arrival::end);
  return arrival == partition.arrivals.end() ? 0 : std::max(now_seconds_ - arrival->time_seconds, 0.001);
}

double ModelGroup::WaitSeconds() const {
  double longest = 0;
  for (const Partition& partition : partitions_)
    longest = std::max(longest, AgeSeconds(partition, partition.read));
  return longest;
}

LagSnapshot ModelGroup::Measure() const {
  LagSnapshot snapshot;
  snapshot.time_ms = std::llround(now_seconds_ * 1000);
  snapshot.groups.push_back({kGroup, consumers(), std::max(consumers() - partitions(), 0)});
  TopicLag& lag = snapshot.lags.emplace_back(TopicLag{kGroup, kTopic, {}});
  TopicBounds& bounds = snapshot.topics.emplace_back(TopicBounds{kTopic, {}, {}});
  for (const Partition& partition : partitions_) {
    const auto end = static_cast<int64_t>(partition.end + 1e-6);
    const auto committed = std::min(static_cast<int64_t>(partition.committed + 1e-6), end);
    bounds.partitions.emplace_back(LogBounds{0, end});
    lag.partitions.push_back({static_cast<int32_t>(lag.partitions.size()), committed, committed,
                              end - committed,
                              end > committed ? AgeSeconds(partition, partition.committed) : 0});
  }
  return snapshot;
}

}  // namespace dohle::kafka::lag
