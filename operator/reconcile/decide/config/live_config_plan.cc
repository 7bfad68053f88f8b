#include "operator/reconcile/decide/config/live_config_plan.h"

#include <fmt/core.h>
#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <span>
#include <utility>

#include "operator/api/config_value.h"
#include "operator/reconcile/observe/state/existing_settings.h"
#include "operator/resources/broker_config.h"
#include "operator/resources/live_config.h"
#include "operator/resources/names.h"

namespace dohle::reconcile {
namespace {

using k8s::Json;

constexpr const char* kMinInSyncReplicas = "min.insync.replicas";

// Brokers describe values in their own spelling.
bool HasValue(const ConfigValues& values, const std::string& key, const std::string& value) {
  const auto it = values.find(key);
  return it != values.end() && api::CanonicalSetting(kafka::ConfigResource::kBroker, key, it->second) ==
                                   api::CanonicalSetting(kafka::ConfigResource::kBroker, key, value);
}

// Returns the values of log.retention.hours and log.retention.minutes in the recorded `settings` of a Pod.
Json StaticRetentionOf(std::string_view settings) {
  const Json recorded = k8s::ReadJson(settings);
  const Json* config = k8s::Find(recorded, "config");
  if (config == nullptr || !config->is_object()) return nullptr;
  return Json::array({config->value("log.retention.hours", ""), config->value("log.retention.minutes", "")});
}

// Returns true if a Pod still runs with another log.retention.hours or log.retention.minutes than it should.
bool StaticRetentionIsOutdated(std::span<const PodState> pods, const std::vector<DesiredObject>& desired) {
  const auto wanted =
      std::ranges::find_if(desired, [](const auto& object) { return object.resource == k8s::kPods; });
  if (wanted == desired.end()) return false;
  const Json retention = StaticRetentionOf(
      wanted->body["metadata"]["annotations"].value(std::string(resources::kPodSettingsAnnotation), ""));
  return std::ranges::any_of(
      pods, [&](const PodState& pod) { return StaticRetentionOf(pod.settings) != retention; });
}

PlannedStep Set(const ClusterResource& cluster, std::vector<AlterConfigs::Change> changes) {
  std::string text;
  for (const AlterConfigs::Change& change : changes) {
    if (!text.empty()) text += ", ";
    text += change.value ? fmt::format("{}={}", change.key, *change.value)
                         : fmt::format("{} back to its default", change.key);
  }
  const std::string reason = fmt::format("the configuration changes without a restart: {}", text);
  return {{"AlterConfig", ObjectText(cluster), reason}, KafkaAction(AlterConfigs{std::move(changes)})};
}

}  // namespace

LiveConfigPlan PlanLiveConfig(const ConfigValues& desired, const ConfigValues& remembered,
                              const std::optional<ConfigValues>& observed, const ConfigValues& fallback) {
  LiveConfigPlan plan;
  plan.remembered = desired;
  const auto change = [&](const std::string& key, std::optional<std::string> value) {
    plan.changes.push_back({AlterConfigs::Kind::kBroker, "", key, std::move(value)});
  };
  for (const auto& [key, value] : desired) {
    if (observed && !HasValue(*observed, key, value)) change(key, value);
  }
  for (const auto& [key, value] : remembered) {
    if (desired.contains(key)) continue;
    if (!observed) {
      plan.remembered[key] = value;
      continue;
    }
    const auto fallback_value = fallback.find(key);
    const bool settled = fallback_value != fallback.end() && HasValue(*observed, key, fallback_value->second);
    // The key has been removed or reset already, or another tool has changed it.
    if (!HasValue(*observed, key, value) || settled) continue;
    plan.remembered[key] = value;
    change(key, fallback_value == fallback.end() ? std::nullopt : std::optional(fallback_value->second));
  }
  return plan;
}

ObjectKey SettingsRecordOf(const ClusterResource& cluster) {
  return {k8s::kConfigMaps, {cluster.meta.name.ns, resources::ConfigMapName(cluster.meta.name.name)}};
}

std::vector<PlannedStep> ApplyLiveConfig(const ClusterResource& cluster, const LiveObjects& live,
                                         const std::optional<ConfigValues>& observed,
                                         const ConfigValues& more, std::vector<DesiredObject>* desired) {
  const std::string annotation(resources::kLiveConfigAnnotation);
  const ConfigValues remembered = RememberedLiveConfig(cluster, live);
  ConfigValues desired_config = resources::LiveConfig(cluster.spec);
  desired_config.insert(more.begin(), more.end());
  // Without log.retention.ms, a broker that has not restarted yet would delete records by its old settings.
  const auto retention = remembered.find("log.retention.ms");
  if (retention != remembered.end() && !desired_config.contains(retention->first) &&
      StaticRetentionIsOutdated(LivePods(cluster, live), *desired))
    desired_config.insert(*retention);
  // With eligible leader replicas (KIP-966), the cluster-wide min.insync.replicas cannot be removed.
  ConfigValues fallback = resources::DefaultConfig(cluster.spec);
  std::erase_if(fallback, [](const auto& value) { return value.first != kMinInSyncReplicas; });
  LiveConfigPlan plan = PlanLiveConfig(desired_config, remembered, observed, fallback);
  for (DesiredObject& object : *desired) {
    if (KeyOf(object) == SettingsRecordOf(cluster) && !(plan.remembered.empty() && remembered.empty()))
      object.body["metadata"]["annotations"][annotation] = k8s::WriteJson(Json(plan.remembered));
  }
  const auto throttles = std::stable_partition(plan.changes.begin(), plan.changes.end(), [](const auto& one) {
    return one.key != kLeaderThrottle && one.key != kFollowerThrottle;
  });
  std::vector<PlannedStep> steps;
  if (throttles != plan.changes.begin()) steps.push_back(Set(cluster, {plan.changes.begin(), throttles}));
  if (throttles != plan.changes.end()) {
    steps.push_back(Set(cluster, {throttles, plan.changes.end()}));
    steps.back().description.action = "Throttle";
    // Changes of the throttle do not affect the Cluster's readiness.
    steps.back().priority = Priority::kBackground;
  }
  return steps;
}

}  // namespace dohle::reconcile
