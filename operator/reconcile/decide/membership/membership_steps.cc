#include "operator/reconcile/decide/membership/membership_steps.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>
#include <utility>

#include "lib/base/check.h"
#include "operator/reconcile/common/kafka/topology_queries.h"
#include "operator/reconcile/common/message_text.h"
#include "operator/reconcile/decide/membership/voters.h"
#include "operator/reconcile/decide/plan/safety.h"
#include "operator/resources/broker_config.h"
#include "operator/resources/cluster_context.h"
#include "operator/resources/names.h"
#include "operator/resources/node_text.h"

namespace dohle::reconcile {
namespace {

using resources::Member;
using resources::Removal;

constexpr std::string_view kCordonKey = "cordoned.log.dirs";

class ScalePlanner {
 public:
  ScalePlanner(const ClusterResource& cluster, const Membership& membership, const Topology& topology,
               resources::Addressing addressing)
      : cluster_(cluster), membership_(membership), topology_(topology), addressing_(addressing) {}

  std::vector<PlannedStep> Plan() {
    for (const Member& member : membership_.brokers()) Cordon(member);
    ChangeVoters();
    for (const Member& member : membership_.brokers()) Unregister(member);
    return std::move(steps_);
  }

 private:
  PlannedStep& Add(std::string action, NodeId node, std::string reason, KafkaAction request) {
    return steps_.emplace_back(PlannedStep{
        {std::move(action), resources::NodeObjectText(node.value()), std::move(reason)}, std::move(request)});
  }
  static AlterConfigs SetCordon(NodeId id, std::optional<std::string> value) {
    return {{{AlterConfigs::Kind::kBroker, fmt::format("{}", id.value()), std::string(kCordonKey),
              std::move(value)}}};
  }

  void Cordon(const Member& member) {
    const NodeId id(member.id);
    const BrokerInfo* broker = FindBroker(topology_, id);
    if (broker == nullptr || broker->fenced) return;
    if (membership_.NeedsDrain(member.id)) {
      if (!broker->cordoned && member.removal == Removal::kDraining)
        Add("Cordon", id,
            membership_.IsReplacingVolumes(member.id)
                ? "the broker gets no new replicas while its volumes are replaced"
                : "the broker is being removed, so it gets no new replicas",
            SetCordon(id, "*"));
    } else if (broker->cordoned) {
      Add("Uncordon", id, "the broker stays in the cluster and accepts new replicas again",
          SetCordon(id, std::nullopt));
    }
  }

  // Returns the nodes that may be voters, with their racks. These are the dedicated controllers if the spec
  // has any, and otherwise the brokers that stay and have the controller role.
  std::map<NodeId, std::string> Candidates() const {
    std::map<NodeId, std::string> candidates;
    const Role role = membership_.wanted_controllers > 0 ? Role::kController : Role::kBroker;
    for (const Member& member : WithRole(membership_.members, role)) {
      if (membership_.NeedsDrain(member.id) || !membership_.nodes[member.id].pod.controller) continue;
      const BrokerInfo* broker = FindBroker(topology_, NodeId(member.id));
      candidates[NodeId(member.id)] = broker == nullptr ? member.zone : broker->rack;
    }
    return candidates;
  }
  std::string HostOf(NodeId id) const {
    if (addressing_ == resources::Addressing::kDns)
      return resources::NodeHost(cluster_.meta.name.name, cluster_.meta.name.ns, id.value());
    return membership_.nodes[id.value()].pod.pod_ip;
  }

  bool IsStoppedByUser(NodeId id) const { return std::ranges::count(membership_.stopped, id.value()) > 0; }

  // Returns the next change of the voters, treating the nodes that the user has stopped as lagging. The
  // leader still reports such a node as caught up for a while, but a change must not rely on it for a
  // majority.
  VoterChange NextChangeWithoutStoppedNodes() const {
    QuorumInfo quorum = topology_.quorum;
    for (std::vector<QuorumVoter>* nodes : {&quorum.voters, &quorum.observers}) {
      for (QuorumVoter& node : *nodes) {
        if (IsStoppedByUser(node.id) && CaughtUp(node)) node.ms_since_caught_up = kCaughtUpMs + 1;
      }
    }
    VoterChange change = NextVoterChange(quorum, Candidates(), WantedVoters(cluster_, membership_));
    // If the user has asked to stop the quorum leader, no running voter is removed until the leader has
    // stopped. Other changes go ahead, because the quorum may need them to have a majority without the
    // leader.
    const auto voter = std::ranges::find(quorum.voters, change.id, &QuorumVoter::id);
    const bool removes_running_voter = change.kind == VoterChange::Kind::kRemove && CaughtUp(*voter);
    if (removes_running_voter && IsStoppedByUser(quorum.leader)) {
      change.kind = VoterChange::Kind::kWait;
      change.reason = fmt::format("the annotation {} lists the quorum leader {}, which must stop first",
                                  resources::kStopAnnotation, quorum.leader.value());
    }
    return change;
  }

