// Finds the members of a Cluster whose volumes a user wants replaced, and passes them to volumes/volume_replacement.h
// and volumes/replacement_stages.h. If the change to the spec is reverted, a replacement is cancelled in the same way as
// a removal. In all functions, `topology` is null if the cluster could not be observed. The functions are pure.
#pragma once

#include <cstdint>
#include <string>

#include "operator/reconcile/common/kafka/topology.h"
#include "operator/reconcile/decide/membership/membership.h"
#include "operator/reconcile/decide/plan/planned_step.h"
#include "operator/reconcile/decide/volumes/volume_replacement.h"
#include "operator/reconcile/observe/state/cluster_resource.h"
#include "operator/resources/member.h"

namespace dohle::reconcile {

// Returns the plan for the volume replacements of the members with `role`. `membership` must already list
// these members and those that are leaving. For `storage`, see ComputeMembership().
VolumeReplacementPlan ChooseVolumeReplacement(const ClusterResource& cluster, const Membership& membership,
                                              Role role, const Topology* topology,
                                              const StorageState* storage);

// Returns the steps for the current replacements and for the waiting ones. membership_steps.h cordons the
// node, removes its vote and stops it, and balancing/balance_steps.h drains it.
PlannedSteps VolumeReplacementSteps(const ClusterResource& cluster, const Membership& membership,
                                    const Topology* topology);

}  // namespace dohle::reconcile
