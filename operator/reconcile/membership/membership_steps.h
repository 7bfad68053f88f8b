// Plans the Kafka requests that change the membership of a Cluster: cordoning the brokers that are being
// removed, changing the voters of the quorum, and unregistering stopped brokers. balance_steps.h drains the
// brokers. All functions are pure.
#pragma once

#include <string>
#include <vector>

#include "operator/reconcile/kafka/topology.h"
#include "operator/reconcile/membership/membership.h"
#include "operator/reconcile/plan/object_steps.h"
#include "operator/reconcile/state/cluster_resource.h"
#include "operator/reconcile/state/pod_state.h"
#include "operator/resources/options.h"

namespace dohle::reconcile {

// Returns the Kafka requests, in order. `pods` has the Pods of the brokers and dedicated controllers in
// `membership`. The result is empty if `topology` is null, if the Cluster is hibernated, or if it is a
// standalone broker of an older operator. The voters of a static quorum are never changed.
std::vector<PlannedStep> PlanScale(const ClusterResource& cluster, const Membership& membership,
                                   const std::vector<PodState>& pods, const Topology* topology,
                                   resources::Addressing addressing);

// Returns the steps that delete the claims of removed brokers, if spec.storage.scaleDownPolicy is Delete.
std::vector<PlannedStep> PlanClaimRemoval(const ClusterResource& cluster, const Membership& membership,
                                          const LiveObjects& live);

// Rewrites the generic steps for the Pods and claims of stopping brokers, so that they state the real reason,
// such as a removal, fencing or hibernation.
void ExplainStoppingBrokers(const ClusterResource& cluster, const Membership& membership,
                            std::vector<PlannedStep>* steps);

// Returns why no ready broker may restart because of a membership change, or "" if none is in progress.
std::string ScalingRestartBlocker(const Membership& membership, const std::vector<PlannedStep>& scale_steps);

}  // namespace dohle::reconcile
