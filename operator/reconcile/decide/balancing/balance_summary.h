// Describes a balance plan for the status of a Cluster and for the log. Pure.
#pragma once

#include <string>

#include "operator/reconcile/decide/balancing/balance_plan.h"

namespace dohle::reconcile {

// Returns what the plan does, why, and with what result. The text starts in lower case and has no final
// period, because callers embed it. An example: "the plan reassigns 2 partitions and copies 2.0 GiB to even
// out client traffic; each broker will have 2 replicas (now 0 to 4) and 2 leaders (now 0 to 4)". The plan
// must have been made for `topology`, and must have moves.
std::string BalanceSummary(const Topology& topology, const BalancePlan& plan);

}  // namespace dohle::reconcile