  // Reports a voter that cannot leave, because the user has stopped a node that must vote in its place.
  void ReportStoppedSuccessor() {
    const Role role = membership_.wanted_controllers > 0 ? Role::kController : Role::kBroker;
    const auto leaving = std::ranges::find_if(topology_.quorum.voters, [&](const QuorumVoter& voter) {
      const int32_t id = voter.id.value();
      return resources::IsDedicated(id) ? membership_.IsLeaving(id) : role == Role::kController;
    });
    int32_t available = 0, fenced = -1;
    for (const Member& member : WithRole(membership_.members, role)) {
      if (membership_.NeedsDrain(member.id)) continue;
      if (IsStoppedByUser(NodeId(member.id))) {
        fenced = member.id;
      } else {
        ++available;
      }
    }
    if (leaving == topology_.quorum.voters.end() || fenced < 0 ||
        available >= WantedVoters(cluster_, membership_))
      return;
    steps_.push_back(
        BlockedStep({"ChangeVoters", resources::NodeObjectText(leaving->id.value()),
                     "the node must leave the metadata quorum"},
                    Obstacle::NeedsUser(fmt::format(
                        "a node that must vote in its place is stopped; remove {} from the annotation {}",
                        resources::NodeText(fenced), resources::kStopAnnotation))));
  }

  // A Pod can be ready before it has found the quorum. The Cluster is not up to date until such a node votes.
  void AwaitMissingVoter() {
    const std::vector<QuorumVoter>& voters = topology_.quorum.voters;
    if (voters.empty() || voters.front().directory.is_zero()) return;  // A static quorum cannot change.
    const std::map<NodeId, std::string> candidates = Candidates();
    const auto is_candidate = [&](const QuorumVoter& voter) { return candidates.contains(voter.id); };
    if (std::ranges::count_if(voters, is_candidate) >= WantedVoters(cluster_, membership_)) return;
    for (const auto& [id, rack] : candidates) {
      if (IsVoter(topology_, id) || IsStoppedByUser(id) || !membership_.nodes[id.value()].pod.ready) continue;
      steps_.push_back(BlockedStep(
          {"ChangeVoters", resources::NodeObjectText(id.value()), "the metadata quorum needs another voter"},
          Obstacle::Brief("the node has not caught up with the quorum leader yet")));
      return;
    }
  }

  void ChangeVoters() {
    const VoterChange change = NextChangeWithoutStoppedNodes();
    switch (change.kind) {
      case VoterChange::Kind::kNone:
        ReportStoppedSuccessor();
        AwaitMissingVoter();
        return;
      case VoterChange::Kind::kAdd:
        if (HostOf(change.id).empty()) return;
        Add("AddVoter", change.id, change.reason,
            AddVoter{change.id, change.directory, HostOf(change.id), api::kControllerPort,
                     std::string(resources::kControllerListenerName)});
        return;
      case VoterChange::Kind::kRemove:
        Add("RemoveVoter", change.id, change.reason, RemoveVoter{change.id, change.directory});
        return;
      case VoterChange::Kind::kWait: {
        PlannedStep& wait = Add("ChangeVoters", change.id, "the voters of the metadata quorum have to change",
                                RemoveVoter{change.id, change.directory});
        wait.obstacle = Obstacle::Brief(change.reason);
        return;
      }
    }
  }

  // Unregisters a removed broker. Its cordon stays, because only a running broker accepts changes to its own
  // configuration. If the ID is used again, Cordon() removes the setting.
  void Unregister(const Member& member) {
    const NodeId id(member.id);
    const BrokerInfo* broker = FindBroker(topology_, id);
    if (member.removal != Removal::kStopping || broker == nullptr ||
        membership_.IsReplacingVolumes(member.id))
      return;
    DOHLE_CHECK(membership_.IsLeaving(member.id) && !member.runs);
    if (membership_.nodes[member.id].pod.exists() || !broker->fenced || !IsRemovable(topology_, id)) return;
    Add("Unregister", id, "the broker has been drained and stopped", UnregisterBroker{id});
  }

