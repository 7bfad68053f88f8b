// The operator measures each duration on its own monotonic clock. A process that has just started has measured
// nothing yet, so this header provides the one estimate that it may take from the timestamp of another machine.
#pragma once

#include <algorithm>
#include <cstdint>

namespace dohle::reconcile {

// One clock may be ten minutes ahead while the other is ten minutes behind.
inline constexpr int64_t kMaxClockDifferenceMs = 20 * 60'000;

// Returns the time that has certainly passed since another machine wrote the timestamp `written_ms`. `now_ms` is the
// operator's wall-clock time. Use it only for an event from before the start of this process. Pure.
inline int64_t CertainAgeMs(int64_t written_ms, int64_t now_ms) {
  return std::max<int64_t>(now_ms - kMaxClockDifferenceMs - written_ms, 0);
}

}  // namespace dohle::reconcile
