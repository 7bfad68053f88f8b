// Resolves the fields that a Cluster's spec omits. An omitted field must never reduce brokers, voters,
// storage or retention, so these fields have no default in the CRD and keep their earlier value instead. The
// usual default applies only if there is no earlier value. Code that reads ClusterResource::spec sees the
// result and does not need to know which fields were omitted. The protections (api/protections.h) are resolved
// here too.
//
// The earlier values are stored in `status.effective`, so they survive a restart of the operator. The
// functions are pure and may be called on any thread.
#pragma once

#include "operator/api/cluster.h"
#include "operator/k8s/json.h"
#include "operator/reconcile/common/conditions.h"
#include "operator/reconcile/observe/state/cluster_resource.h"

namespace dohle::reconcile {

// After the user has removed spec.objectStorage, the operator keeps using the store until no topic needs it.
// Returns true if `status` records that this point has been reached. The condition kObjectStorageCondition
// then has the reason kReasonStopping.
bool IsRemovingObjectStorage(const api::ClusterStatus& status);

// Decodes `cluster->stated_spec` and sets `spec`, `errors`, and the fields that describe omissions. `earlier`
// holds the earlier values in the structure of a spec. For a new cluster it may be any value that is not an
// object.
void ResolveSpec(const k8s::Json& earlier, ClusterResource* cluster);

// Returns the value for `status.effective`. If the spec is invalid, the operator does not act on it, and the
// function returns the stored value.
api::RawJson EffectiveSettings(const ClusterResource& cluster);

}  // namespace dohle::reconcile
