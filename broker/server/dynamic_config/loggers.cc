#include "broker/server/dynamic_config/loggers.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <string_view>

#include "broker/authorizer/audit_log.h"
#include "lib/env/limited_log.h"

namespace dohle::server {
namespace {

constexpr std::string_view kRoot = "root";

struct NamedLevel {
  std::string_view name;
  log::Level level;
};

// If several names map to one level, DescribeConfigs reports the first of them.
constexpr NamedLevel kLevels[] = {{"DEBUG", log::Level::kDebug},  {"INFO", log::Level::kInfo},
                                  {"WARN", log::Level::kWarning}, {"ERROR", log::Level::kError},
                                  {"FATAL", log::Level::kError},  {"TRACE", log::Level::kDebug}};

const NamedLevel* FindLevel(std::string_view name) {
  const auto* found = std::find_if(std::begin(kLevels), std::end(kLevels),
                                   [&](const auto& level) { return level.name == name; });
  return found == std::end(kLevels) ? nullptr : found;
}

// The names are in the order of authorizer::AuditLevel. Audit lines have no level above INFO.
constexpr std::string_view kAuditLevels[] = {"WARN", "INFO", "DEBUG", "TRACE"};

// The audit log exists only on a node that has an authorizer.
bool IsAuditLogger(std::string_view name) {
  return name == authorizer::kAuditLoggerName && authorizer::g_audit_level.load().has_value();
}

// Deleting the level restores the default, as in Apache Kafka, where the logger then follows the root logger.
void ChangeAuditLevel(const ConfigChange& change) {
  const std::string name = change.op == AlterOp::kDelete ? "INFO" : change.value.value_or("");
  const size_t index = static_cast<size_t>(std::ranges::find(kAuditLevels, name) - std::begin(kAuditLevels));
  authorizer::g_audit_level = index < std::size(kAuditLevels) ? static_cast<authorizer::AuditLevel>(index)
                                                              : authorizer::AuditLevel::kOff;
  log::LimitedWarning("server", "An administrator changed the level of the audit log to {}.", name);
}

ConfigError CheckOne(const ConfigChange& change) {
  if (change.op == AlterOp::kAppend || change.op == AlterOp::kSubtract) {
    return {kafka::ErrorCode::kInvalidRequest,
            fmt::format("{} operation is not allowed for the BROKER_LOGGER resource",
                        change.op == AlterOp::kAppend ? "APPEND" : "SUBTRACT")};
  }
  if (change.name != kRoot && !IsAuditLogger(change.name)) {
    return {kafka::ErrorCode::kInvalidConfig, fmt::format("Logger {} does not exist!", change.name)};
  }
  if (change.op == AlterOp::kDelete) {
    if (change.name != kRoot) return {};
    return {kafka::ErrorCode::kInvalidRequest,
            fmt::format("Removing the log level of the {} logger is not allowed", kRoot)};
  }
  if (FindLevel(change.value.value_or("")) == nullptr) {
    return {kafka::ErrorCode::kInvalidConfig,
            fmt::format("Cannot set the log level of {} to {} as it is not a supported log level. Valid log "
                        "levels are DEBUG, ERROR, FATAL, INFO, TRACE, WARN",
                        change.name, change.value.value_or(""))};
  }
  return {};
}

}  // namespace

ConfigMap LoggerLevels() {
  const log::Level level = log::CurrentLevel();
  const auto* named = std::find_if(std::begin(kLevels), std::end(kLevels),
                                   [&](const auto& one) { return one.level == level; });
  ConfigMap levels;
  levels.emplace(kRoot, named->name);
  if (const auto audit = authorizer::g_audit_level.load())
    levels.emplace(authorizer::kAuditLoggerName, kAuditLevels[static_cast<size_t>(*audit)]);
  return levels;
}

ConfigError CheckLoggerChanges(std::span<const ConfigChange> changes) {
  for (const ConfigChange& change : changes) {
    if (ConfigError error = CheckOne(change); !error.ok()) return error;
  }
  return {};
}

void ChangeLoggers(std::span<const ConfigChange> changes) {
  for (const ConfigChange& change : changes) {
    if (IsAuditLogger(change.name)) {
      ChangeAuditLevel(change);
      continue;
    }
    const NamedLevel* level = FindLevel(change.value.value_or(""));
    if (level == nullptr) continue;
    log::SetLevel(level->level);
    log::LimitedWarning("server", "An administrator changed the log level to {}.", level->name);
  }
}

}  // namespace dohle::server
