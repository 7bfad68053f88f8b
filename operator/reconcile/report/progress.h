// Describes the long operation that a Cluster is going through, for its conditions, for status.progress and
// for the metrics. Nothing here reads a clock or performs I/O, and the classes are not thread-safe.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>

#include "operator/api/cluster.h"
#include "operator/reconcile/decide/balancing/remaining_moves.h"

namespace dohle::reconcile {

struct ClusterObservation;

// One long operation, such as the draining of brokers, and the work that it has left.
struct Operation {
  // Names the kind of operation in CamelCase. It is the reason of the Progressing condition and of the event.
  std::string_view reason;
  std::string summary;  // Describes the operation, such as "Draining brokers 3 and 4".
  // The number of things that are left, and their name in the singular, such as 18 and "replica".
  int64_t items_left = 0;
  std::string_view item;
  int64_t bytes_left = 0;  // The number of bytes that still have to be copied.
  std::string cause;       // Explains why the operation is needed, unless that is obvious.
  // The time that is left, if it can be estimated. OperationEstimator sets it.
  std::optional<int64_t> estimate_ms;
  bool only_internal = false;  // True if all items that are left belong to the internal topics.
};

// Returns the operation that is in progress, or nothing if the Cluster is idle, paused or invalid. If several
// are in progress, it returns the one that the others have to wait for.
std::optional<Operation> CurrentOperation(const ClusterObservation& observed);

// Returns a message such as "Draining brokers 3 and 4: 18 replicas and 1.2 GiB left, about 40 s".
std::string ProgressMessage(const Operation& operation);

// Estimates the remaining time of one Cluster's operations from their recent progress. Not thread-safe.
class OperationEstimator {
 public:
  // Records the work that `operation` has left at the monotonic time `now_ms`, and returns the remaining
  // time. Until progress has been measured, the estimate assumes that data is copied at
  // `throttle_bytes_per_second`, which is 0 if there is no throttle. Returns nothing if there is no basis for
  // an estimate, or if the operation has recently made no progress.
  std::optional<int64_t> Estimate(const Operation& operation, int64_t throttle_bytes_per_second,
                                  int64_t now_ms);
  // Discards the measurements. The caller does this when an operation has ended.
  void Reset() { samples_.clear(); }

 private:
  struct Sample {
    int64_t time_ms = 0;
    int64_t items_left = 0;
    int64_t bytes_left = 0;
  };
  std::string_view reason_;     // The kind of operation that the samples belong to.
  std::deque<Sample> samples_;  // The oldest sample comes first.
};

// Returns the progress of `observed.operation`, or nothing if there is no operation with countable work.
// `previous` is the progress in the previous status. It supplies the totals, which therefore survive a restart
// of the operator. A restart counts as finished only when its node is ready again. Internal topics do not count,
// so nothing may remain although the operation is still in progress.
std::optional<api::ProgressStatus> NextProgress(const ClusterObservation& observed,
                                                const std::optional<api::ProgressStatus>& previous);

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

// Tracks when the plan of one Cluster last made progress, for the metrics. A plan makes progress if its
// operation has fewer items left, or if the number of its steps or of its bytes to copy falls to a new
// minimum. Retrying a step is not progress, and neither is copying a replica that never gets closer to its
// leader.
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
