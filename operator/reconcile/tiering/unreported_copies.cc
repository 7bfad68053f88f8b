#include "operator/reconcile/tiering/unreported_copies.h"

#include <algorithm>

namespace dohle::reconcile {

void UnreportedCopies::Observe(const std::set<NodeId>& recorded, Topology* topology) {
  std::map<NodeId, LastReport> earlier = std::exchange(reports_, {});
  for (BrokerInfo& broker : topology->brokers) {
    const bool reports = broker.unverified_copies.has_value();
    if (!reports && recorded.contains(broker.id)) continue;
    LastReport& last = reports_[broker.id];
    if (!reports) last = std::move(earlier[broker.id]);
    for (const PartitionInfo& partition : topology->partitions) {
      const bool assigned = Has(partition.replicas, broker.id);
      const std::pair<TopicId, int32_t> key(topology->topics[partition.topic].id, partition.index);
      if (reports && assigned) last.replicas.push_back(key);
      if (!reports && !assigned && std::binary_search(last.replicas.begin(), last.replicas.end(), key))
        last.outdated = true;
    }
    std::sort(last.replicas.begin(), last.replicas.end());
    // A broker that is down sets nothing aside when its replicas are moved to others.
    if (!reports && broker.fenced) last.replicas.clear();
    if (last.outdated) broker.unverified_copies = 1;
  }
}

}  // namespace dohle::reconcile
