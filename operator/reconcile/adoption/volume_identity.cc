#include "operator/reconcile/adoption/volume_identity.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>

#include "lib/base/uuid.h"
#include "lib/kafka/foreign_directory.h"
#include "operator/reconcile/ownership/ownership.h"
#include "operator/reconcile/state/claim_state.h"
#include "operator/reconcile/state/pod_state.h"
#include "operator/resources/cluster_context.h"
#include "operator/resources/names.h"
#include "operator/resources/node_text.h"
#include "operator/resources/objects.h"

namespace dohle::reconcile {
namespace {

// A node examines its volumes first, so a process that has run for this time has accepted them.
constexpr int64_t kVolumeCheckMs = 10'000;

// Returns the status of the broker container, or null. `pod` may be null.
const k8s::Json* BrokerContainerStatus(const OwnedObject* pod) {
  const k8s::Json* containers = pod == nullptr ? nullptr : k8s::Find(*pod->body, "status.containerStatuses");
  if (containers == nullptr) return nullptr;
  for (const k8s::Json& container : *containers) {
    if (k8s::FindString(container, "name") == resources::kBrokerContainer) return &container;
  }
  return nullptr;
}

std::optional<kafka::ForeignDirectory> RefusedDirectory(const OwnedObject* pod) {
  const k8s::Json* container = BrokerContainerStatus(pod);
  if (container == nullptr || pod->meta.deleting() || ReadPodState(*pod).started) return std::nullopt;
  return kafka::ParseForeignDirectory(k8s::FindString(
      *container, "state.terminated.message", k8s::FindString(*container, "lastState.terminated.message")));
}

bool HasAcceptedVolumes(const OwnedObject* pod, int64_t now_ms) {
  const k8s::Json* container = BrokerContainerStatus(pod);
  return container != nullptr && k8s::Find(*container, "state.running") != nullptr &&
         now_ms - ReadPodState(*pod).started_ms >= kVolumeCheckMs;
}

// Returns the refusal of node `id`, unless its only cause is that the Pod has a provisional cluster id.
std::optional<kafka::ForeignDirectory> ForeignVolumeOf(const ClusterResource& cluster,
                                                       const Membership& membership, const LiveObjects& live,
                                                       int32_t id) {
  auto refused = RefusedDirectory(FindPod(cluster, live, id));
  if (refused && refused->node_id == id && refused->cluster_id == membership.quorum.cluster_id)
    refused.reset();
  return refused;
}

// Returns true if the initial voters of a new quorum must not start yet.
bool MayMissExistingData(const ClusterResource& cluster, const Membership& membership,
                         const LiveObjects& live, int64_t now_ms) {
  if (membership.quorum.formed) return false;
  return std::ranges::any_of(ObjectsOfKind(live, k8s::kPersistentVolumeClaims), [&](const auto& claim) {
    const resources::Member* member = membership.Find(NodeOf(claim.second->meta));
    return member != nullptr && member->runs && !member->initial_voter &&
           claim.second->meta.Annotation(kAdoptedAnnotation) == "true" &&
           !HasAcceptedVolumes(FindPod(cluster, live, member->id), now_ms);
  });
}

// Returns why node `id` must not start because the spec omits one of its volumes, or "". The cluster would
// continue without the partitions on that volume, and set them aside when the volume returns.
std::string UnlistedVolumeOf(const ClusterResource& cluster, const LiveObjects& live, int32_t id) {
  const std::vector<api::StorageVolume> volumes = resources::VolumesOf(cluster.spec, resources::RoleOf(id));
  const std::string suffix = resources::ClaimName("", cluster.meta.name.name, id);
  for (const auto& [key, claim] : ObjectsOfKind(live, k8s::kPersistentVolumeClaims)) {
    if (!key.name.ends_with(suffix) || NodeOf(claim->meta) != id || claim->meta.deleting() ||
        IsUnbound(*claim) || resources::ReadRemoval(claim->meta) == resources::Removal::kDone)
      continue;
    const std::string volume = key.name.substr(0, key.name.size() - suffix.size());
    if (std::ranges::count(volumes, volume, &api::StorageVolume::name) > 0) continue;
    return fmt::format(
        "claim {} may hold data, but spec.storage.volumes lacks the volume {}; list the volumes in their "
        "original order, or delete the claim if its data is not needed",
        key.name, volume);
  }
  return "";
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

void LearnClusterId(const ClusterResource& cluster, const LiveObjects& live, int64_t now_ms,
                    Membership* membership) {
  resources::Quorum& quorum = membership->quorum;
  if (quorum.formed) return;
  const bool voters_wait = MayMissExistingData(cluster, *membership, live, now_ms);
  std::map<std::string, int> votes;
  int undecided = 0;
  for (const resources::Member& member : membership->members) {
    const OwnedObject* pod = FindPod(cluster, live, member.id);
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

void ProtectExistingData(const ClusterResource& cluster, const Membership& membership,
                         const LiveObjects& live, int64_t now_ms, std::vector<DesiredObject>* desired) {
  const bool voters_wait = MayMissExistingData(cluster, membership, live, now_ms);
  for (DesiredObject& object : *desired) {
    if (voters_wait && object.resource == k8s::kPods && membership.quorum.IsInitialVoter(NodeOf(object)))
      object.blocked_by = "the other nodes first check whether their volumes hold an existing cluster";
    if (object.resource == k8s::kPods && !UnlistedVolumeOf(cluster, live, NodeOf(object)).empty())
      object.blocked_by = "the spec must first list all volumes of the node";
    if (object.resource != k8s::kPersistentVolumeClaims) continue;
    const OwnedObject* claim = FindLive(live, object.resource, KeyOf(object).name);
    if (claim == nullptr) continue;
    const int32_t id = NodeOf(claim->meta);
    const OwnedObject* pod = FindPod(cluster, live, id);
    std::string_view mark = claim->meta.Annotation(kForeignVolumeAnnotation);
    if (!mark.empty() && pod != nullptr && ReadPodState(*pod).started) mark = "false";
    if (ForeignVolumeOf(cluster, membership, live, id)) mark = "true";
    if (!mark.empty()) object.body["metadata"]["annotations"][std::string(kForeignVolumeAnnotation)] = mark;
  }
}

PlannedSteps PlanVolumeIdentity(const ClusterResource& cluster, const Membership& membership,
                                const LiveObjects& live) {
  PlannedSteps steps;
  // The Pods hold the only evidence of the cluster id until the claims record it.
  const std::optional<resources::Quorum> recorded = ReadClaims(cluster, live).quorum;
  for (const resources::Member& member : membership.members) {
    const OwnedObject* pod = FindPod(cluster, live, member.id);
    if (const std::string unlisted = UnlistedVolumeOf(cluster, live, member.id);
        member.runs && !unlisted.empty()) {
      steps.push_back(BlockedStep({"StartNode", resources::NodeObjectText(member.id),
                                   "the node would start without a part of its data"},
                                  Obstacle::NeedsUser(unlisted, "UnlistedVolume")));
    }
    if (pod == nullptr || pod->meta.deleting() || !BelongsToCluster(pod->meta, cluster.meta)) continue;
    const std::string id =
        k8s::FindString(k8s::ReadJson(pod->meta.Annotation(resources::kPodSettingsAnnotation)), "quorum.id");
    if (recorded && recorded->formed && !id.empty() && id != recorded->cluster_id) {
      steps.push_back(
          DeleteStep(k8s::kPods, pod->meta, "AdoptClusterId",
                     fmt::format("the volumes belong to the existing cluster {}", recorded->cluster_id)));
    } else if (const auto found = ForeignVolumeOf(cluster, membership, live, member.id)) {
      steps.push_back(
          BlockedStep({"StartNode", "Pod/" + pod->meta.name.name, "the node refuses its volumes"},
                      Obstacle::NeedsUser(ForeignVolumeAdvice(*found, membership.quorum, member.id),
                                          kReasonForeignVolume)));
    }
  }
  return steps;
}

void KeepForeignVolumes(const LiveObjects& live, PlannedSteps* steps) {
  for (PlannedStep& step : *steps) {
    if (step.deletion() == nullptr) continue;
    const OwnedObject* object = FindLive(live, step.object()->resource, step.object()->name);
    if (object == nullptr || object->meta.deleting() || !HoldsForeignData(object->meta)) continue;
    step.obstacle = Obstacle::NeedsUser(
        "the volume may hold the data of another cluster or node; delete the claim yourself if that data is "
        "not needed",
        kReasonForeignVolume);
  }
}

}  // namespace dohle::reconcile
