// Plans the restarts of single nodes that users request with `kubectl dohle restart`. Unlike a rolling restart,
// such a restart waits neither for a maintenance window nor for the node's own replicas to be in sync, because
// it is often meant to repair them. The function is pure.
#pragma once

#include "operator/reconcile/plan/planned_step.h"
#include "operator/reconcile/rolling/roll_steps.h"

namespace dohle::reconcile {

// Returns a step for each request. At most one is runnable, and none if one of `others` deletes a Pod now.
// RestartInput::hold and RestartInput::kept are ignored.
PlannedSteps PlanRequestedRestarts(const RestartInput& input, const PlannedSteps& others);

}  // namespace dohle::reconcile