  const ClusterResource& cluster_;
  const Membership& membership_;
  const Topology& topology_;
  const resources::Addressing addressing_;
  std::vector<PlannedStep> steps_;
};

std::string RemovalReason(const Member& member, const Membership& membership) {
  if (member.role() == Role::kController) {
    return membership.IsLeaving(member.id) ? "the claim's controller has left the quorum and is being removed"
                                           : "the claim's controller stays in the cluster";
  }
  if (membership.IsReplacingVolumes(member.id)) {
    return member.removal == Removal::kStopping
               ? "no partition depends on the broker, so it is stopped to replace its volumes"
               : "the broker is drained before its volumes are replaced";
  }
  switch (member.removal) {
    case Removal::kNone:
      return "the claim's broker stays in the cluster";
    case Removal::kDraining:
      return membership.NeedsDrain(member.id) ? "the broker is drained before it is removed"
                                              : "the removal of the broker was cancelled";
    case Removal::kStopping:
      return "the broker has been drained and is being stopped";
    case Removal::kDone:
      return "the claim is marked because its broker has been removed";
  }
  return "";
}

PlannedStep StopStep(const ClusterResource& cluster, const Membership& membership, const Member& member) {
  const bool broker = member.role() == Role::kBroker;
  const auto stop = [&](Intent intent, std::string reason) {
    return DeleteStep(intent, membership.nodes[member.id].pod, broker ? "StopBroker" : "StopController",
                      std::move(reason));
  };
  if (std::ranges::count(membership.stopped, member.id) > 0 && (broker || !cluster.spec.hibernated)) {
    return stop(broker ? Intent::kDelete : Intent::kStopController,
                fmt::format("the annotation {} lists this node", resources::kStopAnnotation));
  }
  if (cluster.spec.hibernated) return stop(Intent::kDelete, "spec.hibernated is set");
  if (membership.IsReplacingVolumes(member.id))
    return StopForReplacement(membership.replacement(member.role()).current, membership.nodes[member.id]);
  DOHLE_CHECK(membership.IsLeaving(member.id));
  return stop(Intent::kStopRemoved, broker ? "the broker has been drained and is being removed"
                                           : "the controller has left the quorum and is being removed");
}

// Returns true if the drain of the broker `id` only waits because the broker may have a last copy.
bool WaitsForLastCopy(const Membership& membership, int32_t id, const Topology* topology) {
  const Member& member = *membership.Find(id);
  if (topology == nullptr || member.removal != Removal::kDraining || !member.may_have_last_copy())
    return false;
  return membership.IsLeaving(id) ? IsRemovable(*topology, NodeId(id)) : !DrainBlocker(*topology, NodeId(id));
}

// Returns true if the broker `id` has been drained but still votes, while a possible successor must first
// restart with the controller role. That happens during a switch from dedicated controllers.
bool AwaitsRestartOfSuccessor(const Membership& membership, int32_t id, const Topology* topology) {
  if (topology == nullptr || membership.wanted_controllers > 0 || !IsVoter(*topology, NodeId(id)) ||
      membership.Find(id)->removal != Removal::kDraining)
    return false;
  const bool drained = membership.IsLeaving(id) ? ReplicasOn(*topology, NodeId(id)) == 0
                                                : !DrainBlocker(*topology, NodeId(id));
  const auto lacks_role = [&](const Member& other) {
    const PodState& pod = membership.nodes[other.id].pod;
    return !membership.NeedsDrain(other.id) && pod.exists() && !pod.controller;
  };
  return drained && std::ranges::any_of(membership.brokers(), lacks_role);
}

// Returns the nodes whose removal is complete. For a broker, that is known only in the pass that completes
// it. For a controller, the operator first records it on the claim, and the controller is no longer a member
// afterwards.
std::vector<int32_t> RemovedNodes(const Membership& membership) {
  std::vector<int32_t> removed;
  for (const Member& member : membership.brokers()) {
    if (member.removal == Removal::kDone && !member.may_have_last_copy()) removed.push_back(member.id);
  }
  for (const auto& [id, node] : membership.nodes.by_id) {
    if (resources::IsDedicated(id) && node.recorded && node.recorded->removal == Removal::kDone &&
        membership.IsLeaving(id) && !node.pod.exists())
      removed.push_back(id);
  }
  return removed;
}

}  // namespace

std::vector<PlannedStep> PlanScale(const ClusterResource& cluster, const Membership& membership,
                                   const Topology* topology, resources::Addressing addressing) {
  if (topology == nullptr || cluster.spec.hibernated) return {};
  return ScalePlanner(cluster, membership, *topology, addressing).Plan();
}

PlannedSteps PlanStops(const ClusterResource& cluster, const Membership& membership) {
  PlannedSteps steps;
  for (const Member& member : membership.members) {
    const PodState& pod = membership.nodes[member.id].pod;
    if (!member.runs && pod.owned && !pod.deleting) steps.push_back(StopStep(cluster, membership, member));
  }
  return steps;
}

PlannedSteps PlanClaimRemoval(const ClusterResource& cluster, const Membership& membership,
                              const Topology* topology) {
  if (cluster.spec.storage.scale_down_policy != api::DeletionPolicy::kDelete) return {};
  PlannedSteps steps;
  for (const auto& [id, node] : membership.nodes.by_id) {
    if (!node.recorded || !node.may_have_last_copy()) continue;
    const bool kept = node.recorded->removal == Removal::kDone && membership.Find(id) == nullptr;
    const bool waits = membership.IsLeaving(id) && WaitsForLastCopy(membership, id, topology);
    if (!kept && !waits) continue;
    const char* advice = kept ? "; add the broker again, or delete its claims if their data is not needed"
                              : "; to remove the broker now, set spec.storage.scaleDownPolicy to Retain";
    const std::string text = std::string(kMayHaveLastCopy) + advice;
    steps.push_back(
        BlockedStep({"DeleteClaim", resources::NodeObjectText(id), "spec.storage.scaleDownPolicy is Delete"},
                    kept ? Obstacle::Long(text) : Obstacle::Brief(text),
                    kept ? Priority::kBackground : Priority::kForeground));
  }
  for (const int32_t id : RemovedNodes(membership)) {
    const char* reason = resources::IsDedicated(id)
                             ? "the claim's controller has left the quorum and has been removed"
                             : "its broker has been removed, and spec.storage.scaleDownPolicy is Delete";
    for (const Claim& claim : membership.nodes[id].claims) {
      if (claim.index >= 0 && !claim.deleting)
        steps.push_back(DeleteStep(Intent::kReleaseVolumes, claim, "DeleteClaim", reason));
    }
  }
  return steps;
}

std::map<int32_t, std::string> RemovalReasons(const Membership& membership) {
  std::map<int32_t, std::string> reasons;
  for (const Member& member : membership.members) reasons[member.id] = RemovalReason(member, membership);
  return reasons;
}

PlannedSteps RefusedScaling(const ClusterResource& cluster, const Membership& membership) {
  PlannedSteps steps;
  if (!membership.zone_refusal.empty()) {
    steps.push_back(
        BlockedStep({"Scale", ObjectText(cluster), "spec.rack.zones omits a zone that has brokers"},
                    Obstacle::NeedsUser(membership.zone_refusal)));
  }
  if (membership.refusal.empty() && membership.drain_blocker.empty()) return steps;
  const std::string reason = fmt::format("spec.brokers is {}, and the cluster has {}", cluster.spec.brokers,
                                         CountText(membership.brokers().size(), "broker"));
  steps.push_back(BlockedStep({"Scale", ObjectText(cluster), reason},
                              membership.refusal.empty() ? Obstacle::Brief(membership.drain_blocker)
                                                         : Obstacle::NeedsUser(membership.refusal)));
  return steps;
}

PlannedSteps RefusedControllers(const ClusterResource& cluster, const Membership& membership) {
  if (membership.stop_refusal.empty()) return {};
  const std::string reason = fmt::format("the annotation {} lists controllers", resources::kStopAnnotation);
  return {BlockedStep({"Stop", ObjectText(cluster), reason}, Obstacle::NeedsUser(membership.stop_refusal))};
}

std::string ScalingRestartBlocker(const Membership& membership, const Topology* topology,
                                  const PlannedSteps& scale_steps, bool restoring) {
  // A drain must not block a restart that the drain itself needs. If the broker may hold the last copy of
  // records, the repair of the other replicas may need a restart. During a restore, no replica moves, and the
  // restore may need a restart with a corrected spec.
  const auto drains = [&](int32_t id) {
    return !restoring && !WaitsForLastCopy(membership, id, topology) &&
           !AwaitsRestartOfSuccessor(membership, id, topology);
  };
  // If `drain_blocker` is set, the drain is waiting for another broker to start. That broker may need a
  // restart, so restarts are not blocked.
  if (membership.drain_blocker.empty() && std::ranges::any_of(membership.leaving, drains))
    return fmt::format("the removal of broker {} must finish first", fmt::join(membership.leaving, ", "));
  if (membership.broker_replacement.node && drains(*membership.broker_replacement.node))
    return fmt::format("the volumes of broker {} are being replaced", *membership.broker_replacement.node);
  if (membership.controller_replacement.node)
    return fmt::format("the volume of controller {} is being replaced",
                       *membership.controller_replacement.node);
  for (const PlannedStep& step : scale_steps) {
    if (step.request<AddVoter>() != nullptr || step.request<RemoveVoter>() != nullptr)
      return "the quorum's voters are changing";
  }
  return "";
}

}  // namespace dohle::reconcile
