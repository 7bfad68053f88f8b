// Logging for events that a client can cause as often as it likes, such as a malformed request.
//
//   log::LimitedWarning("server", "Closing the connection from {}: {}", host, reason);
//
// Each format string may write a fixed number of lines per minute. Further lines are only counted, and the
// count is logged when the minute is over. Long messages are shortened, because they may quote the client.
// The number of lines is not limited at the debug level.
//
// All functions are thread-safe. They read the time from the calling thread's executor, so the number of
// lines is not limited on a thread without an executor.
#pragma once

#include <fmt/core.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "absl/time/time.h"
#include "lib/base/log.h"
#include "lib/env/clock.h"

namespace dohle::log {

inline constexpr absl::Duration kRateLimitWindow = absl::Minutes(1);
inline constexpr int kMaxInfoLinesPerWindow = 30;
inline constexpr int kMaxWarningLinesPerWindow = 10;  // This limit also applies to errors.
inline constexpr size_t kMaxLimitedMessageBytes = 1000;

// Decides which lines of one log statement are written. The class is not thread-safe.
class RateLimit {
 public:
  explicit RateLimit(int max_lines_per_window) : max_lines_(max_lines_per_window) {}

  // If the current window has ended at `now`, returns the number of lines that were suppressed in it and
  // prepares a new window. Otherwise returns 0.
  int64_t EndWindowIfDue(env::MonotonicTime now);

  // Counts one line, and returns whether it may be written. The first line starts the window. Call
  // EndWindowIfDue() first, because this method never ends a window.
  bool Admit(env::MonotonicTime now);

 private:
  int max_lines_;
  int64_t lines_ = 0;
  env::MonotonicTime window_start_;
};

// Returns `message` with its middle replaced by a note if it is longer than kMaxLimitedMessageBytes.
std::string Shorten(std::string_view message);

// Logs the number of suppressed lines for each statement whose window has ended. A program calls this
// function periodically, so that the count also appears if the statement is never reached again.
void ReportSuppressedLines(env::MonotonicTime now);

// Implements the functions below. `format` identifies the statement and must be a string literal.
void WriteLimited(Level level, std::string_view module, fmt::string_view format, fmt::format_args args);

template <typename... Args>
void LimitedInfo(std::string_view module, fmt::format_string<Args...> format, Args&&... args) {
  WriteLimited(Level::kInfo, module, format, fmt::make_format_args(args...));
}
template <typename... Args>
void LimitedWarning(std::string_view module, fmt::format_string<Args...> format, Args&&... args) {
  WriteLimited(Level::kWarning, module, format, fmt::make_format_args(args...));
}
template <typename... Args>
void LimitedError(std::string_view module, fmt::format_string<Args...> format, Args&&... args) {
  WriteLimited(Level::kError, module, format, fmt::make_format_args(args...));
}

}  // namespace dohle::log
