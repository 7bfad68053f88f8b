#include "broker/server/config/consumer_group_config.h"

#include <fmt/format.h>

#include <algorithm>

#include "absl/strings/match.h"
#include "broker/server/config/config_issues.h"
#include "lib/base/java_text.h"

namespace dohle::server {
namespace {

ConsumerGroupsConfig::Bounded ReadBounded(const EffectiveValues& values, std::string_view setting) {
  return {values.Int32(fmt::format("group.consumer.{}", setting)),
          values.Int32(fmt::format("group.consumer.min.{}", setting)),
          values.Int32(fmt::format("group.consumer.max.{}", setting))};
}

std::vector<std::string> ReadAssignors(const EffectiveValues& values, std::vector<ConfigIssue>& errors) {
  const std::string key = "group.consumer.assignors";
  std::vector<std::string> assignors;
  for (const std::string& entry : values.List(key)) {
    const std::optional<std::string_view> name = ServerAssignorName(entry);
    if (!name) {
      errors.push_back({{key},
                        fmt::format("Invalid value {} for configuration {}: Dohle cannot load Java classes. "
                                    "Use uniform or range.",
                                    entry, key)});
    } else if (std::ranges::count(assignors, *name) == 0) {
      assignors.emplace_back(*name);
    }
  }
  return assignors;
}

// Returns nothing if the group has no usable value for `key`.
std::optional<int32_t> ClampedOverride(const ConfigMap& overrides, std::string_view key,
                                       const ConsumerGroupsConfig::Bounded& bounds) {
  const auto found = overrides.find(key);
  if (found == overrides.end()) return std::nullopt;
  const auto number = ParseJavaInt(JavaTrim(found->second));
  if (!number) return std::nullopt;
  return std::max(bounds.min, std::min(*number, bounds.max));
}

}  // namespace

std::optional<std::string_view> ServerAssignorName(std::string_view entry) {
  if (entry == "uniform" || entry == "org.apache.kafka.coordinator.group.assignor.UniformAssignor")
    return "uniform";
  if (entry == "range" || entry == "org.apache.kafka.coordinator.group.assignor.RangeAssignor")
    return "range";
  return std::nullopt;
}

ConsumerGroupsConfig ReadConsumerGroups(const EffectiveValues& values, std::vector<ConfigIssue>& errors) {
  ConsumerGroupsConfig config;
  config.enabled = std::ranges::count(values.List("group.coordinator.rebalance.protocols"), "consumer") > 0;
  config.session_timeout_ms = ReadBounded(values, "session.timeout.ms");
  config.heartbeat_interval_ms = ReadBounded(values, "heartbeat.interval.ms");
  config.assignment_interval_ms = ReadBounded(values, "assignment.interval.ms");
  config.assignment_interval_is_set = values.Set("group.consumer.assignment.interval.ms") != nullptr;
  config.assignors = ReadAssignors(values, errors);
  const std::string policy = values.String("group.consumer.migration.policy");
  const bool bidirectional = absl::EqualsIgnoreCase(policy, "bidirectional");
  config.may_upgrade = bidirectional || absl::EqualsIgnoreCase(policy, "upgrade");
  config.may_downgrade = bidirectional || absl::EqualsIgnoreCase(policy, "downgrade");
  if (config.heartbeat_interval_ms.value >= config.session_timeout_ms.value) {
    errors.push_back({{"group.consumer.heartbeat.interval.ms", "group.consumer.session.timeout.ms"},
                      "requirement failed: group.consumer.heartbeat.interval.ms must be less than "
                      "group.consumer.session.timeout.ms"});
  }
  return config;
}

ConsumerGroupTimes TimesOfGroup(const ConsumerGroupsConfig& broker, const ConfigMap& overrides) {
  ConsumerGroupTimes times;
  times.session_timeout_ms =
      ClampedOverride(overrides, "consumer.session.timeout.ms", broker.session_timeout_ms)
          .value_or(broker.session_timeout_ms.value);
  times.heartbeat_interval_ms =
      ClampedOverride(overrides, "consumer.heartbeat.interval.ms", broker.heartbeat_interval_ms)
          .value_or(broker.heartbeat_interval_ms.value);
  if (times.heartbeat_interval_ms >= times.session_timeout_ms) {
    // Every member would expire between two heartbeats.
    times.session_timeout_ms = broker.session_timeout_ms.value;
    times.heartbeat_interval_ms = broker.heartbeat_interval_ms.value;
  }
  const std::optional<int32_t> interval_ms =
      ClampedOverride(overrides, "consumer.assignment.interval.ms", broker.assignment_interval_ms);
  times.assignment_interval_ms = interval_ms.value_or(broker.assignment_interval_ms.value);
  times.assignment_interval_is_set = interval_ms.has_value() || broker.assignment_interval_is_set;
  return times;
}

}  // namespace dohle::server
