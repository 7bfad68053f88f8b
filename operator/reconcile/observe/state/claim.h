// The state of a PersistentVolumeClaim, as the planners use it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "operator/k8s/json.h"
#include "operator/k8s/object.h"
#include "operator/reconcile/observe/state/pod_state.h"
#include "operator/resources/member.h"

namespace dohle::reconcile {

// The operator sets this annotation to "true" on a claim that already existed when the operator first needed
// it. Such a claim may hold data.
inline constexpr std::string_view kAdoptedAnnotation = "dohle.dev/adopted";
// If a node refuses to start because a volume holds the data of another cluster or node, the operator sets
// this annotation to "true" on all claims of that node. It does not delete such a claim. The value changes to
// "false" once the node has started with those volumes.
inline constexpr std::string_view kForeignVolumeAnnotation = "dohle.dev/foreign-volume";
// This annotation records the StorageClass that the operator requested when it created the claim. It can
// differ from the claim's actual class, because an admission webhook may have changed the request (see
// plan/rewrites.h). The value is cleared when the Cluster's spec names another class.
inline constexpr std::string_view kNamedClassAnnotation = "dohle.dev/named-class";
// This annotation names the Kubernetes Node on which a Pod has used the volume. It is needed for a claim that
// was bound to an existing volume, and therefore lacks the annotation volume.kubernetes.io/selected-node.
inline constexpr std::string_view kHostAnnotation = "dohle.dev/host";
// While a Cluster is being restored from a backup, this annotation of its claims holds the number of the
// restore point. Afterwards it is "complete".
inline constexpr char kRestorePointAnnotation[] = "dohle.dev/restore-point";
// The value of the component label on trial claims and their Pods (see volumes/volume_trial.h).
inline constexpr std::string_view kTrialComponent = "volume-trial";

// All sizes are in bytes, and -1 means that a size is unknown or not set.
struct Claim {
  std::string name, ns, uid, resource_version;
  int64_t created_ms = 0;
  std::string volume_name;  // The name of the PersistentVolume, or "" if there is none.
  bool deleting = false;
  bool has_finalizer = false;  // See kClaimFinalizer.
  bool bound = false, lost = false;
  // True if the claim cannot hold data: it has never had a volume, and it waits neither for a snapshot nor
  // for a particular volume.
  bool unbound = false;
  bool adopted = false, trial = false;  // See the constants above.
  std::optional<bool> foreign;          // It is unset if the node has never refused the volume.
  resources::Removal removal = resources::Removal::kNone;
  std::string recovery_request;  // See resources::kQuorumRecoveryAnnotation.
  std::string restore_point;     // See kRestorePointAnnotation.
  // True if the claim belongs to a static quorum, which the operator does not run.
  bool static_quorum = false;
  // The Kubernetes Node for which the volume was provisioned. If Kubernetes has not recorded one, this is the
  // value of kHostAnnotation, or "" if that annotation is missing too.
  std::string host;
  bool provisioned_for_host = false;
  std::string zone, zone_label;  // See resources::kZoneAnnotation and resources::kZoneLabelAnnotation.
  std::string storage_class;     // "" if the claim names no class.
  std::string named_class;       // See kNamedClassAnnotation.
  std::vector<std::string> access_modes;
  bool has_class = false;  // True if spec.storageClassName is set, even to "".
  int64_t requested = -1;  // The size that the claim requests.
  int64_t capacity = -1;   // The capacity of the bound volume, or -1 while the claim is unbound.
  // The size in the Cluster's spec when the operator last updated the claim (kSizeAnnotation).
  int64_t specified = -1;
  int64_t grown = -1;  // The size to which the volume was grown because it was full (kGrownAnnotation).

  // The state of a resize, as the storage driver and the kubelet report it in status.conditions and
  // status.allocatedResourceStatuses (KEP-284, KEP-1790).
  enum class Resize {
    kNone,
    kInProgress,  // The storage is being expanded.
    kFileSystem,  // The storage has been expanded. The file system follows online or at the next mount.
    kFailed,      // The resize has failed and needs manual intervention.
  };
  Resize resize = Resize::kNone;
  int64_t resize_since_ms = 0;  // The wall-clock time at which this state began, or 0 if unknown.
  std::string resize_message;   // The message of the resize condition, or "" if it has none.
  // The reason why a change of the VolumeAttributesClass failed, or "" if none did.
  std::string modify_error;

  // ObserveNodes() sets the remaining fields.
  int32_t node = -1;
  std::string volume;  // The name of the volume in the spec, which may no longer list it.
  int32_t index =
      -1;  // The position of the volume in the spec, or -1. The first volume holds the metadata log.
  // True if the claim has been deleted, and its volume only still exists because the node's Pod uses it.
  bool deleted_under_pod = false;
  // True if the operator is known to have retained the volume (see volumes/deleted_claims.h).
  bool retained = false;
  bool failed = false;      // True if the log directory is offline after an I/O error.
  bool unwritable = false;  // True if it is offline because it is full or write-protected.
  // The state of the Kubernetes Node `host`. The operator reads it only if the volume is local to that Node
  // and the Pod cannot be scheduled. Otherwise it is kUnknown.
  NodeState host_state = NodeState::kUnknown;

  // Returns true if this claim has the StorageClass `wanted`, or was requested with it. In both cases,
  // replacing the claim to get that class would achieve nothing.
  bool SatisfiesClass(const std::string& wanted) const {
    return wanted == storage_class || (!wanted.empty() && wanted == named_class);
  }
  // Returns true if the claim is bound and requests more than its capacity.
  bool resize_pending() const { return capacity >= 0 && requested > capacity; }
};

// Parses a v1 PersistentVolumeClaim. It never fails, and missing fields are treated as unknown.
Claim ReadClaim(const k8s::ObjectMeta& meta, const k8s::Json& body);

}  // namespace dohle::reconcile
