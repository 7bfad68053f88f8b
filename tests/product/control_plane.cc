#include "tests/product/control_plane.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <set>

#include "operator/k8s/object.h"
#include "operator/local/object_fields.h"
#include "tests/product/scheduler.h"

namespace dohle::product {
namespace {

using k8s::FindString;
using k8s::Json;

constexpr absl::Duration kNodeMonitorPeriod = absl::Seconds(5);
constexpr absl::Duration kNodeMonitorGracePeriod = absl::Seconds(40);
constexpr absl::Duration kDefaultToleration = absl::Minutes(5);
// The cloud's controller deletes the Node of a machine that no longer exists.
constexpr absl::Duration kLostNodeLifetime = absl::Minutes(1);
constexpr const char* kHostLabel = "kubernetes.io/hostname";

void MustSucceed(const Status& status) { DOHLE_CHECK(status.ok()); }

Json PatchOf(const char* part, const char* field, Json value) {
  Json patch;
  patch[part][field] = std::move(value);
  return patch;
}

// The kubelet ignores a volume that no container mounts.
bool MountsAnyClaim(const Json& pod) {
  std::set<std::string> mounted;
  for (const Json& container : k8s::FindList(pod, "spec.containers")) {
    for (const Json& mount : k8s::FindList(container, "volumeMounts"))
      mounted.insert(FindString(mount, "name"));
  }
  for (const Json& volume : k8s::FindList(pod, "spec.volumes")) {
    if (volume.contains("persistentVolumeClaim") && mounted.contains(FindString(volume, "name"))) return true;
  }
  return false;
}

bool IsOutOfService(const Json& node) {
  for (const Json& taint : k8s::FindList(node, "spec.taints")) {
    if (FindString(taint, "key") == "node.kubernetes.io/out-of-service") return true;
  }
  return false;
}

}  // namespace

ControlPlane::ControlPlane(const Surroundings& surroundings, Machines& machines)
    : sim_(surroundings.sim),
      api_(surroundings.api),
      machines_(machines),
      claims_(api_.node().env(), *api_.node().env().executors.front(), api_.store(), kKubeletDirectory,
              [this](const k8s::ObjectName& claim) { return IsInUse(claim); }) {
  api_.store().AddRule(k8s::kPersistentVolumeClaims, [](Json& claim, const Json* before) {
    if (before == nullptr && k8s::Find(claim, "spec.storageClassName") == nullptr)
      claim["spec"]["storageClassName"] = "standard";
    return OkStatus();
  });
  for (const std::string name : {"standard", "local", "movable"}) {
    Json created = k8s::NewObject(k8s::kStorageClasses, {"", name});
    created["provisioner"] = "simulated";
    created["allowVolumeExpansion"] = true;
    created["metadata"]["annotations"]["storageclass.kubernetes.io/is-default-class"] =
        name == "standard" ? "true" : "false";
    MustSucceed(api_.Apply(std::move(created)));
  }
  for (const Machine& machine : machines_.all()) {
    Json node = k8s::NewObject(k8s::kNodes, {"", machine.name});
    node["metadata"]["labels"][kHostLabel] = machine.name;
    node["metadata"]["labels"][kZoneLabel] = machine.zone;
    MustSucceed(api_.Apply(std::move(node)));
    const Json resources = {{"cpu", "64"}, {"memory", "256Gi"}, {"pods", "110"}};
    MustSucceed(api_.Patch(k8s::kNodes, {"", machine.name}, PatchOf("status", "allocatable", resources)));
  }
  api_.OnChange([this](const Object& before, const Object& after) {
    const std::string kind = FindString(after != nullptr ? *after : *before, "kind");
    if ((kind != "Pod" && kind != "PersistentVolumeClaim" && kind != "Node") || std::exchange(due_, true))
      return;
    sim_.After(absl::Milliseconds(20), [this] {
      due_ = false;
      Reconcile();
    });
  });
  env::Spawn(*api_.node().env().executors.front(), claims_.Run());
  ReconcilePeriodically();
}

ControlPlane::~ControlPlane() { api_.node().Crash(env::SimNode::CrashKind::kProcess); }

void ControlPlane::ReconcilePeriodically() {
  for (const Machine& machine : machines_.all()) UpdateNode(machine);
  Reconcile();
  sim_.After(kNodeMonitorPeriod, [this] { ReconcilePeriodically(); });
}

void ControlPlane::Reconcile() {
  machines_.RemoveFinishedSandboxes();
  for (const Object& pod : api_.List(k8s::kPods)) {
    const std::string node = FindString(*pod, "spec.nodeName");
    if (node.empty() && !local::IsDeleting(*pod)) {
      Schedule(*pod);
    } else {
      WatchOver(*pod, machines_.Find(node));
    }
  }
}

absl::Duration ControlPlane::SilenceOf(const Machine& machine) const {
  return sim_.now() - machine.silent_since.value_or(sim_.now());
}

void ControlPlane::UpdateNode(const Machine& machine) {
  const k8s::ObjectName name{"", machine.name};
  const Object node = api_.Get(k8s::kNodes, name);
  if (node == nullptr) return;
  if (machine.lost && SilenceOf(machine) >= kLostNodeLifetime)
    return MustSucceed(api_.Delete(k8s::kNodes, name, /*force=*/false));
  const std::string ready = SilenceOf(machine) < kNodeMonitorGracePeriod ? "True" : "Unknown";
  if (k8s::ReadyStatus(*node) == ready) return;
  Json patch;
  patch["status"]["addresses"][0] = {{"type", "InternalIP"}, {"address", machine.node->name()}};
  patch["status"]["conditions"][0] = {
      {"type", "Ready"},
      {"status", ready},
      {"lastTransitionTime", k8s::FormatTime(api_.node().env().clock.WallTimeMs())}};
  MustSucceed(api_.Patch(k8s::kNodes, name, std::move(patch)));
}

void ControlPlane::WatchOver(const Json& pod, const Machine* machine) {
  const k8s::ObjectName name = k8s::NameOf(pod);
  const Object node = machine == nullptr ? nullptr : api_.Get(k8s::kNodes, {"", machine->name});
  // With this annotation, a scenario tests what the operator does if Kubernetes does not remove the Pod.
  if (node == nullptr && local::MapEntry(pod, "metadata.annotations", "simulation/keep") == "true") return;
  if (node == nullptr) return MustSucceed(api_.Delete(k8s::kPods, name, /*force=*/true));
  if (SilenceOf(*machine) < kNodeMonitorGracePeriod) return;
  if (IsOutOfService(*node)) return MustSucceed(api_.Delete(k8s::kPods, name, /*force=*/true));
  if (SilenceOf(*machine) >= kNodeMonitorGracePeriod + kDefaultToleration && !local::IsDeleting(pod))
    return MustSucceed(api_.Delete(k8s::kPods, name, /*force=*/false));
  if (k8s::ReadyStatus(pod) != "True") return;
  Json conditions = k8s::FindList(pod, "status.conditions");
  for (Json& condition : conditions) {
    if (FindString(condition, "type") != "Ready") continue;
    condition["status"] = "False";
    condition["lastTransitionTime"] = k8s::FormatTime(api_.node().env().clock.WallTimeMs());
  }
  MustSucceed(api_.Patch(k8s::kPods, name, PatchOf("status", "conditions", std::move(conditions))));
}

void ControlPlane::Schedule(const Json& pod) {
  if (!k8s::FindList(pod, "spec.schedulingGates").empty()) return;
  std::vector<std::shared_ptr<Volume>> volumes;
  for (const std::string& claim_name : local::DependenciesOf(pod).claims) {
    const k8s::ObjectName name{k8s::NameOf(pod).ns, claim_name};
    const Object claim = api_.Get(k8s::kPersistentVolumeClaims, name);
    if (claim == nullptr || local::IsDeleting(*claim)) {
      return ReportUnschedulable(pod, fmt::format("persistentvolumeclaim \"{}\" {}", claim_name,
                                                  claim == nullptr ? "not found" : "is being deleted"));
    }
    const std::string phase = FindString(*claim, "status.phase");
    if (phase == "Pending")
      return ReportUnschedulable(pod, "pod has unbound immediate PersistentVolumeClaims");
    volumes.push_back(machines_.VolumeOfClaim(name));
    // A volume is attached to one Node at a time, and the process of a force-deleted Pod may still use it.
    if (phase != "Bound" || volumes.back() == nullptr) return;
    if (machines_.UserOf(*volumes.back()) != nullptr && MountsAnyClaim(pod)) return;
  }
  const StatusOr<std::string> node = ChooseNode(pod, volumes, api_.List(k8s::kNodes), api_.List(k8s::kPods));
  if (!node.ok()) return ReportUnschedulable(pod, std::string(Message(node.status())));
  Bind(pod, volumes, *machines_.Find(*node));
}

// As with WaitForFirstConsumer, the first Pod of a volume decides where the volume is.
void ControlPlane::Bind(const Json& pod, const std::vector<std::shared_ptr<Volume>>& volumes,
                        const Machine& machine) {
  const k8s::ObjectName name = k8s::NameOf(pod);
  for (const std::shared_ptr<Volume>& volume : volumes) {
    const Object object = api_.Get(k8s::kPersistentVolumes, {"", volume->name});
    if (!volume->zone.empty() || object == nullptr) continue;
    const std::string storage_class = FindString(*object, "spec.storageClassName");
    if (storage_class == "movable") continue;
    const bool is_local = storage_class == "local";
    const Object node = api_.Get(k8s::kNodes, {"", machine.name});
    volume->zone = local::MapEntry(*node, "metadata.labels", kZoneLabel).value_or("");
    if (is_local) volume->node = machine.name;
    Json affinity, annotations;
    Json& expression = affinity["required"]["nodeSelectorTerms"][0]["matchExpressions"][0];
    expression = {{"key", is_local ? kHostLabel : kZoneLabel}, {"operator", "In"}};
    expression["values"][0] = is_local ? machine.name : volume->zone;
    MustSucceed(
        api_.Patch(k8s::kPersistentVolumes, {"", volume->name}, PatchOf("spec", "nodeAffinity", affinity)));
    annotations["volume.kubernetes.io/selected-node"] = machine.name;
    MustSucceed(api_.Patch(k8s::kPersistentVolumeClaims, {name.ns, volume->claim},
                           PatchOf("metadata", "annotations", annotations)));
  }
  MustSucceed(api_.Patch(k8s::kPods, name, PatchOf("status", "conditions", nullptr)));
  MustSucceed(api_.Patch(k8s::kPods, name, PatchOf("spec", "nodeName", machine.name)));
}

void ControlPlane::ReportUnschedulable(const Json& pod, const std::string& reason) {
  Json patch = PatchOf("status", "phase", "Pending");
  patch["status"]["conditions"][0] = {{"type", "PodScheduled"},
                                      {"status", "False"},
                                      {"reason", "Unschedulable"},
                                      {"message", fmt::format("no nodes are available: {}.", reason)}};
  MustSucceed(api_.Patch(k8s::kPods, k8s::NameOf(pod), std::move(patch)));
}

bool ControlPlane::IsInUse(const k8s::ObjectName& claim) const {
  for (const Object& pod : api_.List(k8s::kPods)) {
    if (k8s::NameOf(*pod).ns != claim.ns || FindString(*pod, "spec.nodeName").empty()) continue;
    if (std::ranges::count(local::DependenciesOf(*pod).claims, claim.name) > 0) return true;
  }
  return false;
}

}  // namespace dohle::product
