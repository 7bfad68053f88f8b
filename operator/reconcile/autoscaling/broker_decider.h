// Decides from the load over time whether a cluster needs more or fewer brokers. The logic is pure, and its
// state is plain data that belongs to one Cluster.
//
// Each target (throughput, CPU and disk) yields a required number of brokers, and the largest number wins.
// Throughput and CPU are smoothed, so that a single outlier has little effect.
//
// The cluster scales out when more brokers were required throughout scaleOutStabilizationSeconds. The new
// size is the smallest requirement in the last third of that window. It scales in when fewer brokers were
// sufficient throughout scaleInStabilizationSeconds. The new size is the largest requirement in that window.
// A scale-in is postponed while that requirement is still falling, so that no replica moves twice.
//
// A tolerance prevents flapping. A load of up to 10% above the target does not cause a scale-out, and a
// scale-in must leave the load 10% below the target. A broker without a reading counts as idle for scaling
// out, and as exactly on target for scaling in.
//
// If the observation has zones, each zone is evaluated separately, because its replicas cannot move to another one. All
// zones then get as many brokers as the busiest one requires.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "operator/api/cluster.h"
#include "operator/reconcile/autoscaling/sliding_extremes.h"

namespace dohle::reconcile::autoscaling {

// The autoscaling settings of a Cluster. A target of 0 is disabled.
struct BrokerLimits {
  // The minimum and the maximum number of brokers.
  int32_t min_brokers = 1, max_brokers = 1;
  double bytes_per_second = 0;  // The target throughput of each broker.
  double cpu_share = 0;         // The target CPU usage, where 1 means all of the broker's CPUs.
  // The target disk usage, where 1 means full.
  double disk_share = 0;
  // The stabilization windows for scaling out and in, and the cooldown after a change.
  int64_t scale_out_window_ms = 60'000, scale_in_window_ms = 1'800'000, cooldown_ms = 300'000;
  bool dry_run = false;
};
BrokerLimits LimitsOf(const api::ClusterAutoscaling& autoscaling);

// The measured load of one broker. A field is nullopt if it is unknown.
struct BrokerReading {
  std::optional<double> bytes_per_second;  // The client traffic, in plus out, since the previous reading.
  std::optional<double> cpu_share;         // The fraction of its CPUs that it used since then.
  std::optional<double> disk_used_bytes, disk_bytes;
  std::string rack = {};
};
// Returns the fraction of the broker's disks that is used, or nullopt if it is unknown.
std::optional<double> DiskShare(const BrokerReading& reading);

struct BrokerZone {
  std::string name;
  int32_t brokers = 0;
};

struct BrokerObservation {
  int64_t time_ms = 0;  // The current time on any monotonic clock.
  int32_t brokers = 0;  // The desired number of brokers. Brokers that are down have no reading.
  // The fields of one broker may be split over several readings, but each field may be set only once.
  std::vector<BrokerReading> readings;
  // The reason why no broker may be removed now, or "" if scaling in is allowed.
  std::string scale_in_blocker;
  // The largest replication factor that must be preserved. The load never scales the cluster below it.
  int32_t max_replication_factor = 1;
  // The zones, in the order in which they get new brokers. It is empty if the cluster is evaluated as a whole. The
  // sizes need not add up to `brokers` while the cluster scales.
  std::vector<BrokerZone> zones = {};
  // If `zones` is empty, a scale-out rounds the number of brokers up to a multiple of this positive value.
  int32_t step = 1;
};

// The values of BrokerDecision::reason. The first six accompany a decision to scale.
namespace broker_reason {
inline constexpr std::string_view kBytes = "BytesPerSecond";
inline constexpr std::string_view kCpu = "Cpu";
inline constexpr std::string_view kDisk = "Disk";
inline constexpr std::string_view kFewerBrokersSuffice = "FewerBrokersDo";
inline constexpr std::string_view kBelowMinBrokers = "MinBrokers";
inline constexpr std::string_view kAboveMaxBrokers = "MaxBrokers";
inline constexpr std::string_view kWithinTargets = "WithinTargets";
inline constexpr std::string_view kNoData = "NothingKnownYet";
// These explain why the cluster does not scale although a different size is required. kStabilizing only
// applies to a scale-out. A scale-in that waits for its window reports kWithinTargets.
inline constexpr std::string_view kAtMaxBrokers = "AtMaxBrokers";
inline constexpr std::string_view kStabilizing = "Stabilizing";
inline constexpr std::string_view kCooldown = "Cooldown";
inline constexpr std::string_view kBusy = "ClusterIsBusy";
}  // namespace broker_reason

struct BrokerDecision {
  bool scale = false;  // True if the cluster should scale to `wanted`. A dry run sets it too.
  int32_t wanted = 0;  // The new number of brokers. It is the current number if `scale` is false.
  std::string reason;
  std::string note;  // A sentence that explains the decision with the measured figures.
};

// The history that DecideBrokers() keeps between calls. Start with a default-constructed value.
struct BrokerScalingState {
  // The number of brokers that one target requires, before rounding.
  struct Demand {
    double out = 0;  // Assumes that brokers without a reading are idle.
    double in = 0;   // Assumes that they are exactly on target.
  };
  struct Smoothed {
    std::optional<Demand> value;
    int64_t time_ms = 0;
  };
  std::map<std::string, Smoothed> bytes, cpu;  // The key is the zone, or "" for the whole cluster.
  // The history of the required number of whole brokers, for scaling out and for scaling in respectively.
  SlidingExtremes scale_out_demand, scale_in_demand;
  std::optional<int64_t> scaled_ms;  // The time when the number of brokers last changed, for whatever reason.
  bool scaled_out = false;           // True if that change was an increase.
  int32_t brokers = 0;               // The desired number of brokers in the previous observation.
};

// Returns the scaling decision for the observation `observed` and updates `state`. Call it for every
// observation, in chronological order. The caller need not report that it has scaled, because any change of
// the number of brokers is detected in the next observation. A scale-in waits for the cooldown after any
// change, but a scale-out waits only after another scale-out. A cluster outside minBrokers and maxBrokers is
// scaled without stabilization or cooldown. A scale-in to maxBrokers still waits for `scale_in_blocker`, but
// it ignores `max_replication_factor`.
BrokerDecision DecideBrokers(const BrokerLimits& limits, const BrokerObservation& observed,
                             BrokerScalingState& state);

}  // namespace dohle::reconcile::autoscaling
