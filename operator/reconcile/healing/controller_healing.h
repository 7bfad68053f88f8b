// Adds the dedicated controllers to the input of the healing planner (healing/heal_plan.h). Their lost disks
// and Nodes are handled like those of brokers, except that only the quorum limits the repair. A hung
// controller is left to its liveness probe.
#pragma once

#include <cstdint>
#include <vector>

#include "operator/reconcile/healing/healing_input.h"
#include "operator/reconcile/healing/node_states.h"
#include "operator/reconcile/membership/membership.h"
#include "operator/reconcile/state/cluster_resource.h"
#include "operator/reconcile/state/pod_state.h"

namespace dohle::reconcile {

// Appends the controllers to `input->brokers`. `pods` must be the result of ControllerPods() for the same
// `live`. `now_ms` is the wall-clock time.
void AddControllers(const ClusterResource& cluster, const Membership& membership,
                    const std::vector<PodState>& pods, const LiveObjects& live, const NodeStates& nodes,
                    int64_t now_ms, HealingInput* input);

}  // namespace dohle::reconcile
