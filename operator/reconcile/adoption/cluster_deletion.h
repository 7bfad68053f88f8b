// Carries out spec.storage.deletionPolicy for the claims and the certificates of a Cluster. They have no
// owner reference (see ownership/ownership.h), so a Cluster with the policy Delete has a finalizer instead.
#pragma once

#include <string_view>

#include "lib/env/task.h"
#include "operator/k8s/client.h"
#include "operator/reconcile/state/live_objects.h"

namespace dohle::reconcile {

// Removes the finalizer from the claims in `live`, whose `cluster` is being deleted or is null. Their owner can
// then delete them, even after the operator has been uninstalled. If a claim is already deleted, it first retains the
// volume, unless the policy is Delete, the namespace is being deleted, or the operator lacks the permission. The
// arguments must outlive the task.
env::Task<Status> ReleaseClaims(k8s::Client* client, const ClusterResource* cluster, const LiveObjects* live);

// Deletes the claims and the Secrets of `cluster`, which is being deleted, and removes its finalizer. It
// keeps them if the policy is not Delete, if the CRD or the namespace is being deleted, or after
// `--cascade=orphan`. It always keeps foreign volumes. The arguments must outlive the task, which runs on the
// client's executor.
env::Task<Status> FinalizeCluster(k8s::Client* client, const ClusterResource* cluster,
                                  const LiveObjects* live);

}  // namespace dohle::reconcile
