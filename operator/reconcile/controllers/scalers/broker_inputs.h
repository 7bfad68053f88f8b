// Derives the inputs of the broker autoscaler that do not come from the brokers' metrics. Pure.
#pragma once

#include <cstdint>
#include <vector>

#include "operator/reconcile/common/kafka/topology.h"
#include "operator/reconcile/decide/autoscaling/broker_decider.h"
#include "operator/reconcile/observe/state/cluster_resource.h"
#include "operator/reconcile/observe/state/live_objects.h"

namespace dohle::reconcile::autoscaling {

// Returns the fewest brokers that can hold every topic. Replicas that a reassignment is removing do not
// count. Internal topics do not count either if their replication factor follows the number of brokers.
int32_t MinBrokersForTopics(const api::ClusterSpec& spec, const Topology& topology);

// Returns one reading with the used and the total bytes for each broker that reports its volumes. A volume
// that grows automatically counts with its maximum size.
//
// A volume may share its file system with other programs, as a directory on the Node does. It then counts
// with the bytes of its replicas and the size of its claim, because adding brokers would not free the space
// that those programs use.
std::vector<BrokerReading> DiskReadings(const ClusterResource& cluster, const LiveObjects& live,
                                        const Topology& topology);

// Returns the zones whose load the autoscaler evaluates separately. The result is empty, so that the cluster
// is evaluated as a whole, in these cases:
// - There are fewer than two zones, or a reading in `observed` belongs to no known zone.
// - spec.zones is empty, and there are more zones than a partition has replicas, for example one zone for
//   each machine. The balancer can then move load between the zones.
// - spec.zones is set, and brokers are being removed. Their load may move to other zones.
std::vector<BrokerZone> ZonesToEvaluate(const ClusterResource& cluster, const BrokerObservation& observed);

}  // namespace dohle::reconcile::autoscaling
