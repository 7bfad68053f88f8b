// Plans the rolling restart of dedicated controllers. They restart one at a time, with the active controller
// last. They restart before the brokers, so that a change that prevents a node from starting is detected
// before it affects clients. The planner is pure.
//
// The planner first checks in the topology that the other voters are a caught-up majority, so that the plan
// can explain a wait. The restart then needs a permit from the active controller, as for a broker (see
// cluster_roll.h).
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "operator/reconcile/membership/membership.h"
#include "operator/reconcile/plan/object_steps.h"
#include "operator/reconcile/state/cluster_resource.h"
#include "operator/reconcile/state/pod_state.h"

namespace dohle::reconcile {

struct ControllerRollInput {
  const api::ClusterSpec& spec;
  const Membership& membership;
  const std::vector<PodState>& pods;   // The result of ControllerPods().
  const Topology* topology = nullptr;  // Null if the cluster could not be observed.
  // Returns true if the operator has changed the node's Pod and has not observed the change yet.
  std::function<bool(NodeId)> changing;
  // Reasons not to restart a ready controller, or "". `hold` is a problem and is reported as a halt. `pause`
  // is another operation that has precedence.
  std::string hold, pause;
  // The time for which a controller may be unready before the restart halts, and the wall-clock time.
  int64_t ready_timeout_ms = 0, now_ms = 0;
};

struct ControllerRoll {
  // True if some controller needs a restart.
  bool in_progress = false;
  std::string pause;   // The reason why ready brokers must not restart in the meantime, or "" if they may.
  std::string halted;  // A problem that must be resolved before the restart can continue, or "".
};

// Blocks the controller restarts in `steps` that have to wait, and adds the restart permit to the next one.
// Restarts of controllers that are being removed are dropped.
ControllerRoll PlanControllerRoll(const ControllerRollInput& input, std::vector<PlannedStep>* steps);

}  // namespace dohle::reconcile
