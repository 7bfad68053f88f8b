// Applies a CertificateReport to the plan of a Cluster. The functions are pure.
#pragma once

#include <vector>

#include "operator/reconcile/certificates/certificate_report.h"
#include "operator/reconcile/plan/planned_step.h"
#include "operator/resources/desired_object.h"

namespace dohle::reconcile {

// Blocks each Pod in `desired` that mounts an unusable Secret. Such a Pod is neither created nor restarted.
void BlockPodsWithoutCertificates(const CertificateReport& report,
                                  std::vector<resources::DesiredObject>* desired);

// Returns steps that only wait, so that a new Cluster is not Ready before clients can verify its brokers.
PlannedSteps AwaitCertificates(const CertificateReport& report);

}  // namespace dohle::reconcile
