// Handles a Cluster whose volumes already hold Kafka data, for example after a restore. The cluster id on
// those volumes decides which Kafka cluster it is. All functions are pure.
//
// The operator gives a new quorum a provisional cluster id until that quorum has formed. If a node finds
// another id on its volumes, it exits and reports that id in its termination message
// (lib/kafka/foreign_directory.h). The operator then records the reported id on the claims and recreates the
// Pods. Meanwhile, the nodes with empty volumes cannot form a quorum by themselves, because a new quorum
// needs all of its initial voters. They later join like nodes that have lost their disks.
//
// Once the quorum has formed, a volume with another cluster id is called foreign. A volume that belongs to
// another node of the same cluster is foreign too. The operator never deletes the claim of a foreign volume.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "operator/reconcile/decide/membership/membership.h"
#include "operator/reconcile/decide/plan/node_decisions.h"
#include "operator/reconcile/decide/plan/planned_step.h"

namespace dohle::reconcile {

// If the cluster id in `membership` is still provisional, replaces it with the id that most nodes have found
// on their volumes. The function waits until the nodes that have not reported yet can no longer change that
// majority. `now_ms` is the wall-clock time.
void LearnClusterId(int64_t now_ms, Membership* membership);

// Records these decisions, which keep a node from ignoring or destroying existing data:
// - The claims of foreign volumes get an annotation.
// - The initial voters do not start while another node has adopted claims that may hold data, because they
//   could form a new quorum without that node.
// - A node does not start if it has a claim for a volume that the spec does not list.
void ProtectExistingData(const Membership& membership, int64_t now_ms, NodeDecisions* decisions);

// Returns a blocked step for each node that has a foreign volume, or a volume that the spec does not list.
// Also returns steps that delete the Pods which still have the provisional cluster id.
PlannedSteps PlanVolumeIdentity(const Membership& membership);

}  // namespace dohle::reconcile
