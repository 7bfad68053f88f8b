// The interface to time, which has a real and a simulated implementation. Wall time is used for record
// timestamps and for Kafka's retention and expiry settings, and it may jump. Monotonic time is used to order
// events and measure durations, and it never goes backwards.
#pragma once

#include <compare>
#include <cstdint>

#include "absl/time/time.h"

namespace dohle::env {

// A point in monotonic time, in nanoseconds since an arbitrary origin.
class MonotonicTime {
 public:
  constexpr MonotonicTime() = default;
  constexpr explicit MonotonicTime(int64_t nanoseconds) : nanoseconds_(nanoseconds) {}
  static constexpr MonotonicTime Max() { return MonotonicTime(INT64_MAX); }

  constexpr int64_t nanoseconds() const { return nanoseconds_; }
  constexpr absl::Duration since_origin() const { return absl::Nanoseconds(nanoseconds_); }
  friend constexpr auto operator<=>(MonotonicTime, MonotonicTime) = default;
  // The sum saturates at Max().
  friend MonotonicTime operator+(MonotonicTime t, absl::Duration d) {
    const int64_t delta = absl::ToInt64Nanoseconds(d);
    if (delta > 0 && t.nanoseconds_ > INT64_MAX - delta) return Max();
    return MonotonicTime(t.nanoseconds_ + delta);
  }
  friend absl::Duration operator-(MonotonicTime a, MonotonicTime b) {
    return absl::Nanoseconds(a.nanoseconds_ - b.nanoseconds_);
  }

 private:
  int64_t nanoseconds_ = 0;
};

// Implementations are thread-safe.
class Clock {
 public:
  virtual ~Clock() = default;
  virtual int64_t WallTimeMs() const = 0;  // Returns the milliseconds since the Unix epoch.
  virtual MonotonicTime Now() const = 0;
};

}  // namespace dohle::env
