// Pure functions that compute the status of a Cluster from its observed state and its plan.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "operator/reconcile/common/conditions.h"
#include "operator/reconcile/decide/plan/planned_step.h"
#include "operator/reconcile/report/cluster_observation.h"

namespace dohle::reconcile {

// Returns the reason of the Degraded condition, or "" if the Cluster is not degraded.
std::string_view DegradedReason(const api::ClusterStatus& status);
// Returns a message for the Topics and Users of a Cluster that is stopped, or that is degraded and cannot be
// observed. Otherwise returns "".
std::string OutageMessage(const api::ClusterStatus& status);
// Returns the number of steps that should complete soon. It excludes long waits and blocked background steps,
// such as those that need approval. Other blocked steps are counted.
int64_t CountDue(const std::vector<PlannedStep>& steps);

// Returns true if the Cluster that has `status` is not Ready because it is new, stopped, being restored or
// starting after a stop. A Cluster without a cluster ID counts as starting until it is Ready. A Cluster with
// an ID no longer counts as starting once its Ready condition names a problem as the reason.
bool IsStarting(const api::ClusterStatus& status);

// Returns true if the Cluster has a problem that routine operations cause for a moment, such as a failed
// request or a replica that is briefly out of sync. The caller measures how long this lasts, and sets
// ClusterObservation::in_grace_period for the first kTransientProblemGraceMs. `now_ms` is the wall-clock
// time.
bool HasTransientProblem(const ClusterObservation& observation, int64_t now_ms);
inline constexpr int64_t kTransientProblemGraceMs = 10'000;
// A node may be unready for this long during a start or a restart. After that, the status reports a problem.
inline constexpr int64_t kMaxStartMs = 300'000;

// Returns the status for the wall clock time `now_ms`. docs/reference/conditions.md explains the conditions.
// The fields of `observation` that depend on history must be set (see StatusReporter::Report()). status.plan
// lists only the first api::kMaxPlanSteps steps.
api::ClusterStatus StatusOf(const ClusterObservation& observation, int64_t now_ms);

}  // namespace dohle::reconcile
