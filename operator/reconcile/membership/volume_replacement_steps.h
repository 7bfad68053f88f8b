// Turns the volume replacements of brokers (reconcile/volumes/volume_replacement.h) into the steps of a Cluster. All
// functions are pure.
//
// The progress is stored in the claims' removal annotation, as for a broker that is being removed (see
// membership.h). However, the broker stays a member and comes back. The transitions are:
// - none -> draining: The replacement starts. The broker is cordoned, and its replicas move away.
// - draining -> stopping: Nothing depends on the broker. Its Pod is deleted, and then its claims.
// - stopping -> none: The claims are recreated without the annotation. The broker starts and is uncordoned.
//
// If the change to the spec is reverted, the replacement is cancelled in the same way as a removal.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "operator/reconcile/kafka/topology.h"
#include "operator/reconcile/membership/membership.h"
#include "operator/reconcile/plan/object_steps.h"
#include "operator/reconcile/state/cluster_resource.h"
#include "operator/reconcile/volumes/volume_steps.h"
#include "operator/resources/member.h"

namespace dohle::reconcile {

// Returns the plan for the volume replacements of `members`. A non-empty `hold` is a reason why no
// replacement may start or continue.
VolumeReplacementPlan PlanBrokerVolumeReplacements(const ClusterResource& cluster, const LiveObjects& live,
                                                   const std::vector<resources::Member>& members,
                                                   const Topology* topology, const std::string& hold);

// Returns the next removal state of the broker whose volumes are being replaced. `has_pod` is true if it has
// a Pod, and `others_ready` is true if the Pods of all other brokers are ready.
resources::Removal NextReplacementState(const resources::Member& member, bool has_pod, bool others_ready,
                                        const Topology* topology);

// Returns the steps for the current replacement and for the waiting ones. The cordon is planned by
// scale_steps.h. `topology` is null if the cluster could not be observed.
std::vector<PlannedStep> VolumeReplacementSteps(const ClusterResource& cluster, const Membership& membership,
                                                const LiveObjects& live, const Topology* topology);

// Returns the step that describes the volume replacement of one node in status.plan. `kind` is "Broker" or
// "Controller".
PlannedStep VolumeReplacementStep(const ClusterResource& cluster, std::string_view kind, int32_t id,
                                  std::string reason, std::string blocked_by);

// Appends a blocked step for each replacement in `volume_replacements` that has to wait.
void AddWaitingReplacements(const ClusterResource& cluster, std::string_view kind,
                            const VolumeReplacementPlan& volume_replacements,
                            std::vector<PlannedStep>* steps);

// Makes the step that stops the broker for its volume replacement request a restart permit, because the
// broker may still hold replicas or be a voter. `now_ms` is the wall-clock time.
void RequirePermitForStop(const ClusterResource& cluster, const Membership& membership,
                          const Topology* topology, int64_t now_ms, std::vector<PlannedStep>* steps);

}  // namespace dohle::reconcile
