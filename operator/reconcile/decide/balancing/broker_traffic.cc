#include "operator/reconcile/decide/balancing/broker_traffic.h"

#include <algorithm>
#include <utility>

#include "operator/reconcile/common/kafka/topology_queries.h"
#include "operator/reconcile/common/resync_interval.h"

namespace dohle::reconcile {

void AddPartitionRates(const BrokerInterval& broker, std::vector<TrafficSample>* rates) {
  for (const auto& [name, topic] : broker.after->topics) {
    const auto& led_before = broker.before->TopicOrEmpty(name).partitions;
    for (const auto& [index, partition] : topic.partitions) {
      const auto before = led_before.find(index);
      if (before == led_before.end()) continue;
      const double in = partition.bytes.in - before->second.bytes.in;
      const double out = partition.bytes.out - before->second.bytes.out;
      if (in >= 0 && out >= 0) rates->push_back({name, index, {in / broker.seconds, out / broker.seconds}});
    }
  }
}

void BrokerTraffic::Update(SampleRef sample, env::MonotonicTime now, std::span<const PodState> pods,
                           Topology* topology) {
  if (cluster_id_ != topology->cluster_id) *this = BrokerTraffic();
  cluster_id_ = topology->cluster_id;
  const bool first = window_.latest() == nullptr;
  if (now >= due_ && window_.Advance(std::move(sample), now)) {
    // After the first sample, take the next one as soon as possible. Rates need two samples, and the
    // replication throttle is computed from them.
    if (!first) due_ = now + ResyncInterval(kTrafficRoundInterval, topology->partitions.size());
    std::vector<TrafficSample> rates;
    for (const BrokerInterval& interval : window_.brokers()) {
      const auto pod = std::ranges::find(pods, interval.host, &PodState::pod_ip);
      const BrokerInfo* broker = pod == pods.end() ? nullptr : FindBroker(*topology, pod->id);
      // A fenced broker may still report partitions that have a new leader.
      if (broker != nullptr && !broker->fenced) AddPartitionRates(interval, &rates);
    }
    history_.AddRound(*topology, rates);
  }
  history_.Fill(topology);
}

}  // namespace dohle::reconcile
