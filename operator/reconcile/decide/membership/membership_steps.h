// Plans the steps that make a Cluster follow its membership: cordoning the brokers that are drained, changing
// the voters of the quorum, stopping and unregistering nodes, and deleting their claims.
// balancing/balance_steps.h drains the brokers. In all functions, `topology` is null if the cluster could not
// be observed. The functions are pure.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "operator/reconcile/common/kafka/topology.h"
#include "operator/reconcile/decide/membership/membership.h"
#include "operator/reconcile/decide/plan/planned_step.h"
#include "operator/reconcile/observe/state/cluster_resource.h"
#include "operator/resources/options.h"

namespace dohle::reconcile {

// Returns the steps that cordon or uncordon brokers, change one voter and unregister removed brokers, in that
// order. Every serving broker that is not being drained is uncordoned, even if another tool cordoned it.
//  The result is empty without a topology or if the Cluster is hibernated.
PlannedSteps PlanScale(const ClusterResource& cluster, const Membership& membership, const Topology* topology,
                       resources::Addressing addressing);

// Returns the steps that delete the Pods of the members that should not run. A broker in the stop annotation and
// the nodes of a hibernated Cluster stop even if partitions go offline.
PlannedSteps PlanStops(const ClusterResource& cluster, const Membership& membership);

// Returns the steps that delete the claims of removed nodes, if spec.storage.scaleDownPolicy is Delete. A step
// explains each wait for a broker that may have a last copy.
PlannedSteps PlanClaimRemoval(const ClusterResource& cluster, const Membership& membership,
                              const Topology* topology);

// Explains the removal state of each member, by ID, for the steps that record that state on its claims.
std::map<int32_t, std::string> RemovalReasons(const Membership& membership);

// These return a blocked step for each request that the operator refuses. RefusedScaling() covers
// spec.brokers. RefusedControllers() covers the controllers in the stop annotation.
PlannedSteps RefusedScaling(const ClusterResource& cluster, const Membership& membership);
PlannedSteps RefusedControllers(const ClusterResource& cluster, const Membership& membership);

// Restarts of ready nodes normally wait while the membership changes. Returns the reason for that wait, or ""
// if they need not wait. `scale_steps` must contain the result of PlanScale(). In these cases, a drain does
// not block restarts, because it may depend on one:
// - The broker is drained, and only waits because it may hold the last copy of records.
// - The broker is drained but is still a voter, and a possible successor must first restart with the
//   controller role.
// - The cluster is `restoring` its backup.
std::string ScalingRestartBlocker(const Membership& membership, const Topology* topology,
                                  const PlannedSteps& scale_steps, bool restoring = false);

}  // namespace dohle::reconcile
