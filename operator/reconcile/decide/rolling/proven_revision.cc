#include "operator/reconcile/decide/rolling/proven_revision.h"

#include <algorithm>
#include <utility>

#include "operator/api/decode.h"
#include "operator/api/encode.h"
#include "operator/reconcile/common/conditions.h"
#include "operator/reconcile/common/message_text.h"
#include "operator/reconcile/decide/membership/desired_objects.h"
#include "operator/reconcile/decide/plan/object_steps.h"
#include "operator/reconcile/decide/upgrading/upgrade_steps.h"
#include "operator/resources/object_storage_config.h"
#include "operator/resources/pod_parts.h"
#include "operator/resources/pod_settings.h"

namespace dohle::reconcile {
namespace {

// These are the keys of the record. In addition, the name of each Pod that is being updated maps to its UID.
constexpr const char* kProvenSpec = "spec";
constexpr const char* kProvenNodes = "nodes";  // The nodes that ran with the proven spec.
constexpr const char* kTarget = "target";      // The digest of the latest spec.
// The name of a Pod with this suffix maps to its RevisionRefusal for the latest spec.
constexpr std::string_view kRefusalSuffix = ".refusal";

// A Pod's revision is suspected of being faulty once the Pod has been unready for the first of these times,
// or unschedulable for the second.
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
  // The Pods with the new revision may be unready only because they are waiting for this node to form a
  // quorum. The node therefore keeps its revision only for a limited time.
  const int64_t unready_ms = now_ms - (pod.ready_since_ms > 0 ? pod.ready_since_ms : pod.started_ms);
  if (pod.problem_reason == kReasonUnschedulable) return unready_ms < kSchedulingPatienceMs;
  return pod.problem_reason.empty() && unready_ms < kStartPatienceMs;
}

ProvenRevision::ProvenRevision(const ClusterResource& cluster, const Membership& membership,
                               const LiveObjects& live, const resources::Options& options, int64_t now_ms)
    : cluster_(cluster), membership_(membership), live_(live), options_(options), now_ms_(now_ms) {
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
  if (!proven_ || !record_.contains(kTarget) || record_[kTarget] != resources::Digest(wanted_)) return;
  for (const auto& [name, text] : record_) {
    if (name.ends_with(kRefusalSuffix))
      refusals_[name.substr(0, name.size() - kRefusalSuffix.size())] = RevisionRefusal::Parse(text);
  }
}

ObjectKey ProvenRevision::key() const {
  return {k8s::kConfigMaps, {cluster_.meta.name.ns, resources::RevisionRecordName(cluster_.meta.name.name)}};
}

std::vector<DesiredObject> ProvenRevision::ProvenObjects(int32_t id, bool current_listeners) const {
  ClusterResource earlier = cluster_;
  api::ClusterSpec& spec = earlier.spec = *proven_;
  spec.restore = cluster_.spec.restore;
  // The nodes were assigned to zones by the current spec.rackTopologyKey, so use zones only if the proven
  // spec has the same key.
  spec.zones.clear();
  if (spec.rack_topology_key == cluster_.spec.rack_topology_key) spec.zones = cluster_.spec.zones;
  // The stages of internal TLS only work with the listeners and the authorisation that they were planned for.
  if (current_listeners || spec.internal_tls != cluster_.spec.internal_tls) {
    spec.listeners = cluster_.spec.listeners;
    spec.authorization = cluster_.spec.authorization;
  }
  if (!spec.controllers.dedicated() || !cluster_.spec.controllers.dedicated())
    spec.controllers = cluster_.spec.controllers;
  // If object storage was added since the proven spec, a recreated Pod gets it anyway. Topics may already be
  // tiered, and a failing object store does not keep a node from starting.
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

std::optional<DesiredObject> ProvenRevision::ProvenPod(const DesiredObject& pod,
                                                       std::vector<DesiredObject>* needed) const {
  const ObjectKey pod_key = KeyOf(pod);
  // Try the proven listeners first, and then the current ones. The Services follow the new spec at once, so
  // the proven listeners may have become unreachable.
  for (const bool current_listeners : {false, true}) {
    const std::vector<DesiredObject> objects = ProvenObjects(NodeOf(pod), current_listeners);
    DesiredObject old = *std::ranges::find(objects, pod_key, &KeyOf);
    if (old.body == pod.body) break;
    if (old.blocked_by || resources::BreaksListener(SettingsOf(old), k8s::ReadJson(SettingsOf(pod))))
      continue;
    const ObjectKey properties{k8s::kConfigMaps, {pod_key.name.ns, resources::PropertiesMapOf(old.body)}};
    needed->push_back(*std::ranges::find(objects, properties, &KeyOf));
    old.body["metadata"]["annotations"][std::string(kWithheldAnnotation)] = resources::Digest(wanted_);
    return old;
  }
  return std::nullopt;
}

bool ProvenRevision::HasRun(int32_t id) const {
  // The record lacks a node that has joined since the Cluster was last healthy, although it may hold replicas.
  return IsProvenNode(id) || std::ranges::any_of(membership_.nodes[id].claims,
                                                 [](const Claim& claim) { return !claim.host.empty(); });
}

bool ProvenRevision::IsProvenNode(int32_t id) const {
  return record_.contains(kProvenNodes) &&
         std::ranges::count(resources::ParseIds(record_.at(kProvenNodes)), id) > 0;
}

void ProvenRevision::PlanMissingPod(DesiredObject* next, std::vector<DesiredObject>* needed) {
  const k8s::ObjectName name = KeyOf(*next).name;
  std::optional<DesiredObject> other = ProvenPod(*next, needed);
  if (!other) return;
  if (!record_.contains(name.name)) std::swap(*next, *other);
  alternatives_[name] = other->blocked_by ? nullptr : std::make_shared<const k8s::Json>(other->body);
}

void ProvenRevision::PlanUpdatedPod(const PodState& pod, const DesiredObject& next,
                                    std::vector<DesiredObject>* needed) {
  if (pod.problem_reason != kReasonUnschedulable || pod.deleting ||
      now_ms_ - pod.created_ms < kSchedulingPatienceMs)
    return;
  const std::optional<DesiredObject> old = ProvenPod(next, needed);
  if (!old || !DifferInScheduling(old->body, next.body)) return;
  RevisionRefusal& refusal = refusals_[pod.name];
  if (refusal.attempts.insert(pod.uid).second) {
    refusal.cause = StatusText("the new " + pod.problem_message);
    refusal.awaits_room = true;
    return;  // Record the refusal before the Pod is deleted, because the Pod is its only evidence.
  }
  returns_.push_back(
      DeleteStep(Intent::kDelete, pod, "ReplacePod",
                 "no Node has room for the Pod, so it returns with the last revision that worked"));
}

void ProvenRevision::PlanOutdatedPod(const PodState& pod, const DesiredObject& next,
                                     std::vector<DesiredObject>* needed) {
  if (pod.withheld_revision == resources::Digest(wanted_) && !pod.rejection.empty() &&
      refusals_[pod.name].attempts.insert(pod.uid).second) {
    refusals_[pod.name].cause = StatusText("Kubernetes has rejected the new Pod: " + pod.rejection);
    refusals_[pod.name].awaits_room = false;
  }
  if (!refusals_.contains(pod.name)) return;
  RevisionRefusal& refusal = refusals_.at(pod.name);
  // A trial Pod would keep a deleted claim from disappearing.
  if (refusal.awaits_room && refusal.IsDue(pod, now_ms_) &&
      !membership_.nodes[pod.id.value()].has_terminating_claim()) {
    const std::optional<DesiredObject> old = ProvenPod(next, needed);
    DesiredObject trial = RoomTrialPod(cluster_, next, pod, old ? old->body : next.body);
    const OwnedObject* tried = FindLive(live_, k8s::kPods, KeyOf(trial).name);
    refusal.awaits_room = tried == nullptr || ReadPodState(*tried).node.empty();
    if (refusal.awaits_room) needed->push_back(std::move(trial));
  }
  if (std::string hold = refusal.Hold(pod, now_ms_); !hold.empty()) {
    held_.insert(pod.id.value());
    hold_ = std::move(hold);
  }
}

void ProvenRevision::RestorePods(std::vector<DesiredObject>* desired) {
  std::vector<DesiredObject> needed;
  // This entry keeps the record from being pruned. Record() changes it.
  if (!record_.empty())
    needed.push_back({k8s::kConfigMaps, *FindLive(live_, k8s::kConfigMaps, key().name)->body});
  for (DesiredObject& object : *desired) {
    if (object.resource != k8s::kPods || NodeOf(object) < 0) continue;
    const PodState& pod = membership_.nodes[NodeOf(object)].pod;
    const bool can_return = proven_ && IsProvenNode(NodeOf(object));
    if (!pod.exists()) {
      if (can_return) PlanMissingPod(&object, &needed);
    } else if (HasSettingsOf(pod, object)) {
      updated_.push_back(pod);
      if (can_return) PlanUpdatedPod(pod, object, &needed);
    } else {
      outdated_.push_back(pod);
      if (can_return) PlanOutdatedPod(pod, object, &needed);
    }
  }
  for (DesiredObject& object : needed) {
    if (std::ranges::count(*desired, KeyOf(object), &KeyOf) > 0) continue;
    const auto place = object.resource == k8s::kPods ? desired->end() : desired->begin();
    desired->insert(place, std::move(object));
  }
}

std::set<int32_t> ProvenRevision::KeptNodes() const {
  std::set<int32_t> kept = held_;
  if (!proven_) return kept;
  for (const PodState& pod : outdated_) {
    const bool recreated = pod.withheld_revision == resources::Digest(wanted_);
    if (!KeepsProvenRevision(pod, recreated, updated_, now_ms_)) continue;
    // Keep the node only if its Pod really has the proven revision. A Pod from an earlier, faulty change
    // loses nothing by being updated.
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
  // If the user changes the spec of a stopped Cluster, forget the proven spec. The user expects the Cluster
  // to start with the change, and no client can be harmed.
  if (std::exchange(next[kTarget], target) != target && running == 0) return {{kTarget, target}};
  std::erase_if(next, [](const auto& entry) { return entry.first.ends_with(kRefusalSuffix); });
  for (const auto& [pod, refusal] : refusals_) next[pod + std::string(kRefusalSuffix)] = refusal.Text();
  for (const auto& [id, node] : membership_.nodes.by_id) {
    const auto entry = next.find(node.pod.name);
    if (entry != next.end() && entry->second != node.pod.uid) next.erase(entry);
  }
  for (const PlannedStep& step : plan) {
    const Wish* restart = step.restart();
    if (!proven_ || restart == nullptr || restart->replacement == nullptr) continue;
    if (step.runnable()) next[restart->key.name.name] = restart->uid;
    // A restart that was recorded earlier may have been refused since. While an updated Pod is not ready,
    // remove it from the record, so that its Pod does not get the failing revision if it is recreated.
    if (!step.runnable() && std::ranges::any_of(updated_, [](const PodState& pod) { return !pod.ready; }))
      next.erase(restart->key.name.name);
  }
  return next;
}

void ProvenRevision::Record(bool healthy, bool stale, PlannedSteps* plan) const {
  const auto restarts = [](const PlannedStep& step) {
    return step.restart() != nullptr && step.restart()->replacement != nullptr;
  };
  // A terminating Pod can disappear before this plan has been carried out.
  const auto is_about_to_return = [this](const PodState& pod) {
    return pod.deleting && now_ms_ < pod.deletion_time_ms;
  };
  bool node_returns =
      std::ranges::any_of(updated_, is_about_to_return) || std::ranges::any_of(outdated_, is_about_to_return);
  std::vector<PlannedStep*> newcomers;
  for (PlannedStep& step : *plan) {
    auto* apply = std::get_if<ApplyObject>(&step.action);
    const bool creates_pod = apply != nullptr && apply->creates && apply->key.resource == k8s::kPods;
    if (stale && (creates_pod || restarts(step))) step.Postpone();
    if (!creates_pod) continue;
    const StatusOr<k8s::ObjectMeta> meta = k8s::ReadMeta(*apply->body);
    apply->has_predecessor = meta.ok() && HasRun(NodeOf(*meta));
    node_returns = node_returns || (apply->has_predecessor && step.runnable());
    if (!apply->has_predecessor) newcomers.push_back(&step);
    if (!alternatives_.contains(apply->key.name)) continue;
    apply->alternative = alternatives_.at(apply->key.name);
    if (record_.contains(apply->key.name.name)) continue;
    step.description.reason =
        "the Pod returns with the last revision that worked, because the new one is unproven";
  }
  // Create the Pods of returning nodes first. A new node's Pod could otherwise take their share of a
  // ResourceQuota.
  if (node_returns) std::ranges::for_each(newcomers, &PlannedStep::Postpone);
  const std::map<std::string, std::string> next = NextRecord(healthy, *plan);
  if (stale || next == record_) return;
  PlannedStep step = RecordStep(cluster_, live_, key().name.name, next,
                                "the operator records which revision of the Pods has worked");
  // If this step records the current spec as proven, the Cluster is reported as up to date only after it has
  // succeeded. Other updates of the record run in the background.
  if (!next.contains(kProvenSpec) || next.at(kProvenSpec) != wanted_) step.priority = Priority::kBackground;
  plan->insert(std::ranges::find_if(*plan, restarts), std::move(step));
}

}  // namespace dohle::reconcile
