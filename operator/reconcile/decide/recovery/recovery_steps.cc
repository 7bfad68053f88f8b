#include "operator/reconcile/decide/recovery/recovery_steps.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "operator/reconcile/decide/plan/object_steps.h"
#include "operator/reconcile/decide/plan/safety.h"
#include "operator/resources/names.h"
#include "operator/resources/pod.h"

namespace dohle::reconcile {
namespace {

constexpr const char* kRecoverAction = "RecoverQuorum";

std::string Announcement(int64_t generation) {
  return generation == 0 ? "" : Encode(recovery::Request{.generation = generation});
}

std::string RequestFor(const RecoveryState& state, int32_t node) {
  if (state.request && state.request->survivor == node) return state.status.request;
  // The other nodes learn the new generation as soon as the recovery is approved. The survivor may already
  // have started the new quorum, so old voters that return must not accept writes.
  return Announcement(state.request ? state.request->generation : state.status.generation);
}

PlannedStep RecoveryStatusStep(const RecoveryState& state, const ClusterResource& cluster) {
  const StepDescription description{kRecoverAction, ObjectText(cluster),
                                    "the metadata quorum has lost its majority"};
  if (state.status.plan.empty()) {
    return BlockedStep(
        description,
        Obstacle::NeedsUser(
            fmt::format("the recovery is approved, and node {} has yet to restart", state.request->survivor),
            kReasonQuorumLost));
  }
  const std::string advice = fmt::format(
      "{}, run `kubectl dohle recover-quorum {} -n {}`, which shows what may be lost and approves plan {}",
      state.may_return ? "too few voters of the metadata quorum respond; if they cannot be started again"
                       : "the metadata quorum has lost its majority and cannot elect a leader; to rebuild it",
      cluster.meta.name.name, cluster.meta.name.ns, state.status.plan);
  // If the voters may still return, keep this step in the background. The status should rather show why they
  // are down, because fixing that loses no data.
  if (state.may_return) return BlockedStep(description, Obstacle::Intended(advice), Priority::kBackground);
  return BlockedStep(description, Obstacle::NeedsUser(advice, kReasonQuorumLost));
}

// Returns the advice for a Cluster whose running nodes have all lost the metadata. The operator forms a new
// quorum only for a new Cluster resource, so the user consents to the loss of the data by deleting this one.
std::string LostMetadataAdvice(const ClusterResource& cluster, const Membership& membership) {
  // The deletion of the claims must not be advised before every broker has reported its metadata.
  for (const resources::Member& member : membership.members) {
    if (!IsStoppedByScaleIn(member, membership)) continue;
    return fmt::format(
        "every running node has an empty metadata volume, but broker {} may still have the metadata. A "
        "scale-in has stopped that broker. To start it again, raise spec.brokers",
        member.id);
  }
  const bool has_backup = cluster.spec.object_storage && cluster.spec.object_storage->backup;
  return fmt::format(
      "every node has an empty metadata volume, and a Cluster that has served does not start again without "
      "its data. If the old volumes still exist, attach them. Otherwise, {}delete the Cluster and then its "
      "claims, and apply it again {}. See \"All volumes are lost\" in docs/how-to/restore.md",
      cluster.spec.storage.volumes.size() > 1 ? "first set the reclaim policy of the other PersistentVolumes "
                                                "to Retain, because they may still hold records. Then "
                                              : "",
      has_backup
          ? fmt::format("with spec.restore to restore the backup in {}", cluster.spec.object_storage->url)
          : "to start an empty cluster, because it has no backup");
}

// Returns a step that patches only the recovery annotation of a Pod. The ordinary update cannot deliver it,
// because that update waits while the Pod needs a restart.
PlannedStep DeliveryStep(const PodState& state, const std::string& request) {
  DesiredObject pod{k8s::kPods, k8s::NewObject(k8s::kPods, PodKey(state).name)};
  pod.body["metadata"]["uid"] = state.uid;
  pod.body["metadata"]["annotations"][std::string(resources::kQuorumRecoveryAnnotation)] = request;
  PlannedStep step = ApplyStep(pod, "the node must learn of the recovery of the metadata quorum");
  std::get<ApplyObject>(step.action).patches = true;
  return step;
}

// If the survivor is only a broker, returns the steps that recreate Pods so that it can lead the quorum. Its
// own Pod needs the controller role, and the dedicated controllers need Pods that look for the leader among
// the brokers. The survivor's Pod is deleted last, because its start ends the recovery.
PlannedSteps RoleChangeSteps(int32_t survivor, const Nodes& nodes) {
  const PodState& own = nodes[survivor].pod;
  if (!own.exists() || own.controller || own.deleting) return {};
  const std::string reason = fmt::format("broker {} must lead the metadata quorum for a while", survivor);
  PlannedStep last = DeleteStep(Intent::kDelete, own, kRecoverAction, reason);
  if (HasEndangeredClaim(nodes[survivor])) {
    last.obstacle = Obstacle::NeedsUser(
        "a claim of this Pod is being deleted, so a new Pod would lose the metadata; set the reclaim policy "
        "of its PersistentVolume to Retain, and bind that volume to a new claim",
        kReasonQuorumLost);
    return {std::move(last)};
  }
  PlannedSteps steps;
  for (const auto& [id, node] : nodes.by_id) {
    if (resources::IsDedicated(id) && node.pod.owned && !node.pod.deleting)
      steps.push_back(DeleteStep(Intent::kDelete, node.pod, kRecoverAction, reason));
  }
  steps.push_back(std::move(last));
  return steps;
}

}  // namespace

int64_t KnownGeneration(const Nodes& nodes, const Topology* topology) {
  int64_t generation = topology == nullptr ? 0 : recovery::GenerationOf(topology->quorum.high_watermark);
  for (const Claim* claim : nodes.AllClaims()) {
    if (const auto recorded = recovery::ParseRequest(claim->recovery_request))
      generation = std::max(generation, recorded->generation);
  }
  return generation;
}

bool IsStoppedByScaleIn(const resources::Member& member, const Membership& membership) {
  return member.removal == resources::Removal::kStopping && membership.IsLeaving(member.id);
}

void LetSurvivorVote(const RecoveryState& state, Membership* membership) {
  if (state.request && !resources::IsDedicated(state.request->survivor)) membership->quorum.dedicated = false;
}

void AddRecoveryRequests(const RecoveryState& state, const ClusterResource& cluster,
                         std::span<const resources::Member> members, NodeDecisions* decisions) {
  for (const resources::Member& member : members) {
    if (const std::string request = RequestFor(state, member.id); !request.empty())
      decisions->pods[member.id].Annotate(resources::kQuorumRecoveryAnnotation, request);
  }
  if (state.status.generation == 0) return;
  for (const WantedClaim& claim : WantedClaims(cluster, members))
    decisions->claims[claim.name].Annotate(resources::kQuorumRecoveryAnnotation,
                                           Announcement(state.status.generation));
}

PlannedSteps RecoverySteps(const RecoveryState& state, const ClusterResource& cluster,
                           const Membership& membership) {
  const Nodes& nodes = membership.nodes;
  PlannedSteps steps;
  if (state.request) steps = RoleChangeSteps(state.request->survivor, nodes);
  for (const auto& [id, node] : nodes.by_id) {
    if (!node.pod.owned || node.pod.deleting || ChangesObject(steps, PodKey(node.pod))) continue;
    if (const std::string request = RequestFor(state, id); node.pod.recovery_request != request)
      steps.push_back(DeliveryStep(node.pod, request));
  }
  if (state.request || state.status.phase == "Proposed") steps.push_back(RecoveryStatusStep(state, cluster));
  if (state.metadata_lost) {
    steps.push_back(
        BlockedStep({"StartCluster", ObjectText(cluster), "no running node has the metadata"},
                    Obstacle::NeedsUser(LostMetadataAdvice(cluster, membership), kReasonAllVolumesLost)));
  }
  return steps;
}

}  // namespace dohle::reconcile
