// The rule that decides which Kubernetes objects belong to a Cluster or a User.
//
// The owner's uid cannot decide this alone, because every object gets a new uid when it is restored from a
// backup. The operator therefore marks each object with the name of its owner, for example in labels. An
// object belongs to a resource if it has that mark and no other resource is its controller.
//
// Owner references only serve the garbage collector. Claims and Secrets never have one. Otherwise, the
// garbage collector would delete them when a restore leaves stale references, or when the CRD is deleted.
#pragma once

#include <string>

#include "lib/env/task.h"
#include "operator/k8s/client.h"
#include "operator/k8s/object.h"

namespace dohle::reconcile {

// Returns true if `object` belongs to `owner`, which is of the kind `kind` and in the same namespace.
// `marked` is true if the object carries the operator's mark for `owner`. Pure.
bool BelongsTo(const k8s::ObjectMeta& object, const k8s::Resource& kind, const k8s::ObjectMeta& owner,
               bool marked);

// Calls BelongsTo() for a Cluster. An object counts as marked if its labels name the operator as its manager
// and `cluster` as its Cluster.
bool BelongsToCluster(const k8s::ObjectMeta& object, const k8s::ObjectMeta& cluster);

// Returns true if the namespace `ns` or the CRD of `kind` is missing or is being deleted. A resource that is
// deleted at such a time is only deleted as a side effect, so the operator must destroy neither its data nor
// its credentials. Returns an error if the answer is unknown.
//
// The check needs the permission to create objects of `kind`, although it creates none. `client` must outlive
// the task, which runs on the client's executor.
env::Task<StatusOr<bool>> IsTornDown(k8s::Client* client, k8s::Resource kind, std::string ns);

}  // namespace dohle::reconcile
