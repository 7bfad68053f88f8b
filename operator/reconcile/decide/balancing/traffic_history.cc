#include "operator/reconcile/decide/balancing/traffic_history.h"

#include <algorithm>
#include <cmath>
#include <utility>

namespace dohle::reconcile {
namespace {

constexpr float kIgnoredRateChange = 0.03F;
// Samples that differ from a rate by this fraction announce a change of the rate.
constexpr double kClearRateChange = 0.2;
// A change of the rates is large if it amounts to this fraction of all traffic.
constexpr double kLargeTrafficChange = 0.02;
// Changing rates keep the traffic pending, which postpones balancing, for at most kMaxRoundsChanging out of
// every kRoundsBetweenChanges rounds. A load that never settles therefore cannot prevent balancing.
constexpr int64_t kMaxRoundsChanging = 3;
constexpr int64_t kRoundsBetweenChanges = 7;

bool HasReplicasOnFencedBroker(const Topology& topology) {
  return std::any_of(topology.brokers.begin(), topology.brokers.end(), [&](const BrokerInfo& broker) {
    return broker.fenced && std::any_of(topology.partitions.begin(), topology.partitions.end(),
                                        [&](const PartitionInfo& p) { return Has(p.replicas, broker.id); });
  });
}

}  // namespace

SteadyRate SteadyRate::Idle() {
  SteadyRate rate;
  rate.count_ = kWindow;
  return rate;
}

void SteadyRate::Add(double sample) {
  const bool was_known = known();
  std::shift_right(samples_.begin(), samples_.end(), 1);
  samples_[0] = static_cast<float>(sample);
  if (count_ < kWindow) ++count_;
  if (!known()) return;
  std::array<float, kWindow> sorted = samples_;
  std::stable_sort(sorted.begin(), sorted.begin() + count_);
  const bool rose = sorted[count_ - kMajority] > value_ * (1 + kIgnoredRateChange);
  const bool fell = sorted[kMajority - 1] < value_ * (1 - kIgnoredRateChange);
  if (!was_known || rose || fell) value_ = sorted[count_ / 2];
}

double SteadyRate::ExpectedChange() const {
  const double value = value_;
  const double rise = std::min(samples_[0], samples_[1]) - value,
               fall = value - std::max(samples_[0], samples_[1]);
  const double change = std::max(rise, fall);
  return known() && change > kClearRateChange * value ? change : 0;
}

void TrafficHistory::Track(const Topology& topology) {
  std::vector<size_t> sizes(topology.topics.size());
  for (const PartitionInfo& info : topology.partitions)
    sizes[info.topic] = std::max(sizes[info.topic], static_cast<size_t>(info.index) + 1);
  StringMap<Topic> tracked;
  for (size_t t = 0; t < sizes.size(); ++t) {
    const TopicInfo& info = topology.topics[t];
    Topic& topic = tracked[info.name];
    const auto old = topics_.find(info.name);
    if (old != topics_.end() && old->second.id == info.id) topic = std::move(old->second);
    topic.id = info.id;
    if (topic.partitions.size() >= sizes[t]) continue;
    const bool idle =
        started_ && std::all_of(topic.partitions.begin(), topic.partitions.end(), [](const Partition& p) {
          return p.in.known() && p.in.value() == 0 && p.out.value() == 0;
        });
    if (idle) {
      topic.partitions.resize(sizes[t], {SteadyRate::Idle(), SteadyRate::Idle(), {}});
    } else {
      topic.partitions.assign(sizes[t], {});
      topic.unknown_since_round = rounds_;
    }
  }
  topics_ = std::move(tracked);
  started_ = true;
}

void TrafficHistory::AddRound(const Topology& topology, const std::vector<TrafficSample>& samples) {
  Track(topology);
  const bool representative = !HasReplicasOnFencedBroker(topology);
  if (representative) ++rounds_;
  double change = 0;
  const auto add = [&](SteadyRate& rate, double sample) {
    const bool known = rate.known();
    const double before = rate.value();
    rate.Add(sample);
    if (known) change += std::abs(rate.value() - before);
  };
  for (const TrafficSample& sample : samples) {
    const auto topic = topics_.find(sample.topic);
    if (topic == topics_.end() || sample.partition >= std::ssize(topic->second.partitions)) continue;
    Partition& partition = topic->second.partitions[static_cast<size_t>(sample.partition)];
    partition.recent = sample.traffic;
    if (!representative) continue;
    add(partition.in, sample.traffic.in_bytes_per_second);
    add(partition.out, sample.traffic.out_bytes_per_second);
  }
  RecordChange(change);
}

void TrafficHistory::RecordChange(double change) {
  double total = 0, expected = 0;
  for (const auto& [name, topic] : topics_) {
    for (const Partition& partition : topic.partitions) {
      total += partition.in.value() + partition.out.value();
      expected += partition.in.ExpectedChange() + partition.out.ExpectedChange();
    }
  }
  const bool recent = change_round_ && rounds_ - *change_round_ < kRoundsBetweenChanges;
  if (!recent && change > kLargeTrafficChange * total) change_round_ = rounds_;
  changing_ = change_round_ && rounds_ - *change_round_ < kMaxRoundsChanging &&
              expected > kLargeTrafficChange * total;
}

void TrafficHistory::Fill(Topology* topology) {
  Track(*topology);
  topology->traffic_pending = changing_;
  for (PartitionInfo& info : topology->partitions) {
    const Topic& topic = topics_.at(topology->topics[info.topic].name);
    const Partition& partition = topic.partitions[static_cast<size_t>(info.index)];
    info.steady_traffic = {partition.in.value(), partition.out.value()};
    info.recent_traffic = partition.recent;
    if (!partition.in.known() && rounds_ - topic.unknown_since_round < kMaxRoundsUnknown)
      topology->traffic_pending = true;
  }
}

}  // namespace dohle::reconcile
