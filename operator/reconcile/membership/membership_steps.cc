#include "operator/reconcile/membership/membership_steps.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>
#include <utility>

#include "operator/reconcile/kafka/topology_queries.h"
#include "operator/reconcile/membership/voters.h"
#include "operator/resources/broker_config.h"
#include "operator/resources/names.h"

namespace dohle::reconcile {
namespace {

using resources::Member;
using resources::Removal;

constexpr std::string_view kCordonKey = "cordoned.log.dirs";

class ScalePlanner {
 public:
  ScalePlanner(const ClusterResource& cluster, const Membership& membership,
               const std::vector<PodState>& pods, const Topology& topology, resources::Addressing addressing)
      : cluster_(cluster),
        membership_(membership),
        pods_(pods),
        topology_(topology),
        addressing_(addressing) {}

  std::vector<PlannedStep> Plan() {
    for (const Member& member : membership_.members) Cordon(member);
    if (membership_.quorum.dynamic()) ChangeVoters();
    for (const Member& member : membership_.members) Forget(member);
    return std::move(steps_);
  }

 private:
  PlannedStep& Add(std::string action, std::string object, std::string reason, KafkaAction kafka) {
    PlannedStep step;
    step.kind = PlannedStep::Kind::kKafka;
    step.resource = k8s::kClusters;
    step.name = cluster_.meta.name;
    step.action = std::make_shared<const KafkaAction>(std::move(kafka));
    step.description = {std::move(action), std::move(object), std::move(reason), ""};
    steps_.push_back(std::move(step));
    return steps_.back();
  }
  static std::string NodeName(NodeId id) {
    return fmt::format("{}/{}", resources::IsDedicated(id.value()) ? "Controller" : "Broker", id.value());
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
        Add("Cordon", NodeName(id),
            membership_.IsReplacingVolumes(member.id)
                ? "the broker gets no new replicas while its volumes are replaced"
                : "the broker is being removed, so it gets no new replicas",
            SetCordon(id, "*"));
    } else if (broker->cordoned) {
      Add("Uncordon", NodeName(id), "the broker stays in the cluster and accepts new replicas again",
          SetCordon(id, std::nullopt));
    }
  }

  const PodState* PodOf(NodeId id) const {
    const auto pod =
        std::find_if(pods_.begin(), pods_.end(), [&](const PodState& p) { return p.broker == id; });
    return pod == pods_.end() ? nullptr : &*pod;
  }
  // Returns the nodes that may be voters, with their racks. These are the dedicated controllers if the spec
  // has any, and otherwise the brokers that stay and have the controller role.
  std::map<NodeId, std::string> Candidates() const {
    std::map<NodeId, std::string> candidates;
    if (membership_.wanted_controllers > 0) {
      for (const Member& member : membership_.controllers) {
        if (membership_.IsDesiredController(member.id) &&
            membership_.controller_volume_replacements.broker != member.id)
          candidates[NodeId(member.id)] = "";
      }
      return candidates;
    }
    for (const Member& member : membership_.members) {
      if (membership_.NeedsDrain(member.id)) continue;
      const PodState* pod = PodOf(NodeId(member.id));
      if (pod != nullptr && !pod->controller) continue;
      const BrokerInfo* broker = FindBroker(topology_, NodeId(member.id));
      candidates[NodeId(member.id)] = broker == nullptr ? "" : broker->rack;
    }
    return candidates;
  }
  std::string HostOf(NodeId id) const {
    if (addressing_ == resources::Addressing::kDns)
      return resources::PodHost(cluster_.meta.name.name, cluster_.meta.name.ns, id.value());
    const PodState* pod = PodOf(id);
    return pod == nullptr ? "" : pod->pod_ip;
  }

  void ChangeVoters() {
    const VoterChange change =
        NextVoterChange(topology_.quorum, Candidates(), WantedVoters(cluster_, membership_));
    switch (change.kind) {
      case VoterChange::Kind::kNone:
        return;
      case VoterChange::Kind::kAdd:
        if (HostOf(change.id).empty()) return;
        Add("AddVoter", NodeName(change.id), change.reason,
            AddVoter{change.id, change.directory, HostOf(change.id), api::kControllerPort,
                     std::string(resources::kControllerListenerName)});
        return;
      case VoterChange::Kind::kRemove:
        Add("RemoveVoter", NodeName(change.id), change.reason, RemoveVoter{change.id, change.directory});
        return;
      case VoterChange::Kind::kWait: {
        PlannedStep& wait =
            Add("ChangeVoters", NodeName(change.id), "the voters of the metadata quorum have to change",
                RemoveVoter{change.id, change.directory});
        wait.description.blocked_by = change.reason;
        wait.waiting = true;
        return;
      }
    }
  }

  // Unregisters a removed broker. Its cordon stays, because only a running broker accepts changes to its own
  // configuration. If the ID is used again, Cordon() removes the setting.
  void Forget(const Member& member) {
    const NodeId id(member.id);
    const BrokerInfo* broker = FindBroker(topology_, id);
    if (member.removal != Removal::kStopping || broker == nullptr ||
        membership_.IsReplacingVolumes(member.id))
      return;
    const bool has_pod = std::any_of(pods_.begin(), pods_.end(), [&](const PodState& pod) {
      return pod.broker == NodeId(member.id) && !pod.name.empty();
    });
    if (has_pod || !broker->fenced || !IsRemovable(topology_, id)) return;
    Add("Unregister", NodeName(id), "the broker has been drained and stopped", UnregisterBroker{id});
  }

