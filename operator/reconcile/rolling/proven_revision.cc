#include "operator/reconcile/rolling/proven_revision.h"

#include <algorithm>
#include <utility>

#include "operator/api/decode.h"
#include "operator/api/encode.h"
#include "operator/reconcile/common/conditions.h"
#include "operator/reconcile/membership/desired_objects.h"
#include "operator/reconcile/plan/object_steps.h"
#include "operator/reconcile/upgrading/upgrade_steps.h"
#include "operator/resources/object_storage_config.h"
#include "operator/resources/pod_parts.h"
#include "operator/resources/pod_settings.h"

namespace dohle::reconcile {
namespace {

// These are the keys of the record. In addition, the name of each Pod that is being updated maps to its UID.
constexpr const char* kProvenSpec = "spec";
constexpr const char* kProvenNodes = "nodes";  // The nodes that ran with the proven spec.
constexpr const char* kTarget = "target";      // The digest of the latest spec.

// The times for which a Pod may be unready or unschedulable before its revision is suspected.
constexpr int64_t kStartPatienceMs = 120'000;
constexpr int64_t kSchedulingPatienceMs = 30'000;
constexpr int64_t kRestartsOfBrokenRevision = 3;

std::string SettingsOf(const DesiredObject& pod) {
  return pod.body["metadata"]["annotations"].value(std::string(resources::kPodSettingsAnnotation), "");
}

bool HasSettingsOf(const PodState& pod, const DesiredObject& desired) {
  return resources::ChangesBetween(pod.settings, SettingsOf(desired)) == "";
}

}  // namespace

bool KeepsProvenRevision(const PodState& pod, bool recreated, std::span<const PodState> updated,
                         int64_t now_ms) {
  if (pod.ready || (pod.crash_looping && pod.restarts >= kRestartsOfBrokenRevision)) return false;
  if (std::ranges::any_of(updated, [](const PodState& other) { return !other.problem_reason.empty(); }))
    return true;
  if (!recreated && std::ranges::all_of(updated, &PodState::ready)) return false;
  // A node with the new revision may only be waiting for a quorum, so this wait must end.
  const int64_t unready_ms = now_ms - (pod.ready_since_ms > 0 ? pod.ready_since_ms : pod.started_ms);
  if (pod.problem_reason == kReasonUnschedulable) return unready_ms < kSchedulingPatienceMs;
  return pod.problem_reason.empty() && unready_ms < kStartPatienceMs;
}

ProvenRevision::ProvenRevision(const ClusterResource& cluster, const Membership& membership,
                               const LiveObjects& live, const resources::Options& options)
    : cluster_(cluster), membership_(membership), live_(live), options_(options) {
  const std::vector<PodState> pods = NodePods(membership);
  api::ClusterSpec spec = cluster.spec;
  spec.image = BrokerImage(cluster, WithRole(pods, Role::kBroker), options);
  spec.hibernated = spec.paused = false;
  wanted_ = k8s::WriteJson(api::EncodeSpec(spec));

  record_ = ReadRecord(cluster, live, key().name.name);
  if (!record_.contains(kProvenSpec) || !record_.contains(kProvenNodes) || record_[kProvenSpec] == wanted_)
    return;
  k8s::Json object;
  object["spec"] = k8s::ReadJson(record_[kProvenSpec]);
  if (!object["spec"].is_object()) return;
  api::Decoded<api::ClusterSpec> decoded = api::DecodeClusterSpec(object);
  if (decoded.errors.empty()) proven_ = std::move(decoded.value);
}

ObjectKey ProvenRevision::key() const {
  return {k8s::kConfigMaps, {cluster_.meta.name.ns, resources::RevisionRecordName(cluster_.meta.name.name)}};
}

std::vector<DesiredObject> ProvenRevision::ProvenObjects(int32_t id, bool current_listeners) const {
  ClusterResource earlier = cluster_;
  api::ClusterSpec& spec = earlier.spec = *proven_;
  spec.restore = cluster_.spec.restore;
  // The zones of the members refer to the current label.
  spec.zones.clear();
  if (spec.rack_topology_key == cluster_.spec.rack_topology_key) spec.zones = cluster_.spec.zones;
  // The stages of internal TLS only work with the listeners and the authorisation that they were planned for.
  if (current_listeners || spec.internal_tls != cluster_.spec.internal_tls) {
    spec.listeners = cluster_.spec.listeners;
    spec.authorization = cluster_.spec.authorization;
  }
  if (!spec.controllers.dedicated() || !cluster_.spec.controllers.dedicated())
    spec.controllers = cluster_.spec.controllers;
  // Topics may already be tiered, and a failing object store keeps no node from starting.
  if (!spec.object_storage && !membership_.nodes[id].pod.exists()) {
    spec.object_storage = cluster_.spec.object_storage;
    if (!resources::CheckArchiveDirectory(spec, options_).empty()) {
      spec.pod_template = cluster_.spec.pod_template;
      spec.controllers.pod_template = cluster_.spec.controllers.pod_template;
    }
  }
  // The node may already have written to a volume that was added since.
  for (const api::StorageVolume& volume : cluster_.spec.storage.volumes) {
    const Claim* claim =
        membership_.nodes.FindClaim(resources::ClaimName(volume.name, cluster_.meta.name.name, id));
    if (claim != nullptr && !claim->unbound &&
        std::ranges::count(spec.storage.volumes, volume.name, &api::StorageVolume::name) == 0)
      spec.storage.volumes.push_back(volume);
  }
  return DesiredObjects(earlier, membership_, live_, options_);
}

void ProvenRevision::RestorePod(DesiredObject* pod, std::vector<DesiredObject>* maps) {
  const ObjectKey pod_key = KeyOf(*pod);
  // The Services follow the spec at once, so the old listeners may have become unreachable.
  for (const bool current_listeners : {false, true}) {
    const std::vector<DesiredObject> objects = ProvenObjects(NodeOf(*pod), current_listeners);
    const DesiredObject& old = *std::ranges::find(objects, pod_key, &KeyOf);
    if (old.body == pod->body) return;
    if (old.blocked_by || resources::BreaksListener(SettingsOf(old), k8s::ReadJson(SettingsOf(*pod))))
      continue;
    const ObjectKey properties{k8s::kConfigMaps, {pod_key.name.ns, resources::PropertiesMapOf(old.body)}};
    maps->push_back(*std::ranges::find(objects, properties, &KeyOf));
    alternatives_[pod_key.name] = !pod->blocked_by ? std::make_shared<const k8s::Json>(pod->body) : nullptr;
    *pod = old;
    pod->body["metadata"]["annotations"][std::string(kWithheldAnnotation)] = resources::Digest(wanted_);
    return;
  }
}

void ProvenRevision::RestorePods(std::vector<DesiredObject>* desired) {
  std::vector<DesiredObject> maps;
  // This entry keeps the record from being pruned. Record() changes it.
  if (!record_.empty())
    maps.push_back({k8s::kConfigMaps, *FindLive(live_, k8s::kConfigMaps, key().name)->body});
  for (DesiredObject& object : *desired) {
    if (object.resource != k8s::kPods || NodeOf(object) < 0) continue;
    const k8s::ObjectName name = KeyOf(object).name;
    if (const PodState& pod = membership_.nodes[NodeOf(object)].pod; pod.exists()) {
      (HasSettingsOf(pod, object) ? updated_ : outdated_).push_back(pod);
    } else if (proven_ && !record_.contains(name.name) &&
               std::ranges::count(resources::ParseIds(record_.at(kProvenNodes)), NodeOf(object)) > 0) {
      RestorePod(&object, &maps);
    }
  }
  for (DesiredObject& map : maps) {
    if (std::ranges::count(*desired, KeyOf(map), &KeyOf) == 0)
      desired->insert(desired->begin(), std::move(map));
  }
}

std::set<int32_t> ProvenRevision::KeptNodes(int64_t now_ms) const {
  std::set<int32_t> kept;
  if (!proven_) return kept;
  for (const PodState& pod : outdated_) {
    const bool recreated = pod.withheld_revision == resources::Digest(wanted_);
    if (!KeepsProvenRevision(pod, recreated, updated_, now_ms)) continue;
    // A Pod with an earlier, faulty revision has nothing to lose.
    const std::vector<DesiredObject> objects = ProvenObjects(pod.id.value(), false);
    if (recreated || HasSettingsOf(pod, *std::ranges::find(objects, PodKey(pod), &KeyOf)))
      kept.insert(pod.id.value());
  }
  return kept;
}

std::map<std::string, std::string> ProvenRevision::NextRecord(bool healthy, const PlannedSteps& plan) const {
  const std::string target = resources::Digest(wanted_);
  const auto running = std::ranges::count(membership_.members, true, &resources::Member::runs);
  if (healthy && !cluster_.spec.hibernated && running > 0 &&
      std::ranges::count(updated_, true, &PodState::ready) == running) {
    std::vector<int32_t> ids;
    for (const resources::Member& member : membership_.members) ids.push_back(member.id);
    return {{kProvenSpec, wanted_}, {kProvenNodes, resources::IdsText(ids)}, {kTarget, target}};
  }
  std::map<std::string, std::string> next = record_;
  if (next.empty()) return next;
  // A user who changes a stopped Cluster expects it to start with that change, and no client can be harmed.
  if (std::exchange(next[kTarget], target) != target && running == 0) return {{kTarget, target}};
  for (const auto& [id, node] : membership_.nodes.by_id) {
    const auto entry = next.find(node.pod.name);
    if (entry != next.end() && entry->second != node.pod.uid) next.erase(entry);
  }
  for (const PlannedStep& step : plan) {
    const Wish* restart = step.restart();
    if (!proven_ || restart == nullptr || restart->replacement == nullptr) continue;
    if (step.runnable()) next[restart->key.name.name] = restart->uid;
    // A restart that was announced may have been refused, and its Pod must not follow a failing one.
    if (!step.runnable() && std::ranges::any_of(updated_, [](const PodState& pod) { return !pod.ready; }))
      next.erase(restart->key.name.name);
  }
  return next;
}

void ProvenRevision::Record(bool healthy, bool stale, PlannedSteps* plan) const {
  const auto restarts = [](const PlannedStep& step) {
    return step.restart() != nullptr && step.restart()->replacement != nullptr;
  };
  for (PlannedStep& step : *plan) {
    auto* apply = std::get_if<ApplyObject>(&step.action);
    const bool creates_pod = apply != nullptr && apply->creates && apply->key.resource == k8s::kPods;
    if (stale && (creates_pod || restarts(step))) step.Postpone();
    if (!creates_pod || !alternatives_.contains(apply->key.name)) continue;
    apply->alternative = alternatives_.at(apply->key.name);
    step.description.reason =
        "the Pod returns with the last revision that worked, because the new one is unproven";
  }
  const std::map<std::string, std::string> next = NextRecord(healthy, *plan);
  if (stale || next == record_) return;
  PlannedStep step = RecordStep(cluster_, live_, key().name.name, next,
                                "the operator records which revision of the Pods has worked");
  // The Cluster is only reported as up to date once it could return to this revision.
  if (!next.contains(kProvenSpec) || next.at(kProvenSpec) != wanted_) step.priority = Priority::kBackground;
  plan->insert(std::ranges::find_if(*plan, restarts), std::move(step));
}

}  // namespace dohle::reconcile
