// Describes the switch of internal TLS and the certificates in the status of a Cluster. The functions are pure.
#pragma once

#include <cstdint>
#include <string>

#include "operator/api/cluster.h"
#include "operator/reconcile/status/cluster_observation.h"

namespace dohle::reconcile {

// Returns sentences that explain the state of the switch and name the settings that wait for it. Returns "" if
// no switch is pending or in progress.
std::string PendingSecurityMessage(const ClusterObservation& observation);

// Sets status.internalTls and status.certificates, and adds, updates or removes their conditions. `now_ms` is the wall-clock
// time.
void SetSecurityStatus(const ClusterObservation& observation, int64_t now_ms, api::ClusterStatus* status);

}  // namespace dohle::reconcile
