// The input from which the status of a Cluster is computed.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "lib/backup/messages.h"
#include "lib/env/clock.h"
#include "lib/kafka/health/observation.h"
#include "lib/kafka/loss.h"
#include "lib/recovery/messages.h"
#include "operator/reconcile/common/kafka/features.h"
#include "operator/reconcile/common/kafka/kafka_address.h"
#include "operator/reconcile/common/kafka/topology.h"
#include "operator/reconcile/common/kafka/topology_queries.h"
#include "operator/reconcile/common/message_text.h"
#include "operator/reconcile/decide/balancing/remaining_moves.h"
#include "operator/reconcile/decide/certificates/certificate_report.h"
#include "operator/reconcile/decide/healing/heal_plan.h"
#include "operator/reconcile/decide/membership/membership.h"
#include "operator/reconcile/decide/membership/node_racks.h"
#include "operator/reconcile/decide/networking/gateway_routes.h"
#include "operator/reconcile/decide/plan/planned_step.h"
#include "operator/reconcile/decide/spreading/spreading.h"
#include "operator/reconcile/decide/tiering/object_storage_report.h"
#include "operator/reconcile/observe/state/cluster_resource.h"
#include "operator/reconcile/observe/state/pod_state.h"
#include "operator/reconcile/report/maintenance_report.h"
#include "operator/reconcile/report/progress.h"
#include "operator/reconcile/report/restore_report.h"

namespace dohle::reconcile {

// Converts an obstacle into a problem for ClusterPlan::node_problems. The status reports those problems
// without a grace period, and ranks them above their symptoms, such as a Pod that keeps crashing.
inline NodeProblem ProblemOf(const Obstacle& obstacle) {
  return {std::string(obstacle.reason.value_or(kReasonStepBlocked)), AsSentence(obstacle.text)};
}

// The steps of one reconcile pass, and the other results of planning that appear in the status.
struct ClusterPlan {
  std::vector<PlannedStep> steps;  // The steps that have not been executed yet.
  std::string roll_halted;         // The reason why the rolling restart has halted, or "" if it has not.
  std::vector<NodeProblem> node_problems;  // The failures that healing has detected.
  api::BalanceStatus balance;
  DeferredWork deferred;  // The work that waits for a maintenance window.
  RemainingMoves moves;
  BalanceVerdict balance_verdict;
  int64_t throttle_bytes_per_second = 0;  // The replication throttle that limits the copies, or 0.
  std::string throttle_warning;           // See ForeignThrottles::warning.
  std::string rewrite_warning;            // See RewriteTracker::Warning().
  api::UpgradeStatus upgrade;
  std::optional<api::QuorumRecoveryStatus> quorum_recovery;
};

// A step that has failed or waited for a minute (see stall_tracker.h).
struct StalledStep {
  StepDescription step;
  std::string cause;    // The obstacle or the error.
  bool failed = false;  // True if Kubernetes or Kafka has rejected the step, or has not answered.
};

// Holds the state that the nodes of a Cluster have reported (see observe/cluster/kafka_observer.h).
struct KafkaObservation {
  env::MonotonicTime began, ended;
  std::vector<PodState> earlier_pods;  // The nodes' Pods at the time `began`.
  // The result of observing the Kafka cluster. `topology` is valid only if it is OK. It is
  // kFailedPrecondition if no broker was ready.
  Status observe_status;
  Topology topology;
  // True if no broker has reached a leader of the quorum for longer than an election takes.
  bool election_overdue = false;
  // The losses of records that the cluster's metadata lists (see lib/kafka/loss.h). Like `topology`, the
  // field is valid only if `observe_status` is OK. It is unset if the request for the losses has failed.
  std::optional<std::vector<kafka::Loss>> losses = std::vector<kafka::Loss>();
  std::vector<kafka::health::HangingTransaction>
      hanging_transactions;                // The result of the last complete search.
  bool transactions_known = true;          // False if that search is too long ago.
  std::map<NodeId, std::string> versions;  // The version of each node, or "" if unknown.
  KafkaAddress bootstrap;  // The address of the broker that responded. Actions are sent to it.
  Features features;       // It is empty if the feature levels are unknown.
  std::optional<std::vector<std::string>> tiered_topics;  // See ObjectStorageFacts.
  // Each node's own report about the metadata quorum. The operator requests these reports only while the
  // quorum has no known leader or is being recovered.
  std::vector<recovery::Report> quorum_reports;
  std::optional<backup::BackupStatus> restore_progress;  // It is only requested during a restore.

  // Returns the topology, or null if the cluster could not be observed.
  const Topology* observed_topology() const { return observe_status.ok() ? &topology : nullptr; }
};

// Everything that one reconcile pass has observed and planned for a Cluster.
struct ClusterObservation : KafkaObservation {
  const ClusterResource* cluster = nullptr;
  ClusterPlan plan;
  Membership membership;
  std::vector<PodState> pods;  // The result of NodePods().
  // The brokers that the controller has fenced although their process has served and is still running.
  std::vector<NodeId> dropped_out;
  std::vector<NodeId> awaiting_repair;  // The brokers that report damaged replicas.
  std::vector<NodeId> without_metrics;  // The ready brokers whose metrics have been unreadable for a while.
  std::optional<Operation> operation;   // The long operation that is in progress.
  // True while a new or resumed cluster is starting. IsStarting() derives it from the previous status.
  bool starting = false;
  bool was_ready = false;  // The previous value of the Ready condition.
  // True while a problem that usually clears without intervention is too recent to be reported as Degraded.
  bool in_grace_period = false;
  std::vector<NodeId> overdue;                   // The nodes that have not been ready for kMaxStartMs.
  std::map<std::string, NodeState> node_states;  // The Kubernetes Nodes that were read, by name.
  Status step_failure;                           // The error of a failed step, or OK.
  RackFindings racks;                            // The racks of `pods`.
  Spreading spreading;
  std::vector<StalledStep> stalled;
  std::vector<api::ListenerStatus> listeners;
  CertificateReport certificates;
  ObjectStorageReport object_storage;
  RestoreReport restore;
  std::vector<std::string> suspended_users;  // The Users that the brokers refuse until they are restored.
  std::optional<RoutesCondition> routes_condition;  // Set if the Cluster needs or has routes.
  bool local_mode = false;                          // True if the operator runs without Kubernetes.

  std::span<const PodState> brokers() const { return WithRole(pods, Role::kBroker); }
  std::span<const PodState> controllers() const { return WithRole(pods, Role::kController); }
  // Returns true if `pod` is ready and its broker is not known to be fenced. Readiness alone is not enough,
  // because the Pod of a frozen broker stays ready long after the controller has fenced the broker.
  bool serves(const PodState& pod) const {
    const BrokerInfo* broker = observe_status.ok() ? FindBroker(topology, pod.id) : nullptr;
    return pod.ready && (broker == nullptr || !broker->fenced);
  }
  int32_t ready_brokers() const {
    return static_cast<int32_t>(
        std::ranges::count_if(brokers(), [this](const PodState& pod) { return serves(pod); }));
  }
  bool all_ready() const {
    return std::ranges::all_of(pods, [this](const PodState& pod) { return serves(pod); });
  }
};

}  // namespace dohle::reconcile
