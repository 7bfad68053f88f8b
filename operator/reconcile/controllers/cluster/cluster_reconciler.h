// Reconciles Cluster resources. Each pass takes the latest observation of Kafka (kafka_observer.h), observes Kubernetes
// (cluster_observer.h), computes a plan (cluster_planner.h), publishes it in the status, executes its steps
// (step_executor.h) and reports the result.
//
// ClusterReconciler is not thread-safe. It must be used on one executor.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "operator/reconcile/act/step_executor.h"
#include "operator/reconcile/common/failure_timer.h"
#include "operator/reconcile/common/kafka/topology.h"
#include "operator/reconcile/controllers/backup/restore_driver.h"
#include "operator/reconcile/controllers/base/resource_controller.h"
#include "operator/reconcile/decide/certificates/certificate_keeper.h"
#include "operator/reconcile/decide/planner/cluster_planner.h"
#include "operator/reconcile/decide/rolling/roll_monitor.h"
#include "operator/reconcile/observe/cluster/cluster_observer.h"
#include "operator/reconcile/observe/cluster/expectations.h"
#include "operator/reconcile/observe/cluster/kafka_observer.h"
#include "operator/reconcile/observe/state/cluster_resource.h"
#include "operator/reconcile/observe/state/live_objects.h"
#include "operator/reconcile/report/cluster_observation.h"
#include "operator/reconcile/report/status_reporter.h"
#include "operator/resources/options.h"
#include "operator/runtime/controller.h"
#include "operator/runtime/informer.h"

namespace dohle::reconcile {

// The interval at which an idle Cluster is reconciled, which bounds the age of the figures in its status. It
// grows up to kMaxClusterResync with the number and size of the Clusters (see resync_interval.h).
inline constexpr absl::Duration kClusterResync = absl::Seconds(10), kMaxClusterResync = absl::Seconds(30);
// The interval while a change is in progress. A rolling restart is polled more often, down to every 200 ms.
inline constexpr absl::Duration kClusterPoll = absl::Seconds(1);

class ClusterReconciler {
 public:
  // The referenced objects must outlive the reconciler. `request_pass` enqueues a Cluster.
  ClusterReconciler(const ControllerContext& context, ClusterDependencies dependencies,
                    const runtime::Informer<ClusterResource>& clusters, LiveLookup live,
                    CredentialStore& credentials, std::function<void(const k8s::ObjectName&)> request_pass);

  // Runs one reconcile pass for the Cluster `name`. Returns the delay until the next pass, nullopt if the
  // Cluster is missing or being deleted, or the error of a failed step or status write. No step is executed if
  // the plan cannot be published, the spec is invalid or spec.paused is set. If a valid spec omits `brokers`,
  // the pass first writes that field (see broker_count_writer.h), even if the Cluster is paused. Passes for
  // one Cluster must not overlap.
  env::Task<runtime::Reconciled> Reconcile(k8s::ObjectName name);
  // Calls KafkaObserver::PollBrokers() for all Clusters.
  void PollBrokers();
  // Waits until the background tasks that observe Kafka have finished. Call it after the last calls of
  // Reconcile() and PollBrokers().
  env::Task<void> Stop() { return observations_.WaitUntilIdle(); }
  // Records that an informer has delivered a change of an owned object. `meta` is null if it was deleted.
  void OnObjectChanged(const k8s::Resource& resource, const k8s::ObjectName& name,
                       const k8s::ObjectMeta* meta) {
    expected_.OnObjectChanged(resource, name, meta);
  }

  // Some fields of a Cluster's status come from other controllers. The reconciler calls the hook before each
  // write of the status, so that the hook can fill in those fields.
  using StatusHook = std::function<void(const ClusterResource& cluster, api::ClusterStatus& status)>;
  void SetStatusHook(StatusHook hook) { status_hook_ = std::move(hook); }

  // Returns the state of the rolling restarts, for metrics.
  const RollMonitor& rolls() const { return rolls_; }
  // Returns the result of CountDue() for the plan of each Cluster, for metrics.
  std::map<k8s::ObjectName, int64_t> DueSteps() const;
  // Returns the latest status and progress of each Cluster.
  const StatusReporter& reporter() const { return reporter_; }

 private:
  using Ref = std::shared_ptr<const ClusterResource>;

  // Returns the delay until the next pass, given that `status` has been written and no step needs to be polled.
  absl::Duration IdleDelay(const ClusterObservation& observation, const api::ClusterStatus& status) const;
  // Resync() returns the interval for an idle Cluster, and Poll() the interval while steps are pending.
  absl::Duration Resync(const ClusterObservation& observation) const;
  absl::Duration Poll(const ClusterObservation& observation) const;
  env::Task<Status> WriteStatus(Ref cluster, api::ClusterStatus status);

  // The reconciler keeps this state for each Cluster between passes.
  struct State {
    std::string uid;  // The UID of the Cluster that this state belongs to.
    std::shared_ptr<KafkaObserver> kafka;
    ClusterObserver observer;
    ClusterPlanner planner;
    CertificateKeeper certificates;
    RestoreDriver restorer;
    Status step_failure;  // The result of the last attempt to execute steps.
    int64_t due_steps = 0;
    // A blocked step that replaces the whole plan. It is set while objects that must be restored from a
    // backup are missing, or while existing claims cannot be adopted.
    std::optional<PlannedStep> awaited;
    // Measures how long the passes have been failing before they could compute a plan.
    FailureTimer unplanned;
  };

  // Returns the state of `cluster`, which is created for its first pass.
  State& StateOf(const ClusterResource& cluster);
  // Runs instead of a normal pass while the operator ignores the Cluster's namespace (see "Ignored
  // namespaces" in the README). It only writes the reason `why` to the status.
  env::Task<Status> ReportIgnored(Ref cluster, std::string why);
  // Handles an `error` that kept a pass from computing a plan, and returns that error. If the passes have
  // been failing in this way for a minute, the error is also written to the status.
  env::Task<Status> FailWithoutPlan(Ref cluster, Status error);
  // Adopts objects and maintains the restore record. Returns false if the pass must wait for the informers.
  env::Task<StatusOr<bool>> Prepare(Ref cluster, const LiveObjects* live);
  // Plans the steps, publishes them in the status and executes them.
  env::Task<runtime::Reconciled> Converge(Ref cluster, KafkaObservation kafka);
  // Updates the certificates, observes the Cluster, and plans its steps if the spec is valid.
  env::Task<ClusterSnapshot> ObserveAndPlan(Ref cluster, KafkaObservation kafka, State* state);

  const ControllerContext& context_;
  const ClusterDependencies dependencies_;
  const runtime::Informer<ClusterResource>& clusters_;
  const LiveLookup live_;
  CredentialStore& credentials_;
  const std::function<void(const k8s::ObjectName&)> request_pass_;
  env::RunningTasks observations_;
  StatusHook status_hook_;
  Expectations expected_;
  RollMonitor rolls_;
  StatusReporter reporter_;
  StepExecutor executor_;
  std::map<k8s::ObjectName, State> states_;
};

}  // namespace dohle::reconcile
