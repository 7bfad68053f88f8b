#include "operator/reconcile/decide/volumes/volume_trial.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <string>
#include <utility>

#include "operator/api/quantity.h"
#include "operator/reconcile/decide/volumes/volume_steps.h"
#include "operator/resources/cluster_context.h"
#include "operator/resources/node_text.h"
#include "operator/resources/pod_parts.h"

namespace dohle::reconcile {
namespace {

using k8s::Json;

int64_t TrialBytes(const VolumeState& state) {
  return NewSize(state.volume, state.volume.auto_grow, state.claim.grown);
}

// Returns the name of a trial claim. It contains a digest of the old claim's UID and of the new class and
// size, so that a successful trial is never taken as proof for another request.
k8s::ObjectName TrialName(const ClusterResource& cluster, const VolumeState& state) {
  const std::string request = fmt::format("{} {} {}", state.claim.uid,
                                          state.volume.storage_class_name.value_or(""), TrialBytes(state));
  return {cluster.meta.name.ns,
          fmt::format("{}-trial-{}", cluster.meta.name.name, resources::Digest(request))};
}

bool OnlyFollowsSpec(const VolumeState& state, const Nodes& nodes) {
  return !state.discarded && !state.replacement_reason.empty() && nodes[state.node].next_zone.empty();
}

bool IsRewrittenTrial(const VolumeState& state, const Nodes& nodes, const Claim& trial) {
  return OnlyFollowsSpec(state, nodes) &&
         (trial.requested != TrialBytes(state) ||
          trial.storage_class != state.volume.storage_class_name.value_or(trial.storage_class));
}

bool IsAvailable(const ClusterResource& cluster, const VolumeState& state, const Nodes& nodes,
                 const StorageState& storage) {
  if (!storage.MissingClass(state.volume).empty() || !storage.ImmediateBinding(state.volume).empty())
    return false;
  const Claim* trial = nodes.FindClaim(TrialName(cluster, state).name);
  if (trial != nullptr && !trial->unbound && !IsRewrittenTrial(state, nodes, *trial)) return true;
  if (!storage.observed) return false;
  return cluster.meta.Annotation(kSkipVolumeTrialAnnotation) == "true" ||
         (storage.LacksProvisioner(state.volume) && storage.HasAvailable(state.volume));
}

DesiredObject TrialObject(const ClusterResource& cluster, const k8s::Resource& resource,
                          const VolumeState& state) {
  const resources::Options any_options;  // The metadata does not depend on the options.
  return {resource, resources::NewClusterObject({cluster.meta, cluster.spec, any_options}, resource,
                                                TrialName(cluster, state).name, resources::Ownership::kOwned,
                                                kTrialComponent)};
}

DesiredObject TrialClaim(const ClusterResource& cluster, const VolumeState& state) {
  DesiredObject claim = TrialObject(cluster, k8s::kPersistentVolumeClaims, state);
  Json& spec = claim.body["spec"];
  spec["accessModes"] = Json::array({"ReadWriteOnce"});
  spec["resources"]["requests"]["storage"] = api::FormatQuantity(TrialBytes(state));
  if (state.volume.storage_class_name) spec["storageClassName"] = *state.volume.storage_class_name;
  return claim;
}

// Returns a Pod that may run on the same Nodes as a Pod with the spec `model`.
DesiredObject TrialPod(const ClusterResource& cluster, const VolumeState& state, const Json& model) {
  DesiredObject pod = TrialObject(cluster, k8s::kPods, state);
  resources::AddPairs(resources::PodTemplateOf(cluster.spec, resources::RoleOf(state.node)).metadata.labels,
                      pod.body["metadata"]["labels"]);
  Json& spec = pod.body["spec"];
  for (const char* field : {"nodeSelector", "tolerations", "securityContext", "imagePullSecrets",
                            "serviceAccountName", "automountServiceAccountToken"}) {
    if (model.contains(field)) spec[field] = model[field];
  }
  if (const Json* nodes = k8s::Find(model, "affinity.nodeAffinity"))
    spec["affinity"]["nodeAffinity"] = *nodes;
  spec["restartPolicy"] = "Never";
  spec["terminationGracePeriodSeconds"] = 1;
  spec["volumes"][0] = {{"name", "trial"},
                        {"persistentVolumeClaim", {{"claimName", TrialName(cluster, state).name}}}};
  const Json small = {{"cpu", "100m"}, {"memory", "128Mi"}};
  spec["containers"][0] = {{"name", "trial"},
                           {"image", model["containers"][0]["image"]},
                           {"command", Json::array({"/dohle-broker", "--version"})},
                           {"resources", {{"requests", small}, {"limits", small}}},
                           {"securityContext", resources::ContainerSecurity()}};
  return pod;
}

// Adds the objects of one trial to `decisions`. Returns why the trial has failed, or "" if it may still succeed.
std::string RunTrial(const StorageInput& input, const VolumeState& state, NodeDecisions* decisions) {
  const StorageState& storage = input.storage;
  if (storage.LacksProvisioner(state.volume) && storage.reads_volumes) {
    return fmt::format(
        "the StorageClass {} has no provisioner and no available PersistentVolume of {}; create one, or "
        "revert the change to the spec",
        storage.ClassOf(state.volume), state.volume.size);
  }
  const Claim* trial = input.nodes.FindClaim(TrialName(input.cluster, state).name);
  if (trial == nullptr) {
    if (!storage.observed) return "";
    decisions->further_objects.emplace_back(TrialClaim(input.cluster, state)).exact =
        OnlyFollowsSpec(state, input.nodes);
    return "";
  }
  if (IsRewrittenTrial(state, input.nodes, *trial)) {
    return fmt::format(
        R"(an admission policy has given the trial claim {} the StorageClass "{}" and the size {}; request )"
        "those values in the spec, or change the policy and delete that claim",
        trial->name, trial->storage_class, api::FormatQuantity(trial->requested));
  }
  const auto model = std::ranges::find_if(input.templates, [&](const DesiredObject& object) {
    return object.resource == k8s::kPods && NodeOf(object) == state.node;
  });
  if (model != input.templates.end()) {
    Json spec = model->body["spec"];
    // If a dedicated controller moves to another zone, the trial runs in that zone. The controller then gives
    // up its volume only after the new zone has provided one.
    if (const std::string& zone = input.nodes[state.node].next_zone; !zone.empty())
      spec["nodeSelector"][input.cluster.spec.rack_topology_key.value_or("")] = zone;
    decisions->further_objects.push_back(TrialPod(input.cluster, state, spec));
  }
  return storage.Overdue(state.volume, *trial, input.now_ms);
}

}  // namespace

bool NewVolumesAreAvailable(const ClusterResource& cluster, const resources::Member& member,
                            const Nodes& nodes, const StorageState& storage) {
  return std::ranges::all_of(VolumesToReplace(cluster, member, nodes), [&](const VolumeState& state) {
    return IsAvailable(cluster, state, nodes, storage);
  });
}

PlannedSteps PlanVolumeTrials(const StorageInput& input, std::span<const int32_t> checking,
                              NodeDecisions* decisions) {
  PlannedSteps steps;
  std::set<k8s::ObjectName> needed;
  for (const resources::Member& member : input.members) {
    for (const VolumeState& state : VolumesToReplace(input.cluster, member, input.nodes)) {
      needed.insert(TrialName(input.cluster, state));
      if (IsAvailable(input.cluster, state, input.nodes, input.storage)) continue;
      std::string problem = input.storage.MissingClass(state.volume);
      std::string_view reason = problem.empty() ? kReasonVolumeNotProvisioned : kReasonStorageClassUnusable;
      if (std::string binding = input.storage.ImmediateBinding(state.volume); !binding.empty()) {
        problem = std::move(binding);
        reason = kReasonStorageClassUnusable;
      }
      if (problem.empty() && std::ranges::count(checking, member.id) > 0)
        problem = RunTrial(input, state, decisions);
      if (problem.empty()) continue;
      steps.push_back(BlockedStep({"CheckVolume", resources::NodeObjectText(member.id),
                                   "the old volume is kept until a new one is available"},
                                  Obstacle::NeedsUser(std::move(problem), reason)));
    }
  }
  for (const Claim& claim : input.nodes.other_claims) {
    if (claim.trial && !claim.deleting && !needed.contains({claim.ns, claim.name}))
      steps.push_back(DeleteStep(Intent::kDelete, claim, "Prune", "the trial of a new volume has ended"));
  }
  return steps;
}

}  // namespace dohle::reconcile
