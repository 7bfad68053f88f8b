// Decides when the volumes of a node are replaced because they must shrink or move to another storage class, or because
// the user has deleted a claim or has run `kubectl dohle replace-volumes`. replacement_stages.h carries that out.
//
// One broker at a time is drained, stopped and started again on new volumes. The other
// brokers hold its replicas in the meantime. The Balancer (balancing/balancer.h) plans those moves.
//
// If every other broker already has a replica of a partition, the replica stays assigned, and the broker
// copies it again after the replacement. This is safe as long as other replicas are in sync. That is checked
// before the broker stops, and again before its volumes are deleted.
//
// A dedicated controller holds no replicas. It is removed as a voter instead, and it returns with the same
// ID. The next replacement starts when it has caught up and is a voter again.
//
// The functions are pure and derive all progress from the observed state. A replacement therefore continues
// after a restart of the operator, and it is cancelled when the change to the spec is reverted.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "operator/api/cluster.h"
#include "operator/reconcile/common/kafka/topology.h"
#include "operator/reconcile/decide/plan/planned_step.h"
#include "operator/reconcile/decide/volumes/replacement_stages.h"
#include "operator/reconcile/decide/volumes/volume_size.h"
#include "operator/reconcile/observe/state/claim.h"
#include "operator/resources/member.h"

namespace dohle::reconcile {

// Returns why the volume of `claim` must be replaced, or "" if it need not be. `size` is the result of
// DesiredVolumeSize() for that claim.
std::string ReplacementReason(const api::StorageVolume& volume, const Claim& claim, const VolumeSize& size);

// A node whose volumes need to be replaced.
struct VolumeReplacement {
  int32_t node = 0;
  std::string reason;        // The result of ReplacementReason() for the node's volumes.
  int64_t new_bytes = -1;    // The total size of the new volumes, or -1 if unknown.
  bool in_progress = false;  // True if the node is being drained, has left the quorum or has stopped.
  // True if the node is down and the user has given up its volumes. It is not drained then, and
  // plan/safety.h decides whether its data may be discarded.
  bool down = false;
  bool checked = true;  // False until the new volumes are known to be available (see volume_trial.h).
  resources::LastCopy last_copy = resources::LastCopy::kNeverReported;
  bool replaces_failed_volume = false;  // True if the user's request includes a failed log directory.
  bool discarded =
      false;  // True if a deleted claim or a request requires the replacement, regardless of the spec.
};

struct VolumeReplacementPlan {
  std::optional<int32_t> node;      // The node whose volumes are replaced now, if any.
  Replacement current;              // It describes the replacement of `node`.
  std::optional<int32_t> checking;  // The waiting node that is next once its new volumes have been checked.
  // A node whose replacement cannot proceed yet.
  struct Waiting {
    int32_t node = 0;
    std::string reason;
    Obstacle obstacle;
  };
  std::vector<Waiting> waiting;
};

// Chooses the node whose volumes are replaced now. A node that is down comes first, then a replacement in
// progress, and the active controller comes last.
//
// `members` lists the nodes of one role that the cluster should have, and `cases` those of them that need new
// volumes. `topology` is null if the cluster could not be observed, and no replacement starts in that case. `hold`
// is a reason why no replacement may start or continue. `departing` is a dedicated
// controller that is being removed, and no replacement starts before that has finished.
VolumeReplacementPlan PlanVolumeReplacements(std::vector<VolumeReplacement> cases,
                                             const std::vector<int32_t>& members, const Topology* topology,
                                             std::optional<std::string> hold,
                                             std::optional<int32_t> departing = std::nullopt);

}  // namespace dohle::reconcile
