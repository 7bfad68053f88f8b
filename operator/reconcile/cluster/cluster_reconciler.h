// Reconciles Cluster resources. Each pass observes Kubernetes and Kafka, computes a plan (see
// cluster_plan.h), publishes it in the status, executes its steps and reports the result. The decisions are
// made by pure planners, and this class performs the I/O.
//
// ClusterReconciler is not thread-safe. It must be used on one executor.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "lib/env/executor.h"
#include "operator/k8s/client.h"
#include "operator/reconcile/balancing/balance_history.h"
#include "operator/reconcile/balancing/balance_steps.h"
#include "operator/reconcile/balancing/broker_traffic.h"
#include "operator/reconcile/balancing/copy_permits.h"
#include "operator/reconcile/cluster/broker_versions.h"
#include "operator/reconcile/cluster/expectations.h"
#include "operator/reconcile/common/event_sink.h"
#include "operator/reconcile/config/live_config_plan.h"
#include "operator/reconcile/healing/healing_tracker.h"
#include "operator/reconcile/healing/node_states.h"
#include "operator/reconcile/kafka/kafka_control.h"
#include "operator/reconcile/membership/desired_objects.h"
#include "operator/reconcile/membership/voters.h"
#include "operator/reconcile/plan/object_steps.h"
#include "operator/reconcile/rolling/roll_monitor.h"
#include "operator/reconcile/status/cluster_status.h"
#include "operator/reconcile/status/cluster_summary.h"
#include "operator/reconcile/status/status_reporter.h"
#include "operator/runtime/controller.h"
#include "operator/runtime/informer.h"

namespace dohle::reconcile {

inline constexpr std::string_view kFieldManager = "dohle-operator";

// The interval at which an idle Cluster is reconciled, which bounds the age of the figures in its status. It
// grows up to kMaxClusterResync with the number and size of the Clusters (see resync_interval.h).
inline constexpr absl::Duration kClusterResync = absl::Seconds(10), kMaxClusterResync = absl::Seconds(30);
// The interval while a change is in progress.
inline constexpr absl::Duration kClusterPoll = absl::Seconds(1);

class ClusterReconciler {
 public:
  // The dependencies, which must outlive the reconciler. `live` returns the objects with a Cluster's label.
  struct Dependencies {
    k8s::Client& client;
    KafkaControl& kafka;
    EventSink& events;
    const env::Clock& clock;
    const runtime::Informer<ClusterResource>& clusters;
    std::function<LiveObjects(const k8s::ObjectName& cluster)> live;
    resources::Options options;
    VersionFetcher fetch_version = nullptr;
    TrafficFetcher fetch_traffic = nullptr;
    CopyPermits* copies = nullptr;  // It may be null if the copies of Topics need no permits.
    // Returns true if this operator is the elected leader. It is checked before each action in Kafka, just as
    // `client` checks it before each write. If it is not set, acting is always allowed.
    std::function<bool()> is_leader = nullptr;
  };
  explicit ClusterReconciler(Dependencies dependencies);

  // Runs one reconcile pass for the Cluster `name`. Returns the delay until the next pass, nullopt if the
  // Cluster is gone or being deleted, or the error of a failed step. Passes for one Cluster must not overlap.
  env::Task<runtime::Reconciled> Reconcile(k8s::ObjectName name);
  // Records that an informer has delivered a change of an owned object. `meta` is null if it was deleted.
  void OnObjectChanged(const k8s::Resource& resource, const k8s::ObjectName& name,
                       const k8s::ObjectMeta* meta) {
    expected_.OnObjectChanged(resource, name, meta);
  }

  // Returns the state of the rolling restarts, for metrics.
  const RollMonitor& rolls() const { return rolls_; }
  // Returns the result of CountDue() for the plan of each Cluster, for metrics.
  std::map<k8s::ObjectName, int64_t> DueSteps() const;
  // Returns the latest status of each existing Cluster, for metrics.
  const std::map<k8s::ObjectName, api::ClusterStatus>& statuses() const { return reporter_.statuses(); }

 private:
  using Ref = std::shared_ptr<const ClusterResource>;

  // Resync() returns the interval for an idle Cluster, and Poll() the interval while steps are pending.
  absl::Duration Resync(const Topology& topology) const;
  absl::Duration Poll(const ClusterObservation& observation) const;
  // Observes the Cluster and plans its steps.
  env::Task<ClusterObservation> Observe(Ref cluster);
  // Fills in the steps of `observation`, and whether a rolling restart has halted.
  void Plan(const ClusterResource& cluster, const LiveObjects& live, const NodeStates& nodes,
            ClusterObservation* observation);
  void PlanRestarts(const ClusterResource& cluster, const std::string& pause,
                    ClusterObservation* observation);
  // Adds the detected failures of nodes and the steps that repair them.
  void PlanHealing(const ClusterResource& cluster, const LiveObjects& live, const NodeStates& nodes,
                   ClusterObservation* observation);
  // Plans the moves of replicas and leaders. Load is only balanced while the set of brokers is stable.
  BalanceSteps PlanMoves(const ClusterResource& cluster, const ClusterObservation& observation,
                         const ConfigValues& remembered);
  env::Task<Status> WriteStatus(Ref cluster, api::ClusterStatus status);
  // Executes the steps that are not blocked, in order, and removes them from `observation`. It stops at the first
  // failure unless CanContinueAfter() allows it to continue.
  env::Task<Status> ExecuteSteps(Ref cluster, ClusterObservation* observation);
  env::Task<Status> Execute(Ref cluster, std::string bootstrap, const PlannedStep& step);
  env::Task<Status> Delete(Ref cluster, std::string bootstrap, const PlannedStep& step);
  env::Task<Status> SendKafkaAction(std::string bootstrap, std::shared_ptr<const KafkaAction> action);
  // Returns true, and postpones `step`, if it failed only because its restart permit was refused.
  bool PostponeIfPermitRefused(const ClusterResource& cluster, const Status& result, PlannedStep* step);
  env::Task<Status> CheckNameIsFree(std::string cluster_uid, const PlannedStep& step);

  Dependencies dependencies_;
  Expectations expected_;
  BrokerVersions versions_;
  BrokerTraffic traffic_;
  std::map<k8s::ObjectName, Status> step_failures_;  // The result of the last attempt for each Cluster.
  RollMonitor rolls_;
  StatusReporter reporter_;
  struct Health {
    HealingTracker watch;
    UnreachableVoterTracker unreachable_voters;
    std::string last_responder;  // The broker that responded last. It is tried first, to avoid a hung one.
    int64_t due_steps = 0;
  };
  std::map<k8s::ObjectName, Health> health_;
  std::map<k8s::ObjectName, BalanceHistory> balance_histories_;
};

}  // namespace dohle::reconcile
