// Detects failures of a Cluster's nodes and plans their repair. The functions are pure and derive all
// progress from the observed state. In this directory, "broker" includes dedicated controllers.
//
// The planner does not wait for the kubelet when the metadata quorum has better information. However, it
// never assumes that a machine is dead just because its broker sends no heartbeats, since the process may
// still be writing.
//
// The planner reports these conditions:
// - BrokerHung: The broker has been fenced for kHungMs, although its container is running and was ready
//   before. Such brokers are restarted one at a time, with back-off (see healing_tracker.h).
// - DiskFailed: The broker exited with kDiskFailureExitCode, and all its claims are replaced. Or one log
//   directory is offline after an I/O error, and that claim is replaced.
// - DataDamaged: The broker exited with kDamagedDataExitCode. This is only reported.
// - VolumeUnwritable: A log directory is full or write-protected. This is only reported.
// - RepeatedVolumeFailure: A claim would be replaced for the same cause as last time. This is only reported.
// - VolumeLost: A claim has lost its PersistentVolume. The claim is replaced.
// - NodeLost: The Pod cannot be scheduled, because its volumes are local to a Node that was deleted or is out
//   of service. The claims are replaced.
// - PodStuckTerminating: The Pod is kStuckMs past its deletion deadline. It is force-deleted if its Node was
//   deleted or is out of service.
//
// To replace a claim, the operator deletes it together with its Pod. The broker then starts with its old ID
// on an empty volume and copies its replicas from the other brokers. If the first claim is replaced, all
// others are replaced too, because a broker does not format a new metadata directory next to old log
// directories. Healing first waits for spec.healing.replaceAfterSeconds, because the volume may come back. A
// replacement that heal_safety.h forbids is only reported.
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

#include "operator/reconcile/healing/healing_input.h"

namespace dohle::reconcile {

// The time for which a running broker must be fenced to count as hung. This comes on top of
// the time that the controller needs to fence it, which is at most broker.session.timeout.ms.
inline constexpr int64_t kHungMs = 15'000;
// The termination grace period for a hung broker. It is short, because the broker leads no partitions and may
// not even handle the signal. It also applies when the volumes of a broker that no longer serves are
// replaced.
inline constexpr int64_t kHungGraceSeconds = 5;
// The time for which a terminating Pod must be past its deletion deadline to count as stuck.
inline constexpr int64_t kStuckMs = 30'000;

// One repair action. A blocked step is only reported.
struct HealStep {
  // kRestartPod deletes the Pod of a hung broker. kForceDeletePod removes a Pod that is stuck terminating.
  // kDeleteClaim deletes a claim whose volume is replaced. kReplacePod deletes the Pod that uses such a
  // claim, because Kubernetes keeps a claim for as long as a Pod uses it.
  enum class Kind { kRestartPod, kForceDeletePod, kDeleteClaim, kReplacePod };
  Kind kind = Kind::kRestartPod;
  NodeId broker = kNoNode;
  std::string object, uid;  // The name and the UID of the Pod or claim to delete.
  // For kReplacePod, this is true if the broker still serves from its remaining volumes.
  bool broker_serving = false;
  std::string reason;      // A sentence that explains why the step is needed.
  std::string cause;       // DiskFailure::cause if the step belongs to the replacement of a volume.
  std::string blocked_by;  // The reason why the step cannot be taken now, or "" if it can.
  bool waiting = false;    // True if the obstacle is temporary, and false if the user has to act.

  bool blocked() const { return !blocked_by.empty(); }
};

// The reason and the message for a status condition.
struct NodeProblem {
  std::string reason;  // A CamelCase word.
  std::string message;
};

struct HealPlan {
  std::vector<HealStep> steps;             // Ordered by broker.
  std::vector<NodeProblem> node_problems;  // Ordered by broker.
};

// Returns the repair steps and the conditions to report. Durations in the messages are rounded down to a few
// fixed values, so that the status is not rewritten every second. All steps are blocked if the mode is Report
// or the topology is unknown. The unblocked steps restart at most one hung broker and replace the volumes of
// at most one broker.
HealPlan PlanHealing(const HealingInput& input);

// The claims of one broker that need to be replaced, and the reason.
struct DiskFailure {
  std::string problem;      // The CamelCase reason of the condition.
  std::string description;  // A description of the observed failure.
  std::string cause;        // The problem, followed by the name of the Node for NodeLost. It has no spaces.
  // Pointers into HealNode::claims.
  std::vector<const HealClaim*> claims;
  bool all_claims = false;  // True if all claims of the broker are replaced.
};
// Returns the claims of `broker` that need to be replaced. The list is empty if its disks are healthy.
// `broker` must outlive the result.
DiskFailure FindDiskFailure(const HealNode& broker);

}  // namespace dohle::reconcile
