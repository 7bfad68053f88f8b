// Plans the changes to the volumes of dedicated controllers. A volume grows in place. To shrink it or to
// change its storage class, it is replaced, one controller at a time. The controller is removed as a voter,
// and then its Pod and its claim are deleted. It returns with the same ID, catches up and becomes a voter
// again before the next replacement starts.
//
// The claim is deleted only after the controller has been out of contact for kCaughtUpMs. Until then, the old
// disk looks like a caught-up observer and could be added as a voter that would never vote.
//
// The functions are pure and store no progress. A replacement is in progress for the controller that is not a
// voter and has an outdated claim.
#pragma once

#include <vector>

#include "operator/reconcile/kafka/topology.h"
#include "operator/reconcile/membership/membership.h"
#include "operator/reconcile/plan/object_steps.h"
#include "operator/reconcile/state/cluster_resource.h"
#include "operator/reconcile/volumes/volume_replacement.h"

namespace dohle::reconcile {

// Returns the controller whose volume is replaced now, and why the others wait. `membership.controllers` must
// already be set.
VolumeReplacementPlan PlanControllerVolumeReplacements(const ClusterResource& cluster,
                                                       const LiveObjects& live, const Topology* topology,
                                                       const Membership& membership);

// Returns the steps for the current replacement and for the waiting ones. The removal of the voter is planned
// by scale_steps.h. `topology` is null if the cluster could not be observed.
std::vector<PlannedStep> ControllerVolumeReplacementSteps(const ClusterResource& cluster,
                                                          const Membership& membership,
                                                          const LiveObjects& live, const Topology* topology);

// Sets the sizes in the desired claims of controllers. An existing claim keeps its storage class and never
// shrinks, because Kubernetes allows neither change.
void SizeControllerClaims(const ClusterResource& cluster, const LiveObjects& live,
                          std::vector<DesiredObject>* desired);

}  // namespace dohle::reconcile
