// Computes the interval of periodic reconciliation. The interval grows with the number of objects, so that an
// idle operator with thousands of Topics does not cost more than one with a few.
#pragma once

#include <algorithm>
#include <cstddef>

#include "absl/time/time.h"

namespace dohle::reconcile {

// The number of objects up to which the minimum interval applies.
inline constexpr size_t kThingsAtFullRate = 1000;
inline constexpr absl::Duration kLongestLook = absl::Minutes(2);

// Returns the interval between periodic passes over `things` objects (the topics or partitions of all
// clusters together). The result is `least` up to kThingsAtFullRate objects and then grows proportionally up
// to kLongestLook. It is never below `least`, even if `least` exceeds kLongestLook.
inline absl::Duration LookInterval(absl::Duration least, size_t things) {
  const double share = static_cast<double>(things) / kThingsAtFullRate;
  return std::max(least, std::min(least * std::max(share, 1.0), kLongestLook));
}

}  // namespace dohle::reconcile
