// The two ways in which Apache Kafka measures usage: a rate over sampling windows (KIP-13), and a token bucket
// (KIP-599). Limits are positive amounts per second. The classes are pure and not thread-safe.
#pragma once

#include <cstdint>
#include <vector>

#include "lib/env/clock.h"

namespace dohle::server {

// The values of quota.window.num and quota.window.size.seconds, or of their counterparts for the controller.
struct SamplingWindows {
  int32_t count = 11;
  absl::Duration length = absl::Seconds(1);
};

class SampledRate {
 public:
  explicit SampledRate(SamplingWindows windows) : windows_(windows) {}

  // Adds `amount` to the current window. A negative amount cancels an amount that was just recorded.
  void Record(double amount, env::MonotonicTime now);
  double PerSecond(env::MonotonicTime now) const;
  // Returns the time after which the rate would be back at `limit`, or zero if it does not exceed the limit.
  absl::Duration Delay(double limit, env::MonotonicTime now) const;

 private:
  struct Sample {
    env::MonotonicTime began;
    env::MonotonicTime last_used;
    double amount;
  };
  struct Total {
    double amount;
    absl::Duration span;
  };
  Total Sum(env::MonotonicTime now) const;

  const SamplingWindows windows_;
  std::vector<Sample> samples_;  // The oldest sample comes first.
};

// A bucket that is full at first, holds the amount of all windows, and may be overdrawn.
class TokenBucket {
 public:
  explicit TokenBucket(SamplingWindows windows)
      : burst_seconds_(absl::ToDoubleSeconds(windows.count * windows.length)) {}

  // Removes tokens, or returns them if `amount` is negative.
  void Take(double amount, double limit, env::MonotonicTime now);
  // Returns the number of tokens, which is negative while the bucket is overdrawn.
  double Tokens(double limit, env::MonotonicTime now) const;
  // Returns the time until the bucket is no longer overdrawn.
  absl::Duration Delay(double limit, env::MonotonicTime now) const;

 private:
  const double burst_seconds_;
  double tokens_ = 1e300;  // Tokens() caps this at the capacity, which depends on the limit.
  env::MonotonicTime updated_;
};

}  // namespace dohle::server
