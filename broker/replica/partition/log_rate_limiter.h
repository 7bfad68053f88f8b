// Limits a repeated log message to one in ten seconds, and counts the suppressed messages. It is thread-safe.
#pragma once

#include <atomic>
#include <optional>
#include <string>

namespace dohle::replica {

class LogRateLimiter {
 public:
  // Returns nothing if the caller should suppress its message. Otherwise, it returns a suffix for the
  // message. The suffix is empty unless messages were suppressed since the last one. `now_ms` must be
  // monotonic.
  std::optional<std::string> Admit(int64_t now_ms) {
    int64_t due_ms = due_ms_.load(std::memory_order_relaxed);
    if (now_ms < due_ms || !due_ms_.compare_exchange_strong(due_ms, now_ms + kIntervalMs)) {
      ++suppressed_;
      return std::nullopt;
    }
    const uint64_t count = suppressed_.exchange(0);
    return count == 0 ? "" : " (" + std::to_string(count) + " similar messages were suppressed)";
  }

 private:
  static constexpr int64_t kIntervalMs = 10'000;
  std::atomic<int64_t> due_ms_{INT64_MIN};
  std::atomic<uint64_t> suppressed_{0};
};

}  // namespace dohle::replica
