// Protects the data of claims that a user or another program has deleted. The functions are pure.
//
// Kubernetes cannot undo the deletion of a claim, and it erases the volume once the claim is gone. Every
// claim of a node therefore has a finalizer, so that the protection does not depend on how soon the operator
// reacts. After a deletion, the operator takes these steps:
// 1. It sets the reclaim policy of the PersistentVolume to Retain, and only then removes the finalizer.
// 2. It binds the node's next claim to that volume, unless the other nodes have all of the data.
// 3. It restores the previous reclaim policy.
//
// If the node's Pod is still running, it is kept until volume_replacement.h has drained the node. If the node
// has failed because of the volume, the volume is retained only if it may hold the last copy of records. Such
// a volume is not reattached if healing has deleted its claim.
#pragma once

#include <string_view>
#include <vector>

#include "operator/reconcile/common/conditions.h"
#include "operator/reconcile/decide/plan/planned_step.h"
#include "operator/reconcile/decide/volumes/storage_input.h"

namespace dohle::reconcile {

// Adds the operator's finalizer to the nodes' claims. It skips a claim that is being deleted and lacks the
// finalizer, because Kubernetes allows no new finalizers on such an object.
void AddClaimFinalizers(const StorageInput& input, NodeDecisions* decisions);

// Returns the steps that report deleted claims and that retain, reattach and release their volumes. It also
// forbids evictions and points new claims to the retained volumes.
PlannedSteps PlanDeletedClaims(const StorageInput& input, NodeDecisions* decisions);

// Returns true if the volume of `claim` may hold data that a successor of its deleted Cluster would use.
bool MayHoldData(const OwnedObject& claim);

// Handles a `claim` that was deleted together with its Cluster. Returns the merge patch that retains the
// claim's `volume`, so that a later Cluster can reattach it. Returns null if the volume needs no change.
k8s::Json RetentionWithoutCluster(const OwnedObject& claim, const OwnedObject& volume);

// Sets Claim::retained for each claim whose volume the operator has retained. While a Pod uses a deleted
// claim without that flag, plan/safety.h refuses to restart the Pod, because the volume would be erased.
void MarkRetainedVolumes(const StorageState& storage, Nodes* nodes);

}  // namespace dohle::reconcile
