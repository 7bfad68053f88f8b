// Records how long flushes take, like Kafka's LogFlushStats. All copies of a FlushTimes record into the same
// histogram. It is thread-safe.
#pragma once

#include "lib/base/metrics.h"
#include "lib/base/status.h"
#include "lib/env/clock.h"

namespace dohle::storage {

struct FlushTimes {
  const env::Clock* clock = nullptr;  // If this is null, nothing is measured.
  metrics::Histogram time_us;

  // Calls `sync`, records its duration in microseconds, and returns its Status.
  template <typename Sync>
  Status Measure(Sync sync) const {
    if (clock == nullptr) return sync();
    const env::MonotonicTime began = clock->Now();
    Status synced = sync();
    time_us.Record((clock->Now().nanoseconds() - began.nanoseconds()) / 1000);
    return synced;
  }
};

}  // namespace dohle::storage
