// Follows the progress of the operator's work on one Cluster, for metrics. Nothing here reads a clock or
// performs I/O, and the class is not thread-safe.
#pragma once

#include <cstdint>
#include <optional>

#include "operator/reconcile/balancing/remaining_moves.h"
#include "operator/reconcile/status/operation.h"

namespace dohle::reconcile {

// The work that one reconcile pass has found.
struct WorkObservation {
  int64_t time_ms = 0;  // The time on a monotonic clock.
  // The result of CountDue(). It excludes long waits, such as those for an approval or a maintenance window.
  int64_t due_steps = 0;
  std::optional<Operation> operation;
  std::optional<RemainingMoves> moves;    // Empty if the Kafka cluster could not be observed.
  int64_t throttle_bytes_per_second = 0;  // The replication throttle, or 0 if there is none.
};

struct WorkProgress {
  std::optional<Operation> operation;
  RemainingMoves remaining;
  // The size of the current reassignment, including the part that is complete. Both are 0 if there is none.
  int64_t planned_partitions = 0, planned_bytes = 0;
  std::optional<int64_t> reassignment_estimate_ms;  // The remaining time, if it can be estimated.
  // The monotonic time at which the plan last made progress. It is empty if no step is due.
  std::optional<int64_t> progressed_ms;
};

// A plan makes progress if its operation has fewer items left, or if its steps or its bytes to copy fall to a
// new minimum. A step that is retried, or a replica that never gains on its leader, is not progress.
class WorkTracker {
 public:
  // Updates progress(). The observations must be passed in chronological order.
  void Observe(const WorkObservation& observed);
  const WorkProgress& progress() const { return progress_; }

 private:
  // Both return true if the observation shows progress.
  bool ObserveMoves(const WorkObservation& observed);
  bool ObserveSteps(const WorkObservation& observed);

  WorkProgress progress_;
  OperationEstimator estimator_;
  int64_t fewest_steps_ = 0, fewest_bytes_ = 0;
};

}  // namespace dohle::reconcile
