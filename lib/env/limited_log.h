// Logging for events that a client can cause as often as it likes, such as a malformed request, and for
// failures that repeat for each partition.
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

#include "lib/base/log.h"
#include "lib/env/clock.h"

namespace dohle::log {

inline constexpr int kMaxInfoLinesPerWindow = 30;
inline constexpr int kMaxWarningLinesPerWindow = 10;  // This limit also applies to errors.
inline constexpr size_t kMaxLimitedMessageBytes = 1000;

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
