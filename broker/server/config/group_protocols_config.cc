#include "broker/server/config/group_protocols_config.h"

#include <fmt/format.h>

#include <algorithm>
#include <limits>

#include "absl/strings/match.h"
#include "broker/server/config/config_issues.h"
#include "lib/base/java_text.h"

namespace dohle::server {
namespace {

BoundedSetting ReadBounded(const EffectiveValues& values, std::string_view protocol,
                           std::string_view setting) {
  return {values.Int32(fmt::format("group.{}.{}", protocol, setting)),
          values.Int32(fmt::format("group.{}.min.{}", protocol, setting)),
          values.Int32(fmt::format("group.{}.max.{}", protocol, setting))};
}

ProtocolConfig ReadProtocol(const EffectiveValues& values, std::string_view name,
                            std::vector<ConfigIssue>& errors) {
  ProtocolConfig config{.name = name};
  config.enabled =
      name == "share" || std::ranges::count(values.List("group.coordinator.rebalance.protocols"), name) > 0;
  config.session_timeout_ms = ReadBounded(values, name, "session.timeout.ms");
  config.heartbeat_interval_ms = ReadBounded(values, name, "heartbeat.interval.ms");
  config.assignment_interval_ms = ReadBounded(values, name, "assignment.interval.ms");
  config.assignment_interval_is_set =
      values.Set(fmt::format("group.{}.assignment.interval.ms", name)) != nullptr;
  if (config.heartbeat_interval_ms.value >= config.session_timeout_ms.value) {
    const std::string interval = fmt::format("group.{}.heartbeat.interval.ms", name);
    const std::string timeout = fmt::format("group.{}.session.timeout.ms", name);
    errors.push_back(
        {{interval, timeout}, fmt::format("requirement failed: {} must be less than {}", interval, timeout)});
  }
  return config;
}

ConfigIssue UnknownAssignor(const std::string& key, std::string_view entry, std::string_view known) {
  return {{key},
          fmt::format("Invalid value {} for configuration {}: Dohle cannot load Java classes. Use {}.", entry,
                      key, known)};
}

// Checks that `key` names only the one assignor that a protocol has.
void CheckOnlyAssignor(const EffectiveValues& values, const std::string& key, std::string_view name,
                       std::string_view java_class, std::vector<ConfigIssue>& errors) {
  for (const std::string& entry : values.List(key)) {
    if (entry != name && entry != fmt::format("org.apache.kafka.coordinator.group.{}", java_class))
      errors.push_back(UnknownAssignor(key, entry, name));
  }
}

// Apache Kafka drops the duplicates of other lists, but refuses those of this one.
std::vector<std::string> ReadRackAwareTags(const EffectiveValues& values, std::vector<ConfigIssue>& errors) {
  const std::string key = "group.streams.rack.aware.assignment.tags";
  std::vector<std::string> tags = values.List(key);
  if (const std::string* text = values.Set(key); text != nullptr && SplitList(*text).size() != tags.size())
    errors.push_back(
        {{key}, fmt::format("requirement failed: {} must not contain duplicate tag keys.", key)});
  return tags;
}

std::vector<std::string> ReadAssignors(const EffectiveValues& values, std::vector<ConfigIssue>& errors) {
  const std::string key = "group.consumer.assignors";
  std::vector<std::string> assignors;
  for (const std::string& entry : values.List(key)) {
    const std::optional<std::string_view> name = ServerAssignorName(entry);
    if (!name) {
      errors.push_back(UnknownAssignor(key, entry, "uniform or range"));
    } else if (std::ranges::count(assignors, *name) == 0) {
      assignors.emplace_back(*name);
    }
  }
  return assignors;
}

// Returns nothing if the group has no usable value for `key`.
std::optional<int32_t> ClampedOverride(const ConfigMap& overrides, std::string_view key,
                                       const BoundedSetting& bounds) {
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

GroupProtocolsConfig ReadGroupProtocols(const EffectiveValues& values, std::vector<ConfigIssue>& errors) {
  GroupProtocolsConfig config;
  config.assignors = ReadAssignors(values, errors);
  CheckOnlyAssignor(values, "group.share.assignors", "simple", "assignor.SimpleAssignor", errors);
  CheckOnlyAssignor(values, "group.streams.assignors", "sticky", "streams.assignor.StickyTaskAssignor",
                    errors);
  config.consumer = ReadProtocol(values, "consumer", errors);
  config.share = ReadProtocol(values, "share", errors);
  config.streams = ReadProtocol(values, "streams", errors);
  const std::string policy = values.String("group.consumer.migration.policy");
  const bool bidirectional = absl::EqualsIgnoreCase(policy, "bidirectional");
  config.may_upgrade = bidirectional || absl::EqualsIgnoreCase(policy, "upgrade");
  config.may_downgrade = bidirectional || absl::EqualsIgnoreCase(policy, "downgrade");
  config.share_record_lock_duration_ms = ReadBounded(values, "share", "record.lock.duration.ms");
  config.share_delivery_count_limit = ReadBounded(values, "share", "delivery.count.limit");
  config.share_partition_max_record_locks = ReadBounded(values, "share", "partition.max.record.locks");
  config.streams_num_standby_replicas = {values.Int32("group.streams.num.standby.replicas"), 0,
                                         values.Int32("group.streams.max.standby.replicas")};
  config.streams_initial_rebalance_delay_ms = {values.Int32("group.streams.initial.rebalance.delay.ms"), 0,
                                               std::numeric_limits<int32_t>::max()};
  config.streams_task_offset_interval_ms = {values.Int32("group.streams.task.offset.interval.ms"),
                                            values.Int32("group.streams.min.task.offset.interval.ms"),
                                            std::numeric_limits<int32_t>::max()};
  config.streams_acceptable_recovery_lag = values.Int("group.streams.acceptable.recovery.lag");
  config.streams_rack_aware_tags = ReadRackAwareTags(values, errors);
  return config;
}

int32_t ValueOfGroup(const BoundedSetting& broker, const ConfigMap& overrides, std::string_view key) {
  return ClampedOverride(overrides, key, broker).value_or(broker.value);
}

GroupTimes TimesOfGroup(const ProtocolConfig& broker, const ConfigMap& overrides) {
  const auto key = [&](std::string_view setting) { return fmt::format("{}.{}", broker.name, setting); };
  GroupTimes times;
  times.session_timeout_ms = ValueOfGroup(broker.session_timeout_ms, overrides, key("session.timeout.ms"));
  times.heartbeat_interval_ms =
      ValueOfGroup(broker.heartbeat_interval_ms, overrides, key("heartbeat.interval.ms"));
  if (times.heartbeat_interval_ms >= times.session_timeout_ms) {
    // Every member would expire between two heartbeats.
    times.session_timeout_ms = broker.session_timeout_ms.value;
    times.heartbeat_interval_ms = broker.heartbeat_interval_ms.value;
  }
  const std::optional<int32_t> interval_ms =
      ClampedOverride(overrides, key("assignment.interval.ms"), broker.assignment_interval_ms);
  times.assignment_interval_ms = interval_ms.value_or(broker.assignment_interval_ms.value);
  times.assignment_interval_is_set = interval_ms.has_value() || broker.assignment_interval_is_set;
  return times;
}

}  // namespace dohle::server
