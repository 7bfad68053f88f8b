// Pure functions that connect the healing planner (healing/heal_plan.h) to the plan of a Cluster.
#pragma once

#include <cstdint>
#include <vector>

#include "operator/reconcile/healing/heal_plan.h"
#include "operator/reconcile/healing/node_states.h"
#include "operator/reconcile/membership/membership.h"
#include "operator/reconcile/plan/object_steps.h"
#include "operator/reconcile/state/cluster_resource.h"
#include "operator/reconcile/state/pod_state.h"

namespace dohle::reconcile {

// Builds the input of the healing planner, without the fields that HealingTracker sets. `pods` must be the result
// of BrokerPods() for the same `live`. `topology` is null if the cluster could not be observed, and otherwise
// it must outlive the result. `now_ms` is the wall-clock time.
HealingInput BuildHealingInput(const ClusterResource& cluster, const Membership& membership,
                               const std::vector<PodState>& pods, const LiveObjects& live,
                               const NodeStates& nodes, const Topology* topology, int64_t now_ms);

// Inserts the steps of `plan` at the front of `steps`. It skips objects that another step already deletes.
// Deleting the Pod of a broker that still serves requires a restart permit (see cluster_roll.h). `now_ms` is
// the wall-clock time.
void AddHealing(const HealPlan& plan, const ClusterResource& cluster, int64_t now_ms,
                std::vector<PlannedStep>* steps);

}  // namespace dohle::reconcile
