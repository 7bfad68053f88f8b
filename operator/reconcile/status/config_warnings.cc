#include "operator/reconcile/status/config_warnings.h"

#include <fmt/format.h>

#include <string>
#include <utility>

#include "operator/api/config_keys.h"
#include "operator/reconcile/status/platform_conditions.h"

namespace dohle::reconcile {
namespace {

// Finding a suggestion takes about a millisecond, and the length of a condition's message is limited.
constexpr int kMaxExplainedKeys = 5;

std::string UnknownKeysMessage(const api::ClusterSpec& spec) {
  std::vector<std::string> listeners;
  for (const api::Listener& listener : spec.listeners) listeners.push_back(listener.name);
  std::string message;
  int unknown = 0;
  for (const auto& [key, value] : spec.config) {
    if (api::IsKnownBrokerKey(key, listeners)) continue;
    if (++unknown <= kMaxExplainedKeys) message += api::ExplainUnknownBrokerKey(key, listeners) + " ";
  }
  if (unknown == 0) return "";
  if (unknown > kMaxExplainedKeys) message += fmt::format("In total, {} keys are unknown. ", unknown);
  return message +
         "Brokers ignore unknown keys in spec.config and are not restarted for them. If a newer broker image "
         "knows a key, run `kubectl dohle roll` to apply it.";
}

std::string KeptKeysMessage(const api::StringPairs& kept) {
  if (kept.empty()) return "";
  std::vector<std::string> entries;
  for (const auto& [key, value] : kept) entries.push_back(fmt::format("{}={}", key, value));
  return fmt::format(
      "These settings were removed from spec.config but stay in effect, because their defaults would reduce "
      "retention or replication: {}. Add each key to spec.config again with the value that you want.",
      fmt::join(entries, ", "));
}

}  // namespace

void SetConfigWarnings(const ClusterResource& cluster, const std::string& kept_volumes, int64_t now_ms,
                       std::vector<api::Condition>* conditions) {
  SetWarning(cluster, kUnknownConfigCondition, kReasonUnknownConfigKey, UnknownKeysMessage(cluster.spec),
             now_ms, conditions);
  std::vector<std::string> kept = {cluster.protections.kept, KeptKeysMessage(cluster.kept_config),
                                   kept_volumes};
  std::erase(kept, "");
  SetWarning(cluster, kConfigKeptCondition,
             kept_volumes.empty() ? kReasonRemovedKeyKept : kReasonWaitingForApproval,
             fmt::format("{}", fmt::join(kept, " ")), now_ms, conditions);
}

void SetWarning(const ClusterResource& cluster, const char* type, const char* reason,
                const std::string& warning, int64_t now_ms, std::vector<api::Condition>* conditions) {
  if (warning.empty()) return api::RemoveCondition(*conditions, type);
  api::SetCondition(*conditions, {type, "True", reason, warning, cluster.meta.generation}, now_ms);
}

void EmitConfigWarnings(const ClusterResource& cluster, const std::vector<api::Condition>& before,
                        const std::vector<api::Condition>& after, EventSink* events) {
  for (const std::string_view type :
       {kUnknownConfigCondition, kConfigKeptCondition, kThrottleOverriddenCondition, kRewrittenCondition,
        kIgnoredFieldsCondition}) {
    const api::Condition* now = api::FindCondition(after, type);
    const api::Condition* earlier = api::FindCondition(before, type);
    if (now == nullptr || (earlier != nullptr && earlier->message == now->message)) continue;
    events->Warning(k8s::kClusters, cluster.meta, now->reason, "CheckConfig", now->message);
  }
}

}  // namespace dohle::reconcile
