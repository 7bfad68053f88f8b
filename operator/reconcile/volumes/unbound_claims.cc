#include "operator/reconcile/volumes/unbound_claims.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <string>
#include <utility>

#include "operator/api/quantity.h"
#include "operator/reconcile/state/claim_state.h"
#include "operator/reconcile/state/pod_state.h"
#include "operator/reconcile/volumes/volume_steps.h"
#include "operator/resources/cluster_context.h"

namespace dohle::reconcile {
namespace {

// On an unbound claim: the class that the spec named. It distinguishes that class from a default class.
constexpr const char* kNamedClassAnnotation = "dohle.dev/named-class";

bool IsOutdated(const api::StorageVolume& volume, const OwnedObject& object) {
  const Claim claim = ReadClaim(object.meta, *object.body);
  if (claim.specified >= 0 && claim.specified != api::ParseQuantity(volume.size)) return true;
  return volume.storage_class_name ? *volume.storage_class_name != claim.storage_class
                                   : !object.meta.Annotation(kNamedClassAnnotation).empty();
}

PlannedStep DeleteUnbound(const OwnedObject& claim) {
  PlannedStep step = DeleteStep(k8s::kPersistentVolumeClaims, claim.meta, "DeleteClaim",
                                "the claim no longer matches the spec, and it has never had a volume");
  // The claim may have been bound since it was observed.
  std::get<DeleteObject>(step.action).resource_version = claim.meta.resource_version;
  return step;
}

// Plans for the claim `key` of `node`, if it is missing or unbound.
void PlanClaim(const StorageInput& input, int32_t node, const api::StorageVolume& volume,
               const ObjectKey& key, std::vector<DesiredObject>* desired, PlannedSteps* steps) {
  const OwnedObject* claim = FindLive(input.live, key.resource, key.name);
  if (claim != nullptr && !IsUnbound(*claim)) return;
  const auto wanted = std::ranges::find(*desired, key, &KeyOf);
  if (wanted == desired->end()) return;
  if (volume.storage_class_name)
    wanted->body["metadata"]["annotations"][kNamedClassAnnotation] = *volume.storage_class_name;
  const bool current = claim != nullptr && !claim->meta.deleting() && !IsOutdated(volume, *claim);
  if (claim != nullptr && !claim->meta.deleting() && !current) {
    steps->push_back(DeleteUnbound(*claim));
    desired->erase(wanted);
  }
  const OwnedObject* pod = FindPod(input.cluster, input.live, node);
  const bool running = pod != nullptr && ReadPodState(*pod).phase == "Running";
  std::string problem = input.storage.MissingClass(volume);
  if (running && (!current || !problem.empty() || !input.storage.observed)) {
    const auto successor = std::ranges::find(*desired, ObjectKey{k8s::kPods, pod->meta.name}, &KeyOf);
    if (successor != desired->end())
      successor->blocked_by = fmt::format("claim {} cannot be used yet", key.name.name);
  }
  if (!current) return;
  const std::string_view reason = problem.empty() ? kReasonNotProvisioned : kReasonClassNotFound;
  if (problem.empty() && pod != nullptr && !running) {
    // Provisioning may begin only when the Pod exists.
    k8s::ObjectMeta waiting = claim->meta;
    waiting.creation_time_ms = std::max(waiting.creation_time_ms, pod->meta.creation_time_ms);
    problem = input.storage.Overdue(volume, waiting, input.now_ms);
  }
  if (problem.empty()) return;
  steps->push_back(BlockedStep({"CheckVolume", ObjectText(key), "the claim has no volume"},
                               Obstacle::NeedsUser(std::move(problem), reason)));
}

}  // namespace

bool HasUnsettledClaim(const ClusterResource& cluster, std::span<const resources::Member> members,
                       const LiveObjects& live) {
  return std::ranges::any_of(members, [&](const resources::Member& member) {
    for (const api::StorageVolume& volume : resources::VolumesOf(cluster.spec, member.role())) {
      const OwnedObject* claim = FindClaim(cluster, live, volume.name, member.id);
      if (claim == nullptr || claim->meta.deleting() || IsUnbound(*claim)) return true;
    }
    return !VolumesToReplace(cluster, member, live).empty();
  });
}

PlannedSteps PlanUnboundClaims(const StorageInput& input, std::vector<DesiredObject>* desired) {
  const k8s::ObjectName& cluster = input.cluster.meta.name;
  PlannedSteps steps;
  std::set<k8s::ObjectName> used;
  for (const resources::Member& member : input.members) {
    for (const api::StorageVolume& volume : resources::VolumesOf(input.cluster.spec, member.role())) {
      const ObjectKey key{k8s::kPersistentVolumeClaims,
                          {cluster.ns, resources::ClaimName(volume.name, cluster.name, member.id)}};
      used.insert(key.name);
      if (member.removal != resources::Removal::kDone)
        PlanClaim(input, member.id, volume, key, desired, &steps);
    }
  }
  for (const auto& [name, claim] : ObjectsOfKind(input.live, k8s::kPersistentVolumeClaims)) {
    if (!used.contains(name) && NodeOf(claim->meta) >= 0 && IsUnbound(*claim) && !claim->meta.deleting())
      steps.push_back(DeleteUnbound(*claim));
  }
  return steps;
}

}  // namespace dohle::reconcile
