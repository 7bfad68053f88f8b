// Pure functions that size the claims of a Cluster's nodes, grow them, and track each resize until it
// completes.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "operator/reconcile/kafka/topology.h"
#include "operator/reconcile/plan/object_steps.h"
#include "operator/reconcile/plan/planned_step.h"
#include "operator/reconcile/state/cluster_resource.h"
#include "operator/reconcile/state/live_objects.h"
#include "operator/reconcile/volumes/claim.h"
#include "operator/reconcile/volumes/resize.h"
#include "operator/reconcile/volumes/volume_size.h"
#include "operator/resources/member.h"

namespace dohle::reconcile {

// The state of one existing claim, and the decisions about it.
struct VolumeState {
  int32_t node = 0;
  api::StorageVolume volume;
  Claim claim;  // The claim, which is not being deleted.
  VolumeSize size;
  ResizeProgress progress;
  std::string replacement_reason;  // The result of ReplacementReason().
};
using VolumeStates = std::vector<VolumeState>;

// Examines the existing claims of `members`. `topology` is null if the cluster could not be observed, and no
// volume grows automatically in that case. `now_ms` is the wall-clock time, which only `progress` depends on.
VolumeStates FindVolumes(const ClusterResource& cluster, std::span<const resources::Member> members,
                         const LiveObjects& live, const Topology* topology, int64_t now_ms);

// Sets the requested sizes and the size annotations of the claims in `desired`. An existing claim keeps its
// storage class and never shrinks, because Kubernetes allows neither change. If the spec asks for one of them,
// the claim is replaced later, and it keeps its size until then. As an exception, a full claim that waits only
// for a new storage class still grows automatically. A new claim gets the largest size to which the same
// volume has grown automatically on a node of the same role, up to autoGrow.maxSize. It is never smaller than
// the size in the spec.
void SizeClaims(const ClusterResource& cluster, const VolumeStates& volumes,
                std::vector<DesiredObject>* desired);

// Returns the steps that grow the brokers' claims in `desired`, followed by steps that report resizes in
// progress, failed resizes and full volumes. All are background steps (PlannedStep::background), which means
// that they do not keep the Cluster from being Ready. A failed resize or a full volume still makes the
// Cluster Degraded. The claim of a dedicated controller grows by an ordinary update instead.
PlannedSteps PlanVolumeGrowth(const VolumeStates& volumes, const std::vector<DesiredObject>& desired);

// Returns a restart for each broker whose file system only grows when it is remounted, unless `objects`
// already changes its Pod.
std::vector<PendingRestart> PlanRemounts(const ClusterResource& cluster, const VolumeStates& volumes,
                                         const LiveObjects& live, const ObjectSteps& objects);

// Adds advice about volume expansion to `refused` if it is kPermissionDenied and `apply` updates an existing
// claim. The function does not check whether the update grows the claim. Returns any other error unchanged.
Status ExplainRejection(const ApplyObject& apply, Status refused);

}  // namespace dohle::reconcile
