// Decides whether a cluster needs more or fewer brokers. The logic is pure, and its state is plain data that belongs to
// one Cluster. tests/bench/autoscaling measures the quality of its decisions, so run that after every change.
//
// Each decision has three steps:
//
// 1. Estimate the demand, which is the number of brokers that the load needs (cluster_load.h). The cluster
//    should grow if the demand has stayed above its size, or if its disks are about to exceed their target.
//    Saturated brokers cannot show the full demand, so the cluster then grows to twice the measured one. It
//    should shrink if fewer brokers would have been enough for a long time. Both waiting times are longer if
//    moving replicas takes long.
// 2. Predict the load of the busiest broker by running the balance planner. A scale-out must relieve that
//    broker, and a scale-in must leave it within its target. A partition cannot be split, so it never
//    justifies more than one broker.
// 3. Check the result. A scale-out that has not raised the cluster's capacity is not repeated. If a peak
//    returns after a scale-in, the added brokers stay for the next peak (peak_history.h).
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "operator/api/cluster.h"
#include "operator/reconcile/decide/autoscaling/cluster_load.h"
#include "operator/reconcile/decide/autoscaling/load_history.h"
#include "operator/reconcile/decide/autoscaling/peak_history.h"

namespace dohle::reconcile::autoscaling {

// The autoscaling settings of a Cluster.
struct BrokerLimits {
  int32_t min_brokers = 1, max_brokers = 1;
  BrokerTargets targets = {};
  // The stabilization windows. If one is unset, it follows from BrokerObservation::move_ms.
  std::optional<int64_t> scale_out_window_ms = {}, scale_in_window_ms = {};
};
BrokerLimits LimitsOf(const api::ClusterAutoscaling& autoscaling);

// The time that a new broker is assumed to need before it can receive replicas.
inline constexpr int64_t kBrokerStartMs = 60'000;

struct PartitionShare {
  std::string name;  // Such as "orders-3".
  double share = 0;  // Its fraction of the client traffic of the cluster.
};

struct BrokerObservation {
  int64_t time_ms = 0;  // The current time on any monotonic clock.
  ClusterShape shape;
  std::vector<BrokerReading> readings;  // Brokers that are down have none.
  // `scale_in_blocker` explains why no broker may be removed now. `scale_out_blocker` explains why the
  // balancer could not use a new broker now. Each is a lower-case clause, or is empty if there is no such
  // reason.
  std::string scale_in_blocker = {}, scale_out_blocker = {};
  bool moving = false;  // True while brokers are starting or leaving, or replicas are being moved.
  int64_t move_ms = kBrokerStartMs;  // The time until a new broker would carry its share of the load.
  // Returns the partitions with the most traffic, the busiest first. It is null if they are unknown. This
  // callback and the next one may be expensive, so they are called only if a load exceeds its target, or
  // before a scale-in.
  std::function<std::vector<PartitionShare>()> partitions = nullptr;
  // Returns the fraction of the client traffic that the busiest broker would carry after the balancer has spread the
  // replicas over `brokers` brokers. No partition counts with more than `max_share`. If the function is null or returns
  // nullopt, the load is assumed to spread evenly.
  std::function<std::optional<double>(int32_t brokers, double max_share)> predict = nullptr;
};

// The values of BrokerDecision::reason. A scale-out because of the load uses Resource::reason instead.
namespace broker_reason {
// With these reasons, the cluster is scaled.
inline constexpr std::string_view kFewerBrokersSuffice = "FewerBrokersDo";
inline constexpr std::string_view kBelowMinBrokers = "MinBrokers";
inline constexpr std::string_view kAboveMaxBrokers = "MaxBrokers";
// With these, the cluster keeps its size.
inline constexpr std::string_view kWithinTargets = "WithinTargets";
inline constexpr std::string_view kNoData = "NothingKnownYet";
inline constexpr std::string_view kAtMaxBrokers = "AtMaxBrokers";
inline constexpr std::string_view kWouldNotHelp = "MoreBrokersWouldNotHelp";
inline constexpr std::string_view kStabilizing = "Stabilizing";
inline constexpr std::string_view kBusy = "ClusterIsBusy";
}  // namespace broker_reason

struct BrokerDecision {
  int32_t needed = 0;  // The number of brokers that the load needs, even if that exceeds maxBrokers.
  std::string reason;
  std::string note;  // Explains the decision with the measured figures.
  // Set if the cluster should scale. The caller must fill in its `time_ms`. If the cluster grows for lack of
  // disk space, `measured` and `predicted` are the usage of the fullest disk in percent. If it grows because
  // of the load, they are the bytes per second that the cluster can serve.
  std::optional<api::ScalingChange> change = {};
};

// The history that DecideBrokers() keeps between calls. Start with a default-constructed value.
struct BrokerScalingState {
  // The caller stores these two values and PeakHistory::recurring(), and restores them after a restart.
  std::optional<api::ScalingChange> last_change;
  int64_t changed_ms = 0;  // The time of `last_change` on the clock of the observations.

  PeakHistory peaks;
  LoadHistory load;
  RateHistory space{0, kMaxObservations};  // The demand for the disks' space.
  // The bytes per second that the cluster served when `last_change` turned out not to have helped.
  std::optional<double> failed_traffic;
  std::optional<int64_t> last_ms;  // The time of the previous observation.
  int64_t complete_ms = 0;         // The last time at which every broker had a reading.
  int32_t brokers = 0;             // The desired number of brokers in the previous observation.
  // The time since which the desired number of brokers has not changed, and the load has been measured
  // without a gap.
  int64_t steady_since_ms = 0;
  int64_t moving_ms = 0;  // The last time at which BrokerObservation::moving was true.
};

// Returns the decision for `observed` and updates `state`. Call it for every observation, in chronological order.
//
// A cluster outside minBrokers and maxBrokers is scaled at once. A scale-in to maxBrokers still waits for
// `scale_in_blocker`, but it ignores ClusterShape::max_replication_factor.
BrokerDecision DecideBrokers(const BrokerLimits& limits, const BrokerObservation& observed,
                             BrokerScalingState& state);

// Records that the caller has carried out `change` at `time_ms`, which is on the clock of the observations.
void RecordChange(api::ScalingChange change, int64_t time_ms, BrokerScalingState& state);

}  // namespace dohle::reconcile::autoscaling
