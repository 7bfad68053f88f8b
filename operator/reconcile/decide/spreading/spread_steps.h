// Turns the move of a Pod (see spreading.h) into a restart, which then follows the rules of a rolling restart. The
// functions are pure. `pods` is always the result of NodePods().
#pragma once

#include <optional>
#include <span>
#include <vector>

#include "operator/reconcile/decide/plan/node_decisions.h"
#include "operator/reconcile/decide/plan/planned_step.h"
#include "operator/reconcile/decide/spreading/spreading.h"
#include "operator/reconcile/observe/state/live_objects.h"

namespace dohle::reconcile {

// Sets kFreeNodeAnnotation on the Pod that replaces a moved one. On the other Pods, it keeps the annotation
// while the recorded Node is still free, and otherwise clears it.
void RecordFreeNodes(const Spreading& spreading, std::span<const PodState> pods, const LiveObjects& live,
                     NodeDecisions* decisions);

// Forbids evictions while a Pod is about to move. Otherwise, when the cluster has recovered from a restart, a
// waiting `kubectl drain` could evict one Pod at the same moment as the operator moves another.
void HoldEvictionsForMove(const Spreading& spreading, std::span<const PodState> pods,
                          NodeDecisions* decisions);

// Returns the restart for a confirmed move.
std::optional<PendingRestart> RestartForMove(const Spreading& spreading, std::span<const PodState> pods,
                                             const std::vector<DesiredObject>& desired);

}  // namespace dohle::reconcile
