#include "operator/reconcile/controllers/scalers/broker_inputs.h"

#include <algorithm>

#include "operator/api/quantity.h"
#include "operator/reconcile/decide/volumes/volume_size.h"
#include "operator/reconcile/observe/state/internal_topics.h"
#include "operator/reconcile/observe/state/node.h"
#include "operator/resources/broker_config.h"
#include "operator/resources/cluster_context.h"
#include "operator/resources/names.h"

namespace dohle::reconcile::autoscaling {
namespace {

// Returns the size that the volume of `claim` can reach by growing automatically. The autoscaler counts on
// that size, because growing a volume is much cheaper than adding a broker.
int64_t ReachableBytes(const std::vector<api::StorageVolume>& volumes, const Claim& claim,
                       const VolumeUsage& usage) {
  const auto volume = std::ranges::find(volumes, claim.volume, &api::StorageVolume::name);
  if (volume == volumes.end() || !volume->auto_grow) return usage.total_bytes;
  // If the usage is far above the threshold for growing, the expansion evidently does not work.
  const int64_t stuck_percent = (volume->auto_grow->when_used_percent + 100) / 2;
  if (usage.used_bytes > usage.total_bytes / 100 * stuck_percent) return usage.total_bytes;
  return std::max(usage.total_bytes, api::ParseQuantity(volume->auto_grow->max_size).value_or(0));
}

}  // namespace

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
  const std::vector<api::StorageVolume> volumes =
      resources::VolumesOf(cluster.spec, resources::Role::kBroker);
  for (const BrokerInfo& broker : topology.brokers) {
    BrokerReading reading{.rack = nodes[broker.id.value()].zone};
    for (const Claim& claim : nodes[broker.id.value()].claims) {
      const LogDirInfo* log_dir = FindLogDir(broker, claim.volume, claim.name);
      if (claim.index < 0 || log_dir == nullptr) continue;
      const VolumeUsage usage = VolumeUsageOf(*log_dir, claim);
      if (usage.used_bytes < 0 || usage.total_bytes <= 0) continue;
      reading.disk_used_bytes = reading.disk_used_bytes.value_or(0) + static_cast<double>(usage.used_bytes);
      reading.disk_bytes =
          reading.disk_bytes.value_or(0) + static_cast<double>(ReachableBytes(volumes, claim, usage));
    }
    if (reading.disk_bytes) readings.push_back(reading);
  }
  return readings;
}

std::vector<BrokerZone> ZonesToEvaluate(const ClusterResource& cluster, const BrokerObservation& observed) {
  std::vector<BrokerZone> zones;
  for (const std::string& name : cluster.spec.zones) zones.push_back({name});
  for (const api::ZoneStatus& zone : cluster.status.fault_tolerance.zones) {
    if (zone.brokers <= 0 || zone.brokers > api::kMaxBrokers) continue;
    const auto listed = std::ranges::find(zones, zone.name, &BrokerZone::name);
    (listed == zones.end() ? zones.emplace_back(BrokerZone{zone.name}) : *listed).brokers = zone.brokers;
  }
  const int32_t replicas =
      std::max(observed.shape.max_replication_factor, resources::DefaultReplicasFor(observed.shape.brokers));
  if (zones.size() < 2 || (cluster.spec.zones.empty() && std::ssize(zones) > replicas)) return {};
  int32_t brokers = 0;
  for (const BrokerZone& zone : zones) brokers += zone.brokers;
  // The disks are read less often than the status, so they can include brokers that have been removed since.
  int32_t disks = 0;
  for (const BrokerReading& reading : observed.readings) {
    if (std::ranges::count(zones, reading.rack, &BrokerZone::name) == 0) return {};
    disks += reading.disk_bytes ? 1 : 0;
  }
  if (!cluster.spec.zones.empty() && std::max(brokers, disks) > observed.shape.brokers) return {};
  return zones;
}

}  // namespace dohle::reconcile::autoscaling
