#include "operator/reconcile/membership/volume_replacement_steps.h"

#include <fmt/core.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "operator/reconcile/kafka/topology_queries.h"
#include "operator/reconcile/membership/drain.h"
#include "operator/reconcile/rolling/roll_steps.h"
#include "operator/reconcile/status/cluster_status.h"
#include "operator/resources/names.h"

namespace dohle::reconcile {
namespace {

using resources::Member;
using resources::Removal;

constexpr std::string_view kBroker = "Broker";

PlannedStep Wait(const ClusterResource& cluster, int32_t broker, std::string reason, std::string blocked_by) {
  PlannedStep step =
      VolumeReplacementStep(cluster, kBroker, broker, std::move(reason), std::move(blocked_by));
  step.waiting = true;
  return step;
}

std::vector<PlannedStep> DrainSteps(const ClusterResource& cluster,
                                    const VolumeReplacementPlan& volume_replacements,
                                    const Topology& topology) {
  const int32_t id = *volume_replacements.broker;
  const std::vector<NodeId> leaving = {NodeId(id)};
  if (!RejectsNewReplicas(topology, NodeId(id)))
    return {Wait(cluster, id, volume_replacements.reason,
                 "the broker must be cordoned first, so that it gets no new replicas")};
  std::vector<ReassignPartitions::Move> moves = MovesOnto(topology, leaving);
  Drain drain = MovesOff(topology, leaving);
  for (auto& move : drain.moves) moves.push_back(std::move(move));
  if (moves.empty() && !drain.no_room_for.empty()) {
    return {Wait(
        cluster, id, volume_replacements.reason,
        fmt::format("no other broker has room for partition {}; enlarge their volumes", drain.no_room_for))};
  }
  if (moves.empty())
    return {Wait(cluster, id, volume_replacements.reason, StopBlocker(topology, NodeId(id)))};
  PlannedStep step = VolumeReplacementStep(
      cluster, kBroker, id,
      fmt::format("{}, so the operator moves {} of {} replicas to other brokers", volume_replacements.reason,
                  moves.size(), ReplicasOn(topology, NodeId(id))),
      "");
  step.description.action = "MoveReplicas";
  step.action = std::make_shared<const KafkaAction>(ReassignPartitions{std::move(moves)});
  return {std::move(step)};
}

// Deletes the outdated claims. If the first one is outdated, all are deleted, because it holds the metadata
// log, and a broker does not format a new metadata directory next to old log directories.
std::vector<PlannedStep> DeleteClaims(const ClusterResource& cluster, int32_t id, const LiveObjects& live,
                                      const std::string& reason) {
  std::vector<PlannedStep> steps;
  bool all = false;
  const auto claims = live.find(k8s::kPersistentVolumeClaims.plural);
  if (claims == live.end()) return steps;
  for (const api::StorageVolume& volume : cluster.spec.storage.volumes) {
    const k8s::ObjectName name{cluster.meta.name.ns,
                               resources::ClaimName(volume.name, cluster.meta.name.name, id)};
    const auto found = claims->second.find(name);
    if (found == claims->second.end()) continue;
    const OwnedObject& object = *found->second;
    const Claim claim = ReadClaim(object.meta, *object.body);
    const auto& grow = volume.auto_grow ? volume.auto_grow : cluster.spec.storage.auto_grow;
    const bool needs_replacement =
        !ReplacementReason(volume, claim, DesiredVolumeSize(volume, grow, claim, {})).empty();
    all = all || (needs_replacement && &volume == &cluster.spec.storage.volumes.front());
    if (object.meta.deleting() || (!needs_replacement && !all)) continue;
    PlannedStep& step = steps.emplace_back();
    step.kind = PlannedStep::Kind::kDelete;
    step.resource = k8s::kPersistentVolumeClaims;
    step.name = name;
    step.uid = object.meta.uid;
    step.description = {"DeleteClaim", "PersistentVolumeClaim/" + name.name,
                        fmt::format("{}, and no partition depends on the old volume", reason), ""};
  }
  return steps;
}

}  // namespace

PlannedStep VolumeReplacementStep(const ClusterResource& cluster, std::string_view kind, int32_t id,
                                  std::string reason, std::string blocked_by) {
  PlannedStep step;
  step.kind = PlannedStep::Kind::kKafka;
  step.resource = k8s::kClusters;
  step.name = cluster.meta.name;
  step.description = {"RenewVolumes", fmt::format("{}/{}", kind, id), std::move(reason),
                      std::move(blocked_by)};
  return step;
}

void AddWaitingReplacements(const ClusterResource& cluster, std::string_view kind,
                            const VolumeReplacementPlan& volume_replacements,
                            std::vector<PlannedStep>* steps) {
  for (const VolumeReplacementPlan::Waiting& waiting : volume_replacements.waiting) {
    PlannedStep& step = steps->emplace_back(
        VolumeReplacementStep(cluster, kind, waiting.broker, waiting.reason, waiting.blocked_by));
    step.waiting = waiting.transient;
    step.background = step.long_wait = !waiting.transient;
    step.degraded_reason = kReasonBlocked;
  }
}

VolumeReplacementPlan PlanBrokerVolumeReplacements(const ClusterResource& cluster, const LiveObjects& live,
                                                   const std::vector<Member>& members,
                                                   const Topology* topology, const std::string& hold) {
  std::vector<VolumeReplacement> cases;
  std::vector<int32_t> ids;
  const auto claims = live.find(k8s::kPersistentVolumeClaims.plural);
  for (const Member& member : members) {
    ids.push_back(member.id);
    VolumeReplacement replacement{.broker = member.id, .reason = "", .new_bytes = 0, .in_progress = false};
    replacement.in_progress = member.removal == Removal::kDraining || member.removal == Removal::kStopping;
    for (const api::StorageVolume& volume : cluster.spec.storage.volumes) {
      if (claims == live.end()) break;
      const auto found = claims->second.find(
          {cluster.meta.name.ns, resources::ClaimName(volume.name, cluster.meta.name.name, member.id)});
      if (found == claims->second.end() || found->second->meta.deleting()) continue;
      const Claim claim = ReadClaim(found->second->meta, *found->second->body);
      const auto& grow = volume.auto_grow ? volume.auto_grow : cluster.spec.storage.auto_grow;
      replacement.new_bytes += NewSize(volume, grow, claim.grown);
      std::string why = ReplacementReason(volume, claim, DesiredVolumeSize(volume, grow, claim, {}));
      if (replacement.reason.empty()) replacement.reason = std::move(why);
    }
    if (!replacement.reason.empty()) cases.push_back(std::move(replacement));
  }
  return PlanVolumeReplacements(cases, ids, topology, hold);
}

Removal NextReplacementState(const Member& member, bool has_pod, bool others_ready,
                             const Topology* topology) {
  const bool stopping = member.removal == Removal::kStopping;
  // The cluster may be unreachable because the quorum lacks this broker's vote, so start it again if another
  // broker is down too.
  if (topology == nullptr) return stopping && others_ready ? Removal::kStopping : Removal::kDraining;
  const NodeId id(member.id);
  if (stopping) {
    const bool back = has_pod ? !StopBlocker(*topology, id).empty() : HoldsLastInSyncReplica(*topology, id);
    return back ? Removal::kDraining : Removal::kStopping;
  }
  const bool draining = member.removal == Removal::kDraining;
  return draining && StopBlocker(*topology, id).empty() ? Removal::kStopping : Removal::kDraining;
}

std::vector<PlannedStep> VolumeReplacementSteps(const ClusterResource& cluster, const Membership& membership,
                                                const LiveObjects& live, const Topology* topology) {
  const VolumeReplacementPlan& volume_replacements = membership.volume_replacements;
  std::vector<PlannedStep> steps;
  if (volume_replacements.broker) {
    const int32_t id = *volume_replacements.broker;
    const Member* member = membership.Find(id);
    const auto pods = live.find(k8s::kPods.plural);
    const bool has_pod =
        pods != live.end() &&
        pods->second.contains({cluster.meta.name.ns, resources::PodName(cluster.meta.name.name, id)});
    if (topology == nullptr) {
      steps.push_back(Wait(cluster, id, volume_replacements.reason,
                           "no broker answers, so the operator cannot check where the replicas are"));
    } else if (member != nullptr && member->runs) {
      steps = DrainSteps(cluster, volume_replacements, *topology);
    } else if (has_pod) {
      steps.push_back(Wait(cluster, id, volume_replacements.reason, "the broker must stop first"));
    } else if (std::string why = DeletionBlocker(*topology, NodeId(id)); !why.empty()) {
      steps.push_back(Wait(cluster, id, volume_replacements.reason, std::move(why)));
    } else {
      steps = DeleteClaims(cluster, id, live, volume_replacements.reason);
    }
  }
  AddWaitingReplacements(cluster, kBroker, volume_replacements, &steps);
  return steps;
}

void RequirePermitForStop(const ClusterResource& cluster, const Membership& membership,
                          const Topology* topology, int64_t now_ms, std::vector<PlannedStep>* steps) {
  if (!membership.volume_replacements.broker || topology == nullptr) return;
  const NodeId id(*membership.volume_replacements.broker);
  const BrokerInfo* broker = FindBroker(*topology, id);
  const std::string pod = resources::PodName(cluster.meta.name.name, id.value());
  for (PlannedStep& step : *steps) {
    if (step.kind != PlannedStep::Kind::kDelete || step.resource != k8s::kPods || step.name.name != pod)
      continue;
    if (broker == nullptr || broker->fenced) continue;
    step.restarts = id;
    step.action = RestartPermit(id, cluster.spec, now_ms);
  }
}

}  // namespace dohle::reconcile
