#include "operator/reconcile/decide/adoption/volume_identity.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>

#include "lib/base/uuid.h"
#include "lib/kafka/foreign_directory.h"
#include "operator/reconcile/common/conditions.h"
#include "operator/resources/names.h"
#include "operator/resources/node_text.h"

namespace dohle::reconcile {
namespace {

// A node checks its volumes at startup, and exits if they are foreign. If it has run for this long, it has
// accepted them.
constexpr int64_t kVolumeCheckMs = 10'000;

std::optional<kafka::ForeignDirectory> RefusedDirectory(const PodState& pod) {
  return pod.deleting || pod.started ? std::nullopt : kafka::ParseForeignDirectory(pod.termination_message);
}

bool HasAcceptedVolumes(const PodState& pod, int64_t now_ms) {
  return pod.container_running && now_ms - pod.started_ms >= kVolumeCheckMs;
}

// Returns the directory that node `id` has refused to use. Returns nothing if the directory is in fact
// correct, and the node refused it only because its Pod still has the provisional cluster id.
std::optional<kafka::ForeignDirectory> ForeignVolumeOf(const Membership& membership, int32_t id) {
  auto refused = RefusedDirectory(membership.nodes[id].pod);
  if (refused && refused->node_id == id && refused->cluster_id == membership.quorum.cluster_id)
    refused.reset();
  return refused;
}

// Returns true if the initial voters of a new quorum must not start yet.
bool MayMissExistingData(const Membership& membership, int64_t now_ms) {
  return !membership.quorum.formed &&
         std::ranges::any_of(membership.members, [&](const resources::Member& member) {
           const Node& node = membership.nodes[member.id];
           return member.runs && !member.initial_voter && std::ranges::any_of(node.claims, &Claim::adopted) &&
                  !HasAcceptedVolumes(node.pod, now_ms);
         });
}

// Returns a claim of `node` whose volume the spec omits, or null. The node must not start in that case. The
// cluster would continue without the replicas on that volume, and the broker would treat them as stray logs
// when the volume returns.
const Claim* UnlistedClaimOf(const Node& node) {
  const auto found = std::ranges::find_if(node.claims, [](const Claim& claim) {
    return claim.index < 0 && !claim.volume.empty() && !claim.deleting && !claim.unbound &&
           claim.removal != resources::Removal::kDone;
  });
  return found == node.claims.end() ? nullptr : &*found;
}

std::string ForeignVolumeAdvice(const kafka::ForeignDirectory& found, const resources::Quorum& quorum,
                                int32_t id) {
  const std::string cause = fmt::format("the volume at {} of {} {} holds the data of node {}", found.path,
                                        resources::ComponentOf(id), id, found.node_id);
  if (found.cluster_id == quorum.cluster_id) {
    return fmt::format(
        "{}; bind its PersistentVolume to the claim of node {}, as docs/how-to/restore.md describes", cause,
        found.node_id);
  }
  return fmt::format(
      "{} of cluster {}, {}; bind the right PersistentVolume or an empty one, as docs/how-to/restore.md "
      "describes",
      cause, found.cluster_id,
      quorum.formed ? "but this is cluster " + quorum.cluster_id
                    : "which the operator adopts only if most volumes with data turn out to have that id");
}

}  // namespace

void LearnClusterId(int64_t now_ms, Membership* membership) {
  resources::Quorum& quorum = membership->quorum;
  if (quorum.formed) return;
  const bool voters_wait = MayMissExistingData(*membership, now_ms);
  std::map<std::string, int> votes;
  int undecided = 0;
  for (const resources::Member& member : membership->members) {
    const PodState& pod = membership->nodes[member.id].pod;
    if (const auto refused = RefusedDirectory(pod)) {
      if (Uuid::Parse(refused->cluster_id)) ++votes[refused->cluster_id];
    } else if (member.runs && !(voters_wait && member.initial_voter) && !HasAcceptedVolumes(pod, now_ms)) {
      ++undecided;
    }
  }
  for (const auto& vote : votes) {
    const auto could_win = [&](const auto& rival) {
      return rival.first != vote.first && rival.second + undecided >= vote.second;
    };
    if (vote.first == quorum.cluster_id || undecided >= vote.second || std::ranges::any_of(votes, could_win))
      continue;
    quorum.cluster_id = vote.first;
    quorum.formed = true;
  }
}

void ProtectExistingData(const Membership& membership, int64_t now_ms, NodeDecisions* decisions) {
  const bool voters_wait = MayMissExistingData(membership, now_ms);
  for (const resources::Member& member : membership.members) {
    const Node& node = membership.nodes[member.id];
    std::optional<std::string>& blocked_by = decisions->pods[member.id].blocked_by;
    if (voters_wait && membership.quorum.IsInitialVoter(member.id))
      blocked_by = "the other nodes first check whether their volumes hold an existing cluster";
    if (UnlistedClaimOf(node) != nullptr) blocked_by = "the spec must first list all volumes of the node";
    for (const Claim& claim : node.claims) {
      std::optional<bool> foreign = claim.foreign;
      if (foreign.has_value() && node.pod.started) foreign = false;
      if (ForeignVolumeOf(membership, member.id)) foreign = true;
      if (foreign.has_value())
        decisions->claims[claim.name].Annotate(kForeignVolumeAnnotation, *foreign ? "true" : "false");
    }
  }
}

PlannedSteps PlanVolumeIdentity(const Membership& membership) {
  PlannedSteps steps;
  // Delete Pods only after the claims record the cluster id. Until then, the Pods' termination messages are
  // the only evidence of it.
  const std::optional<resources::Quorum>& recorded = membership.nodes.quorum;
  for (const resources::Member& member : membership.members) {
    const PodState& pod = membership.nodes[member.id].pod;
    if (const Claim* claim = UnlistedClaimOf(membership.nodes[member.id]); member.runs && claim != nullptr) {
      const std::string unlisted = fmt::format(
          "claim {} may hold data, but spec.storage.volumes lacks the volume {}; list the volumes in their "
          "original order, or delete the claim if its data is not needed",
          claim->name, claim->volume);
      steps.push_back(BlockedStep({"StartNode", resources::NodeObjectText(member.id),
                                   "the node would start without a part of its data"},
                                  Obstacle::NeedsUser(unlisted, kReasonForeignVolume)));
    }
    if (!pod.owned || pod.deleting) continue;
    const std::string id = k8s::FindString(k8s::ReadJson(pod.settings), "quorum.id");
    if (recorded && recorded->formed && !id.empty() && id != recorded->cluster_id) {
      steps.push_back(
          DeleteStep(Intent::kDelete, pod, "AdoptClusterId",
                     fmt::format("the volumes belong to the existing cluster {}", recorded->cluster_id)));
    } else if (const auto found = ForeignVolumeOf(membership, member.id)) {
      steps.push_back(
          BlockedStep({"StartNode", "Pod/" + pod.name, "the node refuses its volumes"},
                      Obstacle::NeedsUser(ForeignVolumeAdvice(*found, membership.quorum, member.id),
                                          kReasonForeignVolume)));
    }
  }
  return steps;
}

}  // namespace dohle::reconcile
