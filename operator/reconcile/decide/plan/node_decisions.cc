#include "operator/reconcile/decide/plan/node_decisions.h"

#include <utility>

#include "operator/api/quantity.h"
#include "operator/reconcile/common/ownership/finalizers.h"
#include "operator/reconcile/decide/plan/object_steps.h"
#include "operator/resources/cluster_context.h"
#include "operator/resources/names.h"

namespace dohle::reconcile {
namespace {

using k8s::Json;

void RenderMetadata(const ObjectDecisions& decisions, DesiredObject* object) {
  Json& metadata = object->body["metadata"];
  for (const auto& [key, value] : decisions.annotations) metadata["annotations"][key] = value;
  if (!decisions.uid.empty()) metadata["uid"] = decisions.uid;
  if (decisions.blocked_by) object->blocked_by = decisions.blocked_by;
}

void RenderPod(const PodDecisions& decisions, DesiredObject* pod) {
  RenderMetadata(decisions, pod);
  if (!decisions.needs_rack) return;
  // The broker must restart to get its rack. Changing the desired revision triggers that restart, and the
  // entry in the recorded settings supplies the reason that the plan shows.
  Json& annotations = pod->body["metadata"]["annotations"];
  Json& revision = annotations[std::string(resources::kRevisionAnnotation)];
  revision = revision.get<std::string>() + "-rack";
  const auto recorded = annotations.find(resources::kPodSettingsAnnotation);
  if (recorded == annotations.end()) return;
  Json settings = k8s::ReadJson(recorded->get<std::string>());
  settings["rackOfNode"] = true;
  *recorded = k8s::WriteJson(settings);
}

void RenderClaim(const ClaimDecisions& decisions, DesiredObject* claim) {
  RenderMetadata(decisions, claim);
  if (decisions.has_finalizer)
    claim->body["metadata"]["finalizers"] = Json::array({std::string(kClaimFinalizer)});
  Json& spec = claim->body["spec"];
  // The size keeps the spelling of the spec if it is the same.
  if (decisions.bytes &&
      api::ParseQuantity(k8s::FindString(spec, "resources.requests.storage")) != decisions.bytes)
    spec["resources"]["requests"]["storage"] = api::FormatQuantity(*decisions.bytes);
  if (!decisions.volume_name.empty()) spec["volumeName"] = decisions.volume_name;
  if (!decisions.access_modes.empty()) spec["accessModes"] = decisions.access_modes;
  if (!decisions.keeps_class) return;
  spec.erase("storageClassName");
  if (decisions.storage_class) spec["storageClassName"] = *decisions.storage_class;
}

void RenderBudget(std::span<const resources::Member> members, const NodeDecisions& decisions,
                  DesiredObject* budget) {
  using resources::Role;
  const std::string cluster = budget->body["metadata"]["labels"][std::string(resources::kClusterLabel)];
  const bool brokers = KeyOf(*budget).name.name == resources::DisruptionBudgetName(cluster);
  const auto found = decisions.evictions.find(brokers ? Role::kBroker : Role::kController);
  if (found == decisions.evictions.end()) return;
  const auto [role, evictions] = *found;
  Json& spec = budget->body["spec"];
  if (evictions == Evictions::kNone) {
    spec["minAvailable"] = std::ssize(resources::WithRole(members, role));
    spec["unhealthyPodEvictionPolicy"] = "IfHealthyBudget";
  } else if (evictions == Evictions::kOnlyUnready && spec["minAvailable"] > 0) {
    spec["minAvailable"] = spec["minAvailable"].get<int64_t>() + 1;
    spec["unhealthyPodEvictionPolicy"] = "AlwaysAllow";
  }
}

}  // namespace

std::vector<DesiredObject> RenderObjects(std::vector<DesiredObject> templates,
                                         std::span<const resources::Member> members,
                                         const NodeDecisions& decisions) {
  std::vector<DesiredObject> objects;
  for (DesiredObject& object : templates) {
    if (object.resource == k8s::kPods) {
      if (const auto pod = decisions.pods.find(NodeOf(object)); pod != decisions.pods.end())
        RenderPod(pod->second, &object);
    } else if (object.resource == k8s::kPersistentVolumeClaims) {
      const auto claim = decisions.claims.find(KeyOf(object).name.name);
      if (claim != decisions.claims.end() && claim->second.omitted) continue;
      if (claim != decisions.claims.end()) RenderClaim(claim->second, &object);
    } else if (object.resource == k8s::kPodDisruptionBudgets) {
      RenderBudget(members, decisions, &object);
    }
    objects.push_back(std::move(object));
  }
  objects.insert(objects.end(), decisions.further_objects.begin(), decisions.further_objects.end());
  return objects;
}

std::vector<WantedClaim> WantedClaims(const ClusterResource& cluster,
                                      std::span<const resources::Member> members) {
  std::vector<WantedClaim> claims;
  for (const resources::Member& member : members) {
    for (api::StorageVolume& volume : resources::VolumesOf(cluster.spec, member.role()))
      claims.push_back({resources::ClaimName(volume.name, cluster.meta.name.name, member.id), member.id,
                        std::move(volume)});
  }
  return claims;
}

}  // namespace dohle::reconcile
