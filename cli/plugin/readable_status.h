// Prepares the conditions and the plan of a Cluster for people. `dohle status` uses both functions, and the page
// uses the plan. The functions are pure and accept any JSON.
#pragma once

#include "operator/k8s/json.h"

namespace dohle::plugin {

// Returns status.conditions without those that only repeat another one for GitOps tools. A message loses the
// sentences that an earlier condition has, and refers to that condition instead.
k8s::Json ReadableConditions(const k8s::Json& cluster);

// Returns status.plan without its bookkeeping. Unless they are blocked, the steps that merely create or update
// Kubernetes objects become one step, and the changes of the replication throttle are omitted.
// A step whose obstacle a condition or an earlier step explains refers to that explanation.
k8s::Json ReadablePlan(const k8s::Json& cluster);

}  // namespace dohle::plugin
