// Determines which dedicated controllers (spec.dedicatedControllers) a Cluster has, which of them should run,
// and when the brokers drop the controller role. All functions are pure.
//
// Controllers are numbered consecutively from kFirstControllerId, and those with the highest IDs are removed
// first. A controller that is being removed keeps running while it is a voter (see voters.h). Then its claim
// is marked as removed, its Pod is deleted, and its claim follows spec.storage.scaleDownPolicy.
//
// A running Cluster can switch to dedicated controllers. The controllers start, catch up and become voters,
// and the brokers leave the quorum. Once no broker is a voter, the claims record the new mode, which triggers
// a rolling restart of the brokers without the controller role. The switch back works in the opposite order.
// The brokers first restart with the controller role, and each can then become a voter.
#pragma once

#include <string>
#include <vector>

#include "operator/reconcile/membership/membership.h"
#include "operator/reconcile/state/claim_state.h"
#include "operator/reconcile/state/pod_state.h"

namespace dohle::reconcile {

// Sets the controllers of `membership`, and whether its brokers have the controller role. `membership->quorum`
// must already be set. `topology` is null if the cluster could not be observed.
void ComputeControllers(const ClusterResource& cluster, const LiveObjects& live,
                        const ClaimState& claim_state, const Topology* topology, Membership* membership);

// Marks the controllers in `named`, which come from the fence annotation, as not running. If the remaining
// controllers would not be a majority, it sets Membership::fence_refusal and stops no further one.
void FenceControllers(const ClusterResource& cluster, const LiveObjects& live,
                      const std::vector<int32_t>& named, Membership* membership);

// Returns one entry for each controller that has a Pod or should have one, sorted by ID. The name is empty if
// the Pod does not exist.
std::vector<PodState> ControllerPods(const ClusterResource& cluster, const Membership& membership,
                                     const LiveObjects& live);

// Returns the steps that delete the claims of removed controllers, if spec.storage.scaleDownPolicy is Delete.
std::vector<PlannedStep> PlanControllerClaimRemoval(const ClusterResource& cluster,
                                                    const Membership& membership, const LiveObjects& live);

// Rewrites the generic steps for the Pods and claims of stopping controllers, so that they state the real
// reason. A fenced controller is still a voter, so stopping it requires a restart permit. `topology` is null
// if the cluster could not be observed. `now_ms` is the wall-clock time.
void ExplainControllers(const ClusterResource& cluster, const Membership& membership,
                        const Topology* topology, int64_t now_ms, std::vector<PlannedStep>* steps);

// Returns a blocked step for each request about controllers that the operator refuses.
std::vector<PlannedStep> RefusedControllers(const ClusterResource& cluster, const Membership& membership);

}  // namespace dohle::reconcile
