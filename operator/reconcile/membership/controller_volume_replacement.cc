#include "operator/reconcile/membership/controller_volume_replacement.h"

#include <fmt/core.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>

#include "operator/api/quantity.h"
#include "operator/reconcile/kafka/topology_queries.h"
#include "operator/reconcile/membership/volume_replacement_steps.h"
#include "operator/reconcile/membership/voters.h"
#include "operator/reconcile/state/claim_state.h"
#include "operator/reconcile/volumes/volume_size.h"
#include "operator/resources/names.h"

namespace dohle::reconcile {
namespace {

using k8s::Json;

constexpr std::string_view kController = "Controller";
constexpr const char* kRequest = "spec.resources.requests.storage";

const OwnedObject* FindClaim(const ClusterResource& cluster, const LiveObjects& live, int32_t id) {
  const auto claims = live.find(k8s::kPersistentVolumeClaims.plural);
  if (claims == live.end()) return nullptr;
  const auto found =
      claims->second.find({cluster.meta.name.ns, resources::ControllerClaimName(cluster.meta.name.name, id)});
  return found == claims->second.end() || found->second->meta.deleting() ? nullptr : found->second.get();
}

api::StorageVolume VolumeOf(const api::DedicatedControllers& specified) {
  api::StorageVolume volume;
  volume.name = std::string(resources::kControllerVolume);
  volume.size = specified.size;
  volume.storage_class_name = specified.storage_class_name;
  return volume;
}

// Returns why the volume must be replaced, or "" if it need not be.
std::string ReplacementReason(const api::StorageVolume& volume, const Claim& claim) {
  return reconcile::ReplacementReason(volume, claim, DesiredVolumeSize(volume, {}, claim, {}));
}

// Returns a temporary reason not to start a replacement, or "" if there is none.
std::string TemporaryBlocker(const Topology& topology, const Membership& membership) {
  if (!membership.quorum.dedicated) return "the quorum has not moved to the dedicated controllers yet";
  const auto& voters = topology.quorum.voters;
  for (const resources::Member& member : membership.controllers) {
    if (!membership.IsDesiredController(member.id))
      return fmt::format("controller {} must be removed first", member.id);
    const auto voter = std::find_if(voters.begin(), voters.end(),
                                    [&](const QuorumVoter& one) { return one.id == NodeId(member.id); });
    if (voter == voters.end()) return fmt::format("controller {} has not joined the quorum yet", member.id);
    if (!CaughtUpWithin(*voter, kCaughtUpMs))
      return fmt::format("controller {} has not caught up with the quorum leader", member.id);
  }
  return "";
}

std::string ReplacementHoldReason(const ClusterResource& cluster, const Topology* topology) {
  if (cluster.spec.hibernated) return "spec.hibernated is set";
  if (!cluster.meta.Annotation(resources::kFenceAnnotation).empty())
    return fmt::format("the annotation {} is set", resources::kFenceAnnotation);
  return topology == nullptr || topology->quorum.voters.empty()
             ? "no broker answers, so the operator cannot check the quorum"
             : "";
}

// Returns true if the quorum leader may still report the node's old disk as a caught-up observer.
bool IsStillListedAsObserver(const Topology* topology, int32_t id) {
  if (topology == nullptr) return true;
  const auto& observers = topology->quorum.observers;
  return std::any_of(observers.begin(), observers.end(), [&](const QuorumVoter& observer) {
    return observer.id == NodeId(id) && CaughtUpWithin(observer, kCaughtUpMs);
  });
}

}  // namespace

VolumeReplacementPlan PlanControllerVolumeReplacements(const ClusterResource& cluster,
                                                       const LiveObjects& live, const Topology* topology,
                                                       const Membership& membership) {
  VolumeReplacementPlan plan;
  const auto& specified = cluster.spec.dedicated_controllers;
  if (!specified || membership.wanted_controllers == 0) return plan;
  std::vector<VolumeReplacement> cases;
  for (const resources::Member& member : membership.controllers) {
    const OwnedObject* claim = FindClaim(cluster, live, member.id);
    if (claim == nullptr || !membership.IsDesiredController(member.id)) continue;
    VolumeReplacement& one = cases.emplace_back();
    one.broker = member.id;
    one.reason = ReplacementReason(VolumeOf(*specified), ReadClaim(claim->meta, *claim->body));
    one.in_progress = topology != nullptr && !IsVoter(*topology, NodeId(member.id));
    if (one.reason.empty()) cases.pop_back();
  }
  const int32_t leader = topology == nullptr ? -1 : topology->quorum.leader.value();
  std::stable_sort(cases.begin(), cases.end(), [&](const VolumeReplacement& a, const VolumeReplacement& b) {
    return std::pair(!a.in_progress, a.broker == leader) < std::pair(!b.in_progress, b.broker == leader);
  });
  std::string wait = ReplacementHoldReason(cluster, topology);
  for (VolumeReplacement& one : cases) {
    const bool alone = membership.wanted_controllers == 1;
    if (wait.empty() && !alone && !one.in_progress) wait = TemporaryBlocker(*topology, membership);
    if (wait.empty() && !alone) {
      plan.broker = one.broker;
      plan.reason = std::move(one.reason);
      wait = fmt::format("the volume of controller {} is replaced first", one.broker);
      continue;
    }
    const std::string permanent_blocker =
        "the controller holds the only copy of the metadata; set spec.dedicatedControllers.replicas to 3, or "
        "revert the storage change";
    plan.waiting.push_back({one.broker, std::move(one.reason), alone ? permanent_blocker : wait, !alone});
  }
  return plan;
}

std::vector<PlannedStep> ControllerVolumeReplacementSteps(const ClusterResource& cluster,
                                                          const Membership& membership,
                                                          const LiveObjects& live, const Topology* topology) {
  std::vector<PlannedStep> steps;
  const VolumeReplacementPlan& volume_replacements = membership.controller_volume_replacements;
  if (volume_replacements.broker) {
    const int32_t id = *volume_replacements.broker;
    const auto& members = membership.controllers;
    const bool votes = std::any_of(members.begin(), members.end(), [&](const resources::Member& member) {
      return member.id == id && member.runs;
    });
    const OwnedObject* claim = FindClaim(cluster, live, id);
    const bool stopping = HasPod(cluster, live, id);
    if (votes || stopping || IsStillListedAsObserver(topology, id)) {
      steps.push_back(VolumeReplacementStep(
          cluster, kController, id, volume_replacements.reason,
          votes      ? "the controller must leave the quorum first"
          : stopping ? "the controller must stop first"
                     : "the quorum leader has not yet noticed that the node has stopped"));
      steps.back().waiting = true;
    } else if (claim != nullptr) {
      PlannedStep& step = steps.emplace_back();
      step.kind = PlannedStep::Kind::kDelete;
      step.resource = k8s::kPersistentVolumeClaims;
      step.name = claim->meta.name;
      step.uid = claim->meta.uid;
      step.description = {"DeleteClaim", "PersistentVolumeClaim/" + step.name.name,
                          volume_replacements.reason + ", and the controller has left the quorum", ""};
    }
  }
  AddWaitingReplacements(cluster, kController, volume_replacements, &steps);
  return steps;
}

void SizeControllerClaims(const ClusterResource& cluster, const LiveObjects& live,
                          std::vector<DesiredObject>* desired) {
  const api::StorageVolume volume =
      VolumeOf(cluster.spec.dedicated_controllers.value_or(api::DedicatedControllers{}));
  for (DesiredObject& object : *desired) {
    if (object.resource != k8s::kPersistentVolumeClaims) continue;
    const StatusOr<k8s::ObjectMeta> meta = k8s::ReadMeta(object.body);
    const int32_t id = meta.ok() ? NodeOfClaim(*meta) : -1;
    if (!resources::IsDedicated(id)) continue;
    Json& size_annotation = object.body["metadata"]["annotations"][std::string(resources::kSizeAnnotation)];
    const OwnedObject* existing = FindClaim(cluster, live, id);
    if (existing == nullptr) {
      size_annotation = api::FormatQuantity(api::ParseQuantity(volume.size).value_or(0));
      continue;
    }
    const Claim claim = ReadClaim(existing->meta, *existing->body);
    const VolumeSize size = DesiredVolumeSize(volume, {}, claim, {});
    const bool needs_replacement = !ReplacementReason(volume, claim).empty();
    size_annotation =
        api::FormatQuantity(needs_replacement && claim.specified >= 0 ? claim.specified : size.specified);
    const int64_t bytes = needs_replacement ? claim.requested : size.bytes;
    Json& spec = object.body["spec"];
    if (api::ParseQuantity(k8s::FindString(object.body, kRequest)) != bytes)
      spec["resources"]["requests"]["storage"] = api::FormatQuantity(bytes);
    spec.erase("storageClassName");
    if (!claim.storage_class.empty()) spec["storageClassName"] = claim.storage_class;
  }
}

}  // namespace dohle::reconcile
