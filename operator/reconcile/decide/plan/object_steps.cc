#include "operator/reconcile/decide/plan/object_steps.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <set>
#include <utility>

#include "lib/base/check.h"
#include "operator/reconcile/common/ownership/ownership.h"
#include "operator/reconcile/decide/plan/drift.h"
#include "operator/reconcile/observe/state/node.h"
#include "operator/reconcile/observe/state/pod_state.h"
#include "operator/resources/cluster_context.h"
#include "operator/resources/names.h"
#include "operator/resources/node_text.h"
#include "operator/resources/pod.h"
#include "operator/resources/pod_settings.h"

namespace dohle::reconcile {
namespace {

using k8s::Json;

// The kinds that are deleted when they are no longer desired. Claims hold data and follow the deletion policy
// instead.
constexpr std::array<const k8s::Resource*, 9> kPruned = {
    &k8s::kPods,           &k8s::kTcpRoutes, &k8s::kAlphaTcpRoutes, &k8s::kTlsRoutes,
    &k8s::kAlphaTlsRoutes, &k8s::kServices,  &k8s::kConfigMaps,     &k8s::kPodDisruptionBudgets,
    &k8s::kNetworkPolicies};

std::string AnnotationOf(const Json& object, std::string_view name) {
  const Json* annotations = k8s::Find(object, "metadata.annotations");
  return annotations == nullptr ? "" : annotations->value(std::string(name), "");
}

// Returns the changes of the spec that require a restart of `pod`, or "" if there are none.
std::string RestartReason(const Json& desired, const OwnedObject& pod) {
  const std::string_view recorded = pod.meta.Annotation(resources::kPodSettingsAnnotation);
  const std::string wanted = AnnotationOf(desired, resources::kPodSettingsAnnotation);
  if (const auto changes = resources::ChangesBetween(recorded, wanted)) {
    if (*changes == resources::kRollSetting) return "a rolling restart was requested";
    return changes->empty() ? ""
                            : fmt::format("these settings changed after the Pod was created: {}", *changes);
  }
  // The annotation was removed or damaged, so only the revisions can be compared.
  const std::string revision = AnnotationOf(desired, resources::kRevisionAnnotation);
  if (pod.meta.Annotation(resources::kRevisionAnnotation) == revision) return "";
  return "the configuration or the Pod template has changed";
}

// Returns the desired Pod without a spec, and with the annotations that describe the spec of the running one.
DesiredObject MetadataOfRunningPod(const DesiredObject& desired, const OwnedObject& pod) {
  DesiredObject kept{desired.resource, Json::object(), desired.blocked_by};
  for (const auto& [key, value] : desired.body.items()) {
    if (key != "spec") kept.body[key] = value;
  }
  Json& annotations = kept.body["metadata"]["annotations"];
  const std::string_view recorded = pod.meta.Annotation(resources::kPodSettingsAnnotation);
  if (!recorded.empty()) annotations[std::string(resources::kPodSettingsAnnotation)] = recorded;
  annotations[std::string(resources::kRevisionAnnotation)] =
      pod.meta.Annotation(resources::kRevisionAnnotation);
  // The UID keeps the apply from recreating a deleted Pod, which would be pinned to the same Node.
  kept.body["metadata"]["uid"] = pod.meta.uid;
  return kept;
}

bool HasRackInitContainer(const OwnedObject& pod) {
  const Json& containers = k8s::FindList(*pod.body, "spec.initContainers");
  return std::any_of(containers.begin(), containers.end(), [](const Json& container) {
    return k8s::FindString(container, "name") == resources::kRackContainer;
  });
}

// The containers of a Pod read some annotations when they start. Returns those whose value in `desired` must
// be copied to `pod` before its next start. The request for a recovery of the quorum is such an annotation
// too, but RecoverySteps() writes that one.
Json MissingStartAnnotations(const Json& desired, const OwnedObject& pod) {
  Json missing = Json::object();
  const Json* wanted = k8s::Find(desired, "metadata.annotations");
  if (wanted == nullptr) return missing;
  const auto add = [&](std::string_view name) {
    if (const std::string key(name); wanted->contains(key)) missing[key] = wanted->at(key);
  };
  // A rack is never replaced, because the annotation must show the rack with which the broker has started.
  if (!ReadPodState(pod).rack && HasRackInitContainer(pod)) {
    add(resources::kRackNodeAnnotation);
    add(resources::kRackAnnotation);
  }
  // The list of initial voters may be cleared, but is never replaced with another list. A new list may not
  // fit the spec with which this Pod was created.
  if (!pod.meta.Annotation(resources::kInitialControllersAnnotation).empty() &&
      AnnotationOf(desired, resources::kInitialControllersAnnotation).empty())
    add(resources::kInitialControllersAnnotation);
  return missing;
}

class ObjectPlanner {
 public:
  ObjectPlanner(const ClusterResource& cluster, const LiveObjects& live, const Nodes& nodes,
                const std::map<int32_t, std::string>& removal_reasons)
      : cluster_(cluster), live_(live), nodes_(nodes), removal_reasons_(removal_reasons) {}

