#include "operator/reconcile/autoscaling/broker_inputs.h"

#include <algorithm>

#include "operator/reconcile/cluster/replication_defaults.h"
#include "operator/reconcile/volumes/volume_size.h"
#include "operator/resources/names.h"

namespace dohle::reconcile::autoscaling {

int32_t FewestBrokersForTopics(const api::ClusterSpec& spec, const Topology& topology) {
  size_t fewest = 1;
  for (const PartitionPlace& partition : topology.partitions) {
    const size_t replicas = partition.replicas.size() - partition.removing.size();
    if (replicas > fewest && !ReplicationFollowsBrokers(spec, topology.topics[partition.topic].name))
      fewest = replicas;
  }
  return static_cast<int32_t>(fewest);
}

std::vector<BrokerReading> DiskReadings(const ClusterResource& cluster, const LiveObjects& live,
                                        const Topology& topology) {
  std::vector<BrokerReading> readings;
  const auto claims = live.find(k8s::kPersistentVolumeClaims.plural);
  if (claims == live.end()) return readings;
  for (const BrokerPlace& broker : topology.brokers) {
    BrokerReading reading;
    for (const api::StorageVolume& volume : cluster.spec.storage.volumes) {
      const std::string name = resources::ClaimName(volume.name, cluster.meta.name.name, broker.id.value());
      const auto claim = claims->second.find({cluster.meta.name.ns, name});
      const LogDirPlace* log_dir = FindLogDir(broker, volume.name, name);
      if (claim == claims->second.end() || log_dir == nullptr) continue;
      const VolumeUse use = UseOf(*log_dir, ReadClaim(claim->second->meta, *claim->second->body));
      if (use.used_bytes < 0 || use.of_bytes <= 0) continue;
      reading.disk_used_bytes = reading.disk_used_bytes.value_or(0) + static_cast<double>(use.used_bytes);
      reading.disk_bytes = reading.disk_bytes.value_or(0) + static_cast<double>(use.of_bytes);
    }
    if (reading.disk_bytes) readings.push_back(reading);
  }
  return readings;
}

}  // namespace dohle::reconcile::autoscaling
