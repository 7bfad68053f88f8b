// The state machine that replaces the volumes of a node, both at the user's request and after a failure. It
// returns the steps that stop the node and delete its claims. The functions are pure.
//
// A replacement has four stages:
// 1. Drain. The node gives up its replicas and its vote. This stage is skipped after a failure, and for a
//    broker with the trigger kGivenUp.
// 2. Stop. The node's Pod is deleted.
// 3. Release. The claims are deleted, and deleted_claims.h keeps a volume that may hold a last copy.
// 4. Rejoin. The node gets new claims and a new Pod like any node that lacks them, and copies its replicas
//    again.
//
// The trigger of a replacement selects a row of the table in replacement_stages.cc. That row names the rules
// of plan/safety.h that the stages Stop and Release must meet. Two planners decide when a replacement may
// start: volume_replacement.h for the triggers that a user causes, and healing/heal_plan.h for failures. A
// repair does not wait for a drain, because the drain may need the replicas that the repair restores.
//
// If a user has caused the replacement, the removal annotation of a broker's claims stores the stage (see
// resources/member.h). A dedicated controller needs no annotation, because it is in the stage Drain for as
// long as it is a voter. After a failure, no stage is stored. Stop and Release then happen in one reconcile
// pass, because the evidence of the failure disappears with the Pod.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "operator/reconcile/common/kafka/topology.h"
#include "operator/reconcile/decide/plan/planned_step.h"
#include "operator/reconcile/observe/state/node.h"
#include "operator/resources/member.h"

namespace dohle::reconcile {

enum class ReplacementTrigger : uint8_t {
  // The spec needs another size or class, or the user has deleted a claim or has requested new volumes.
  kPlanned,
  kGivenUp,          // The user has deleted a claim or has requested new volumes, and the node is down.
  kFailedDirectory,  // A volume that does not hold the metadata log has failed. The other volumes stay.
  kFailedDisk,       // The first volume has failed, or the Kubernetes Node with the volumes is lost.
};

struct Replacement {
  ReplacementTrigger trigger = ReplacementTrigger::kPlanned;
  std::string reason;  // A lower-case clause that explains the trigger to users.
};

// Returns the intent with which the claims are deleted after `trigger`.
Intent ReleaseIntent(ReplacementTrigger trigger);

// Returns the stage that the claims of a broker must record next. `recorded` is their present stage. `others_ready` is
// true if the Pods of all other brokers are ready. `topology` is null if the cluster could not be observed.
//
// The result is kDraining or kStopping. A stopped broker returns to kDraining, and thereby starts again, if the cluster
// needs its volumes after all.
resources::Removal NextReplacementStage(ReplacementTrigger trigger, resources::Removal recorded,
                                        const Node& broker, bool others_ready, const Topology* topology);

// Returns the step that deletes the Pod of `node`.
PlannedStep StopForReplacement(const Replacement& replacement, const Node& node);

// Returns the steps that delete `claims`, or a blocked step that explains why the node must keep them for
// now. `runs` is true while the node should still run, which means that it is being drained. If the trigger
// is a failure, the result also includes the step that deletes the node's Pod.
PlannedSteps ReleaseVolumes(const Replacement& replacement, const Node& node, bool runs,
                            const std::vector<const Claim*>& claims, const Topology* topology);

// Returns the step that shows in status.plan that the replacement of the volumes of `node` is waiting.
PlannedStep WaitingReplacement(int32_t node, std::string reason, Obstacle obstacle);

// Returns true if another broker could take over the replica that the broker `id` has of `partition`.
bool HasOtherDestination(const Topology& topology, const PartitionInfo& partition, NodeId id);
// Returns why the drain of the broker `id` has not ended, or nothing if it has. A drain ends when the broker
// is cordoned, and each replica that another broker can take has moved.
std::optional<std::string> DrainBlocker(const Topology& topology, NodeId id);

}  // namespace dohle::reconcile
