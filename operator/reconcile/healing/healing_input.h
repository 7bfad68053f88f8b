// The input of the healing planner: the brokers of one Cluster, as Kubernetes and the metadata quorum report
// them. This plain data is rebuilt in each reconcile pass.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "operator/api/cluster.h"
#include "operator/reconcile/kafka/topology.h"

namespace dohle::reconcile {

// The state of a Kubernetes Node. kGone means that the Node object was deleted. kOutOfService means that it
// has the taint node.kubernetes.io/out-of-service, by which an administrator confirms that the machine is
// off.
enum class NodeState { kUnknown, kReady, kNotReady, kGone, kOutOfService };

// The claim for one log directory.
struct HealClaim {
  // The name is always set. The UID is "" if the claim does not exist.
  std::string name, uid;
  bool deleting = false;
  bool lost = false;         // The PersistentVolume no longer exists.
  bool failed = false;       // True if the directory is offline after an I/O error.
  bool unwritable = false;   // True if the directory is offline because it is full or write-protected.
  std::string replaced_for;  // The cause for which the operator deleted the previous claim of this name.
  std::string node;          // The Node for which the volume was provisioned, or "" if there is none.
  // The state of `node`. It is only known for a local volume that keeps its Pod from being scheduled.
  NodeState node_state = NodeState::kUnknown;
};

struct HealNode {
  NodeId id = kNoNode;
  std::string pod, pod_uid;  // Both are "" if the broker has no Pod.
  bool wanted = true;        // True if the broker should be running.
  bool running = false;      // True if the Pod is in the Running phase.
  bool started = false;      // True if the container has been ready at least once since it started.
  bool deleting = false;
  // For a terminating Pod, the time since its deletion deadline. It is negative during the grace period.
  int64_t overdue_ms = 0;
  bool crash_looping = false;
  // These two give the reason of the last exit, if the process has not been ready since.
  bool damaged = false;      // True if it could not understand its data.
  bool disk_failed = false;  // True if its disk returned an I/O error.
  // The restart count of the container.
  int64_t restarts = 0;
  bool stuck_pending = false;  // True if the Pod cannot be scheduled or its image cannot be pulled.
  bool volume_affinity_conflict = false;  // True if the Pod cannot be scheduled because of its volumes.
  std::string node;                       // The Node of the Pod, or "" if it is not scheduled.
  NodeState node_state = NodeState::kUnknown;
  std::vector<HealClaim> claims;  // The first claim holds the metadata log.
  // HealingTracker (healing_tracker.h) sets the remaining fields.
  //
  // The time for which the same set of claims has been unusable.
  int64_t unusable_ms = 0;
  // The time for which the broker has been fenced while it was running, or 0 if it is not known to be fenced.
  int64_t fenced_ms = 0;
  // The number of recent restarts because the broker hung.
  int32_t hang_restarts = 0;
  // The full length of the current back-off period, or 0 if it has expired.
  int64_t back_off_ms = 0;
};

struct HealingInput {
  std::vector<HealNode> brokers;       // The brokers and the dedicated controllers, sorted by ID.
  const Topology* topology = nullptr;  // Null if the Kafka cluster could not be observed.
  api::HealingMode mode = api::HealingMode::kAuto;
  int64_t replace_after_ms = 0;  // The time for which claims must be unusable before they are replaced.
  std::string wipe_history;      // The name of the ConfigMap that records replaced claims, for messages.
};

}  // namespace dohle::reconcile
