// Decides which of the pending restarts of a Cluster run now, with the planner in roll_plan.h. The dedicated
// controllers restart before the brokers, so that a change that prevents a node from starting is detected
// before it affects clients. A changed Pod template is tried on one node first (see template_trial.h). All
// functions are pure.
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "operator/reconcile/common/kafka/topology.h"
#include "operator/reconcile/decide/membership/membership.h"
#include "operator/reconcile/decide/plan/planned_step.h"
#include "operator/reconcile/decide/rolling/roll_plan.h"
#include "operator/reconcile/observe/state/cluster_resource.h"
#include "operator/reconcile/observe/state/pod_state.h"

namespace dohle::reconcile {

// The references must outlive the call of PlanRestarts().
struct RestartInput {
  const ClusterResource& cluster;
  const Membership& membership;
  std::span<const PodState> pods;      // The result of NodePods().
  const Topology* topology = nullptr;  // Null if the cluster could not be observed.
  // Returns true if the operator has changed the node's Pod and has not observed the change yet.
  std::function<bool(NodeId)> changing;
  std::string hold, pause;  // See PlanRoll().
  int64_t now_ms = 0;       // The wall-clock time.
  std::set<int32_t> kept;   // The nodes with RollNode::keep.
};

struct RestartSteps {
  PlannedSteps elections;  // The preferred leader elections that precede the next wave, if any.
  PlannedSteps restarts;
  std::string halted;      // A problem that must be resolved before the rolling restart can continue, or "".
  PlannedSteps requested;  // The result of PlanRequestedRestarts().
};

// Returns a step for each of the `pending` restarts, except for those of controllers that are being removed.
RestartSteps PlanRestarts(const RestartInput& input, const std::vector<PendingRestart>& pending);

// Builds the input of PlanRoll() for `pods`. `changing` is RestartInput::changing.
std::vector<RollNode> RollNodes(std::span<const PodState> pods, const std::vector<PendingRestart>& pending,
                                const std::function<bool(NodeId)>& changing);

// Returns the steps that carry out `roll`. The restarts of its wave are in the order of the wave. All other `pending`
// restarts keep their positions and wait.
RestartSteps StepsOfRoll(const RollPlan& roll, const std::vector<PendingRestart>& pending,
                         const ClusterResource& cluster);

}  // namespace dohle::reconcile
