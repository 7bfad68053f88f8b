// Detects failures of a Cluster's nodes and plans their repair. The functions are pure and derive all
// progress from the observed state. In this directory, "broker" includes dedicated controllers.
//
// The planner acts as soon as the metadata quorum shows that a broker has failed, even if the kubelet has not
// noticed that yet. However, it never assumes that a machine is dead just because its broker sends no
// heartbeats, since the process may still be writing to its volume.
//
// The planner recognises these failures:
// - A broker hangs if it has been fenced for kHungMs, although its container is running and was ready before, and
//   Kubernetes has not noticed a failure of its Node. Such brokers are restarted one at a time, with back-off (see
//   healing_tracker.h).
// - A disk has failed if the broker exited with kDiskFailureExitCode, and all its claims are then replaced. If only one
//   log directory is offline after an I/O error, or a claim has lost its PersistentVolume, that claim is replaced.
// - A Node is lost if the Pod cannot be scheduled, because its volumes are local to a Node that was deleted or is out of
//   service. The claims are replaced, unless all brokers of a zone with several are down.
// - A Pod is stuck if it is kStuckMs past its deletion deadline. It is force-deleted if its Node was deleted or is out
//   of service.
//
// The planner reports three other problems, but does not repair them. These are a broker that exited with
// kDamagedDataExitCode, a log directory that is full or write-protected, and a claim that was already
// replaced for the same cause last time.
//
// This planner decides when a claim is replaced, and volumes/replacement_stages.h returns the steps. The
// planner first waits for spec.healing.replaceAfterSeconds, because the volume may come back. If
// plan/safety.h forbids the replacement, the failure is only reported. After a replacement, the broker starts
// with its old ID on an empty volume, and copies its replicas from the other brokers. If the first claim is
// replaced, all others are replaced too, because a broker does not format a new metadata directory next to
// old log directories.
//
// Each replacement is recorded in the ConfigMap CLUSTER-healing before it happens. The key is the name of the
// claim. The value has the form "CAUSE UID", with the UID of the deleted claim.
//
// The lost disks and Nodes of dedicated controllers are handled like those of brokers, except that only the
// quorum limits the repair. A hung controller is left to its liveness probe.
//
// A Pod is force-deleted only when Kubernetes itself would do so. After a forced deletion, nothing guarantees
// that its processes have ended, and another Pod may mount the volume. ReadWriteOnce allows two Pods on the
// same Node, and a network volume is forcibly detached from an unresponsive Node. ReadWriteOncePod does not
// help, because the scheduler enforces it by counting Pods, and a force-deleted Pod no longer counts. An
// administrator must therefore confirm that the machine is off, by deleting its Node or by adding the
// out-of-service taint.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "operator/reconcile/decide/membership/membership.h"
#include "operator/reconcile/decide/plan/object_steps.h"

namespace dohle::reconcile {

// The time for which a running broker must be fenced to count as hung. This comes on top of
// the time that the controller needs to fence it, which is at most the length of its session.
inline constexpr int64_t kHungMs = 15'000;
// The time for which a terminating Pod must be past its deletion deadline to count as stuck.
inline constexpr int64_t kStuckMs = 30'000;

// The record of a node, and the history that HealingTracker (healing_tracker.h) keeps about it.
struct HealNode : Node {
  bool wanted = true;       // True if the node should be running.
  int64_t unusable_ms = 0;  // The time for which the same set of claims has been unusable.
  int64_t fenced_ms = 0;  // The time for which the broker is known to have been fenced while it was running.
  int32_t hang_restarts = 0;  // The number of recent restarts because the broker hung.
  int64_t back_off_ms = 0;    // The full length of the current back-off period, or 0 if it has expired.
};

// The referenced objects must outlive this struct.
struct HealingInput {
  const ClusterResource& cluster;
  const Topology* topology = nullptr;  // Null if the Kafka cluster could not be observed.
  int64_t now_ms = 0;                  // The wall-clock time.
  RecordData wipes;                    // The data of the ConfigMap that records the replaced claims.
  std::vector<HealNode> brokers;       // The result of NodesToHeal().
};

// Returns the members that have a Pod or should have one, sorted by ID and with only the claims that the spec lists.
std::vector<HealNode> NodesToHeal(const Membership& membership);

// The reason and the message for a status condition.
struct NodeProblem {
  std::string reason;  // A CamelCase word.
  std::string message;
};

struct HealPlan {
  PlannedSteps steps;                      // Ordered by broker, with the serving brokers last.
  std::vector<NodeProblem> node_problems;  // In the same order.
  // The desired data of the ConfigMap that records the replaced claims. No claim is replaced until the
  // ConfigMap has this data.
  RecordData wipes;
  NodeId restarted = kNoNode;  // The hung broker that `steps` restart now.
};

// Returns the repair steps and the conditions to report. Durations in the messages are rounded down to a few
// fixed values, so that the status is not rewritten every second. All steps are blocked if the mode is Report
// or the topology is unknown. The unblocked steps restart at most one hung broker and replace the volumes of
// at most one broker.
HealPlan PlanHealing(const HealingInput& input);

// The claims of one broker that need to be replaced, and the reason.
struct DiskFailure {
  std::string description;  // A description of the observed failure.
  std::string cause;        // DiskFailed, VolumeLost, or NodeLost/ and the name of the Node.
  // Pointers into Node::claims.
  std::vector<const Claim*> claims;
  bool has_lost_node = false;
  bool all_claims = false;  // True if all claims of the broker are replaced.
};
// Returns the claims of `broker` that need to be replaced. The list is empty if its disks are healthy.
// `broker` must outlive the result.
DiskFailure FindDiskFailure(const Node& broker);

}  // namespace dohle::reconcile
