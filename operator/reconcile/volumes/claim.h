// The state of a broker's PersistentVolumeClaim: its requested size, its capacity and the progress of a
// resize.
#pragma once

#include <cstdint>
#include <string>

#include "operator/k8s/json.h"
#include "operator/k8s/object.h"

namespace dohle::reconcile {

// All sizes are in bytes, and -1 means that a size is unknown or not set.
struct Claim {
  std::string name, uid;
  std::string volume_name;  // The name of the PersistentVolume, or "" if there is none.
  bool deleting = false;
  std::string storage_class;  // "" if the claim names no class.
  bool has_class = false;     // True if spec.storageClassName is set, even to "".
  int64_t requested = -1;     // The size that the claim requests.
  int64_t capacity = -1;      // The capacity of the bound volume, or -1 while the claim is unbound.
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

  // Returns true if the claim is bound and requests more than its capacity.
  bool resize_pending() const { return capacity >= 0 && requested > capacity; }
};

// Parses a v1 PersistentVolumeClaim. It never fails, and missing fields are treated as unknown.
Claim ReadClaim(const k8s::ObjectMeta& meta, const k8s::Json& body);

}  // namespace dohle::reconcile
