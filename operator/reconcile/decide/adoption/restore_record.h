// Backup tools omit the status of a Cluster, but keep its annotations. The operator therefore stores the
// facts that it needs after a restore in an annotation, the restore record. The record lists the claims and
// Secrets that the operator cannot recreate, and holds the settings that would otherwise be only in the
// status (see ReadCluster()). It also contains the uid of the Cluster.
//
// If the uid in the record differs from the Cluster's own, the Cluster is being restored. The operator then
// creates nothing for it until the listed objects are back. Otherwise it would create empty claims and a new
// certificate authority, which the backup tool would not overwrite.
#pragma once

#include <optional>

#include "lib/env/task.h"
#include "operator/k8s/client.h"
#include "operator/reconcile/common/conditions.h"
#include "operator/reconcile/decide/plan/planned_step.h"
#include "operator/reconcile/observe/state/live_objects.h"

namespace dohle::reconcile {

// Returns the merge patch that updates the record and the finalizer (cluster_deletion.h) of `cluster`, or
// null if both are up to date. It must not be applied while AwaitRestore() returns a step. Pure.
k8s::Json RestoreRecordPatch(const ClusterResource& cluster, const LiveObjects& live);

// Returns a blocked step if `cluster` is being restored and an object of its record is missing. The arguments
// must outlive the task, which runs on the client's executor.
env::Task<StatusOr<std::optional<PlannedStep>>> AwaitRestore(k8s::Client* client,
                                                             const ClusterResource* cluster,
                                                             const LiveObjects* live);

}  // namespace dohle::reconcile
