// Distinguishes the operator's own trouble with the API server from a problem of the resource that it
// reconciles.
#pragma once

#include <string_view>

#include "lib/base/status.h"

namespace dohle::reconcile {

// Returns true if a request to Kubernetes has failed only because the API server is slow, overloaded or
// unreachable, or because this operator has lost its Lease. Such a failure says nothing about the health of a
// Cluster. A failed admission webhook does not count, because it blocks a change until a person repairs the
// webhook. Pure.
inline bool IsApiDelay(const Status& failure) {
  return absl::IsCancelled(failure) || absl::IsDeadlineExceeded(failure) ||
         absl::IsResourceExhausted(failure) ||
         (absl::IsUnavailable(failure) && Message(failure).find("webhook") == std::string_view::npos);
}

}  // namespace dohle::reconcile
