#include "operator/reconcile/decide/volumes/deleted_claims.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "lib/base/check.h"
#include "operator/api/quantity.h"
#include "operator/reconcile/common/kafka/topology_queries.h"
#include "operator/reconcile/common/ownership/finalizers.h"
#include "operator/reconcile/decide/plan/safety.h"
#include "operator/resources/node_text.h"

namespace dohle::reconcile {
namespace {

using k8s::FindString;
using k8s::Json;

constexpr const char* kReclaimPolicy = "persistentVolumeReclaimPolicy";
// On a retained PersistentVolume: its previous reclaim policy.
constexpr const char* kPreviousPolicyAnnotation = "dohle.dev/reclaim-policy";

std::string PolicyOf(const OwnedObject& volume) {
  return FindString(*volume.body, "spec.persistentVolumeReclaimPolicy");
}

const OwnedObject* RetainedVolumeOf(const StorageState& storage, const Claim& claim) {
  for (const OwnedObject& volume : storage.retained) {
    if (volume.meta.name.name == claim.volume_name) return &volume;
  }
  return nullptr;
}

PlannedStep PatchVolume(const OwnedObject& volume, Json patch, std::string action, std::string reason) {
  const ObjectKey key{k8s::kPersistentVolumes, volume.meta.name};
  patch["metadata"]["resourceVersion"] = volume.meta.resource_version;
  return {{std::move(action), ObjectText(key), std::move(reason)},
          ApplyObject{.key = key, .body = std::make_shared<const Json>(std::move(patch)), .patches = true}};
}

// Returns a patch that sets the reclaim policy and the operator's marks. A null value removes a mark.
Json PolicyPatch(std::string_view policy, Json owner, Json previous_policy) {
  Json patch;
  patch["spec"][kReclaimPolicy] = policy;
  patch["metadata"]["labels"][std::string(kRetainedForLabel)] = std::move(owner);
  patch["metadata"]["annotations"][kPreviousPolicyAnnotation] = std::move(previous_policy);
  return patch;
}

bool IsDispensable(const StorageInput& input, int32_t id) {
  return reconcile::IsDispensable(id, input.members, input.nodes, input.topology);
}

// Returns true if the node is known to have failed on one of its volumes.
bool HasBrokenVolume(const StorageInput& input, int32_t id) {
  const PodState& pod = input.nodes[id].pod;
  return pod.ExitedWith(kDamagedDataExitCode) || pod.ExitedWith(kDiskFailureExitCode) ||
         std::ranges::any_of(input.nodes[id].claims, &Claim::failed);
}

// Returns true if the node is known to run on all of its volumes. A broker can be ready with a failed volume, so it
// must also have described its log directories.
bool RunsOnAllVolumes(const StorageInput& input, int32_t id) {
  if (!input.nodes[id].pod.ready || HasBrokenVolume(input, id)) return false;
  if (resources::IsDedicated(id)) return true;
  const BrokerInfo* broker = input.topology == nullptr ? nullptr : FindBroker(*input.topology, NodeId(id));
  return broker != nullptr && !broker->log_dirs.empty() && broker->failed_directories.empty();
}

// Returns true if the Pod of `node`, which uses a deleted claim, must be deleted so that the retained volume
// can be attached to a new claim. That is needed if the container has stopped, for example after a reboot of
// its Node, because the kubelet does not mount a claim that is being deleted. The ordinary replacement of the
// volumes could wait forever, because the partitions may need this node to come back first.
bool NeedsReattachment(const StorageInput& input, const Node& node) {
  return !node.pod.container_running && !node.pod.deleting && !node.serving && !HasEndangeredClaim(node) &&
         !HasBrokenVolume(input, node.id.value()) && !IsDispensable(input, node.id.value());
}

PlannedStep DeletionWarning(const StorageInput& input, int32_t id, const Claim& claim) {
  const std::string& cluster = input.cluster.meta.name.name;
  const std::string advice =
      claim.retained
          ? fmt::format(
                "The volume is retained, so if the replacement is blocked, `kubectl "
                "dohle restart {} {}` attaches it to a new claim",
                cluster, id)
          : "Do not delete the Pod, because that can erase the volume. If the node is down, retain and "
            "reattach the volume by hand, as docs/how-to/recover.md describes";
  const bool alone = WithRole(input.members, resources::RoleOf(id)).size() == 1;
  const char* replacement =
      alone ? "The replacement of the volume is blocked until you add nodes that can take the data"
            : "The operator moves the data to other nodes and then replaces the volume";
  return BlockedStep(
      {"KeepPod", resources::NodeObjectText(id), "the Pod keeps a deleted claim alive"},
      Obstacle::NeedsUser(
          fmt::format("claim {} was deleted while Pod {} uses it. {}; see `kubectl dohle plan {}`. "
                      "Restarts, evictions and hibernation wait until then. {}",
                      claim.name, resources::PodName(cluster, id), replacement, cluster, advice),
          kReasonClaimDeleted));
}

// Returns the step that retains the volume of the deleted `claim`, if that is possible and still necessary.
std::optional<PlannedStep> RetainVolume(const StorageInput& input, const Claim& claim) {
  const auto volume = input.storage.endangered.find(claim.uid);
  if (volume == input.storage.endangered.end() || volume->second.meta.deleting()) return std::nullopt;
  // If healing has deleted the claim of a broken volume, the volume is retained but must not be reattached.
  // It therefore gets kPreviousPolicyAnnotation, but not kRetainedForLabel. Later passes recognise that
  // combination, which they need because the evidence of the failure disappears with the Pod. The volume gets
  // the label only if the node runs on it again.
  const int32_t id = claim.node;
  const std::string policy = PolicyOf(volume->second);
  const std::string previous_policy(volume->second.meta.Annotation(kPreviousPolicyAnnotation));
  const bool was_broken = policy == "Retain" && !previous_policy.empty();
  if (was_broken && !RunsOnAllVolumes(input, id)) return std::nullopt;
  const bool broken = HasBrokenVolume(input, id);
  if (broken && IsDispensable(input, id)) return std::nullopt;
  // The operator removes the finalizer before it deletes a claim, so a claim that still has it was deleted by
  // someone else. That volume may be reattached even if it is broken, because it may hold the last copy of
  // records, and the disk may recover without the operator noticing.
  const bool given_up = broken && !claim.has_finalizer;
  const Json owner = given_up ? Json() : Json(RetainedVolumeOwner(input.cluster, input.nodes));
  Json patch = PolicyPatch("Retain", owner, was_broken ? previous_policy : policy);
  if (!claim.host.empty()) patch["metadata"]["annotations"][std::string(kHostAnnotation)] = claim.host;
  return PatchVolume(volume->second, std::move(patch), "RetainVolume",
                     fmt::format("claim {} was deleted while it is in use", claim.name));
}

// Only the claims of a broker record that it may hold the last copy of records, so that knowledge is lost
// when they are gone. For such a broker, this returns a step that changes the volume's remembered reclaim
// policy from Delete to Retain, so that the operator never restores Delete.
std::optional<PlannedStep> RetainLastCopy(const StorageInput& input, const Claim& claim) {
  const OwnedObject* volume = RetainedVolumeOf(input.storage, claim);
  if (!input.nodes[claim.node].may_have_last_copy() || volume == nullptr ||
      volume->meta.Annotation(kPreviousPolicyAnnotation) != "Delete")
    return std::nullopt;
  return PatchVolume(
      *volume, PolicyPatch("Retain", RetainedVolumeOwner(input.cluster, input.nodes), "Retain"),
      "RetainVolume", "the volume may hold a last copy or an unreported loss, so it stays retained");
}

// Returns true if the deleted `claim` may hold data that the Cluster would use.
bool IsNeeded(const StorageInput& input, const Claim& claim) {
  const bool was_used = claim.adopted || !RetainedVolumeOwner(input.cluster, input.nodes).empty();
  return !claim.volume_name.empty() && !claim.lost && was_used &&
         std::ranges::count(input.templates, ClaimKey(claim), &KeyOf) > 0;
}

// Returns the next step for a deleted `claim` that only the finalizer keeps.
PlannedStep FinishDeletion(const StorageInput& input, const Claim& claim) {
  DOHLE_CHECK(claim.deleting && claim.has_finalizer);
  const auto release = [&](Intent intent, std::string_view reason) {
    return DeleteStep(intent, claim, "ReleaseClaim",
                      fmt::format("claim {} was deleted, and {}", claim.name, reason));
  };
  if (!IsNeeded(input, claim)) return release(Intent::kDeleteClaim, "the Cluster needs no data from it");
  if (std::optional<PlannedStep> retain = RetainVolume(input, claim)) return *std::move(retain);
  if (std::optional<PlannedStep> retain = RetainLastCopy(input, claim)) return *std::move(retain);
  const auto endangered = input.storage.endangered.find(claim.uid);
  const OwnedObject* volume = endangered != input.storage.endangered.end()
                                  ? &endangered->second
                                  : RetainedVolumeOf(input.storage, claim);
  if (volume != nullptr && volume->meta.deleting())
    return release(Intent::kDeleteClaim, "its PersistentVolume was deleted too");
  const auto keep = [&](Obstacle obstacle) {
    return BlockedStep({"KeepClaim", ObjectText(ClaimKey(claim)), "the volume may hold a last copy"},
                       std::move(obstacle));
  };
  // If the other nodes have all of the data, the volume will not be reattached, even if it is retained.
  // Releasing the claim then gives up the volume, so the safety rules for discarding data must allow it.
  const bool dispensable = IsDispensable(input, claim.node);
  if (auto obstacle =
          dispensable ? Judge(Intent::kDiscard, input.nodes[claim.node], input.topology) : std::nullopt)
    return keep(*std::move(obstacle));
  if (volume != nullptr && PolicyOf(*volume) == "Retain")
    return release(Intent::kDeleteClaim, "its volume is retained");
  if (dispensable) return release(Intent::kDiscard, "the other nodes have all of its data");
  const bool forbidden = input.storage.observed && !input.storage.reads_volumes;
  const std::string obstacle = fmt::format(
      "claim {} was deleted, so its node cannot start, and only the finalizer {} keeps its data. The "
      "operator {}",
      claim.name, kClaimFinalizer,
      forbidden
          ? "may not retain its PersistentVolume. Set the chart's value rbac.retainVolumes, or reattach the "
            "volume by hand, as docs/how-to/recover.md describes"
          : "has yet to retain its PersistentVolume");
  return keep(Obstacle::NeedsUser(obstacle, kReasonClaimDeleted));
}

// Decides whether the missing `claim` gets a new volume or its retained one.
void ChooseVolume(const StorageInput& input, const WantedClaim& wanted, ClaimDecisions* claim) {
  if (!input.storage.observed && !RetainedVolumeOwner(input.cluster, input.nodes).empty())
    claim->blocked_by = "the operator must first check whether the claim's previous volume still exists";
  const OwnedObject* latest = nullptr;
  for (const OwnedObject& volume : input.storage.retained) {
    if (FindString(*volume.body, "spec.claimRef.name") != wanted.name || volume.meta.deleting()) continue;
    if (latest == nullptr || volume.meta.creation_time_ms > latest->meta.creation_time_ms) latest = &volume;
  }
  if (latest == nullptr) return;
  if (IsDispensable(input, wanted.node)) {
    if (const auto obstacle = Judge(Intent::kDiscard, input.nodes[wanted.node], input.topology))
      claim->blocked_by = obstacle->text;
    return;
  }
  claim->volume_name = latest->meta.name.name;
  claim->keeps_class = true;
  claim->storage_class = FindString(*latest->body, "spec.storageClassName");
  claim->bytes = api::ParseQuantity(FindString(*latest->body, "spec.capacity.storage"));
}

// Copies kHostAnnotation from a retained volume to the new claim that is bound to it. The operator normally
// learns the Node from the scheduled Pod, but if that Node is lost, the Pod is never scheduled.
void InheritHost(const StorageState& storage, const Claim& claim, ClaimDecisions* decisions) {
  const OwnedObject* volume = RetainedVolumeOf(storage, claim);
  if (volume == nullptr || claim.provisioned_for_host) return;
  const std::string host(volume->meta.Annotation(kHostAnnotation));
  if (!host.empty()) decisions->Annotate(kHostAnnotation, host);
}

// Returns true if another broker has each partition of the node `id` in sync, but a further replica is catching up.
bool AwaitsOtherReplicas(const Topology& topology, NodeId id) {
  const auto lags = [&](const PartitionInfo& partition) {
    return Has(partition.replicas, id) && std::ranges::any_of(partition.replicas, [&](NodeId other) {
             return other != id && !(Has(partition.in_sync, other) && IsServing(topology, other));
           });
  };
  return std::ranges::any_of(topology.partitions, lags) && !MustStartAgain({.id = id}, topology);
}

// Reattaches or releases a retained volume once its claim has a successor.
void SettleVolume(const StorageInput& input, const OwnedObject& volume, PlannedSteps* steps) {
  const Claim* claim = input.nodes.FindClaim(FindString(*volume.body, "spec.claimRef.name"));
  if (claim == nullptr || claim->deleting) return;
  const Node& node = input.nodes[claim->node];
  const bool reattached = claim->volume_name == volume.meta.name.name;
  if (reattached && FindString(*volume.body, "spec.claimRef.uid") != claim->uid) {
    Json patch;
    patch["spec"]["claimRef"] = {{"uid", claim->uid}, {"resourceVersion", nullptr}};
    steps->push_back(
        PatchVolume(volume, std::move(patch), "ReattachVolume",
                    fmt::format("the volume holds the data of the deleted claim {}", claim->name)));
    return;
  }
  // A reattached volume no longer needs to be retained, because the finalizer of its new claim protects it.
  // The label is normally removed once the Pod is ready, but also if the disk has failed. The failed volume
  // would otherwise be reattached again when healing replaces the claim.
  const bool failed = reattached && node.has_failed_disk();
  if (!claim->bound || !(node.pod.ready || failed)) return;
  // The decision below is final, so it waits for a complete observation.
  const auto is_ready = [&](const resources::Member& member) { return input.nodes[member.id].pod.ready; };
  const std::optional<bool> has_losses =
      input.topology == nullptr ? std::nullopt : input.topology->has_losses;
  if (!reattached && (!has_losses.has_value() || !std::ranges::all_of(input.members, is_ready))) return;
  // If the new claim has another volume, restoring the previous reclaim policy can erase the old volume. The
  // old volume therefore stays retained in three cases:
  // - A user has created the new claim, so the operator has never checked that the old data is not needed.
  // - The cluster has an unacknowledged loss, so even in-sync replicas may lack records of the old volume.
  // - The other nodes no longer have all of the data, although they had it when the new claim was created.
  const bool must_stay = claim->adopted || has_losses.value_or(true);
  if (!reattached && (must_stay || !IsDispensable(input, claim->node))) {
    // A restarted broker becomes ready before its replicas are in sync again. Wait for such replicas, because
    // the decision below would keep the volume retained forever.
    if (!must_stay && !node.may_have_last_copy() && AwaitsOtherReplicas(*input.topology, node.id)) return;
    steps->push_back(PatchVolume(
        volume, PolicyPatch("Retain", nullptr, nullptr), "RetainVolume",
        fmt::format("claim {} has another volume, but this one may hold a last copy, so it stays retained",
                    claim->name)));
  } else {
    const bool deletes = volume.meta.Annotation(kPreviousPolicyAnnotation) == "Delete";
    steps->push_back(PatchVolume(volume, PolicyPatch(deletes ? "Delete" : "Retain", nullptr, nullptr),
                                 "RestoreReclaimPolicy",
                                 fmt::format("claim {} is in use again", claim->name)));
  }
}

}  // namespace

void AddClaimFinalizers(const StorageInput& input, NodeDecisions* decisions) {
  for (const WantedClaim& wanted : WantedClaims(input.cluster, input.members)) {
    const Claim* claim = input.nodes.FindClaim(wanted.name);
    decisions->claims[wanted.name].has_finalizer =
        claim == nullptr || !claim->deleting || claim->has_finalizer;
  }
}

PlannedSteps PlanDeletedClaims(const StorageInput& input, NodeDecisions* decisions) {
  PlannedSteps steps;
  for (const auto& [id, node] : input.nodes.by_id) {
    const auto first = std::ranges::find_if(node.claims, &Claim::deleted_under_pod);
    if (first == node.claims.end()) continue;
    decisions->LimitEvictions(resources::RoleOf(id), Evictions::kNone);
    steps.push_back(DeletionWarning(input, id, *first));
    for (const Claim& claim : node.claims) {
      if (!claim.deleted_under_pod) continue;
      if (std::optional<PlannedStep> retain = RetainVolume(input, claim)) steps.push_back(*std::move(retain));
    }
    if (NeedsReattachment(input, node)) {
      steps.push_back(DeleteStep(Intent::kDelete, node.pod, "ReplacePod",
                                 fmt::format("the Pod cannot start on the deleted claim {}", first->name)));
    }
  }
  for (const Claim* claim : input.nodes.AllClaims()) {
    if (claim->deleting && claim->has_finalizer && !claim->deleted_under_pod)
      steps.push_back(FinishDeletion(input, *claim));
  }
  for (const WantedClaim& wanted : WantedClaims(input.cluster, input.members)) {
    if (const Claim* claim = input.nodes.FindClaim(wanted.name)) {
      InheritHost(input.storage, *claim, &decisions->claims[wanted.name]);
    } else {
      ChooseVolume(input, wanted, &decisions->claims[wanted.name]);
    }
  }
  for (const OwnedObject& volume : input.storage.retained) SettleVolume(input, volume, &steps);
  return steps;
}

bool MayHoldData(const OwnedObject& claim) {
  const Claim state = ReadClaim(claim.meta, *claim.body);
  const bool was_used =
      state.adopted || !RetainedVolumeOwner({}, {.quorum = resources::ReadQuorum(claim.meta)}).empty();
  return was_used && !state.volume_name.empty() && state.removal != resources::Removal::kDone;
}

Json RetentionWithoutCluster(const OwnedObject& claim, const OwnedObject& volume) {
  const Claim state = ReadClaim(claim.meta, *claim.body);
  const std::string owner = RetainedVolumeOwner({}, {.quorum = resources::ReadQuorum(claim.meta)});
  const bool retained =
      PolicyOf(volume) == "Retain" && !volume.meta.Annotation(kPreviousPolicyAnnotation).empty();
  // A claim can name any volume, so only the volume's own reference proves that it belongs to the claim.
  if (retained || volume.meta.deleting() || FindString(*volume.body, "spec.claimRef.uid") != state.uid)
    return nullptr;
  Json patch = PolicyPatch("Retain", owner, PolicyOf(volume));
  patch["metadata"]["resourceVersion"] = volume.meta.resource_version;
  if (!state.host.empty()) patch["metadata"]["annotations"][std::string(kHostAnnotation)] = state.host;
  return patch;
}

void MarkRetainedVolumes(const StorageState& storage, Nodes* nodes) {
  for (auto& [id, node] : nodes->by_id) {
    for (Claim& claim : node.claims) {
      const OwnedObject* volume = RetainedVolumeOf(storage, claim);
      // A deleted PersistentVolume disappears with its claim, so it cannot be reattached.
      claim.retained = volume != nullptr && !volume->meta.deleting() && PolicyOf(*volume) == "Retain";
    }
  }
}

}  // namespace dohle::reconcile
