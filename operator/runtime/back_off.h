// Exponential back-off for retries. The delay doubles from `initial` up to `maximum`. It has jitter, so that
// clients that failed together do not retry together. The class is not thread-safe.
#pragma once

#include "absl/time/time.h"
#include "lib/env/random.h"

namespace dohle::runtime {

struct BackOffLimits {
  absl::Duration initial = absl::Milliseconds(100);
  absl::Duration maximum = absl::Seconds(30);
};

class BackOff {
 public:
  explicit BackOff(BackOffLimits limits = {}) : limits_(limits) {}

  // Records a failure and returns how long to wait. The result is a random value between 50% and 100% of the
  // current delay, which doubles for the next call.
  absl::Duration Next(env::Random& random);
  void Reset() { failures_ = 0; }

 private:
  BackOffLimits limits_;
  int failures_ = 0;
};

}  // namespace dohle::runtime
