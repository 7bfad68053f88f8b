// Exponential backoff. A Backoff is an immutable policy, and the code that retries counts its own failures.
//
//   constexpr Backoff kLoadBackoff{absl::Milliseconds(20), absl::Seconds(1)};
//   for (int failures = 0; !Load().ok(); ++failures) co_await env::Sleep(kLoadBackoff.Delay(failures));
#pragma once

#include <algorithm>
#include <cstdint>

#include "absl/time/time.h"

namespace dohle {

// The default policy never waits.
struct Backoff {
  absl::Duration initial;
  absl::Duration max;

  static constexpr Backoff FromMs(int64_t initial_ms, int64_t max_ms) {
    return {absl::Milliseconds(initial_ms), absl::Milliseconds(max_ms)};
  }

  // Returns the time to wait after a failure. It is `initial`, doubled for each of the `earlier_failures` in a
  // row, but at most `max`. A negative count is treated as 0.
  absl::Duration Delay(int64_t earlier_failures) const {
    // The product cannot overflow, because absl::Duration saturates.
    return std::min(initial * (int64_t{1} << std::clamp<int64_t>(earlier_failures, 0, 62)), max);
  }
  int64_t DelayMs(int64_t earlier_failures) const {
    return absl::ToInt64Milliseconds(Delay(earlier_failures));
  }

  // Returns between 50% and 100% of Delay(), so that clients that failed together do not retry together.
  absl::Duration JitteredDelay(int64_t earlier_failures, uint64_t random_bits) const {
    constexpr int64_t kSteps = 1000;
    return Delay(earlier_failures) * (kSteps + static_cast<int64_t>(random_bits % kSteps)) / (2 * kSteps);
  }
};

}  // namespace dohle
