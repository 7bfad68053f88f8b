#include "operator/reconcile/membership/volume_replacement_steps.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "lib/base/check.h"
#include "operator/reconcile/kafka/topology_queries.h"
#include "operator/reconcile/volumes/volume_size.h"
#include "operator/reconcile/volumes/volume_steps.h"
#include "operator/reconcile/volumes/volume_trial.h"
#include "operator/resources/names.h"
#include "operator/resources/node_text.h"

namespace dohle::reconcile {
namespace {

using resources::Member;
using resources::Removal;

// Returns why no replacement for `role` may start or continue, or "".
std::string HoldReason(const ClusterResource& cluster, const Membership& membership, Role role,
                       const Topology* topology) {
  const std::string hibernated = cluster.spec.hibernated ? "spec.hibernated is set" : "";
  const std::string fenced = cluster.meta.Annotation(resources::kFenceAnnotation).empty()
                                 ? ""
                                 : fmt::format("the annotation {} is set", resources::kFenceAnnotation);
  if (role == Role::kBroker) {
    if (membership.leaving.empty()) return fenced.empty() ? hibernated : fenced;
    return fmt::format("the removal of broker {} must finish first", fmt::join(membership.leaving, ", "));
  }
  if (!hibernated.empty() || !fenced.empty()) return hibernated.empty() ? fenced : hibernated;
  const bool quorum_known = topology != nullptr && !topology->quorum.voters.empty();
  return quorum_known ? "" : "no broker answers, so the operator cannot check the quorum";
}

// Returns why the claims of `member` cannot be deleted yet, or "" if they can.
std::string ClaimDeletionBlocker(const Member& member, bool has_pod, const Topology* topology) {
  if (topology == nullptr) return "no broker answers, so the operator cannot check where the replicas are";
  if (member.runs) {
    return member.role() == Role::kBroker
               ? "the broker must be cordoned first, so that it gets no new replicas"
               : "the controller must leave the quorum first";
  }
  if (has_pod) return fmt::format("the {} must stop first", resources::ComponentOf(member.id));
  return DeletionBlocker(*topology, NodeId(member.id));
}

PlannedSteps DeleteClaims(const ClusterResource& cluster, const Member& member, const Nodes& nodes,
                          const std::string& reason) {
  DOHLE_CHECK(!member.runs && !nodes[member.id].pod.exists());
  const char* safety = member.role() == Role::kBroker ? "no partition depends on the old volume"
                                                      : "the controller has left the quorum";
  PlannedSteps steps;
  for (const VolumeState& state : VolumesToReplace(cluster, member, nodes)) {
    steps.push_back(DeleteStep(state.claim, "DeleteClaim", fmt::format("{}, and {}", reason, safety)));
  }
  return steps;
}

PlannedSteps CurrentReplacementSteps(const ClusterResource& cluster, const Member& member,
                                     const std::string& reason, const Nodes& nodes,
                                     const Topology* topology) {
  // The balance planner drains the broker and reports its progress.
  if (topology != nullptr && member.role() == Role::kBroker && member.runs &&
      RejectsNewReplicas(*topology, NodeId(member.id))) {
    if (!MayExist(member.copies) || !StopBlocker(*topology, NodeId(member.id)).empty()) return {};
    return {WaitingReplacement(member.id, reason, std::string(kCopiesNotVerified))};
  }
  std::string blocker = ClaimDeletionBlocker(member, nodes[member.id].pod.exists(), topology);
  if (blocker.empty()) return DeleteClaims(cluster, member, nodes, reason);
  return {WaitingReplacement(member.id, reason, std::move(blocker))};
}

}  // namespace

VolumeReplacementPlan ChooseVolumeReplacement(const ClusterResource& cluster, const Membership& membership,
                                              Role role, const Topology* topology,
                                              const StorageState* storage) {
  std::vector<VolumeReplacement> cases;
  std::vector<int32_t> ids;
  std::optional<int32_t> departing;
  for (const Member& member : WithRole(membership.members, role)) {
    if (role == Role::kController && membership.IsLeaving(member.id)) {
      departing = departing.value_or(member.id);
      continue;
    }
    ids.push_back(member.id);
    const Node& node = membership.nodes[member.id];
    VolumeReplacement replacement{.node = member.id, .new_bytes = 0, .copies = member.copies};
    // The only controller never gives up its volume, even while it is not a voter.
    replacement.in_progress =
        role == Role::kBroker ? member.removal == Removal::kDraining || member.removal == Removal::kStopping
                              : membership.wanted_controllers > 1 && topology != nullptr && !node.votes;
    const bool down = topology != nullptr && !node.serving && !node.pod.ready;
    for (const VolumeState& state : FindVolumes(cluster, {&member, 1}, membership.nodes, nullptr, 0)) {
      replacement.new_bytes += NewSize(state.volume, state.volume.auto_grow, state.claim.grown);
      replacement.down = replacement.down || (down && state.discarded);
      if (replacement.reason.empty()) replacement.reason = state.replacement_reason;
    }
    if (replacement.reason.empty()) continue;
    replacement.checked =
        storage == nullptr || NewVolumesAreAvailable(cluster, member, membership.nodes, *storage);
    cases.push_back(std::move(replacement));
  }
  return PlanVolumeReplacements(std::move(cases), ids, topology,
                                HoldReason(cluster, membership, role, topology), departing);
}

Removal NextReplacementState(const Member& member, const Membership& membership, const Topology* topology) {
  if (membership.broker_replacement.down) return Removal::kStopping;
  const bool stopping = member.removal == Removal::kStopping,
             has_pod = membership.nodes[member.id].pod.exists();
  const bool others_ready = std::ranges::all_of(membership.brokers(), [&](const Member& other) {
    return other.id == member.id || membership.nodes[other.id].pod.ready;
  });
  // The cluster may be unreachable because the quorum lacks this broker's vote, so start it again if another
  // broker is down too. A broker that still runs is not stopped without a check.
  if (topology == nullptr)
    return stopping && others_ready && !has_pod ? Removal::kStopping : Removal::kDraining;
  const NodeId id(member.id);
  if (stopping) {
    const bool back = has_pod ? !StopBlocker(*topology, id, member.copies).empty()
                              : HoldsLastInSyncReplica(*topology, id) || MayExist(member.copies);
    return back ? Removal::kDraining : Removal::kStopping;
  }
  const bool draining = member.removal == Removal::kDraining;
  return draining && StopBlocker(*topology, id, member.copies).empty() ? Removal::kStopping
                                                                       : Removal::kDraining;
}

PlannedSteps VolumeReplacementSteps(const ClusterResource& cluster, const Membership& membership,
                                    const Topology* topology) {
  PlannedSteps steps;
  for (const Role role : {Role::kBroker, Role::kController}) {
    const VolumeReplacementPlan& plan = membership.replacement(role);
    if (plan.node) {
      const Member* member = membership.Find(*plan.node);
      DOHLE_CHECK(member != nullptr);
      steps = Concatenate(std::move(steps),
                          CurrentReplacementSteps(cluster, *member, plan.reason, membership.nodes, topology));
    }
    for (const VolumeReplacementPlan::Waiting& waiting : plan.waiting) {
      PlannedStep& step =
          steps.emplace_back(WaitingReplacement(waiting.node, waiting.reason, waiting.blocked_by));
      if (waiting.transient) continue;
      step.obstacle = Obstacle::NeedsUser(waiting.blocked_by, kReasonBlocked);
      step.priority = Priority::kBackground;
    }
  }
  return steps;
}

PlannedStep WaitingReplacement(int32_t node, std::string reason, std::string blocked_by) {
  return BlockedStep({"RenewVolumes", resources::NodeObjectText(node), std::move(reason)},
                     Obstacle::Brief(std::move(blocked_by)));
}

}  // namespace dohle::reconcile
