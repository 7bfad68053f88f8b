// If the metadata quorum has permanently lost its majority, a recovery rebuilds it from the log of one node,
// called the survivor. Each recovery has a number, called its generation. This file turns the state of a
// recovery into steps. The functions are pure.
//
// A node reads the recovery request from an annotation of its Pod, and restarts inside its container. The Pod
// is not recreated, because it may be all that keeps a deleted claim from disappearing. Once the user has
// approved the recovery, every Pod carries the new generation, so that a voter which returns with an older
// log cannot form a second quorum.
#pragma once

#include <string_view>
#include <vector>

#include "operator/reconcile/common/conditions.h"
#include "operator/reconcile/decide/membership/membership.h"
#include "operator/reconcile/decide/plan/node_decisions.h"
#include "operator/reconcile/decide/plan/planned_step.h"
#include "operator/reconcile/decide/recovery/recovery_tracker.h"

namespace dohle::reconcile {

// Returns the generation of the last finished recovery, according to the claims and to the quorum. The status
// is not used, because it is lost when the Cluster resource is recreated. `topology` may be null.
int64_t KnownGeneration(const Nodes& nodes, const Topology* topology);

// Returns true if `member` is a broker that a scale-in has stopped. Such a broker has neither replicas nor a
// vote, and it reports its metadata only if the user cancels the scale-in.
bool IsStoppedByScaleIn(const resources::Member& member, const Membership& membership);

// If the survivor is a broker and not a dedicated controller, gives the brokers the controller role. After
// the recovery, the ordinary switch to dedicated controllers takes that role away again (see membership.h).
void LetSurvivorVote(const RecoveryState& state, Membership* membership);

// Puts the recovery request into an annotation of each desired Pod, so that a new Pod has it before its node
// starts. Also records the generation on the claims.
void AddRecoveryRequests(const RecoveryState& state, const ClusterResource& cluster,
                         std::span<const resources::Member> members, NodeDecisions* decisions);

// Returns the steps that report the recovery and deliver its requests.
PlannedSteps RecoverySteps(const RecoveryState& state, const ClusterResource& cluster,
                           const Membership& membership);

}  // namespace dohle::reconcile
