// Formats durations for status messages. The text changes only a few times as a duration grows, because each
// change of a status is a write to the API server and wakes all watchers.
#pragma once

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <iterator>
#include <string>

namespace dohle::reconcile {

// Rounds `ms` milliseconds down to one of a few fixed steps and returns text such as "15 s", "2 min" or "6
// h". The largest step is 24 h.
inline std::string RoughDuration(int64_t ms) {
  constexpr std::array<int64_t, 13> kSeconds = {1,   5,   10,   15,   30,    60,   120,
                                                300, 600, 1800, 3600, 21600, 86400};
  const auto above = std::upper_bound(kSeconds.begin(), kSeconds.end(), ms / 1000);
  const int64_t seconds = above == kSeconds.begin() ? 0 : *std::prev(above);
  if (seconds >= 3600) return fmt::format("{} h", seconds / 3600);
  return seconds >= 60 ? fmt::format("{} min", seconds / 60) : fmt::format("{} s", seconds);
}

}  // namespace dohle::reconcile
