// Limits a repeated log message to one per interval, and counts the suppressed messages. It is thread-safe.
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>

#include "absl/time/time.h"

namespace dohle::replica {

class LogRateLimiter {
 public:
  explicit LogRateLimiter(absl::Duration interval) : interval_ms_(absl::ToInt64Milliseconds(interval)) {}

  // Returns nothing if the caller should suppress its message. Otherwise, it returns the number of messages
  // that were suppressed since the last one was logged. `now_ms` must come from a monotonic clock.
  std::optional<uint64_t> Admit(int64_t now_ms) {
    int64_t due_ms = due_ms_.load(std::memory_order_relaxed);
    const bool admitted = now_ms >= due_ms && due_ms_.compare_exchange_strong(due_ms, now_ms + interval_ms_);
    if (admitted) return suppressed_.exchange(0);
    ++suppressed_;
    return std::nullopt;
  }

 private:
  const int64_t interval_ms_;
  std::atomic<int64_t> due_ms_{INT64_MIN};
  std::atomic<uint64_t> suppressed_{0};
};

}  // namespace dohle::replica
