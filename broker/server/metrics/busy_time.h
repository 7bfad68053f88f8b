// Computes dohle_busy_seconds_total, the saturation of a broker's processor and disks. The rate of each counter is
// between 0 and 1, where 1 means that the broker can serve no more. The code does no I/O.
#pragma once

#include <optional>
#include <vector>

#include "absl/time/time.h"
#include "lib/env/clock.h"
#include "lib/env/processor_times.h"

namespace dohle::server {

// The cumulative times of a broker at one moment.
struct ResourceTimes {
  env::ProcessorTimes processor;
  std::vector<absl::Duration>
      disks;  // DiskPacer::busy_time() of each log directory, always in the same order.
};

// Integrates the saturation between the readings. The class is not thread-safe.
//
// The processor's saturation is the CPU time as a share of what the process may use. It is higher if one event loop is
// hardly ever idle, because a single connection occupies the loop or because other processes take the cores. The
// disks' saturation is that of the busiest log directory in each interval.
class BusyTime {
 public:
  // An event loop counts only for the part of its time above this share, which is scaled to the range from 0 to 1.
  // Below that share, one thread runs several loops on purpose (lib/env/posix/loop_group.h).
  static constexpr double kUnsaturatedLoopShare = 0.6;
  // A control group spends its quota in bursts, so the limit of 1 applies only to intervals of at least this length.
  static constexpr absl::Duration kMinInterval = absl::Seconds(1);

  struct Totals {
    absl::Duration processor;
    absl::Duration disk;
  };

  // Returns the totals since the first call. They never decrease. `now` must not decrease either.
  Totals Observe(env::MonotonicTime now, ResourceTimes times);

 private:
  struct Reading {
    env::MonotonicTime at;
    ResourceTimes times;
    Totals totals;
  };

  std::optional<Reading> base_;  // The beginning of the current interval.
  Totals reported_;
};

}  // namespace dohle::server
