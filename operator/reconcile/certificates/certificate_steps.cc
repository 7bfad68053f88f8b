#include "operator/reconcile/certificates/certificate_steps.h"

#include <nlohmann/json.hpp>

namespace dohle::reconcile {

void BlockPodsWithoutCertificates(const CertificateReport& report,
                                  std::vector<resources::DesiredObject>* desired) {
  for (resources::DesiredObject& object : *desired) {
    const k8s::Json* volumes =
        object.resource == k8s::kPods ? k8s::Find(object.body, "spec.volumes") : nullptr;
    if (volumes == nullptr || !volumes->is_array()) continue;
    for (const k8s::Json& volume : *volumes) {
      const auto unusable = report.unusable_secrets.find(k8s::FindString(volume, "secret.secretName"));
      if (unusable != report.unusable_secrets.end()) object.blocked_by = unusable->second;
    }
  }
}

PlannedSteps AwaitCertificates(const CertificateReport& report) {
  PlannedSteps steps;
  for (const std::string& pod : report.loading_pods) {
    steps.push_back({.description = {"LoadCertificates", "Pod/" + pod,
                                     "clients need a certificate that names the broker's address",
                                     "the node has not confirmed the current certificates yet"},
                     .waiting = true});
  }
  return steps;
}

}  // namespace dohle::reconcile