  const ClusterResource& cluster_;
  const Membership& membership_;
  const std::vector<PodState>& pods_;
  const Topology& topology_;
  const resources::Addressing addressing_;
  std::vector<PlannedStep> steps_;
};

const Member* MemberOfPod(const ClusterResource& cluster, const Membership& membership,
                          const std::string& pod) {
  const auto it = std::find_if(
      membership.members.begin(), membership.members.end(),
      [&](const Member& member) { return resources::PodName(cluster.meta.name.name, member.id) == pod; });
  return it == membership.members.end() ? nullptr : &*it;
}

const Member* MemberOfClaim(const Membership& membership, const PlannedStep& claim) {
  if (claim.body == nullptr) return nullptr;
  const k8s::Json* labels = k8s::Find(*claim.body, "metadata.labels");
  const std::vector<int32_t> ids =
      resources::ParseIds(labels == nullptr ? "" : labels->value(std::string(resources::kBrokerIdLabel), ""));
  return ids.empty() ? nullptr : membership.Find(ids.front());
}

std::string RemovalReason(const Member& member, const Membership& membership) {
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

}  // namespace

std::vector<PlannedStep> PlanScale(const ClusterResource& cluster, const Membership& membership,
                                   const std::vector<PodState>& pods, const Topology* topology,
                                   resources::Addressing addressing) {
  if (topology == nullptr || cluster.spec.hibernated || membership.quorum.standalone()) return {};
  return ScalePlanner(cluster, membership, pods, *topology, addressing).Plan();
}

std::vector<PlannedStep> PlanClaimRemoval(const ClusterResource& cluster, const Membership& membership,
                                          const LiveObjects& live) {
  std::vector<PlannedStep> steps;
  const auto claims = live.find(k8s::kPersistentVolumeClaims.plural);
  if (cluster.spec.storage.scale_down_policy != api::DeletionPolicy::kDelete || claims == live.end())
    return steps;
  for (const Member& member : membership.members) {
    if (member.removal != Removal::kDone) continue;
    for (const api::StorageVolume& volume : cluster.spec.storage.volumes) {
      const k8s::ObjectName name{cluster.meta.name.ns,
                                 resources::ClaimName(volume.name, cluster.meta.name.name, member.id)};
      const auto claim = claims->second.find(name);
      if (claim == claims->second.end() || claim->second->meta.deleting()) continue;
      PlannedStep step;
      step.kind = PlannedStep::Kind::kDelete;
      step.resource = k8s::kPersistentVolumeClaims;
      step.name = name;
      step.uid = claim->second->meta.uid;
      step.description = {"DeleteClaim", "PersistentVolumeClaim/" + name.name,
                          "its broker has been removed, and spec.storage.scaleDownPolicy is Delete", ""};
      steps.push_back(std::move(step));
    }
  }
  return steps;
}

void ExplainStoppingBrokers(const ClusterResource& cluster, const Membership& membership,
                            std::vector<PlannedStep>* steps) {
  for (PlannedStep& step : *steps) {
    if (step.resource == k8s::kPersistentVolumeClaims &&
        step.description.reason.find(resources::kRemovalAnnotation) != std::string::npos) {
      if (const Member* member = MemberOfClaim(membership, step))
        step.description.reason = RemovalReason(*member, membership);
    }
    if (step.kind != PlannedStep::Kind::kDelete || !(step.resource == k8s::kPods)) continue;
    const Member* member = MemberOfPod(cluster, membership, step.name.name);
    if (member == nullptr || member->runs) continue;
    step.description.action = "StopBroker";
    const auto& fenced = membership.fenced;
    if (std::find(fenced.begin(), fenced.end(), member->id) != fenced.end()) {
      step.description.reason = fmt::format("the annotation {} lists this node", resources::kFenceAnnotation);
    } else if (cluster.spec.hibernated) {
      step.description.reason = "spec.hibernated is set";
    } else if (membership.IsReplacingVolumes(member->id)) {
      step.description.reason =
          membership.volume_replacements.reason + ", and no partition depends on the broker";
    } else {
      step.description.reason = "the broker has been drained and is being removed";
    }
  }
}

std::string ScalingRestartBlocker(const Membership& membership, const std::vector<PlannedStep>& scale_steps) {
  if (!membership.leaving.empty())
    return fmt::format("the removal of broker {} must finish first", fmt::join(membership.leaving, ", "));
  if (membership.volume_replacements.broker)
    return fmt::format("the volumes of broker {} are being replaced", *membership.volume_replacements.broker);
  if (membership.controller_volume_replacements.broker)
    return fmt::format("the volume of controller {} is being replaced",
                       *membership.controller_volume_replacements.broker);
  for (const PlannedStep& step : scale_steps) {
    if (step.action == nullptr) continue;
    if (std::holds_alternative<AddVoter>(*step.action) || std::holds_alternative<RemoveVoter>(*step.action))
      return "the quorum's voters are changing";
  }
  return "";
}

}  // namespace dohle::reconcile
