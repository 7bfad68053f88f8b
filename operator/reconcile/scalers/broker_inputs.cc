#include "operator/reconcile/scalers/broker_inputs.h"

#include "operator/reconcile/state/internal_topics.h"
#include "operator/reconcile/state/node.h"
#include "operator/reconcile/volumes/volume_size.h"
#include "operator/resources/names.h"

namespace dohle::reconcile::autoscaling {

int32_t MinBrokersForTopics(const api::ClusterSpec& spec, const Topology& topology) {
  size_t min_brokers = 1;
  for (const PartitionInfo& partition : topology.partitions) {
    const size_t replicas = partition.replicas.size() - partition.removing.size();
    if (replicas > min_brokers && !ReplicationFollowsBrokers(spec, topology.topics[partition.topic].name))
      min_brokers = replicas;
  }
  return static_cast<int32_t>(min_brokers);
}

std::vector<BrokerReading> DiskReadings(const ClusterResource& cluster, const LiveObjects& live,
                                        const Topology& topology) {
  std::vector<BrokerReading> readings;
  const Nodes nodes = ObserveNodes(cluster, live);
  for (const BrokerInfo& broker : topology.brokers) {
    BrokerReading reading;
    for (const Claim& claim : nodes[broker.id.value()].claims) {
      const LogDirInfo* log_dir = FindLogDir(broker, claim.volume, claim.name);
      if (claim.index < 0 || log_dir == nullptr) continue;
      const VolumeUsage usage = VolumeUsageOf(*log_dir, claim);
      if (usage.used_bytes < 0 || usage.total_bytes <= 0) continue;
      reading.disk_used_bytes = reading.disk_used_bytes.value_or(0) + static_cast<double>(usage.used_bytes);
      reading.disk_bytes = reading.disk_bytes.value_or(0) + static_cast<double>(usage.total_bytes);
    }
    if (reading.disk_bytes) readings.push_back(reading);
  }
  return readings;
}

}  // namespace dohle::reconcile::autoscaling
