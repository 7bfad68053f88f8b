// Computes the interval of periodic reconciliation. The interval grows with the number of objects, so that an
// idle operator with thousands of Topics does not cost more than one with a few.
#pragma once

#include <algorithm>
#include <cstddef>

#include "absl/time/time.h"

namespace dohle::reconcile {

// The number of objects up to which the minimum interval applies.
inline constexpr size_t kObjectsAtMinInterval = 1000;
inline constexpr absl::Duration kMaxResyncInterval = absl::Minutes(2);

// Returns the interval between periodic passes over `objects` objects (the topics or partitions of all
// clusters in one namespace). The result is `min_interval` up to kObjectsAtMinInterval objects and then grows
// proportionally up to kMaxResyncInterval. It is never below `min_interval`, even if `min_interval` exceeds
// kMaxResyncInterval.
inline absl::Duration ResyncInterval(absl::Duration min_interval, size_t objects) {
  const double share = static_cast<double>(objects) / kObjectsAtMinInterval;
  return std::max(min_interval, std::min(min_interval * std::max(share, 1.0), kMaxResyncInterval));
}

}  // namespace dohle::reconcile
