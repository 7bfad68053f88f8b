#include "operator/reconcile/status/platform_conditions.h"

#include <fmt/format.h>

#include <nlohmann/json.hpp>
#include <string>
#include <utility>

#include "operator/api/encode.h"
#include "operator/api/security_fields.h"
#include "operator/reconcile/networking/gateway_routes.h"
#include "operator/reconcile/state/internal_tls.h"
#include "operator/reconcile/state/omitted_fields.h"

namespace dohle::reconcile {
namespace {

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

void SetObjectStorageStatus(const ClusterObservation& observation, int64_t now_ms,
                            api::ClusterStatus* status) {
  const ObjectStorageReport& report = observation.object_storage;
  status->object_storage = report.status;
  if (!report.reason.empty()) {
    const std::string value(!report.ready ? api::kUnknown : *report.ready ? "True" : "False");
    api::SetCondition(status->conditions,
                      {std::string(kObjectStorageCondition), value, report.reason, report.message,
                       observation.cluster->meta.generation},
                      now_ms);
  } else if (observation.cluster->errors.empty() || !IsRemovingObjectStorage(*status)) {
    api::RemoveCondition(status->conditions, kObjectStorageCondition);
  }
}

}  // namespace

void SetPlatformStatus(const ClusterObservation& observation, int64_t now_ms, api::ClusterStatus* status) {
  const ClusterResource& cluster = *observation.cluster;
  const auto set = [&](std::string_view type, bool is_true, std::string_view reason, std::string message) {
    api::SetCondition(status->conditions,
                      {std::string(type), is_true ? "True" : "False", std::string(reason), std::move(message),
                       cluster.meta.generation},
                      now_ms);
  };
  SetObjectStorageStatus(observation, now_ms, status);
  const RestoreReport& restore = observation.restore;
  status->restore = restore.status;
  if (restore.reason.empty()) {
    api::RemoveCondition(status->conditions, kRestoredCondition);
  } else {
    set(kRestoredCondition, restore.complete(), restore.reason, restore.message);
  }
  const CertificateReport& report = observation.certificates;
  status->certificates = report.entries;
  if (report.used) {
    set(kCertificatesReadyCondition, report.ready, report.reason, report.message);
  } else {
    api::RemoveCondition(status->conditions, kCertificatesReadyCondition);
  }
  const InternalTlsPlan& tls = observation.membership.internal_tls;
  status->internal_tls = tls.state.lowest ? tls.state.lowest : cluster.status.internal_tls;
  // An invalid spec is decoded only in part, so the other conditions keep their previous values.
  if (!cluster.errors.empty()) return;

  const api::InternalTlsStage stage = tls.settings.stage;
  if (!tls.state.lowest) status->internal_tls = stage;
  if (tls.state.lowest && (tls.state.lowest != stage || tls.state.highest != stage)) {
    set(kSecurityPendingCondition, true, kReasonSwitchInProgress,
        fmt::format(
            "Internal TLS is being {}. The nodes restart into the stage {}, and the last stage is {}.{}",
            tls.state.wanted ? "enabled" : "disabled", api::Name(stage),
            tls.state.wanted ? "Required" : "Disabled", WaitingSettingsText(cluster.spec, tls)));
  } else {
    api::RemoveCondition(status->conditions, kSecurityPendingCondition);
  }

  if (const auto& routes = observation.routes_condition) {
    set(kRoutesReadyCondition, routes->ready, routes->reason, routes->message);
  } else {
    api::RemoveCondition(status->conditions, kRoutesReadyCondition);
  }
  const std::vector<std::string> fields = FieldsThatNeedKubernetes(cluster.spec);
  if (!observation.local_mode || fields.empty())
    return api::RemoveCondition(status->conditions, kIgnoredFieldsCondition);
  set(kIgnoredFieldsCondition, true, kReasonIgnoredInLocalMode,
      fmt::format("Local mode runs the brokers as plain processes and serves every listener on localhost, so "
                  "it ignores these fields: {}.",
                  fmt::join(fields, ", ")));
}

}  // namespace dohle::reconcile
