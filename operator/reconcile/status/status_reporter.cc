#include "operator/reconcile/status/status_reporter.h"

#include <fmt/core.h>

#include <utility>

#include "lib/base/log.h"
#include "operator/reconcile/status/config_warnings.h"
#include "operator/reconcile/status/kstatus_conditions.h"
#include "operator/reconcile/status/maintenance_report.h"
#include "operator/reconcile/status/progress.h"

namespace dohle::reconcile {

api::ClusterStatus StatusReporter::Report(env::MonotonicTime observed_at, ClusterObservation* observed) {
  const ClusterResource& cluster = *observed->cluster;
  const k8s::ObjectName& name = cluster.meta.name;
  History& history = histories_[name];
  // The informer's copy of the status may be older than the last report, so it is used only at first.
  api::ClusterStatus& status = statuses_[name];
  if (history.uid != cluster.meta.uid) {
    history = History{.uid = cluster.meta.uid};
    status = cluster.status;
  }
  const api::Condition* ready = api::FindCondition(status.conditions, "Ready");
  observed->was_ready = ready != nullptr && ready->status == "True";
  observed->starting = IsStarting(status);

  const int64_t now_ms = clock_.Now().nanoseconds() / 1'000'000;
  observed->operation = CurrentOperation(*observed);
  if (std::optional<Operation>& operation = observed->operation) {
    operation->estimate_ms =
        history.estimator.Estimate(*operation, observed->throttle_bytes_per_second, now_ms);
  } else {
    history.estimator.Reset();
  }
  history.work.Observe({now_ms, CountDue(observed->steps), observed->operation,
                        observed->observe_status.ok() ? std::optional(observed->moves) : std::nullopt,
                        observed->throttle_bytes_per_second});

  std::optional<env::MonotonicTime>& since = history.transient_problem_since;
  if (!HasTransientProblem(*observed, clock_.WallTimeMs())) {
    since.reset();
  } else if (!since) {
    since = observed_at;
  }
  observed->in_grace_period = since && clock_.Now() - *since < absl::Milliseconds(kTransientProblemGraceMs);

  const api::ClusterStatus previous = std::exchange(status, StatusOf(*observed, clock_.WallTimeMs()));
  status.progress = NextProgress(*observed, previous.progress);
  SetKstatusConditions(clock_.WallTimeMs(), &status);
  EmitConfigWarnings(cluster, previous.conditions, status.conditions, &events_);
  EmitMaintenanceEvents(cluster, previous, status, &events_);
  if (status.phase != previous.phase)
    log::Info("operator", "Cluster {} is in phase {}.", ToString(name), status.phase);
  for (const ClusterEvent& event : history.event_filter.OnStatus(status, observed->operation, now_ms)) {
    log::Info("operator", "Cluster {}: {}: {}", ToString(name), event.reason, event.note);
    if (event.warning) {
      events_.Warning(k8s::kClusters, cluster.meta, event.reason, "Reconcile", event.note);
    } else {
      events_.Normal(k8s::kClusters, cluster.meta, event.reason, "Reconcile", event.note);
    }
  }
  return status;
}

void StatusReporter::StepDone(const ClusterResource& cluster, const PlannedStep& step) {
  const api::PlanStep& description = step.description;
  log::Info("operator", "Cluster {}: {} {}: {}", ToString(cluster.meta.name), description.action,
            description.object, description.reason);
  if (!histories_[cluster.meta.name].event_filter.IsWorthAnEvent(step)) return;
  events_.Normal(k8s::kClusters, cluster.meta, description.action, description.action,
                 fmt::format("{}: {}", description.object, description.reason));
}

WorkProgress StatusReporter::ProgressOf(const k8s::ObjectName& cluster) const {
  const auto found = histories_.find(cluster);
  return found == histories_.end() ? WorkProgress() : found->second.work.progress();
}

void StatusReporter::Forget(const k8s::ObjectName& cluster) {
  histories_.erase(cluster);
  statuses_.erase(cluster);
}

}  // namespace dohle::reconcile
