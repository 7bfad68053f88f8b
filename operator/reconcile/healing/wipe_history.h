// Remembers why the operator last replaced each claim, so that it never wipes a volume twice in a row for
// the same cause.
//
// The history is the ConfigMap CLUSTER-healing, which survives restarts of the operator. Each key is the name
// of a claim, and its value is "CAUSE UID", where UID identifies the claim that was deleted. The functions
// are pure and may be called on any thread.
#pragma once

#include "operator/reconcile/healing/heal_plan.h"
#include "operator/reconcile/healing/healing_input.h"
#include "operator/reconcile/plan/planned_step.h"
#include "operator/reconcile/state/cluster_resource.h"
#include "operator/reconcile/state/live_objects.h"

namespace dohle::reconcile {

// Sets `wipe_history` of `input`, and `replaced_for` of all its claims.
void ReadWipeHistory(const ClusterResource& cluster, const LiveObjects& live, HealingInput* input);

// Ensures that a wipe is recorded before it happens. If `plan` is about to delete a claim that the history in
// `live` does not list yet, returns a step that updates the history, and makes the replacement wait.
PlannedSteps RecordWipes(const ClusterResource& cluster, const LiveObjects& live, HealPlan* plan);

}  // namespace dohle::reconcile
