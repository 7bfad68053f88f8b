#include "operator/reconcile/decide/membership/volume_replacement_steps.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "lib/base/check.h"
#include "operator/reconcile/common/kafka/topology_queries.h"
#include "operator/reconcile/decide/volumes/volume_size.h"
#include "operator/reconcile/decide/volumes/volume_steps.h"
#include "operator/reconcile/decide/volumes/volume_trial.h"
#include "operator/resources/names.h"

namespace dohle::reconcile {
namespace {

using resources::Member;
using resources::Removal;

// Returns why no replacement for `role` may start or continue.
std::optional<std::string> HoldReason(const ClusterResource& cluster, Role role, const Topology* topology) {
  if (!cluster.meta.Annotation(resources::kStopAnnotation).empty())
    return fmt::format("the annotation {} is set", resources::kStopAnnotation);
  if (cluster.spec.hibernated) return "spec.hibernated is set";
  if (role == Role::kController && (topology == nullptr || topology->quorum.voters.empty()))
    return "no broker answers, so the operator cannot check the quorum";
  return std::nullopt;
}

// Returns true if `replacement` must wait for the brokers that are being removed. A broker that is down and
// stays does not wait, because it needs no drain of its own, and their drain may need it as a destination.
bool WaitsForLeavingBrokers(const Membership& membership, const VolumeReplacement& replacement) {
  if (resources::IsDedicated(replacement.node) || membership.leaving.empty()) return false;
  // A broker that is down also waits while a new spec.rack.zones is refused. Its replacement would write a
  // removal state to its claims, and the next pass could then treat the list of zones as accepted (see
  // KeepsUnlistedZone() in membership.cc).
  return !replacement.down || membership.IsLeaving(replacement.node) || !membership.zone_refusal.empty();
}

}  // namespace

VolumeReplacementPlan ChooseVolumeReplacement(const ClusterResource& cluster, const Membership& membership,
                                              Role role, const Topology* topology,
                                              const StorageState* storage) {
  std::vector<VolumeReplacement> cases, postponed;
  std::vector<int32_t> ids;
  std::optional<int32_t> departing;
  for (const Member& member : WithRole(membership.members, role)) {
    if (role == Role::kController && membership.IsLeaving(member.id)) {
      departing = departing.value_or(member.id);
      continue;
    }
    ids.push_back(member.id);
    const Node& node = membership.nodes[member.id];
    VolumeReplacement replacement{.node = member.id, .new_bytes = 0, .last_copy = member.last_copy};
    // The only controller never gives up its volume, even while it is not a voter.
    replacement.in_progress =
        role == Role::kBroker ? member.removal == Removal::kDraining || member.removal == Removal::kStopping
                              : membership.wanted_controllers > 1 && topology != nullptr && !node.votes;
    // A replacement normally starts only when all controllers have caught up. A controller in a zone that the
    // user has removed from the spec may never do so, so its replacement counts as already started. That is
    // safe, because its vote is removed only if the other voters keep a majority.
    if (!node.next_zone.empty() && topology != nullptr &&
        std::ranges::count(cluster.spec.zones, node.zone) == 0) {
      const QuorumVoter* voter = FindVoter(*topology, node.id);
      if (voter != nullptr && !CaughtUp(*voter)) replacement.in_progress = true;
    }
    const bool down = topology != nullptr && !node.serving && !node.pod.ready;
    for (const VolumeState& state : FindVolumes(cluster, {&member, 1}, membership.nodes, nullptr, 0)) {
      replacement.new_bytes += NewSize(state.volume, state.volume.auto_grow, state.claim.grown);
      replacement.down = replacement.down || (down && state.discarded);
      replacement.discarded = replacement.discarded || state.discarded;
      // Healing deletes failed claims too, and that must not start a drain.
      if (state.discarded && state.claim.failed && !state.claim.deleting)
        replacement.replaces_failed_volume = true;
      if (replacement.reason.empty()) replacement.reason = state.replacement_reason;
    }
    if (replacement.reason.empty()) continue;
    replacement.checked =
        storage == nullptr || NewVolumesAreAvailable(cluster, member, membership.nodes, *storage);
    auto& list = WaitsForLeavingBrokers(membership, replacement) ? postponed : cases;
    list.push_back(std::move(replacement));
  }
  VolumeReplacementPlan plan =
      PlanVolumeReplacements(std::move(cases), ids, topology, HoldReason(cluster, role, topology), departing);
  if (postponed.empty()) return plan;
  const VolumeReplacementPlan later = PlanVolumeReplacements(
      std::move(postponed), ids, topology,
      fmt::format("the removal of broker {} must finish first", fmt::join(membership.leaving, ", ")));
  plan.waiting.insert(plan.waiting.end(), later.waiting.begin(), later.waiting.end());
  return plan;
}

PlannedSteps VolumeReplacementSteps(const ClusterResource& cluster, const Membership& membership,
                                    const Topology* topology) {
  PlannedSteps steps;
  for (const Role role : {Role::kBroker, Role::kController}) {
    const VolumeReplacementPlan& plan = membership.replacement(role);
    if (plan.node) {
      const Member* member = membership.Find(*plan.node);
      DOHLE_CHECK(member != nullptr);
      const VolumeStates volumes = VolumesToReplace(cluster, *member, membership.nodes);
      std::vector<const Claim*> claims;
      for (const VolumeState& volume : volumes) claims.push_back(&volume.claim);
      steps = Concatenate(std::move(steps), ReleaseVolumes(plan.current, membership.nodes[member->id],
                                                           member->runs, claims, topology));
    }
    for (const VolumeReplacementPlan::Waiting& waiting : plan.waiting) {
      steps.push_back(WaitingReplacement(waiting.node, waiting.reason, waiting.obstacle));
      if (steps.back().needs_user()) steps.back().priority = Priority::kBackground;
    }
  }
  return steps;
}

}  // namespace dohle::reconcile
