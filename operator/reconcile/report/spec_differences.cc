#include "operator/reconcile/report/spec_differences.h"

#include <fmt/format.h>

#include <nlohmann/json.hpp>
#include <string>
#include <utility>

#include "operator/api/config_keys.h"
#include "operator/api/encode.h"
#include "operator/api/security_fields.h"
#include "operator/reconcile/common/conditions.h"
#include "operator/reconcile/decide/maintenance/window_schedule.h"
#include "operator/reconcile/decide/volumes/volume_approval.h"
#include "operator/reconcile/observe/state/internal_tls.h"

namespace dohle::reconcile {
namespace {

// The message explains at most this many unknown keys of spec.config. Finding a similar valid key to suggest
// takes about a millisecond for each, and the length of a condition's message is limited.
constexpr int kMaxExplainedKeys = 5;

std::string UnknownKeysMessage(const ClusterResource& cluster) {
  const api::ClusterSpec& spec = cluster.spec;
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
  return fmt::format(
      "{}Brokers ignore unknown keys in spec.config and are not restarted for them. If a newer broker image "
      "knows a key, run `kubectl dohle restart {} all -n {}` to apply it.",
      message, cluster.meta.name.name, cluster.meta.name.ns);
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

std::vector<std::string> FieldsThatNeedKubernetes(const api::ClusterSpec& spec) {
  std::vector<std::string> fields;
  const auto add_template = [&](std::string_view path, const api::PodTemplate& pod_template) {
    const k8s::Json stated = api::EncodeTrialFields(pod_template);
    for (const auto& [name, value] : stated.items())
      fields.push_back(fmt::format("{}.{}{}", path, name == "userIds" ? "" : "spec.", name));
  };
  add_template("spec.podTemplate", spec.pod_template);
  if (const auto& own = spec.controllers.pod_template) add_template("spec.controllers.podTemplate", *own);
  for (size_t i = 0; i < spec.listeners.size(); ++i) {
    for (const std::string& field : spec.listeners[i].external.StatedFields())
      fields.push_back(fmt::format("spec.listeners[{}].{}", i, field));
  }
  return fields;
}

std::string WaitingSettingsText(const api::ClusterSpec& spec, const InternalTlsPlan& plan) {
  std::string text = spec.authorization ? " Until then, spec.authorization is not in effect." : "";
  const api::ClusterSpec in_force = SpecInForce(spec, plan.state, plan.settings.stage);
  for (size_t i = 0; i < spec.listeners.size(); ++i) {
    if (api::IsPlaintext(spec.listeners[i]) || !api::IsPlaintext(in_force.listeners[i])) continue;
    text +=
        fmt::format(" Listener {} still serves plaintext without authentication.", spec.listeners[i].name);
  }
  return text;
}

std::string JoinMessages(const std::vector<SpecDifference>& differences) {
  std::string text;
  for (const SpecDifference& difference : differences) text += (text.empty() ? "" : " ") + difference.message;
  return text;
}

std::string IgnoredFieldsMessage(const ClusterObservation& observation) {
  const std::vector<std::string> fields = FieldsThatNeedKubernetes(observation.cluster->spec);
  if (!observation.local_mode || fields.empty()) return "";
  return fmt::format(
      "Local mode runs the brokers as plain processes and serves every listener on localhost, so "
      "it ignores these fields: {}.",
      fmt::join(fields, ", "));
}

std::string TlsSwitchMessage(const api::ClusterSpec& spec, const InternalTlsPlan& tls) {
  const api::InternalTlsStage stage = tls.settings.stage;
  if (!tls.state.lowest || (tls.state.lowest == stage && tls.state.highest == stage)) return "";
  return fmt::format(
      "Internal TLS is being {}. The nodes restart into the stage {}, and the last stage is {}.{}",
      tls.state.wanted ? "enabled" : "disabled", api::Name(stage), tls.state.wanted ? "Required" : "Disabled",
      WaitingSettingsText(spec, tls));
}

}  // namespace

std::vector<SpecDifference> FindDifferences(const ClusterObservation& observation) {
  const ClusterResource& cluster = *observation.cluster;
  const Membership& membership = observation.membership;
  // An invalid spec is decoded only in part.
  const bool valid = cluster.errors.empty();
  // Pending security settings come first, because the length of the condition's message is limited.
  std::vector<SpecDifference> differences = {
      {kReasonRollingRestart, valid ? TlsSwitchMessage(cluster.spec, membership.internal_tls) : "", false},
      {kReasonWaitingForApproval, ReviewVolumes(cluster, membership.members, membership.nodes).kept},
      {kReasonWaitingForWindow, DeferredWorkMessage(cluster, observation.plan.deferred),
       !OpenWindowAnnotationError(cluster).empty()},
      {kReasonSettingKept, cluster.protections.kept},
      {kReasonSettingKept, KeptKeysMessage(cluster.kept_config)},
      {kReasonSettingOverridden, observation.plan.throttle_warning},
      {kReasonSettingIgnored, UnknownKeysMessage(cluster)},
      {kReasonSettingOverridden, observation.plan.rewrite_warning},
      {kReasonSettingIgnored, valid ? IgnoredFieldsMessage(observation) : ""}};
  std::erase_if(differences, [](const SpecDifference& difference) { return difference.message.empty(); });
  return differences;
}

void SetDifferences(const ClusterResource& cluster, const std::vector<SpecDifference>& differences,
                    int64_t now_ms, std::vector<api::Condition>* conditions) {
  if (differences.empty()) return api::RemoveCondition(*conditions, kDiffersFromSpecCondition);
  api::SetCondition(*conditions,
                    {kDiffersFromSpecCondition, "True", std::string(differences.front().reason),
                     JoinMessages(differences), cluster.meta.generation},
                    now_ms);
}

void EmitDifferences(const ClusterResource& cluster, const std::vector<SpecDifference>& differences,
                     std::string* reported, EventSink* events) {
  for (const SpecDifference& difference : differences) {
    // A switch of internal TLS gets no event here, because its rolling restarts already emit events.
    if (difference.reason == kReasonRollingRestart || reported->find(difference.message) != std::string::npos)
      continue;
    events->Record(k8s::kClusters, cluster.meta, "Reconcile",
                   {difference.is_warning, std::string(difference.reason), difference.message});
  }
  *reported = JoinMessages(differences);
}

}  // namespace dohle::reconcile
