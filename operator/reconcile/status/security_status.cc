#include "operator/reconcile/status/security_status.h"

#include <fmt/format.h>

#include <utility>

#include "operator/api/security_fields.h"
#include "operator/reconcile/state/internal_tls.h"

namespace dohle::reconcile {
namespace {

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

void SetCertificateStatus(const ClusterObservation& observation, int64_t now_ms, api::ClusterStatus* status) {
  const CertificateReport& report = observation.certificates;
  status->certificates = report.entries;
  if (!report.used) return api::RemoveCondition(status->conditions, kCertificatesReadyCondition);
  api::SetCondition(status->conditions,
                    {std::string(kCertificatesReadyCondition), report.ready ? "True" : "False",
                     std::string(report.reason), report.message, observation.cluster->meta.generation},
                    now_ms);
}

}  // namespace

void SetSecurityStatus(const ClusterObservation& observation, int64_t now_ms, api::ClusterStatus* status) {
  const ClusterResource& cluster = *observation.cluster;
  const InternalTlsPlan& plan = observation.membership.internal_tls;
  SetCertificateStatus(observation, now_ms, status);
  status->internal_tls = plan.state.lowest ? plan.state.lowest : cluster.status.internal_tls;
  // An invalid spec is decoded only in part, so the condition keeps its previous value.
  if (!cluster.errors.empty()) return;
  if (!plan.state.lowest) status->internal_tls = plan.settings.stage;
  const InternalTlsState& state = plan.state;
  const api::InternalTlsStage stage = plan.settings.stage;
  if (!state.lowest || (state.lowest == stage && state.highest == stage))
    return api::RemoveCondition(status->conditions, kSecurityPendingCondition);
  std::string message = fmt::format(
      "Internal TLS is being {}. The nodes restart into the stage {}, and the last stage is {}.{}",
      state.wanted ? "enabled" : "disabled", api::Name(stage), state.wanted ? "Required" : "Disabled",
      WaitingSettingsText(cluster.spec, plan));
  api::SetCondition(status->conditions,
                    {std::string(kSecurityPendingCondition), "True", "SwitchInProgress", std::move(message),
                     cluster.meta.generation},
                    now_ms);
}

}  // namespace dohle::reconcile
