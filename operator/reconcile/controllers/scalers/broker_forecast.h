// Predicts the effect of another number of brokers, for the broker autoscaler. The functions are pure.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "operator/api/cluster.h"
#include "operator/reconcile/common/kafka/topology.h"
#include "operator/reconcile/decide/autoscaling/broker_decider.h"
#include "operator/reconcile/decide/balancing/traffic_history.h"

namespace dohle::reconcile::autoscaling {

// Returns the partitions with the most client traffic, the busiest first. There are at most api::kMaxBrokers.
std::vector<PartitionShare> BusiestPartitions(const std::vector<TrafficSample>& traffic);

// Implements BrokerObservation::predict. Returns the fraction of all client traffic that the busiest broker
// would serve if the cluster had `brokers` brokers. No partition counts with more than the fraction
// `max_share`.
//
// The function adds brokers to the smallest racks of `topology`, or drains the brokers with the highest ids
// in the largest racks, and then runs the balance planner. Returns nullopt if there is no traffic, if much of
// the traffic belongs to partitions that `topology` lacks, or if the planner cannot balance the load now.
std::optional<double> PredictBusiestShare(Topology topology, const std::vector<TrafficSample>& traffic,
                                          const api::Balance& balance, int32_t brokers, double max_share);

// Returns the time that a new broker needs to start and to copy its share of the replicas. The share excludes records
// in the object store. `busiest_bytes_per_second` is the traffic of the busiest broker, which lowers the throttle.
int64_t MoveMs(const Topology& topology, const api::Balance& balance, double busiest_bytes_per_second);

}  // namespace dohle::reconcile::autoscaling
