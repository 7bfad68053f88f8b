#include "operator/reconcile/plan/object_steps.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>
#include <set>
#include <utility>

#include "operator/reconcile/plan/drift.h"
#include "operator/reconcile/state/pod_state.h"
#include "operator/resources/names.h"
#include "operator/resources/pod_settings.h"

namespace dohle::reconcile {
namespace {

using k8s::FindString;
using k8s::Json;
using Kind = PlannedStep::Kind;

// The kinds that are deleted when they are no longer desired. Claims hold data and follow the deletion policy
// instead.
constexpr std::array<const k8s::Resource*, 4> kPruned = {&k8s::kPods, &k8s::kServices, &k8s::kConfigMaps,
                                                         &k8s::kPodDisruptionBudgets};

class Planner {
 public:
  Planner(const std::string& cluster_name, const std::string& cluster_uid, const LiveObjects& live)
      : cluster_name_(cluster_name), cluster_uid_(cluster_uid), live_(live) {}

  void PlanObject(const DesiredObject& desired);
  // Must be called after all calls of PlanObject().
  void Prune();
  std::vector<PlannedStep> TakeSteps() { return std::move(steps_); }

 private:
  PlannedStep& Add(Kind kind, const k8s::Resource& resource, const k8s::ObjectName& name,
                   std::string reason) {
    PlannedStep step;
    step.kind = kind;
    step.resource = resource;
    step.name = name;
    step.description.action =
        std::string(kind == Kind::kApply ? "Apply" : "Delete") + std::string(resource.kind);
    step.description.object = std::string(resource.kind) + "/" + name.name;
    step.description.reason = std::move(reason);
    steps_.push_back(std::move(step));
    return steps_.back();
  }
  PlannedStep& Apply(const DesiredObject& desired, const k8s::ObjectName& name, std::string reason) {
    PlannedStep& step = Add(Kind::kApply, desired.resource, name, std::move(reason));
    step.body = std::make_shared<const Json>(desired.body);
    step.description.blocked_by = desired.blocked_by;
    step.waiting = !desired.blocked_by.empty();
    return step;
  }
  void Delete(const k8s::Resource& resource, const OwnedObject& object, const char* action,
              std::string reason) {
    PlannedStep& step = Add(Kind::kDelete, resource, object.meta.name, std::move(reason));
    step.uid = object.meta.uid;
    step.description.action = action;
  }
  bool IsOwned(const k8s::Resource& resource, const k8s::ObjectMeta& meta) const {
    if (meta.ControlledBy(cluster_uid_)) return true;
    return resource == k8s::kPersistentVolumeClaims &&
           meta.Label(resources::kClusterLabel) == cluster_name_ &&
           meta.Label(resources::kManagedByLabel) == resources::kManagedBy;
  }
  const OwnedObject* FindLive(const k8s::Resource& resource, const k8s::ObjectName& name) const {
    const auto objects = live_.find(resource.plural);
    if (objects == live_.end()) return nullptr;
    const auto it = objects->second.find(name);
    return it == objects->second.end() ? nullptr : it->second.get();
  }
  void Change(const DesiredObject& desired, const OwnedObject& object);
  void ChangePod(const DesiredObject& desired, const OwnedObject& pod);

