#include "operator/reconcile/balancing/traffic_history.h"

#include <algorithm>
#include <utility>

namespace dohle::reconcile {
namespace {

constexpr float kIgnoredRateChange = 0.03F;

bool HasReplicasOnFencedBroker(const Topology& topology) {
  return std::any_of(topology.brokers.begin(), topology.brokers.end(), [&](const BrokerPlace& broker) {
    return broker.fenced && std::any_of(topology.partitions.begin(), topology.partitions.end(),
                                        [&](const PartitionPlace& p) { return Has(p.replicas, broker.id); });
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

void TrafficHistory::Track(const Topology& topology) {
  std::vector<size_t> sizes(topology.topics.size());
  for (const PartitionPlace& place : topology.partitions)
    sizes[place.topic] = std::max(sizes[place.topic], static_cast<size_t>(place.index) + 1);
  StringMap<Topic> tracked;
  for (size_t t = 0; t < sizes.size(); ++t) {
    const TopicPlace& place = topology.topics[t];
    Topic& topic = tracked[place.name];
    const auto old = topics_.find(place.name);
    if (old != topics_.end() && old->second.id == place.id) topic = std::move(old->second);
    topic.id = place.id;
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
  for (const TrafficSample& sample : samples) {
    const auto topic = topics_.find(sample.topic);
    if (topic == topics_.end() || sample.partition >= std::ssize(topic->second.partitions)) continue;
    Partition& partition = topic->second.partitions[static_cast<size_t>(sample.partition)];
    partition.recent = sample.traffic;
    if (!representative) continue;
    partition.in.Add(sample.traffic.in_bytes_per_second);
    partition.out.Add(sample.traffic.out_bytes_per_second);
  }
}

void TrafficHistory::Fill(Topology* topology) {
  Track(*topology);
  topology->traffic_pending = false;
  for (PartitionPlace& place : topology->partitions) {
    const Topic& topic = topics_.at(topology->topics[place.topic].name);
    const Partition& partition = topic.partitions[static_cast<size_t>(place.index)];
    place.steady_traffic = {partition.in.value(), partition.out.value()};
    place.recent_traffic = partition.recent;
    if (!partition.in.known() && rounds_ - topic.unknown_since_round < kMaxRoundsUnknown)
      topology->traffic_pending = true;
  }
}

}  // namespace dohle::reconcile
