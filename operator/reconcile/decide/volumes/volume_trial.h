// Checks that a node can get its new volumes before its old ones are given up. The functions are pure.
//
// The operator creates a trial claim with the new class and size, and waits until it is bound. That tests the
// class, its provisioner, quotas and admission policies, and it needs no permission outside the namespace.
// Many classes provision only for a Pod, so a waiting trial claim gets a Pod that exits at once. The trial
// claim is deleted after the old claim, or when the change is reverted.
//
// An admission webhook may change the class or the size of new claims. If the only purpose of a replacement
// is to get the class or size in the spec, it would then achieve nothing, so its trial fails. A dry run
// normally detects this before the trial claim is created.
//
// A StorageClass without a provisioner gets no trial claim, because that claim would use up one of the
// PersistentVolumes that an administrator has created. It is enough that a suitable volume is available.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "operator/reconcile/decide/plan/planned_step.h"
#include "operator/reconcile/decide/volumes/storage_input.h"

namespace dohle::reconcile {

// If this annotation of a Cluster is "true", the operator replaces volumes without creating trial claims
// first. That helps, for example, if a quota has no room for them.
inline constexpr std::string_view kSkipVolumeTrialAnnotation = "dohle.dev/skip-volume-trial";

// Returns true if the check has succeeded for every volume of `member` that must be replaced.
bool NewVolumesAreAvailable(const ClusterResource& cluster, const resources::Member& member,
                            const Nodes& nodes, const StorageState& storage);

// Adds the trial objects for the nodes in `checking`. Returns the steps that report failed
// checks and delete the trial claims that are no longer needed.
PlannedSteps PlanVolumeTrials(const StorageInput& input, std::span<const int32_t> checking,
                              NodeDecisions* decisions);

}  // namespace dohle::reconcile