  const std::string& cluster_name_;
  const std::string& cluster_uid_;
  const LiveObjects& live_;
  std::set<std::pair<std::string_view, k8s::ObjectName>> wanted_;
  std::vector<PlannedStep> steps_;
};

std::string AnnotationOf(const Json& object, std::string_view name) {
  const Json* annotations = k8s::Find(object, "metadata.annotations");
  return annotations == nullptr ? "" : annotations->value(std::string(name), "");
}

void Planner::PlanObject(const DesiredObject& desired) {
  const k8s::ObjectName name{FindString(desired.body, "metadata.namespace"),
                             FindString(desired.body, "metadata.name")};
  wanted_.insert({desired.resource.plural, name});
  const OwnedObject* object = FindLive(desired.resource, name);
  if (object == nullptr) {
    Apply(desired, name, "the object does not exist yet").creates = true;
    return;
  }
  if (!IsOwned(desired.resource, object->meta)) {
    Apply(desired, name, "the Cluster needs the object").description.blocked_by = fmt::format(
        "a {} with this name already exists and does not belong to this Cluster; delete or rename it",
        desired.resource.kind);
    return;
  }
  if (object->meta.deleting()) {
    PlannedStep& again = Apply(desired, name, "the object must be recreated");
    again.description.blocked_by = "the old object is still being deleted";
    again.waiting = true;
    return;
  }
  if (desired.resource == k8s::kPods) {
    ChangePod(desired, *object);
  } else {
    Change(desired, *object);
  }
}

void Planner::Change(const DesiredObject& desired, const OwnedObject& object) {
  auto path = FirstDifference(desired.body, *object.body);
  // Extra fields are normally ignored. The exception is the owner reference of a claim that must outlive the
  // Cluster.
  const std::string owners = "metadata.ownerReferences";
  if (!path && object.meta.ControlledBy(cluster_uid_) && k8s::Find(desired.body, owners) == nullptr)
    path = owners;
  if (!path) return;
  const bool config = desired.resource == k8s::kConfigMaps && path->starts_with("data.");
  PlannedStep& step = Apply(desired, object.meta.name,
                            config ? "the brokers' configuration has changed"
                                   : fmt::format("{} differs from the desired value", *path));
  // Readiness does not wait for the PodDisruptionBudget, which follows the state of the replicas, or for the
  // metadata of claims and Pods.
  const bool metadata_only =
      (desired.resource == k8s::kPersistentVolumeClaims || desired.resource == k8s::kPods) &&
      path->starts_with("metadata.");
  step.background = metadata_only || desired.resource == k8s::kPodDisruptionBudgets;
}

// Returns the changes of the spec that require a restart of `pod`, or "" if there are none.
std::string RestartReason(const Json& desired, const OwnedObject& pod) {
  const std::string_view recorded = pod.meta.Annotation(resources::kPodSettingsAnnotation);
  const Json wanted = k8s::ReadJson(AnnotationOf(desired, resources::kPodSettingsAnnotation));
  if (const auto changes = resources::ChangesSince(recorded, wanted))
    return changes->empty() ? ""
                            : fmt::format("these settings changed after the Pod was created: {}", *changes);
  // An older operator created the Pod without recording its inputs, so only the revisions can be compared.
  const std::string revision = AnnotationOf(desired, resources::kRevisionAnnotation);
  if (pod.meta.Annotation(resources::kRevisionAnnotation) == revision) return "";
  return "the configuration or the Pod template has changed";
}

// Returns the desired Pod with the spec of the running one, so that only its metadata changes. The spec,
// including changes by admission webhooks, stays until the Pod is replaced. Most of it is immutable, and
// changing the rest would restart containers.
DesiredObject WithRunningSpec(const DesiredObject& desired, const OwnedObject& pod) {
  DesiredObject kept = desired;
  Json& annotations = kept.body["metadata"]["annotations"];
  const std::string_view made_of = pod.meta.Annotation(resources::kPodSettingsAnnotation);
  if (!made_of.empty()) annotations[std::string(resources::kPodSettingsAnnotation)] = made_of;
  annotations[std::string(resources::kRevisionAnnotation)] =
      pod.meta.Annotation(resources::kRevisionAnnotation);
  // Apply the whole spec, because server-side apply removes the fields that a manager omits.
  if (const Json* spec = k8s::Find(*pod.body, "spec")) kept.body["spec"] = *spec;
  // The UID keeps the apply from recreating a deleted Pod, which would be pinned to the same Node.
  kept.body["metadata"]["uid"] = pod.meta.uid;
  return kept;
}

void Planner::ChangePod(const DesiredObject& desired, const OwnedObject& pod) {
  const PodState& state = ReadPodState(pod);
  if (state.phase == "Failed" || state.phase == "Succeeded") {
    Delete(desired.resource, pod, "ReplacePod",
           fmt::format("the Pod has terminated in phase {}", state.phase));
    return;
  }
  if (const std::string changes = RestartReason(desired.body, pod); !changes.empty()) {
    if (!desired.blocked_by.empty()) {
      // Keep the old Pod, because its replacement could not be created yet.
      Apply(desired, pod.meta.name, changes).description.action = "RestartBroker";
      return;
    }
    Delete(desired.resource, pod, "RestartBroker", changes);
    steps_.back().restarts = state.broker;
    steps_.back().replacement_pod = std::make_shared<const Json>(desired.body);
    return;
  }
  Change(WithRunningSpec(desired, pod), pod);
}

void Planner::Prune() {
  for (const k8s::Resource* resource : kPruned) {
    const auto objects = live_.find(resource->plural);
    if (objects == live_.end()) continue;
    for (const auto& [name, object] : objects->second) {
      if (wanted_.contains({resource->plural, name}) || object->meta.deleting()) continue;
      if (!object->meta.ControlledBy(cluster_uid_)) continue;
      Delete(*resource, *object, "Prune", "the Cluster no longer needs the object");
    }
  }
}

}  // namespace

std::vector<PlannedStep> PlanCluster(const std::string& cluster_name, const std::string& cluster_uid,
                                     const std::vector<DesiredObject>& desired, const LiveObjects& live) {
  Planner planner(cluster_name, cluster_uid, live);
  for (const DesiredObject& object : desired) planner.PlanObject(object);
  planner.Prune();
  return planner.TakeSteps();
}

}  // namespace dohle::reconcile
