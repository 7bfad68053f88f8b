// Resolves a Cluster's omitted fields against its claims and its ConfigMap. `status.effective` records only
// the requested values, and it is missing if the Cluster was deleted and created again on its retained
// claims. The functions are pure and may be called on any thread.
#pragma once

#include "operator/reconcile/observe/state/cluster_resource.h"
#include "operator/reconcile/observe/state/live_objects.h"
#include "operator/resources/broker_config.h"

namespace dohle::reconcile {

// Returns `cluster` with its spec resolved again (omitted_fields.h), so that each omitted field describes
// what the cluster has according to `live`. Omitting a field therefore also cancels a reduction that is
// refused or still in progress. Adds an entry to `errors` if the claims belong to several volumes and neither
// the spec nor `status.effective` gives their order, or if the security settings cannot be applied safely. In the
// result, `spec.internal_tls` is always set.
ClusterResource WithExistingSettings(ClusterResource cluster, const LiveObjects& live);

// Returns the dynamic settings that the operator has applied to the brokers, as the Cluster's ConfigMap records them.
resources::ConfigValues RememberedLiveConfig(const ClusterResource& cluster, const LiveObjects& live);

}  // namespace dohle::reconcile
