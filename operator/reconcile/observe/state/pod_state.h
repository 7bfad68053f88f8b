// The state of the Pod of a broker or dedicated controller, as the operator uses it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/ids.h"
#include "operator/reconcile/observe/state/live_objects.h"
#include "operator/resources/member.h"

namespace dohle::reconcile {

// These exit codes are defined in broker/broker_process.cc. Only the second is evidence of a failed disk.
inline constexpr int64_t kDamagedDataExitCode = 3;
inline constexpr int64_t kDiskFailureExitCode = 4;

// During a rolling restart, the operator may recreate a Pod from the last spec that is known to work (see
// rolling/proven_revision.h). This annotation of such a Pod holds the digest of the newer spec that the Pod
// did not get.
inline constexpr std::string_view kWithheldAnnotation = "dohle.dev/withheld-revision";
// If Kubernetes rejects a Pod, the operator may create the Pod from another revision of the spec instead.
// This annotation of the created Pod holds the message of the rejection.
inline constexpr std::string_view kRejectionAnnotation = "dohle.dev/rejection";

// The state of a Kubernetes Node. kGone means that the Node object was deleted. kOutOfService means that it
// has the taint node.kubernetes.io/out-of-service, by which an administrator confirms that the machine is off.
enum class NodeState { kUnknown, kReady, kNotReady, kGone, kOutOfService };
inline bool IsOff(NodeState state) { return state == NodeState::kGone || state == NodeState::kOutOfService; }

// All times are milliseconds since the Unix epoch on the operator's clock (see timed_object.h).
struct PodState {
  NodeId id = kNoNode;  // The ID of the broker or dedicated controller, from the Pod's label.
  // `node` is the name of the Kubernetes Node, or "" if the Pod is not scheduled yet.
  std::string name, uid, resource_version, node, pod_ip, host_ip;
  std::string image;       // The image that the operator requested for the broker container.
  std::string phase;       // Pending, Running, Succeeded, Failed or Unknown.
  bool controller = true;  // True if the Pod has a controller port, so that it can be a voter.
  // True if the Pod is ready and is not being deleted.
  bool ready = false;
  bool started = false;  // True if the container has been ready at least once since it started.
  bool deleting = false;
  int64_t deletion_time_ms = 0;  // For a terminating Pod, its deletion deadline.
  int64_t ready_since_ms = 0;    // The time when the Ready condition last changed, or 0 if unknown.
  int64_t started_ms = 0;        // The time when the container started, or else when the Pod was created.
  int64_t restarts = 0;          // The sum over all containers, including sidecars and init containers.
  bool crash_looping = false;    // True if one of the operator's containers is in CrashLoopBackOff.
  int64_t exit_code = 0;         // The last exit code of the broker container.
  bool volume_affinity_conflict = false;  // True if the Pod cannot be scheduled because of its volumes.
  // The reason why the Pod cannot become ready, as a CamelCase reason and a message. Both are "" if no
  // problem is known. The problem may be temporary. For example, a new Pod is "Unschedulable" until its
  // volumes have been provisioned.
  std::string problem_reason, problem_message;
  std::string template_digest;  // Identifies the user's Pod template. It is "" if the Pod has none.
  // The restarts of all sidecars and init containers that the operator did not define, and the time when the
  // last of the running ones started, or 0.
  int64_t sidecar_restarts = 0, sidecar_started_ms = 0;
  api::InternalTlsStage internal_tls = api::InternalTlsStage::kDisabled;
  std::string plaintext_listener;  // See resources::RecordedSecurity.
  bool has_certificates = false;   // True if the Pod mounts the Secret with the nodes' certificates.
  // If the broker container was last killed for lack of memory, `out_of_memory` is a message that names the
  // limit and the remedy, and `out_of_memory_ms` is the time of the kill. Both stay set after the container
  // has restarted.
  std::string out_of_memory;
  int64_t out_of_memory_ms = 0;
  // True if Kubernetes has marked the Pod as not ready because its kubelet has stopped reporting.
  bool kubelet_silent = false;
  std::string ns;
  // `owned` is true if the Pod belongs to the Cluster, and `controlled` is true if its controller reference
  // also has the Cluster's UID. An orphaned Pod, or the Pod of a deleted Cluster with the same name, is owned
  // but not controlled. Only LivePods() sets these fields.
  bool owned = false, controlled = false;
  int64_t created_ms = 0;
  bool container_running = false;
  std::string termination_message;   // The message of the broker container's last exit.
  std::vector<std::string> secrets;  // The Secrets that the Pod mounts.
  std::string properties_map;        // The ConfigMap with the Pod's server.properties.
  std::string settings;  // The revision with which the Pod was created (see resources/pod_settings.h).
  std::string withheld_revision, rejection, recovery_request;  // The values of these annotations.
  std::optional<std::string> rack;  // The rack that the Pod was given on its present Node. It may be empty.
  // The zone in which the Pod runs or must run, or "" if it is unknown, and the node label to which it refers.
  std::string zone, zone_label;
  NodeState node_state = NodeState::kUnknown;  // See healing/node_states.h.

  bool exists() const { return !name.empty(); }
  // Returns true if the broker container last exited with `code`, and has not been ready since.
  bool ExitedWith(int64_t code) const { return !started && exit_code == code; }
  resources::Role role() const { return resources::RoleOf(id.value()); }
};

// Parses the state of `pod`. It never fails, and missing fields stay empty. The result is valid for as long
// as `pod` is.
const PodState& ReadPodState(const OwnedObject& pod);

}  // namespace dohle::reconcile
