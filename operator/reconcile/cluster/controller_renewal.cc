#include "operator/reconcile/cluster/controller_renewal.h"

#include <fmt/core.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>

#include "operator/api/quantity.h"
#include "operator/reconcile/cluster/claimed.h"
#include "operator/reconcile/cluster/occupancy.h"
#include "operator/reconcile/cluster/renewal_steps.h"
#include "operator/reconcile/cluster/voters.h"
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

api::StorageVolume VolumeOf(const api::DedicatedControllers& asked) {
  api::StorageVolume volume;
  volume.name = std::string(resources::kControllerVolume);
  volume.size = asked.size;
  volume.storage_class_name = asked.storage_class_name;
  return volume;
}

// Returns why the volume must be replaced, or "" if it need not be.
std::string WhyRenewed(const api::StorageVolume& volume, const Claim& claim) {
  return reconcile::WhyRenewed(volume, claim, SizeOf(volume, {}, claim, {}));
}

// Returns a temporary reason not to start a replacement, or "" if there is none.
std::string WhyNotNow(const Topology& topology, const Formation& formation) {
  if (!formation.quorum.dedicated) return "the quorum has not moved to the dedicated controllers yet";
  const auto& voters = topology.quorum.voters;
  for (const resources::Member& member : formation.controllers) {
    if (!formation.StaysController(member.id))
      return fmt::format("controller {} must be removed first", member.id);
    const auto voter = std::find_if(voters.begin(), voters.end(),
                                    [&](const QuorumVoter& one) { return one.id == NodeId(member.id); });
    if (voter == voters.end()) return fmt::format("controller {} has not joined the quorum yet", member.id);
    if (!CaughtUpWithin(*voter, kCaughtUpMs)) return fmt::format("controller {} has not caught up with the quorum leader", member.id);
  }
  return "";
}

std::string WhyHeld(const ClusterResource& cluster, const Topology* topology) {
  if (cluster.spec.hibernated) return "spec.hibernated is set";
  if (!cluster.meta.Annotation(resources::kFenceAnnotation).empty())
    return fmt::format("the annotation {} is set", resources::kFenceAnnotation);
  return topology == nullptr || topology->quorum.voters.empty()
             ? "no broker answers, so the operator cannot check the quorum"
             : "";
}

// Returns true if the quorum leader may still report the node's old disk as a caught-up observer.
bool IsRemembered(const Topology* topology, int32_t id) {
  if (topology == nullptr) return true;
  const auto& observers = topology->quorum.observers;
  return std::any_of(observers.begin(), observers.end(), [&](const QuorumVoter& observer) {
    return observer.id == NodeId(id) && CaughtUpWithin(observer, kCaughtUpMs);
  });
}

}  // namespace

RenewalPlan ControllerRenewalsOf(const ClusterResource& cluster, const LiveObjects& live,
                                 const Topology* topology, const Formation& formation) {
  RenewalPlan plan;
  const auto& asked = cluster.spec.dedicated_controllers;
  if (!asked || formation.wanted_controllers == 0) return plan;
  std::vector<RenewalCase> cases;
  for (const resources::Member& member : formation.controllers) {
    const OwnedObject* claim = FindClaim(cluster, live, member.id);
    if (claim == nullptr || !formation.StaysController(member.id)) continue;
    RenewalCase& one = cases.emplace_back();
    one.broker = member.id;
    one.reason = WhyRenewed(VolumeOf(*asked), ReadClaim(claim->meta, *claim->body));
    one.begun = topology != nullptr && !IsVoter(*topology, NodeId(member.id));
    if (one.reason.empty()) cases.pop_back();
  }
  const int32_t leader = topology == nullptr ? -1 : topology->quorum.leader.value();
  std::stable_sort(cases.begin(), cases.end(), [&](const RenewalCase& a, const RenewalCase& b) {
    return std::pair(!a.begun, a.broker == leader) < std::pair(!b.begun, b.broker == leader);
  });
  std::string wait = WhyHeld(cluster, topology);
  for (RenewalCase& one : cases) {
    const bool alone = formation.wanted_controllers == 1;
    if (wait.empty() && !alone && !one.begun) wait = WhyNotNow(*topology, formation);
    if (wait.empty() && !alone) {
      plan.broker = one.broker;
      plan.reason = std::move(one.reason);
      wait = fmt::format("the volume of controller {} is replaced first", one.broker);
      continue;
    }
    const std::string never =
        "the controller holds the only copy of the metadata; set spec.dedicatedControllers.replicas to 3, or "
        "revert the storage change";
    plan.waiting.push_back({one.broker, std::move(one.reason), alone ? never : wait, !alone});
  }
  return plan;
}

std::vector<PlannedStep> PlanControllerRenewal(const ClusterResource& cluster, const Formation& formation,
                                               const LiveObjects& live, const Topology* topology) {
  std::vector<PlannedStep> steps;
  const RenewalPlan& renewals = formation.controller_renewals;
  if (renewals.broker) {
    const int32_t id = *renewals.broker;
    const auto& members = formation.controllers;
    const bool votes = std::any_of(members.begin(), members.end(), [&](const resources::Member& member) {
      return member.id == id && member.runs;
    });
    const OwnedObject* claim = FindClaim(cluster, live, id);
    const bool stopping = HasPod(cluster, live, id);
    if (votes || stopping || IsRemembered(topology, id)) {
      steps.push_back(RenewalStep(cluster, kController, id, renewals.reason,
                                  votes ? "the controller must leave the quorum first"
                                  : stopping
                                      ? "the controller must stop first"
                                      : "the quorum leader has not yet noticed that the node has stopped"));
      steps.back().awaited = true;
    } else if (claim != nullptr) {
      PlannedStep& step = steps.emplace_back();
      step.kind = PlannedStep::Kind::kDelete;
      step.resource = k8s::kPersistentVolumeClaims;
      step.name = claim->meta.name;
      step.uid = claim->meta.uid;
      step.shown = {"DeleteClaim", "PersistentVolumeClaim/" + step.name.name,
                    renewals.reason + ", and the controller has left the quorum", ""};
    }
  }
  AddWaiting(cluster, kController, renewals, &steps);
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
    Json& size_asked = object.body["metadata"]["annotations"][std::string(resources::kSizeAnnotation)];
    const OwnedObject* there = FindClaim(cluster, live, id);
    if (there == nullptr) {
      size_asked = api::FormatQuantity(api::ParseQuantity(volume.size).value_or(0));
      continue;
    }
    const Claim claim = ReadClaim(there->meta, *there->body);
    const VolumeSize size = SizeOf(volume, {}, claim, {});
    const bool renewed = !WhyRenewed(volume, claim).empty();
    size_asked = api::FormatQuantity(renewed && claim.asked >= 0 ? claim.asked : size.asked);
    const int64_t bytes = renewed ? claim.requested : size.bytes;
    Json& spec = object.body["spec"];
    if (api::ParseQuantity(k8s::FindString(object.body, kRequest)) != bytes)
      spec["resources"]["requests"]["storage"] = api::FormatQuantity(bytes);
    spec.erase("storageClassName");
    if (!claim.storage_class.empty()) spec["storageClassName"] = claim.storage_class;
  }
}

}  // namespace dohle::reconcile
