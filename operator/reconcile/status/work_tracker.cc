#include "operator/reconcile/status/work_tracker.h"

#include <algorithm>
#include <utility>

namespace dohle::reconcile {

void WorkTracker::Observe(const WorkObservation& observed) {
  const bool moved = observed.moves && ObserveMoves(observed);
  const bool stepped = ObserveSteps(observed);
  progress_.operation = observed.operation;
  if (observed.due_steps == 0) {
    progress_.progressed_ms.reset();
  } else if (moved || stepped) {
    progress_.progressed_ms = observed.time_ms;
  }
}

bool WorkTracker::ObserveSteps(const WorkObservation& observed) {
  if (!progress_.progressed_ms || observed.due_steps < fewest_steps_) {
    fewest_steps_ = observed.due_steps;
    return true;
  }
  const std::optional<Operation>& before = progress_.operation;
  return before && observed.operation && before->reason == observed.operation->reason &&
         observed.operation->items_left < before->items_left;
}

bool WorkTracker::ObserveMoves(const WorkObservation& observed) {
  const RemainingMoves now = *observed.moves;
  const RemainingMoves before = std::exchange(progress_.remaining, now);
  if (now.partitions == 0) {
    progress_.planned_partitions = progress_.planned_bytes = 0;
    progress_.reassignment_estimate_ms.reset();
    estimator_.Reset();
    return before.partitions > 0;
  }
  if (now.partitions > before.partitions || now.replicas > before.replicas) {
    // More moves were planned. The work that is complete remains part of the total.
    progress_.planned_partitions += std::max<int64_t>(now.partitions - before.partitions, 0);
    progress_.planned_bytes += std::max<int64_t>(now.bytes - before.bytes, 0);
    fewest_bytes_ = now.bytes;
  }
  // Producers enlarge the partitions while they are copied.
  progress_.planned_bytes = std::max(progress_.planned_bytes, now.bytes);
  const Operation copying{.reason = "MovingReplicas", .items_left = now.partitions, .bytes_left = now.bytes};
  progress_.reassignment_estimate_ms =
      estimator_.Estimate(copying, observed.throttle_bytes_per_second, observed.time_ms);
  const bool progressed = now.bytes < fewest_bytes_ || now.partitions < before.partitions;
  fewest_bytes_ = std::min(fewest_bytes_, now.bytes);
  return progressed;
}

}  // namespace dohle::reconcile
