// Pure functions that connect the healing planner (heal_plan.h) to the plan of a Cluster.
//
// The lost disks and Nodes of dedicated controllers are handled like those of brokers, except that only the
// quorum limits the repair. A hung controller is left to its liveness probe.
#pragma once

#include <cstdint>
#include <vector>

#include "operator/reconcile/healing/heal_plan.h"
#include "operator/reconcile/healing/healing_input.h"
#include "operator/reconcile/healing/node_states.h"
#include "operator/reconcile/kafka/topology.h"
#include "operator/reconcile/membership/membership.h"
#include "operator/reconcile/plan/planned_step.h"
#include "operator/reconcile/state/cluster_resource.h"
#include "operator/reconcile/state/live_objects.h"
#include "operator/reconcile/state/pod_state.h"

namespace dohle::reconcile {

// Builds the input of the healing planner, without the fields that HealingTracker::Observe() and
// ReadWipeHistory() set. The caller must call both before PlanHealing(). `pods` must be the result of
// NodePods() for the same `live`. `topology` is null if the cluster could not be observed, and otherwise it
// must outlive the result. `now_ms` is the wall-clock time.
HealingInput BuildHealingInput(const ClusterResource& cluster, const Membership& membership,
                               const std::vector<PodState>& pods, const LiveObjects& live,
                               const NodeStates& nodes, const Topology* topology, int64_t now_ms);

// Returns the steps that carry out `plan`. The caller must pass `plan` to RecordWipes() first, so that no
// claim is deleted before that is recorded. Deleting the Pod of a broker that still serves requires a restart
// permit. `now_ms` is the wall-clock time.
PlannedSteps HealingSteps(const HealPlan& plan, const ClusterResource& cluster, int64_t now_ms);

}  // namespace dohle::reconcile
