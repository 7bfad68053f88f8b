#include "operator/reconcile/status/platform_conditions.h"

#include <fmt/format.h>

#include <nlohmann/json.hpp>
#include <string>
#include <utility>

#include "operator/api/encode.h"
#include "operator/reconcile/networking/gateway_routes.h"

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

}  // namespace

void SetPlatformConditions(const ClusterObservation& observation, int64_t now_ms,
                           std::vector<api::Condition>* conditions) {
  const ClusterResource& cluster = *observation.cluster;
  // An invalid spec is decoded only in part, so the conditions keep their previous values.
  if (!cluster.errors.empty()) return;
  const auto set = [&](std::string_view type, bool is_true, std::string_view reason, std::string message) {
    api::SetCondition(*conditions,
                      {std::string(type), is_true ? "True" : "False", std::string(reason), std::move(message),
                       cluster.meta.generation},
                      now_ms);
  };
  if (const auto& routes = observation.routes_condition) {
    set(kRoutesReadyCondition, routes->ready, routes->reason, routes->message);
  } else {
    api::RemoveCondition(*conditions, kRoutesReadyCondition);
  }
  const std::vector<std::string> fields = FieldsThatNeedKubernetes(cluster.spec);
  if (!observation.local_mode || fields.empty())
    return api::RemoveCondition(*conditions, kIgnoredFieldsCondition);
  set(kIgnoredFieldsCondition, true, "IgnoredInLocalMode",
      fmt::format("Local mode runs the brokers as plain processes and serves every listener on localhost, so "
                  "it ignores these fields: {}.",
                  fmt::join(fields, ", ")));
}

}  // namespace dohle::reconcile
