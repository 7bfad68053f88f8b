// When a Cluster's spec omits a field, the operator keeps the setting that the cluster already has. This file
// finds those settings in the Cluster's claims and its ConfigMap. `status.effective` is not enough, because
// it records only the requested values, and is missing if the Cluster was deleted and recreated on its
// retained claims. The functions are pure and may be called on any thread.
#pragma once

#include "operator/reconcile/observe/state/cluster_resource.h"
#include "operator/reconcile/observe/state/live_objects.h"
#include "operator/resources/broker_config.h"

namespace dohle::reconcile {

// Returns `cluster` with each omitted field of its spec set to what the cluster has according to `live` (see
// omitted_fields.h). Omitting a field therefore also cancels a reduction that was refused or is still in
// progress. In the result, `spec.internal_tls` is always set.
//
// Adds an entry to `errors` if the claims belong to several volumes and neither the spec nor
// `status.effective` gives their order, or if the security settings cannot be applied safely.
ClusterResource WithExistingSettings(ClusterResource cluster, const LiveObjects& live);

// Returns the dynamic settings that the operator has applied to the brokers, as the Cluster's ConfigMap records them.
resources::ConfigValues RememberedLiveConfig(const ClusterResource& cluster, const LiveObjects& live);

}  // namespace dohle::reconcile
