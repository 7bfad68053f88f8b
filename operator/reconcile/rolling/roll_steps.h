// Pure functions that connect the rolling restart planner (rolling/roll_plan.h) to the plan of a Cluster.
// They decide which of the pending restarts run now.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "operator/reconcile/plan/object_steps.h"
#include "operator/reconcile/rolling/roll_plan.h"
#include "operator/reconcile/state/cluster_resource.h"
#include "operator/reconcile/state/pod_state.h"

namespace dohle::reconcile {

// Builds the input of PlanRoll(). `pods` must be sorted by broker ID. `changing` returns true if the operator
// has changed a Pod and has not observed the change yet.
std::vector<RollBroker> RollBrokers(const std::vector<PodState>& pods, const std::vector<PlannedStep>& steps,
                                    const std::function<bool(const std::string& pod)>& changing,
                                    const std::string& cluster_name);

RollLimits LimitsOf(const api::ClusterSpec& spec, int32_t brokers);

// Applies `roll` to the restart steps. The steps of the current wave are put into its order and get their
// restart permits, and all other restarts wait. Preferred leader elections are inserted at the front.
// Dedicated controllers are skipped, because controller_roll.h handles them. `now_ms` is the wall-clock time.
void ApplyRoll(const RollPlan& roll, const ClusterResource& cluster, int64_t now_ms,
               std::vector<PlannedStep>* steps);

// Removes the steps from `moves` that conflict with the rolling restart in `steps`, to which ApplyRoll() must
// have been applied. Replicas do not move during a rolling restart, unless brokers are being removed
// (`leaving`). Leaders are not elected twice.
void DropMovesDuringRoll(const std::vector<PlannedStep>& steps, bool leaving,
                         std::vector<PlannedStep>* moves);

// Returns the request for a restart permit, with which the active controller confirms that a broker or
// dedicated controller may stop (see dohle.restart.permit.until.ms). `now_ms` is the wall-clock
// time.
std::shared_ptr<const KafkaAction> RestartPermit(NodeId broker, const api::ClusterSpec& spec, int64_t now_ms);

}  // namespace dohle::reconcile
