// Derives the conditions Reconciling and Stalled, which Flux and other users of the kstatus library read. See
// https://github.com/kubernetes-sigs/cli-utils/tree/master/pkg/kstatus. Without them, kstatus would look only
// at Ready, which stays true while a change is in progress and while the spec is invalid.
#pragma once

#include <cstdint>

#include "operator/api/cluster.h"

namespace dohle::reconcile {

// Adds each of the two conditions if it is true, and removes it otherwise. `status` must be a result of
// StatusOf(). `now_ms` is the wall-clock time. The function is pure.
void SetKstatusConditions(int64_t now_ms, api::ClusterStatus* status);

}  // namespace dohle::reconcile
