// Decides which restarts wait for a maintenance window. The function is pure.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "operator/reconcile/plan/planned_step.h"
#include "operator/reconcile/state/pod_state.h"

namespace dohle::reconcile {

// Removes the restarts that must wait from `pending`, and returns a step for each of them. These steps have
// no action, and they neither make the Cluster Progressing nor count as due. `blocker` is the result of
// WindowBlocker(), so nothing waits if it is empty.
//
// Two kinds of nodes never wait. One is a node whose Pod is not ready, because the new settings may repair
// it. The other is a node in `urgent`, which needs a restart to avoid a failure.
PlannedSteps DeferRestarts(const std::string& blocker, std::span<const PodState> pods,
                           std::span<const PendingRestart> urgent, std::vector<PendingRestart>* pending);

}  // namespace dohle::reconcile
