// The operator normally measures durations on its own monotonic clock, because the clocks of other machines
// may be wrong. Just after its start, however, it has measured nothing. For that case, this header derives a
// lower bound for the age of an event from another machine's timestamp.
#pragma once

#include <algorithm>
#include <cstdint>

namespace dohle::reconcile {

// The largest difference that the operator assumes between the clocks of two machines. One clock may be ten
// minutes ahead while the other is ten minutes behind.
inline constexpr int64_t kMaxClockDifferenceMs = 20 * 60'000;

// Returns the time that has certainly passed since another machine wrote the timestamp `written_ms`. `now_ms` is the
// operator's wall-clock time. Use it only for an event from before the start of this process. Pure.
inline int64_t CertainAgeMs(int64_t written_ms, int64_t now_ms) {
  return std::max<int64_t>(now_ms - kMaxClockDifferenceMs - written_ms, 0);
}

}  // namespace dohle::reconcile
