// After records have been lost, a Cluster is Degraded until a person acknowledges the loss (see
// lib/kafka/loss.h). Work that the operator does only for a Ready Cluster must not wait for that
// acknowledgement.
#pragma once

#include <string_view>

#include "operator/api/cluster.h"
#include "operator/api/condition.h"
#include "operator/reconcile/common/conditions.h"

namespace dohle::reconcile {

// Returns true if the phase is Ready, or would be Ready if all losses were acknowledged.
inline bool IsReadyApartFromLosses(const api::ClusterStatus& status) {
  if (status.phase != api::ClusterPhase::kDegraded) return status.phase == api::ClusterPhase::kReady;
  const api::Condition* degraded = api::FindCondition(status.conditions, kDegradedCondition);
  return degraded != nullptr && degraded->reason == kReasonRecordsLost;
}

}  // namespace dohle::reconcile
