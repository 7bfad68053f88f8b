// Describes the switch of internal TLS and the certificates in the status of a Cluster. The functions are pure.
#pragma once

#include <cstdint>

#include "operator/api/cluster.h"
#include "operator/reconcile/status/cluster_observation.h"

namespace dohle::reconcile {

// Sets status.internalTls and status.certificates, and adds, updates or removes their conditions. `now_ms` is the wall-clock
// time.
void SetSecurityStatus(const ClusterObservation& observation, int64_t now_ms, api::ClusterStatus* status);

}  // namespace dohle::reconcile
