// Turns the move of a Pod (see spreading.h) into a restart, which then follows the rules of a rolling restart. The
// functions are pure. `pods` is always the result of NodePods().
#pragma once

#include <optional>
#include <span>
#include <vector>

#include "operator/reconcile/plan/planned_step.h"
#include "operator/reconcile/spreading/spreading.h"
#include "operator/reconcile/state/live_objects.h"

namespace dohle::reconcile {

// Sets kFreeNodeAnnotation on the Pod in `desired` that replaces a moving one, and keeps or clears it on the others.
void RecordFreeNodes(const Spreading& spreading, std::span<const PodState> pods, const LiveObjects& live,
                     std::vector<DesiredObject>* desired);

// Tightens the PodDisruptionBudget in `desired` that covers a Pod which is about to move. The end of a wait after one
// restart would otherwise release the next eviction of a drain and the move at the same moment.
void HoldEvictionsForMove(const ClusterResource& cluster, const Spreading& spreading,
                          std::span<const PodState> pods, std::vector<DesiredObject>* desired);

// Returns the restart for a confirmed move.
std::optional<PendingRestart> RestartForMove(const Spreading& spreading, std::span<const PodState> pods,
                                             const std::vector<DesiredObject>& desired);

}  // namespace dohle::reconcile
