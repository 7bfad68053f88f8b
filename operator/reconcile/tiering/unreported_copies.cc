#include "operator/reconcile/tiering/unreported_copies.h"

#include <algorithm>

namespace dohle::reconcile {

void UnreportedCopies::Observe(const std::set<NodeId>& recorded, int64_t now_ms, Topology* topology) {
  // A longer gap could hide a move to and from a broker. An idle Cluster is observed at least twice as often.
  constexpr int64_t kMaxGapMs = 60'000;
  const bool continuous = now_ms - std::exchange(observed_ms_, now_ms) <= kMaxGapMs;
  std::map<NodeId, LastReport> earlier = std::exchange(reports_, {});
  for (BrokerInfo& broker : topology->brokers) {
    const bool reports = broker.unverified_copies.has_value();
    if (!reports && recorded.contains(broker.id)) continue;
    LastReport& last = reports_[broker.id];
    if (!reports) last = std::move(earlier[broker.id]);
    last.watched = reports || (last.watched && continuous);
    if (reports) last.outdated = *broker.unverified_copies > 0;
    for (const PartitionInfo& partition : topology->partitions) {
      const bool assigned = Has(partition.replicas, broker.id);
      const std::pair<TopicId, int32_t> key(topology->topics[partition.topic].id, partition.index);
      if (reports && assigned) last.replicas.push_back(key);
      if (!reports && !assigned && std::binary_search(last.replicas.begin(), last.replicas.end(), key))
        last.outdated = true;
    }
    std::sort(last.replicas.begin(), last.replicas.end());
    if (reports) continue;
    // A broker that is down sets nothing aside when its replicas are moved to others.
    if (broker.fenced) last.replicas.clear();
    if (last.outdated) broker.unverified_copies = 1;
    broker.kept_replicas = broker.fenced && last.watched && !last.outdated;
  }
}

}  // namespace dohle::reconcile
