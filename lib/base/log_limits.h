// Limits how often a line is written to the log. log.cc applies a limit to each distinct line, and
// lib/env/limited_log.h applies one to each statement that a client or a failing disk can trigger.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <unordered_map>
#include <utility>

#include "lib/base/backoff.h"

namespace dohle::log {

// Admits a number of lines in each window of time, and counts the others. `now` is the time since any fixed
// origin. The class is not thread-safe.
class RateLimit {
 public:
  // The first window lasts a minute. Each further one is twice as long, up to `max_window`.
  explicit RateLimit(int lines_per_window, absl::Duration max_window = absl::Minutes(1))
      : max_lines_(lines_per_window), window_{absl::Minutes(1), max_window} {}

  // Counts one line, and returns whether it may be written. A line starts a window if none is open.
  bool Admit(absl::Duration now);
  bool IsWindowOpen(absl::Duration now) const;
  // Returns the number of lines that were refused since the previous call.
  int64_t TakeSuppressed() { return std::exchange(suppressed_, 0); }

 private:
  int max_lines_;
  Backoff window_;
  int64_t windows_ = 0;  // The number of windows that have started.
  absl::Duration window_start_;
  int64_t lines_ = 0;  // The lines in the current window.
  int64_t suppressed_ = 0;
};

// Admits the first kBurst copies of a line. After that, it admits one copy after a minute, and doubles that
// interval up to an hour. A line that has not occurred for kForgetSeconds counts as new. The class is not
// thread-safe.
class RepeatedLines {
 public:
  static constexpr int64_t kBurst = 20;
  static constexpr int64_t kForgetSeconds = 120;
  static constexpr size_t kMaxLines = 4096;  // Limits the number of different lines that are remembered.

  // Counts the line that has the given hash. Returns nothing if the line must be omitted. Otherwise returns the
  // number of copies that were omitted since it was last written.
  std::optional<int64_t> Admit(size_t hash, int64_t now_seconds);

 private:
  struct Line {
    int64_t copies = 0;
    int64_t seen_at = 0;
    RateLimit limit{1, absl::Hours(1)};  // It applies from the last copy of the burst on.
  };
  std::unordered_map<size_t, Line> lines_;
};

}  // namespace dohle::log
