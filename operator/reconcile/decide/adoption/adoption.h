// Adopts objects that belong to a Cluster (common/ownership/ownership.h), but that the operator did not
// create for this Cluster resource. Examples are objects that a backup tool has restored, and claims that an
// administrator has prepared. The tasks run on the executor of `client`, and their arguments must outlive
// them.
#pragma once

#include <cstdint>

#include "lib/env/task.h"
#include "operator/k8s/client.h"
#include "operator/reconcile/observe/state/live_objects.h"

namespace dohle::reconcile {

// Returns true if `object` is a claim that an administrator has prepared for the Cluster. The caller must
// have checked that it has the name of one of the Cluster's claims. A prepared claim has no controlling
// owner, and no labels except those that Velero adds. Pure.
bool IsPreparedClaim(const k8s::Resource& resource, const k8s::ObjectMeta& object);

// Returns the merge patch that corrects the owner references of `object`. Returns null if they are correct,
// or if the object does not belong to the Cluster. A merge patch is needed because server-side apply cannot
// remove a reference that a backup tool has written. Pure.
k8s::Json AdoptionPatch(const ClusterResource& cluster, const k8s::Resource& resource,
                        const OwnedObject& object);

// Applies AdoptionPatch() to the objects in `live`. If the Cluster is new, so that no claim records its
// quorum yet, the function also looks for prepared claims (see IsPreparedClaim()) and labels them.
//
// Returns true if the caller must wait for its caches, because such a claim was found or because the Cluster
// has been deleted. Returns kDataLoss, with advice for the user, if a claim seems to be prepared for a volume
// that the spec omits. No node may start then.
env::Task<StatusOr<bool>> AdoptObjects(k8s::Client* client, const ClusterResource* cluster,
                                       const LiveObjects* live);

// Labels the prepared claim `claim` as a claim of the node `id`, so that the informers deliver it.
env::Task<Status> AdoptClaim(k8s::Client* client, const ClusterResource* cluster,
                             const k8s::ObjectMeta* claim, int32_t id);

}  // namespace dohle::reconcile
