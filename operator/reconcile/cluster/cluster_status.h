// What a Cluster's status says of what was seen, of what will be done and of what was done. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "operator/reconcile/cluster/broker_facts.h"
#include "operator/reconcile/cluster/cluster_plan.h"
#include "operator/reconcile/cluster/cluster_resource.h"
#include "operator/reconcile/cluster/formation.h"
#include "operator/reconcile/cluster/node_racks.h"
#include "operator/reconcile/cluster/operation.h"
#include "operator/reconcile/cluster/pod_state.h"
#include "operator/reconcile/cluster/remaining_moves.h"
#include "operator/reconcile/healing/heal_plan.h"
#include "operator/reconcile/kafka/features.h"

namespace dohle::reconcile {

struct ClusterSighting {
  const ClusterResource* cluster = nullptr;
  Formation formation;
  std::vector<PodState> pods;         // of all brokers that run, by id; one with an empty name isn't there
  std::vector<PodState> controllers;  // likewise, of dedicated ones
  std::vector<PlannedStep> steps;     // that are still to be taken
  Status facts_status;                // why `facts` are missing; kFailedPrecondition: nobody was asked
  ClusterFacts facts;                 // if facts_status is OK; counted from `topology`
  Topology topology;
  std::map<NodeId, std::string> versions;  // of the Pods' programs; "" = unknown
  std::string bootstrap;                   // who told it: "host:port"; steps of the cluster itself go there
  std::string roll_halted;                 // why the roll that is under way has stopped; "" if it hasn't
  std::vector<Ailment> ailments;           // of brokers, the gravest first
  api::BalanceStatus balance;
  RemainingMoves moves;
  int64_t throttle_bytes_per_second = 0;  // The replication throttle that the operator has set, or 0.
  std::optional<Operation> operation;     // The long operation that is in progress.
  // True until a new or woken cluster has been Ready for the first time.
  bool starting = false;
  bool was_ready = false;  // The previous value of the Ready condition.
  // True while a problem that usually clears by itself is too recent to be reported as Degraded.
  bool in_grace_period = false;
  Features features;  // empty = unknown
  api::UpgradeStatus upgrade;
  Status step_failure;  // of the step that failed, if one did
  RackFindings racks;   // of `pods`
  std::vector<api::ListenerStatus> listeners;
};

// The reasons of conditions; `kubectl wait` and alerts go by them.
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
inline constexpr std::string_view kReasonStatusRefused = "StatusRefused";  // of an event
inline constexpr std::string_view kReasonVolumeFull = "VolumeFull";
inline constexpr std::string_view kReasonResizeFailed = "VolumeResizeFailed";
inline constexpr std::string_view kReasonUnreachable = "BrokerUnreachable";
inline constexpr std::string_view kReasonOffline = "PartitionsOffline";
inline constexpr std::string_view kReasonUnderReplicated = "PartitionsUnderReplicated";
inline constexpr std::string_view kReasonCatchingUp = "ReplicasCatchingUp";
inline constexpr std::string_view kReasonRackUnknown = "RackUnknown";
inline constexpr std::string_view kReasonHibernated = "Hibernated";
inline constexpr std::string_view kReasonFenced = "Fenced";
inline constexpr std::string_view kReasonAsAsked = "AsAsked";
inline constexpr std::string_view kReasonHealthy = "Healthy";

// The reason of Degraded; "" if it isn't.
std::string_view TroubleOf(const api::ClusterStatus& status);
// How many are neither a matter of time nor of somebody's approval.
int64_t CountDue(const std::vector<PlannedStep>& steps);

// Returns true if the Cluster that has `status` is new, or was stopped and has not been Ready since.
bool IsStarting(const api::ClusterStatus& status);

// Returns true if the Cluster has a problem that routine operations cause for a moment, such as a failed
// request or a replica that is briefly out of sync. The caller measures how long this lasts, and sets
// ClusterSighting::in_grace_period for the first kTransientProblemGraceMs.
bool HasTransientProblem(const ClusterSighting& sighting, int64_t now_ms);
inline constexpr int64_t kTransientProblemGraceMs = 10'000;

// Returns the status for the wall clock time `now_ms`. docs/operator.md explains the conditions.
api::ClusterStatus StatusOf(const ClusterSighting& sighting, int64_t now_ms);

}  // namespace dohle::reconcile
