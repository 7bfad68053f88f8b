// Carries out spec.storage.deletionPolicy for the claims and the certificates of a Cluster. They have no
// owner reference (see common/ownership/ownership.h), so a Cluster with the policy Delete has a finalizer instead.
#pragma once

#include <string_view>

#include "lib/env/task.h"
#include "operator/k8s/client.h"
#include "operator/reconcile/common/event_sink.h"
#include "operator/reconcile/observe/state/live_objects.h"

namespace dohle::reconcile {

// Cleans up after a deleted Cluster. `cluster` is the Cluster that is being deleted, or null if it no longer
// exists.
//
// First, the function removes the operator's finalizer from the claims in `live`, so that a user can later
// delete them without an operator. If a claim is already being deleted, its PersistentVolume is first set to
// Retain, unless the policy is Delete or the namespace is being deleted. If the operator lacks the permission
// for that, it keeps the finalizer, records an event on the claim, and returns kPermissionDenied.
//
// Then the function deletes the claims and the Secrets of `cluster`, and removes the Cluster's finalizer. The
// claims and Secrets are kept if the policy is not Delete, if the CRD or the namespace is being deleted, or
// after `--cascade=orphan`. A volume that holds the data of another Kafka cluster is always kept. The
// arguments must outlive the task, which runs on the client's executor.
env::Task<Status> FinalizeCluster(k8s::Client* client, EventSink* events, const ClusterResource* cluster,
                                  const LiveObjects* live);

}  // namespace dohle::reconcile