  ObjectSteps Plan(const std::vector<DesiredObject>& desired) {
    for (const DesiredObject& object : desired) PlanObject(object);
    // An outdated Pod can have two steps, which are a patch and its restart.
    DOHLE_CHECK(steps_.updates.size() + steps_.restarts.size() <= 2 * desired.size());
    Prune();
    return std::move(steps_);
  }

 private:
  PlannedStep& Apply(const DesiredObject& desired, std::string reason) {
    return steps_.updates.emplace_back(ApplyStep(desired, std::move(reason)));
  }

  // Adds a step for an object that is missing, or whose name is still taken.
  PlannedStep& Create(const DesiredObject& desired) {
    const int32_t node = desired.resource == k8s::kPods ? NodeOf(desired) : -1;
    PlannedStep& step =
        Apply(desired, node < 0 ? fmt::format("the Cluster needs this {}", desired.resource.kind)
                                : fmt::format("the {} needs a Pod", resources::ComponentOf(node)));
    step.description.action = node < 0                       ? "Create"
                              : resources::IsDedicated(node) ? "StartController"
                                                             : "StartBroker";
    return step;
  }

  bool IsDeletedUnderPod(const ObjectKey& key) const {
    const Claim* claim =
        key.resource == k8s::kPersistentVolumeClaims ? nodes_.FindClaim(key.name.name) : nullptr;
    return claim != nullptr && claim->deleted_under_pod;
  }

  void PlanObject(const DesiredObject& desired) {
    const ObjectKey key = KeyOf(desired);
    wanted_.insert({key.resource.plural, key.name});
    const OwnedObject* object = FindLive(live_, key.resource, key.name);
    if (object == nullptr) {
      std::get<ApplyObject>(Create(desired).action).creates = true;
    } else if (!BelongsToCluster(object->meta, cluster_.meta)) {
      Create(desired).obstacle = Obstacle::NeedsUser(fmt::format(
          "a {} with this name already exists and does not belong to this Cluster; delete or rename it",
          desired.resource.kind));
    } else if (object->meta.deleting() && !IsDeletedUnderPod(key)) {
      Create(desired).obstacle =
          Obstacle::Brief(fmt::format("the previous {} is still being deleted", desired.resource.kind));
    } else if (desired.resource == k8s::kPods) {
      ChangePod(desired, *object);
    } else {
      Change(desired, *object);
    }
  }

  // By default, the reason of an update only names the first field that differs, which is `path`. This
  // replaces the description of `step` for the fields that have a clearer explanation.
  void Explain(const OwnedObject& object, const std::string& path, PlannedStep* step) const {
    const k8s::Resource& resource = step->object()->resource;
    const auto removal = removal_reasons_.find(NodeOf(object.meta));
    if (resource == k8s::kConfigMaps && path.starts_with("data.")) {
      step->description.action = "UpdateConfig";
      step->description.reason = "the brokers' configuration has changed";
    } else if (resource == k8s::kPersistentVolumeClaims && path.ends_with(resources::kRemovalAnnotation) &&
               removal != removal_reasons_.end()) {
      step->description.action = "MarkClaim";
      step->description.reason = removal->second;
    }
  }

  void Change(const DesiredObject& desired, const OwnedObject& object) {
    const auto path = FirstDifference(desired.body, *object.body);
    if (!path) return;
    PlannedStep& step = Apply(desired, fmt::format("{} is out of date", *path));
    Explain(object, *path, &step);
    // Readiness does not wait for the PodDisruptionBudget, which follows the state of the replicas, or for
    // the metadata of claims and Pods.
    const bool metadata_only =
        (desired.resource == k8s::kPersistentVolumeClaims || desired.resource == k8s::kPods) &&
        path->starts_with("metadata.");
    if (metadata_only || desired.resource == k8s::kPodDisruptionBudgets)
      step.priority = Priority::kBackground;
  }

  // Updates the labels and annotations of a running Pod. The Pod keeps its spec, including any changes by
  // admission webhooks, until it is replaced. Most of the spec is immutable, and changing the rest would
  // restart containers.
  void ChangePodMetadata(const DesiredObject& desired, const OwnedObject& pod) {
    DesiredObject kept = MetadataOfRunningPod(desired, pod);
    if (!FirstDifference(kept.body, *pod.body)) return;
    // Apply the whole spec, because server-side apply removes the fields that a manager omits.
    if (const Json* spec = k8s::Find(*pod.body, "spec")) kept.body["spec"] = *spec;
    Change(kept, pod);
  }

