// Distinguishes the operator's own trouble with the API server from a problem of the resource that it
// reconciles.
#pragma once

#include "lib/base/error_cause.h"
#include "lib/base/status.h"

namespace dohle::reconcile {

// Returns true if a request to Kubernetes has failed only because the API server is slow, overloaded or
// unreachable, or because this operator has lost its Lease. Such a failure says nothing about the health of a
// Cluster. A failed admission webhook does not count, because it blocks a change until a person repairs the
// webhook. Pure.
inline bool IsApiDelay(const Status& failure) {
  if (absl::IsUnavailable(failure)) return CauseOf(failure) != ErrorCause::kRequestBlocked;
  return absl::IsCancelled(failure) || absl::IsDeadlineExceeded(failure) ||
         absl::IsResourceExhausted(failure);
}

}  // namespace dohle::reconcile
