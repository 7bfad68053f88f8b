// The diagnostic log of the process. Each event is one line with a level, a module name and a message.
//
//   log::Info("storage", "recovered {} segments of {}", n, ToString(tp));
//
// A message should state what happened to which object. A warning or an error should also state what to do
// about it. All functions are thread-safe unless noted otherwise. The implementation uses spdlog, which only
// log.cc includes.
#pragma once

#include <fmt/core.h>

#include <string_view>

namespace dohle::log {

enum class Level { kDebug, kInfo, kWarning, kError };
enum class Format { kText, kJson };

// Sets the lowest level that is written. The default is kInfo.
void SetLevel(Level level);
// Selects the output format. The default is kText. This function is not thread-safe, so call it at startup.
void SetFormat(Format form);
// Sends the log to standard error instead of standard output, for commands that print a result. Call it at
// startup.
void LogToStderr();

Level CurrentLevel();
bool Enabled(Level level);
// Writes one line without checking the level. Messages longer than 16 KiB are truncated.
void Write(Level level, std::string_view module, std::string_view message);

template <typename... Args>
void Debug(std::string_view module, fmt::format_string<Args...> format, Args&&... args) {
  if (Enabled(Level::kDebug)) Write(Level::kDebug, module, fmt::format(format, std::forward<Args>(args)...));
}
template <typename... Args>
void Info(std::string_view module, fmt::format_string<Args...> format, Args&&... args) {
  if (Enabled(Level::kInfo)) Write(Level::kInfo, module, fmt::format(format, std::forward<Args>(args)...));
}
template <typename... Args>
void Warning(std::string_view module, fmt::format_string<Args...> format, Args&&... args) {
  if (Enabled(Level::kWarning))
    Write(Level::kWarning, module, fmt::format(format, std::forward<Args>(args)...));
}
template <typename... Args>
void Error(std::string_view module, fmt::format_string<Args...> format, Args&&... args) {
  if (Enabled(Level::kError)) Write(Level::kError, module, fmt::format(format, std::forward<Args>(args)...));
}

}  // namespace dohle::log