  // A Pod with outdated settings may wait a long time for its restart, and its containers must be able to
  // start in the meantime. This adds the annotations that they need for that. It uses a patch, because the
  // rest of the Pod's metadata must keep describing the old revision.
  void PatchOutdatedPod(const DesiredObject& desired, const OwnedObject& pod) {
    Json annotations = MissingStartAnnotations(desired.body, pod);
    if (annotations.empty()) return;
    DesiredObject patch{k8s::kPods, k8s::NewObject(k8s::kPods, pod.meta.name)};
    patch.body["metadata"]["uid"] = pod.meta.uid;
    patch.body["metadata"]["annotations"] = std::move(annotations);
    PlannedStep& step = Apply(patch, "the node needs current annotations when it starts");
    std::get<ApplyObject>(step.action).patches = true;
    step.priority = Priority::kBackground;
  }

  void ChangePod(const DesiredObject& desired, const OwnedObject& pod) {
    const PodState& state = ReadPodState(pod);
    const std::string& phase = state.phase;
    if (phase == "Failed" || phase == "Succeeded") {
      steps_.updates.push_back(DeleteStep(Intent::kDelete, state, "ReplacePod",
                                          fmt::format("the Pod has terminated in phase {}", phase)));
      return;
    }
    std::string changes = RestartReason(desired.body, pod);
    if (changes.empty()) {
      ChangePodMetadata(desired, pod);
      return;
    }
    PatchOutdatedPod(desired, pod);
    if (desired.blocked_by) {
      // Keep the old Pod, because its replacement could not be created yet.
      Apply(desired, std::move(changes)).description.action = "RestartBroker";
    } else {
      Wish restart{.node = NodeId(NodeOf(desired)),
                   .key = KeyOf(desired),
                   .uid = pod.meta.uid,
                   .replacement = std::make_shared<const Json>(desired.body)};
      const bool repairs_listener = resources::BreaksListener(
          pod.meta.Annotation(resources::kPodSettingsAnnotation),
          k8s::ReadJson(AnnotationOf(desired.body, resources::kPodSettingsAnnotation)));
      steps_.restarts.push_back({std::move(restart), std::move(changes), repairs_listener});
    }
  }

  void Prune() {
    for (const k8s::Resource* resource : kPruned) {
      for (const auto& [name, object] : ObjectsOfKind(live_, *resource)) {
        if (wanted_.contains({resource->plural, name}) || object->meta.deleting()) continue;
        if (!BelongsToCluster(object->meta, cluster_.meta)) continue;
        // The versions of a kind share one entry in `live_`, and the API server may serve only one of them.
        const std::string version = resource->ApiVersion();
        if (k8s::FindString(*object->body, "apiVersion", version) != version) continue;
        steps_.prunes.push_back(PruneStep(
            *resource, object->meta, fmt::format("the Cluster no longer needs this {}", resource->kind)));
      }
    }
  }

  const ClusterResource& cluster_;
  const LiveObjects& live_;
  const Nodes& nodes_;
  const std::map<int32_t, std::string>& removal_reasons_;
  std::set<std::pair<std::string_view, k8s::ObjectName>> wanted_;
  ObjectSteps steps_;
};

const OwnedObject* FindRecord(const ClusterResource& cluster, const LiveObjects& live,
                              const std::string& name) {
  const OwnedObject* map = FindLive(live, k8s::kConfigMaps, {cluster.meta.name.ns, name});
  return map != nullptr && BelongsToCluster(map->meta, cluster.meta) ? map : nullptr;
}

}  // namespace

ObjectSteps PlanObjects(const ClusterResource& cluster, const std::vector<DesiredObject>& desired,
                        const LiveObjects& live, const Nodes& nodes,
                        const std::map<int32_t, std::string>& removal_reasons) {
  return ObjectPlanner(cluster, live, nodes, removal_reasons).Plan(desired);
}

PlannedStep ApplyStep(const DesiredObject& desired, std::string reason) {
  const ObjectKey key = KeyOf(desired);
  PlannedStep step{
      {"Update", ObjectText(key), std::move(reason)},
      ApplyObject{.key = key, .body = std::make_shared<const Json>(desired.body), .exact = desired.exact}};
  if (desired.blocked_by) step.obstacle = Obstacle::Brief(*desired.blocked_by);
  return step;
}

RecordData ReadRecord(const ClusterResource& cluster, const LiveObjects& live, const std::string& name) {
  const OwnedObject* map = FindRecord(cluster, live, name);
  const Json* data = map == nullptr ? nullptr : k8s::Find(*map->body, "data");
  if (data == nullptr || !data->is_object()) return {};
  RecordData record;
  for (const auto& [key, value] : data->items()) {
    if (value.is_string()) record[key] = value.get<std::string>();
  }
  return record;
}

PlannedStep RecordStep(const ClusterResource& cluster, const LiveObjects& live, const std::string& name,
                       const RecordData& data, std::string reason) {
  const resources::Options any_options;  // The metadata does not depend on the options.
  Json body = resources::NewClusterObject({cluster.meta, cluster.spec, any_options}, k8s::kConfigMaps, name);
  body["data"] = data;
  PlannedStep step = ApplyStep({k8s::kConfigMaps, std::move(body)}, std::move(reason));
  std::get<ApplyObject>(step.action).creates = FindRecord(cluster, live, name) == nullptr;
  return step;
}

}  // namespace dohle::reconcile
