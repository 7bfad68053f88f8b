// Reads the StorageClasses and PersistentVolumes that decide whether a claim can get a volume.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "lib/env/task.h"
#include "operator/k8s/client.h"
#include "operator/reconcile/common/conditions.h"
#include "operator/reconcile/observe/state/cluster_resource.h"
#include "operator/reconcile/observe/state/node.h"

namespace dohle::reconcile {

// The operator sets this label on a PersistentVolume that it retains after the claim was deleted. The value
// identifies the cluster that the volume belongs to (see deleted_claims.h).
inline constexpr std::string_view kRetainedForLabel = "dohle.dev/retained-for";

// Returns the value of kRetainedForLabel for `cluster`, or "" if the cluster is new. The value is derived
// from Kafka's cluster id, so it stays the same when the Cluster is deleted and applied again.
std::string RetainedVolumeOwner(const ClusterResource& cluster, const Nodes& nodes);

struct StorageState {
  // False if nothing was read or a request has failed. A missing permission is not a failure.
  bool observed = false;
  // Maps each StorageClass to whether it has a provisioner. It is nullopt if the classes are unknown.
  std::optional<std::map<std::string, bool>> classes;
  std::string default_class;  // It is "" if there is none.
  // The classes that bind a claim before its Pod is scheduled. It is empty unless the spec lists zones.
  std::set<std::string> immediate_classes;
  bool fits_every_zone = false;  // True in local mode, whose volumes are directories on one machine.
  bool reads_volumes = false;    // True if the operator may list PersistentVolumes.
  // The size of the largest unclaimed PersistentVolume of each class. It is only read if the spec uses a
  // class without a provisioner.
  std::map<std::string, int64_t> available_bytes;
  std::vector<OwnedObject> retained;  // The PersistentVolumes with this Cluster's kRetainedForLabel.
  // The PersistentVolumes of deleted claims that are not retained yet, by the UID of the claim.
  std::map<std::string, OwnedObject> endangered;

  std::string ClassOf(const api::StorageVolume& volume) const {
    return volume.storage_class_name.value_or(default_class);
  }
  // Returns true if `volume` is known to depend on PersistentVolumes that an administrator creates.
  bool LacksProvisioner(const api::StorageVolume& volume) const;
  // Returns true if an unclaimed PersistentVolume is large enough for `volume`.
  bool HasAvailable(const api::StorageVolume& volume) const;
  // Returns the problem and the next step if `volume` needs a class that does not exist, and otherwise "".
  std::string MissingClass(const api::StorageVolume& volume) const;
  // Returns the problem and the next step if a new claim for `volume` could be bound in the wrong zone, and otherwise
  // "".
  std::string ImmediateBinding(const api::StorageVolume& volume) const;
  // Returns the cause and the next step for `claim`, which requests `volume`, if it has waited unusually long
  // to be bound. Otherwise returns "". `now_ms` is the wall-clock time.
  std::string Overdue(const api::StorageVolume& volume, const Claim& claim, int64_t now_ms) const;
};

// Reads the state. It never fails. The arguments must outlive the task, which runs on the client's executor.
env::Task<StorageState> ObserveStorage(k8s::Client* client, const ClusterResource* cluster,
                                       const Nodes* nodes);

// Returns the names of the PersistentVolumes that the operator has retained for the claims of an earlier Cluster with
// the name of the new `cluster`. Returns none after an error. The arguments must outlive the task.
env::Task<std::vector<std::string>> FindVolumesOfPredecessor(k8s::Client* client,
                                                             const ClusterResource* cluster);

}  // namespace dohle::reconcile
