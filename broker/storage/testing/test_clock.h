// Defines a clock that never advances, for the storage tests.
#pragma once

#include "lib/env/clock.h"

namespace dohle::storage::testing {

class StoppedClock : public env::Clock {
 public:
  int64_t WallTimeMs() const override { return 1'000'000; }
  env::MonotonicTime Now() const override { return env::MonotonicTime(0); }
};

}  // namespace dohle::storage::testing
