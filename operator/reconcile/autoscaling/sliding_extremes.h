// The maximum and the minimum of an integer over a sliding time window. Each of its two monotonic queues has
// at most one entry for each distinct value. Times may come from any monotonic clock. This class is not
// thread-safe.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>

namespace dohle::reconcile::autoscaling {

class SlidingExtremes {
 public:
  // Adds a value and drops those older than `keep_ms`, which must not be negative. After a gap of
  // `max_gap_ms` or more, it drops all earlier values.
  void Add(int64_t time_ms, int32_t value, int64_t keep_ms, int64_t max_gap_ms);

  // These return the extreme of the `window_ms` that end at the newest value, or nullopt if the history does
  // not cover the whole window. `window_ms` must not exceed the `keep_ms` that was passed to Add().
  std::optional<int32_t> Max(int64_t window_ms) const;
  std::optional<int32_t> Min(int64_t window_ms) const;

 private:
  struct Entry {
    int64_t time_ms;
    int32_t value;  // The extreme of all values after the preceding entry.
  };
  std::optional<int32_t> ExtremeOf(const std::deque<Entry>& entries, int64_t window_ms) const;

  std::deque<Entry> falling_, rising_;  // The values decrease or increase from front to back.
  int64_t since_ms_ = 0;                // The start of the history without gaps.
  std::optional<int64_t> last_ms_;
};

}  // namespace dohle::reconcile::autoscaling
