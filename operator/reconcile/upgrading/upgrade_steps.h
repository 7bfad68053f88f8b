// Pure functions that connect the upgrade planner (upgrading/) to a Cluster. They choose the brokers' image,
// plan the changes of feature levels, and compute status.upgrade.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "operator/reconcile/state/cluster_resource.h"
#include "operator/reconcile/state/pod_state.h"
#include "operator/reconcile/status/cluster_status.h"
#include "operator/resources/options.h"

namespace dohle::reconcile {

// Returns the image for new Pods. `pods` is the result of BrokerPods(). If the requested image is known not
// to support the finalized feature levels, the result is the image in the status instead.
std::string BrokerImage(const ClusterResource& cluster, const std::vector<PodState>& pods,
                        const resources::Options& options);

// Returns the steps that raise feature levels, and a blocked step if the requested image is refused.
// `observation->steps` must already contain the restarts. Sets `observation->upgrade` to the new status.upgrade. `now_ms`
// is the wall-clock time.
std::vector<PlannedStep> PlanUpgradeSteps(const ClusterResource& cluster, const resources::Options& options,
                                          int64_t now_ms, ClusterObservation* observation);

}  // namespace dohle::reconcile
