#include "lib/base/log.h"

#include <fmt/format.h>
#include <spdlog/sinks/stdout_sinks.h>
#include <spdlog/spdlog.h>

#include <atomic>
#include <memory>
#include <mutex>
#include <nlohmann/json.hpp>

#include "lib/base/log_limits.h"
#include "lib/base/log_rewriter.h"

namespace dohle::log {
namespace {

// Messages may quote a client, which must not be able to write megabytes with one request.
constexpr size_t kMaxMessageBytes = 16 * 1024;
// This must equal kAuditLoggerName in broker/authorizer/audit_log.h.
constexpr std::string_view kAuditModule = "kafka.authorizer.logger";

std::atomic<Level> g_level{Level::kInfo};
std::atomic<Format> g_form{Format::kText};
std::atomic<bool> g_stderr{false};
const std::function<std::string(std::string_view)>* g_rewrite = nullptr;

spdlog::level::level_enum ToSpdlog(Level level) {
  switch (level) {
    case Level::kDebug:
      return spdlog::level::debug;
    case Level::kInfo:
      return spdlog::level::info;
    case Level::kWarning:
      return spdlog::level::warn;
    case Level::kError:
      return spdlog::level::err;
  }
  return spdlog::level::info;
}

const char* Pattern() {
  return g_form.load() == Format::kJson ? R"({"time":"%Y-%m-%dT%H:%M:%S.%e%z","level":"%l",%v})"
                                        : "%Y-%m-%d %H:%M:%S.%e %L %v";
}

template <typename Sink>
std::shared_ptr<spdlog::logger> MakeLogger() {
  auto logger = std::make_shared<spdlog::logger>("dohle", std::make_shared<Sink>());
  logger->set_level(spdlog::level::trace);
  logger->flush_on(spdlog::level::info);
  logger->set_pattern(Pattern());
  return logger;
}

spdlog::logger& Logger() {
  static std::shared_ptr<spdlog::logger> to_stdout = MakeLogger<spdlog::sinks::stdout_sink_mt>();
  static std::shared_ptr<spdlog::logger> to_stderr = MakeLogger<spdlog::sinks::stderr_sink_mt>();
  return g_stderr.load(std::memory_order_relaxed) ? *to_stderr : *to_stdout;
}

// Returns the result of RepeatedLines::Admit(). The audit log and a log at the debug level omit nothing.
std::optional<int64_t> AdmitLine(std::string_view module, std::string_view message) {
  if (module == kAuditModule || Enabled(Level::kDebug)) return 0;
  static std::mutex mutex;
  static RepeatedLines* const lines = new RepeatedLines;
  const std::hash<std::string_view> hash;
  const std::lock_guard lock(mutex);
  // This is the clock of the timestamps in the log.
  return lines->Admit(hash(module) * 31 + hash(message),
                      spdlog::log_clock::to_time_t(spdlog::log_clock::now()));
}

}  // namespace

void SetLevel(Level level) { g_level = level; }
void SetFormat(Format form) {
  g_form = form;
  Logger().set_pattern(Pattern());
}
void LogToStderr() { g_stderr = true; }
void SetRewriter(std::function<std::string(std::string_view)> rewrite) {
  g_rewrite = new std::function<std::string(std::string_view)>(std::move(rewrite));
}
Level CurrentLevel() { return g_level.load(std::memory_order_relaxed); }
bool Enabled(Level level) { return level >= g_level.load(std::memory_order_relaxed); }

void Write(Level level, std::string_view module, std::string_view message) {
  std::string rewritten;
  if (g_rewrite != nullptr) message = rewritten = (*g_rewrite)(message);
  message = message.substr(0, kMaxMessageBytes);
  const std::optional<int64_t> omitted = AdmitLine(module, message);
  if (!omitted) return;
  std::string annotated;
  if (*omitted > 0) {
    annotated = fmt::format("{} (Identical lines that were omitted: {})", message, *omitted);
    message = annotated;
  }
  spdlog::logger& logger = Logger();
  if (g_form.load(std::memory_order_relaxed) == Format::kJson) {
    // The spdlog pattern adds the time. JSON escaping keeps the event on one line.
    nlohmann::json text = message;
    nlohmann::json from = module;
    constexpr auto kReplace = nlohmann::json::error_handler_t::replace;
    const std::string fields = fmt::format(R"("module":{},"message":{})", from.dump(-1, ' ', false, kReplace),
                                           text.dump(-1, ' ', false, kReplace));
    logger.log(ToSpdlog(level), spdlog::string_view_t(fields));
    return;
  }
  std::string line = fmt::format("[{}] {}", module, message);
  for (char& c : line) {
    // Control characters could start a new line or send commands to a terminal.
    if (static_cast<unsigned char>(c) < ' ' || c == '\x7f') c = ' ';
  }
  logger.log(ToSpdlog(level), spdlog::string_view_t(line));
}

}  // namespace dohle::log
