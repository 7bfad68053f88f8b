// Pure functions that size the claims of a Cluster's nodes, grow them, and track each resize until it
// completes.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "operator/reconcile/common/kafka/topology.h"
#include "operator/reconcile/decide/plan/node_decisions.h"
#include "operator/reconcile/decide/plan/object_steps.h"
#include "operator/reconcile/decide/plan/planned_step.h"
#include "operator/reconcile/decide/volumes/resize.h"
#include "operator/reconcile/decide/volumes/volume_size.h"
#include "operator/reconcile/observe/state/claim.h"
#include "operator/reconcile/observe/state/cluster_resource.h"
#include "operator/reconcile/observe/state/node.h"
#include "operator/resources/member.h"

namespace dohle::reconcile {

// The state of one existing claim, and the decisions about it.
struct VolumeState {
  int32_t node = 0;
  api::StorageVolume volume;
  Claim claim;  // If it is being deleted, a Pod still uses it.
  VolumeSize size;
  ResizeProgress progress;
  std::string replacement_reason;  // The reason why the volume must be replaced, or "".
  bool discarded = false;          // True if the user has deleted the claim or has requested its replacement.
  std::string difference;          // The reason why only a new volume could match the spec, or "".
  // True if the volume differs from the spec, but is kept because the user has not approved its replacement
  // (see volume_approval.h).
  bool kept = false;
};
using VolumeStates = std::vector<VolumeState>;

// Examines the existing claims of `members`. `topology` is null if the cluster could not be observed, and no
// volume grows automatically in that case. `now_ms` is the wall-clock time, which only `progress` depends on.
VolumeStates FindVolumes(const ClusterResource& cluster, std::span<const resources::Member> members,
                         const Nodes& nodes, const Topology* topology, int64_t now_ms);

// Returns the volumes that a replacement of the volumes of `member` discards. If the first volume must be
// replaced, these are all volumes, because it holds the metadata log.
VolumeStates VolumesToReplace(const ClusterResource& cluster, const resources::Member& member,
                              const Nodes& nodes);

// Returns `volume` with the size that a new claim of a node with `role` needs. If the spec has lowered the
// size without an approval, the existing nodes keep their larger volumes. The new claim then gets the larger
// size too, because it may have to hold as much data.
api::StorageVolume WithKeptSize(api::StorageVolume volume, resources::Role role, const VolumeStates& volumes);

// Sets the requested sizes and the size annotations of the claims of `members`. An existing claim keeps its
// storage class and never shrinks, because Kubernetes allows neither change. If the spec asks for one of them,
// the claim is replaced later, and it keeps its size until then. As an exception, a full claim that waits only
// for a new storage class still grows automatically. A new claim gets the largest size to which the same
// volume has grown automatically on a node of the same role, up to autoGrow.maxSize. It is never smaller than
// the size in the spec.
void SizeClaims(const ClusterResource& cluster, std::span<const resources::Member> members,
                const VolumeStates& volumes, NodeDecisions* decisions);

// Returns the steps that grow the brokers' claims in `desired`, followed by steps that report resizes in
// progress, failed resizes and full volumes. All are background steps (Priority::kBackground), which means
// that they do not keep the Cluster from being Ready. A failed resize or a full volume still makes the
// Cluster Degraded. The claim of a dedicated controller grows by an ordinary update instead.
PlannedSteps PlanVolumeGrowth(const VolumeStates& volumes, const std::vector<DesiredObject>& desired);

// Returns a background step for each volume that the user has removed from the spec, but that stays in use.
PlannedSteps ReportKeptVolumes(const ClusterResource& cluster);

// Returns a restart for each broker whose file system only grows when it is remounted, unless `objects`
// already changes its Pod.
std::vector<PendingRestart> PlanRemounts(const VolumeStates& volumes, const Nodes& nodes,
                                         const ObjectSteps& objects);

// Adds advice to `refused` if it is kPermissionDenied and `apply` creates or updates a claim. An update is
// assumed to grow the claim. Returns any other error unchanged.
Status ExplainRejection(const ApplyObject& apply, Status refused);

}  // namespace dohle::reconcile
