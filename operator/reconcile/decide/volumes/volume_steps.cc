#include "operator/reconcile/decide/volumes/volume_steps.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "lib/base/check.h"
#include "lib/base/error_cause.h"
#include "lib/base/text_list.h"
#include "operator/api/quantity.h"
#include "operator/reconcile/common/kafka/topology_queries.h"
#include "operator/reconcile/decide/volumes/volume_approval.h"
#include "operator/reconcile/decide/volumes/volume_replacement.h"
#include "operator/resources/cluster_context.h"
#include "operator/resources/names.h"
#include "operator/resources/node_requests.h"

namespace dohle::reconcile {
namespace {

using k8s::FindString;
using k8s::Json;

// Returns the state of the claim that `object` describes, or null if `object` is not an existing claim.
const VolumeState* FindState(const VolumeStates& volumes, const DesiredObject& object) {
  if (object.resource != k8s::kPersistentVolumeClaims) return nullptr;
  const std::string name = FindString(object.body, "metadata.name");
  const auto it =
      std::ranges::find_if(volumes, [&](const VolumeState& state) { return state.claim.name == name; });
  return it == volumes.end() ? nullptr : &*it;
}

bool Grows(const VolumeState& state) {
  if (!state.replacement_reason.empty() && state.size.grown <= state.claim.grown) return false;
  return state.claim.requested >= 0 && state.size.bytes > state.claim.requested;
}

void SizeExistingClaim(const VolumeState& state, ClaimDecisions* decisions) {
  const VolumeSize& size = state.size;
  const Claim& claim = state.claim;
  const bool needs_replacement = !state.replacement_reason.empty();
  const bool fills = size.grown > claim.grown;
  const int64_t specified = needs_replacement && claim.specified >= 0 ? claim.specified : size.specified;
  decisions->Annotate(resources::kSizeAnnotation, api::FormatQuantity(specified));
  if (size.grown >= 0) decisions->Annotate(resources::kGrownAnnotation, api::FormatQuantity(size.grown));
  decisions->bytes = needs_replacement && !fills ? claim.requested : size.bytes;
  // The UID keeps the update from recreating a claim whose deletion has finished.
  if (claim.deleting) decisions->uid = claim.uid;
  // The operator sets this immutable field when it reattaches a volume, and omitting it would remove it.
  decisions->volume_name = claim.volume_name;
  // Clear the record of the requested class once the spec names another class. If the spec later returns to
  // the first class, that must count as a new request.
  if (const std::string& named = claim.named_class; !named.empty())
    decisions->Annotate(kNamedClassAnnotation, named == state.volume.storage_class_name ? named : "");
  // The access modes and the storage class of an existing claim are immutable, so the requested ones are ignored.
  decisions->access_modes = claim.access_modes;
  decisions->keeps_class = true;
  if (claim.has_class) decisions->storage_class = claim.storage_class;
}

void SizeNewClaim(const WantedClaim& claim, const VolumeStates& volumes, ClaimDecisions* decisions) {
  const resources::Role role = resources::RoleOf(claim.node);
  const api::StorageVolume volume = WithKeptSize(claim.volume, role, volumes);
  int64_t grown = -1;
  for (const VolumeState& state : volumes) {
    if (state.volume.name == volume.name && resources::RoleOf(state.node) == role)
      grown = std::max(grown, state.claim.grown);
  }
  decisions->Annotate(resources::kSizeAnnotation,
                      api::FormatQuantity(api::ParseQuantity(volume.size).value_or(0)));
  const int64_t bytes = NewSize(volume, volume.auto_grow, grown);
  if (grown >= 0)
    decisions->Annotate(resources::kGrownAnnotation, api::FormatQuantity(std::min(grown, bytes)));
  decisions->bytes = bytes;
}

void DecideReplacement(const ClusterResource& cluster, VolumeState* state) {
  const Claim& claim = state->claim;
  // The user has raised the size and reverted that before the volume grew. The claim still requests the
  // larger size, which Kubernetes cannot undo. The volume has the right capacity, however, so it is not
  // replaced. That does not apply with autoGrow, because automatic growth never starts while a request is
  // pending.
  if (state->size.shrinks && !state->volume.auto_grow &&
      claim.capacity == NewSize(state->volume, std::nullopt, claim.grown)) {
    state->size.shrinks = false;
    state->progress = {};
  }
  const std::string_view requested =
      cluster.meta.Annotation(resources::ReplaceVolumesAnnotation(state->node));
  state->discarded = claim.deleting || std::ranges::count(NonEmptyParts(requested), claim.uid) > 0;
  if (claim.deleting) {
    state->replacement_reason = fmt::format("claim {} was deleted", claim.name);
  } else if (state->discarded) {
    state->replacement_reason = fmt::format("the annotation {} requests new volumes",
                                            resources::ReplaceVolumesAnnotation(state->node));
  } else {
    state->replacement_reason = ReplacementReason(state->volume, claim, state->size);
  }
}

// Cancels a replacement that only the spec requests, unless it is approved. The claim is then sized as if the spec
// had not changed, so that it still grows when it is full.
void KeepUnlessApproved(const ClusterResource& cluster, const VolumeUsage& usage, VolumeState* state) {
  if (!state->discarded) state->difference = state->replacement_reason;
  state->kept = !state->difference.empty() && !IsVolumePlanApproved(cluster);
  if (!state->kept) return;
  state->replacement_reason.clear();
  const Claim& claim = state->claim;
  api::StorageVolume present = state->volume;
  present.size = api::FormatQuantity(claim.specified > 0 ? claim.specified : claim.requested);
  if (present.auto_grow && api::ParseQuantity(present.auto_grow->max_size) < claim.grown)
    present.auto_grow->max_size = api::FormatQuantity(claim.grown);
  state->size = DesiredVolumeSize(present, present.auto_grow, claim, usage);
}

PlannedStep BlockedGrowth(const VolumeState& state, std::string reason, Obstacle obstacle) {
  return BlockedStep({"GrowVolume", "PersistentVolumeClaim/" + state.claim.name, std::move(reason)},
                     std::move(obstacle), Priority::kBackground);
}

}  // namespace

VolumeStates FindVolumes(const ClusterResource& cluster, std::span<const resources::Member> members,
                         const Nodes& nodes, const Topology* topology, int64_t now_ms) {
  VolumeStates volumes;
  for (const resources::Member& member : members) {
    const Node& node = nodes[member.id];
    const BrokerInfo* broker = topology == nullptr ? nullptr : FindBroker(*topology, NodeId(member.id));
    const std::vector<api::StorageVolume> listed = resources::VolumesOf(cluster.spec, member.role());
    for (const Claim& claim : node.claims) {
      if (claim.index < 0 || (claim.deleting && !claim.deleted_under_pod)) continue;
      const api::StorageVolume& volume = listed.at(static_cast<size_t>(claim.index));
      VolumeState state{.node = member.id, .volume = volume, .claim = claim};
      VolumeUsage usage;
      if (broker != nullptr && !broker->fenced) {
        const LogDirInfo* dir = FindLogDir(*broker, volume.name, state.claim.name);
        if (dir != nullptr) usage = VolumeUsageOf(*dir, state.claim);
      }
      state.size = DesiredVolumeSize(volume, volume.auto_grow, state.claim, usage);
      DOHLE_CHECK(!state.size.shrinks || state.size.bytes == state.claim.requested);
      state.progress = ProgressOf(state.claim, node.pod.created_ms, now_ms);
      DOHLE_CHECK(!state.progress.remount || (node.pod.exists() && !state.progress.failed));
      if (claim.unbound) {
        // Kubernetes cannot resize such a claim, so it is recreated instead (see unbound_claims.h).
        state.size.bytes = state.claim.requested;
        if (state.claim.specified >= 0) state.size.specified = state.claim.specified;
      } else {
        DecideReplacement(cluster, &state);
        KeepUnlessApproved(cluster, usage, &state);
        if (state.replacement_reason.empty() && !node.next_zone.empty())
          state.replacement_reason =
              fmt::format("the node must move from zone {} to {}", node.zone, node.next_zone);
      }
      volumes.push_back(std::move(state));
    }
  }
  return volumes;
}

VolumeStates VolumesToReplace(const ClusterResource& cluster, const resources::Member& member,
                              const Nodes& nodes) {
  VolumeStates volumes = FindVolumes(cluster, {&member, 1}, nodes, nullptr, 0);
  const auto stays = [](const VolumeState& state) { return state.replacement_reason.empty(); };
  const bool all = !volumes.empty() && !stays(volumes.front()) && volumes.front().claim.index == 0;
  if (!all) std::erase_if(volumes, stays);
  return volumes;
}

api::StorageVolume WithKeptSize(api::StorageVolume volume, resources::Role role,
                                const VolumeStates& volumes) {
  for (const VolumeState& state : volumes) {
    if (state.kept && state.volume.name == volume.name && resources::RoleOf(state.node) == role &&
        state.claim.specified > api::ParseQuantity(volume.size))
      volume.size = api::FormatQuantity(state.claim.specified);
  }
  return volume;
}

void SizeClaims(const ClusterResource& cluster, std::span<const resources::Member> members,
                const VolumeStates& volumes, NodeDecisions* decisions) {
  for (const WantedClaim& claim : WantedClaims(cluster, members)) {
    const auto existing = std::ranges::find_if(
        volumes, [&](const VolumeState& state) { return state.claim.name == claim.name; });
    if (existing != volumes.end()) {
      SizeExistingClaim(*existing, &decisions->claims[claim.name]);
    } else {
      SizeNewClaim(claim, volumes, &decisions->claims[claim.name]);
    }
  }
}

PlannedSteps PlanVolumeGrowth(const VolumeStates& volumes, const std::vector<DesiredObject>& desired) {
  PlannedSteps steps;
  for (const DesiredObject& object : desired) {
    const VolumeState* state = FindState(volumes, object);
    if (state == nullptr || resources::IsDedicated(state->node) || !Grows(*state)) continue;
    DOHLE_CHECK(!state->size.shrinks && !state->size.reason.empty());
    PlannedStep& step = steps.emplace_back(ApplyStep(object, state->size.reason));
    step.description.action = "GrowVolume";
    step.priority = Priority::kBackground;
  }
  for (const VolumeState& state : volumes) {
    if (resources::IsDedicated(state.node)) continue;
    const ResizeProgress& progress = state.progress;
    if (!progress.reason.empty() && !Grows(state)) {
      steps.push_back(BlockedGrowth(
          state, progress.reason,
          progress.failed ? Obstacle::NeedsUser(progress.waiting_for, kReasonVolumeNotProvisioned)
                          : Obstacle::Brief(progress.waiting_for)));
      // The operator remounts the volume after kFileSystemResizeTimeoutMs.
      steps.back().obstacle->intended = state.claim.resize == Claim::Resize::kFileSystem;
    }
    if (!state.size.limit.empty()) {
      steps.push_back(BlockedGrowth(state, "the volume must grow before it fills up",
                                    Obstacle::NeedsUser(state.size.limit, kReasonVolumeFull)));
    }
  }
  return steps;
}

PlannedSteps ReportKeptVolumes(const ClusterResource& cluster) {
  PlannedSteps steps;
  if (!cluster.listed_volumes) return steps;
  for (const api::StorageVolume& volume : cluster.spec.storage.volumes) {
    if (std::ranges::count(*cluster.listed_volumes, volume.name) > 0) continue;
    steps.push_back(
        BlockedStep({"RemoveVolume", ObjectText(cluster),
                     fmt::format("spec.storage.volumes does not list volume {}", volume.name)},
                    Obstacle::Long("the volume may hold data, so it stays in use; add it to the list again"),
                    Priority::kBackground));
  }
  return steps;
}

std::vector<PendingRestart> PlanRemounts(const VolumeStates& volumes, const Nodes& nodes,
                                         const ObjectSteps& objects) {
  std::set<NodeId> restarting;
  for (const PendingRestart& restart : objects.restarts) restarting.insert(restart.wish.node);
  std::vector<PendingRestart> remounts;
  for (const VolumeState& state : volumes) {
    if (!state.progress.remount || resources::IsDedicated(state.node)) continue;
    const PodState& pod = nodes[state.node].pod;
    if (!pod.exists() || pod.deleting) continue;
    const ObjectKey key = PodKey(pod);
    if (ChangesObject(objects.updates, key) || ChangesObject(objects.prunes, key)) continue;
    if (!restarting.insert(NodeId(state.node)).second) continue;
    remounts.push_back(
        {{.node = NodeId(state.node), .key = key, .uid = pod.uid},
         fmt::format("the file system of volume {} grows only when it is remounted", state.volume.name)});
  }
  return remounts;
}

Status ExplainRejection(const ApplyObject& apply, Status refused) {
  if (apply.key.resource == k8s::kPersistentVolumeClaims && absl::IsPermissionDenied(refused) &&
      (apply.creates || CauseOf(refused) == ErrorCause::kQuotaExceeded)) {
    return MakeStatus(
        refused.code(),
        "{}. Change the quota or policy that refuses the claim, or revert the change to the spec.",
        Message(refused));
  }
  const bool growth = apply.key.resource == k8s::kPersistentVolumeClaims && !apply.creates;
  if (!growth || refused.code() != StatusCode::kPermissionDenied) return refused;
  const std::string storage_class = FindString(*apply.body, "spec.storageClassName");
  return MakeStatus(refused.code(),
                    "{}. A volume can grow only if its StorageClass{} has allowVolumeExpansion: true. Set "
                    "that field, or revert the size in the spec.",
                    Message(refused), storage_class.empty() ? "" : " " + storage_class);
}

}  // namespace dohle::reconcile
