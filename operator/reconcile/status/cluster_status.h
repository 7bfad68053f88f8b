// Pure functions that compute the status of a Cluster from its observed state and its plan.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "operator/reconcile/balancing/remaining_moves.h"
#include "operator/reconcile/healing/heal_plan.h"
#include "operator/reconcile/kafka/features.h"
#include "operator/reconcile/membership/membership.h"
#include "operator/reconcile/membership/node_racks.h"
#include "operator/reconcile/plan/object_steps.h"
#include "operator/reconcile/state/cluster_resource.h"
#include "operator/reconcile/state/pod_state.h"
#include "operator/reconcile/status/cluster_summary.h"
#include "operator/reconcile/status/operation.h"

namespace dohle::reconcile {

// Everything that one reconcile pass has observed and planned for a Cluster.
struct ClusterObservation {
  const ClusterResource* cluster = nullptr;
  Membership membership;
  std::vector<PodState> pods;         // The result of BrokerPods().
  std::vector<PodState> controllers;  // The result of ControllerPods().
  std::vector<PlannedStep> steps;     // The steps that have not been executed yet.
  // The result of observing the Kafka cluster. `summary` and `topology` are valid only if it is OK. It is
  // kFailedPrecondition if no broker was ready.
  Status observe_status;
  ClusterSummary summary;  // The summary of `topology`.
  Topology topology;
  std::map<NodeId, std::string> versions;  // The version of each node, or "" if unknown.
  std::string bootstrap;    // The "host:port" of the broker that responded. Actions are sent to it.
  std::string roll_halted;  // The reason why the rolling restart has halted, or "" if it has not.
  std::vector<NodeProblem> node_problems;  // The failures that healing has detected.
  api::BalanceStatus balance;
  RemainingMoves moves;
  int64_t throttle_bytes_per_second = 0;  // The replication throttle that the operator has set, or 0.
  std::optional<Operation> operation;     // The long operation that is in progress.
  // True until a new or resumed cluster has been Ready for the first time.
  bool starting = false;
  bool was_ready = false;  // The previous value of the Ready condition.
  // True while a problem that usually clears without intervention is too recent to be reported as Degraded.
  bool in_grace_period = false;
  Features features;  // Empty if unknown.
  api::UpgradeStatus upgrade;
  Status step_failure;  // The error of a failed step, or OK.
  RackFindings racks;   // The racks of `pods`.
  std::vector<api::ListenerStatus> listeners;
};

// The reasons of conditions. Scripts and alerts depend on these values.
inline constexpr std::string_view kReasonReady = "AllBrokersReady";
inline constexpr std::string_view kReasonServing = "Serving";
inline constexpr std::string_view kReasonStarting = "Starting";
inline constexpr std::string_view kReasonPaused = "Paused";
inline constexpr std::string_view kReasonInvalid = "InvalidSpec";
inline constexpr std::string_view kReasonDeleting = "Deleting";
inline constexpr std::string_view kReasonPending = "StepsPending";
inline constexpr std::string_view kReasonWaiting = "WaitingForBrokers";
inline constexpr std::string_view kReasonRollHalted = "RollHalted";
inline constexpr std::string_view kReasonBlocked = "StepBlocked";
inline constexpr std::string_view kReasonStepFailed = "StepFailed";
inline constexpr std::string_view kReasonStatusRefused = "StatusRefused";  // This is only used for an event.
inline constexpr std::string_view kReasonVolumeFull = "VolumeFull";
inline constexpr std::string_view kReasonResizeFailed = "VolumeResizeFailed";
inline constexpr std::string_view kReasonUnreachable = "BrokerUnreachable";
inline constexpr std::string_view kReasonOffline = "PartitionsOffline";
inline constexpr std::string_view kReasonUnderReplicated = "PartitionsUnderReplicated";
inline constexpr std::string_view kReasonCatchingUp = "ReplicasCatchingUp";
inline constexpr std::string_view kReasonRackUnknown = "RackUnknown";
inline constexpr std::string_view kReasonHibernated = "Hibernated";
inline constexpr std::string_view kReasonFenced = "Fenced";
inline constexpr std::string_view kReasonUpToDate = "AsAsked";
inline constexpr std::string_view kReasonHealthy = "Healthy";

// Returns the reason of the Degraded condition, or "" if the Cluster is not degraded.
std::string_view DegradedReason(const api::ClusterStatus& status);
// Returns the number of steps that should complete soon. It excludes long waits and blocked background steps,
// such as those that need approval.
int64_t CountDue(const std::vector<PlannedStep>& steps);

// Returns true if the Cluster that has `status` is new, or was stopped and has not been Ready since.
bool IsStarting(const api::ClusterStatus& status);

// Returns true if the Cluster has a problem that routine operations cause for a moment, such as a failed
// request or a replica that is briefly out of sync. The caller measures how long this lasts, and sets
// ClusterObservation::in_grace_period for the first kTransientProblemGraceMs.
bool HasTransientProblem(const ClusterObservation& observation, int64_t now_ms);
inline constexpr int64_t kTransientProblemGraceMs = 10'000;

// Returns the status for the wall clock time `now_ms`. docs/reference/conditions.md explains the conditions.
api::ClusterStatus StatusOf(const ClusterObservation& observation, int64_t now_ms);

}  // namespace dohle::reconcile
