// Turns the observations of Clusters into their statuses, events and log lines.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "lib/env/clock.h"
#include "operator/reconcile/common/event_sink.h"
#include "operator/reconcile/report/cluster_events.h"
#include "operator/reconcile/report/cluster_status.h"
#include "operator/reconcile/report/progress.h"
#include "operator/reconcile/report/stall_tracker.h"

namespace dohle::reconcile {

// Keeps the history that a status depends on: how long a problem has lasted, how fast an operation advances
// and which events have been emitted. The history is only in memory. After a restart, the operator recovers
// the list of failed nodes from the stored status. Losing the rest only delays an estimate or repeats an
// event.
//
// All methods must be called on the operator's executor.
class StatusReporter {
 public:
  // `events` and `clock` must outlive the reporter.
  StatusReporter(EventSink& events, const env::Clock& clock) : events_(events), clock_(clock) {}

  // Returns the status for `observed`, and emits the events for the changes. The caller stores the
  // status. `observed_at` is the time at which the observation began. The grace period of a new transient
  // problem starts at that time. Fills in the fields of `observed` that depend on history: `operation`,
  // `starting`, `was_ready`, `overdue`, `stalled` and `in_grace_period`.
  api::ClusterStatus Report(env::MonotonicTime observed_at, ClusterObservation* observed);

  // Returns the status for a Cluster that the operator cannot observe at all, for example because its
  // namespace is ignored. Emits an event when the Cluster enters that state. The conditions and figures that
  // describe the Cluster's health become unknown. The fields in which the operator stores its own state are
  // kept.
  api::ClusterStatus ReportIgnored(const ClusterResource& cluster, std::string why,
                                   const char* reason = kReasonNamespaceIgnored);

  // Logs that `step` has been carried out, and emits an event if the step is not routine.
  void StepDone(const ClusterResource& cluster, const PlannedStep& step);

  // Records that `step` has failed or was refused. The status shows `error` if that continues for a minute.
  void StepFailed(const ClusterResource& cluster, const PlannedStep& step, const Status& error);
  // Resets the timers that detect stalled steps. Call it while this operator is not the leader, because it
  // cannot execute the steps then.
  void ForgetWaits(const k8s::ObjectName& cluster);

  // Discards the history of a Cluster that no longer exists.
  void Forget(const k8s::ObjectName& cluster);

  // Returns the status that was reported last for each Cluster.
  const std::map<k8s::ObjectName, api::ClusterStatus>& statuses() const { return statuses_; }
  // Returns the progress of the work on a Cluster, which is idle if nothing has been reported for it.
  WorkProgress ProgressOf(const k8s::ObjectName& cluster) const;
  // Returns the result of FindUnwritableTopics() if the Cluster is degraded, and otherwise no topics.
  std::map<std::string, std::string> UnwritableTopics(const k8s::ObjectName& cluster) const;

 private:
  struct History {
    std::string uid;  // Distinguishes a Cluster from an earlier one with the same name.
    OperationEstimator estimator;
    WorkTracker work;
    StallTracker stalls;
    bool stalled = false;        // True if the last report had a stalled step.
    bool awaits_window = false;  // True if work was waiting for a maintenance window in the last report.
    std::string reported_differences;  // See EmitDifferences().
    ClusterEventFilter event_filter;
    std::optional<env::MonotonicTime> transient_problem_since;
    std::map<NodeId, int64_t> not_ready_since_ms;  // These are monotonic times.
    std::map<std::string, std::string> unwritable_topics;
  };

  void EmitEvents(const ClusterObservation& observed, const api::ClusterStatus& previous,
                  const api::ClusterStatus& status, History* history);
  int64_t MonotonicMs() const { return clock_.Now().nanoseconds() / 1'000'000; }

  EventSink& events_;
  const env::Clock& clock_;
  std::map<k8s::ObjectName, History> histories_;
  std::map<k8s::ObjectName, api::ClusterStatus> statuses_;
};

}  // namespace dohle::reconcile
