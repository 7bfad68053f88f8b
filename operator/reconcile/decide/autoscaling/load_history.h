// Estimates from the recent measurements of a cluster how much load will last. The logic is pure, and the class is not
// thread-safe. cluster_load.h defines the terms "load" and "demand".
//
// A measurement can misrepresent the lasting demand in three situations, which the history corrects:
// - While replicas are being copied, the brokers are busier than the clients alone would make them. The
//   demand is then derived from the client traffic.
// - Consumers that read a backlog use all the capacity that they find, and then stop. Reads therefore count
//   only in their usual proportion to the writes. That proportion adapts within about ten minutes.
// - Saturated brokers show less than the real demand, and afterwards they show more, because the producers
//   send what they have queued. The history therefore tracks the mean since the saturation began, which
//   cannot exceed the real demand.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "operator/reconcile/decide/autoscaling/cluster_load.h"
#include "operator/reconcile/decide/autoscaling/rate_history.h"

namespace dohle::reconcile::autoscaling {

// Observations are normally a few seconds apart. The time of a longer gap counts as unknown.
inline constexpr int64_t kMaxObservationGapMs = 60'000;
// A history of this length covers three of the longest stabilization windows that a spec allows.
inline constexpr size_t kMaxObservations = 2500;

class LoadHistory {
 public:
  // Adds the measurements that end at `time_ms`, which may come from any monotonic clock. `activity` is the result of
  // ActivityOf() for `readings`, and must not be empty. `copying` is true while replicas move. The history covers at
  // least the last `keep_ms`.
  void Add(int64_t time_ms, const std::vector<Usage>& activity, const std::vector<BrokerReading>& readings,
           bool copying, int64_t keep_ms);

  // Returns the resource with the highest load in the latest measurement. Add() must have been called.
  const Usage& usage() const { return usage_; }
  // Returns the last value of usage() that was above its target. If there has been none, returns usage().
  const Usage& last_overload() const { return last_overload_ ? *last_overload_ : usage_; }
  // Returns true if the latest measurement was discounted because consumers read far more than usual.
  bool has_replay() const { return lasting_share_ < 1; }

  const RateHistory& demand() const { return demand_; }    // The corrected demand.
  const RateHistory& busiest() const { return busiest_; }  // The corrected load of the busiest broker.
  const RateHistory& traffic() const { return traffic_; }  // The bytes per second of all clients.

  // Describes a period in which a broker has been saturated without interruption.
  struct Saturation {
    int64_t since_ms = 0;
    double demand_ms = 0;     // The integral of the demand since then.
    double most_traffic = 0;  // The most bytes per second that the cluster has served for a while since then.
  };
  const std::optional<Saturation>& saturation() const { return saturation_; }

  // Returns the number of brokers whose disks are needed for `traffic` bytes per second, based on the traffic
  // at which the disks were last saturated. Returns 0 if they were not saturated during the last day. A cloud
  // volume reports almost no saturation until it reaches its throughput quota, so only an earlier saturation
  // reveals its limit.
  double DiskDemand(double traffic) const;

 private:
  struct DiskLimit {
    // The highest client traffic per broker since the disks were first saturated.
    double bytes_per_second = 0;
    int64_t time_ms = 0;  // The last time at which the disks were saturated.
  };

  double LastingShare(double bytes_in, double bytes_out, int64_t passed_ms);

  std::optional<int64_t> last_ms_;
  Usage usage_;
  std::optional<Usage> last_overload_;
  RateHistory demand_{0, kMaxObservations}, busiest_{0, kMaxObservations}, traffic_{0, kMaxObservations};
  std::optional<Saturation> saturation_;
  std::optional<double> usual_write_share_;  // The share of the writes in the client traffic.
  double lasting_share_ = 1;
  std::optional<DiskLimit> disk_limit_;
  std::optional<double> demand_per_byte_;  // It is measured while no replica moves.
};

}  // namespace dohle::reconcile::autoscaling
