// The loop that runs a reconciler. It takes object names from a work queue, reconciles them, and retries
// failures with back-off. The class is not thread-safe and must be used on one executor.
//
// Reconciliation is level-triggered. A reconciler receives only the name of an object, not what has changed.
// It observes the current state and does whatever is missing, so merged or duplicate calls do no harm. The
// number of concurrent calls is bounded, and one object is never reconciled by two calls at the same time.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "lib/base/status.h"
#include "lib/env/running_tasks.h"
#include "lib/env/task.h"
#include "operator/runtime/work_queue.h"

namespace dohle::runtime {

// The result of a reconciliation. A duration requests another reconciliation after that time, even if nothing
// changes. An error causes a retry with back-off.
using Reconciled = StatusOr<std::optional<absl::Duration>>;
// A reconciler returns this if it has only started work in the background. The controller then neither resets the
// back-off nor schedules another call, so the reconciler must queue the name again when that work has ended.
inline constexpr absl::Duration kUnfinished = absl::InfiniteDuration();
using Reconcile = std::function<env::Task<Reconciled>(k8s::ObjectName)>;

// Is called after every reconciliation, for metrics.
using ReconcileObserver =
    std::function<void(const std::string& controller, const Status& result, absl::Duration took)>;

class Controller {
 public:
  // `executor` and `random` must outlive the controller.
  Controller(std::string name, env::Executor& executor, env::Random& random, Reconcile reconcile,
             ReconcileObserver observer = {});

  // Starts the workers on the executor. They reconcile up to `workers` objects of one namespace at a time, and three
  // times as many in total.
  void Start(int workers);
  // Stops taking names from the queue, and completes when the reconciliations in progress have finished.
  // Queued names are discarded, and the controller cannot be started again.
  env::Task<void> Stop();

  WorkQueue& queue() const { return *queue_; }

 private:
  env::Task<void> Work(env::RunningTasks::Hold);
  env::Task<void> ReconcileOne(k8s::ObjectName name);

  const std::string name_;
  env::Executor& executor_;
  const Reconcile reconcile_;
  const ReconcileObserver observer_;
  const std::shared_ptr<WorkQueue> queue_;
  env::RunningTasks working_;
};

}  // namespace dohle::runtime
