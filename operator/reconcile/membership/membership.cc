#include "operator/reconcile/membership/membership.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "operator/reconcile/common/message_text.h"
#include "operator/reconcile/config/replication_defaults.h"
#include "operator/reconcile/kafka/topology_queries.h"
#include "operator/reconcile/membership/controller_membership.h"
#include "operator/reconcile/membership/controller_volume_replacement.h"
#include "operator/reconcile/membership/volume_replacement_steps.h"
#include "operator/reconcile/state/claim_state.h"
#include "operator/reconcile/state/pod_state.h"
#include "operator/resources/names.h"
#include "operator/resources/objects.h"

namespace dohle::reconcile {
namespace {

using resources::Member;
using resources::Quorum;
using resources::Removal;

void AddMissingMembers(const ClusterResource& cluster, const ClaimState& data, const Quorum& quorum,
                       const Topology* topology, std::map<int32_t, Member>* members) {
  const auto add = [&](int32_t id, bool initial_voter) {
    if (members->contains(id)) return;
    Member& added = (*members)[id];
    if (const auto kept = data.brokers.find(id); kept != data.brokers.end()) added = kept->second;
    added.id = id;
    added.initial_voter = added.initial_voter || initial_voter;
  };
  // The initial voters can only elect a leader together, so they all start even if the spec has changed
  // since.
  if (!quorum.formed) {
    for (const int32_t id : quorum.initial_voters) {
      if (!resources::IsDedicated(id)) add(id, true);
    }
  }
  const auto desired_brokers = static_cast<size_t>(cluster.spec.brokers);
  if (topology != nullptr) {
    // A registered broker without claims is having its volumes replaced. A newer broker must not take its
    // place.
    for (const BrokerInfo& broker : topology->brokers) {
      if (broker.id.value() < cluster.spec.brokers && !data.brokers.contains(broker.id.value()))
        add(broker.id.value(), false);
    }
    // A broker whose claims were lost must return with its old ID, because replicas are assigned to that ID.
    // This holds even if it is about to be removed.
    for (const BrokerInfo& broker : topology->brokers) {
      if (ReplicasOn(*topology, broker.id) > 0) add(broker.id.value(), false);
    }
  }
  for (int32_t id = 0; members->size() < desired_brokers; ++id) add(id, false);
}

// Returns the IDs of the brokers to remove if there are more than the spec asks for.
std::vector<int32_t> SurplusBrokers(const ClusterResource& cluster,
                                    const std::map<int32_t, Member>& members) {
  const auto desired_brokers = static_cast<size_t>(cluster.spec.brokers);
  std::vector<int32_t> order =
      resources::ParseIds(cluster.meta.Annotation(resources::kRemoveBrokersAnnotation));
  for (auto it = members.rbegin(); it != members.rend(); ++it) order.push_back(it->first);
  std::vector<int32_t> to_remove;
  for (const int32_t id : order) {
    if (members.size() - to_remove.size() <= desired_brokers) break;
    if (members.contains(id) && std::find(to_remove.begin(), to_remove.end(), id) == to_remove.end())
      to_remove.push_back(id);
  }
  std::sort(to_remove.begin(), to_remove.end());
  return to_remove;
}

// Returns why the brokers in `to_remove` cannot be removed, or "" if they can.
std::string ScaleInRefusal(const api::ClusterSpec& spec, const std::vector<int32_t>& to_remove,
                           const Quorum& quorum, size_t current_brokers, const Topology* topology) {
  if (!quorum.dynamic()) {
    const auto voter =
        std::find_if(to_remove.begin(), to_remove.end(), [&](int32_t id) { return quorum.IsController(id); });
    if (voter != to_remove.end()) {
      return fmt::format(
          "broker {0} is one of the {1} voters of a static quorum, which an older operator created; set "
          "spec.brokers to at least {1}, and do not list a voter in the annotation dohle.dev/remove-brokers",
          *voter, quorum.controllers);
    }
  }
  if (topology == nullptr) return "no broker answers, so the operator cannot check where the replicas are";
  const size_t left = current_brokers - to_remove.size();
  const PartitionInfo* widest = nullptr;
  for (const PartitionInfo& partition : topology->partitions) {
    if (ReplicationFollowsBrokers(spec, topology->topics[partition.topic].name)) continue;
    const size_t replicas = partition.replicas.size() - partition.removing.size();
    if (replicas > left &&
        (widest == nullptr || replicas > widest->replicas.size() - widest->removing.size()))
      widest = &partition;
  }
  if (widest == nullptr) return "";
  return fmt::format(
      "topic {} has {} replicas, more than the {} brokers that would be left; lower the topic's replication "
      "factor, or set spec.brokers back to {}",
      topology->topics[widest->topic].name, widest->replicas.size() - widest->removing.size(), left,
      current_brokers);
}

// Returns the next removal state of `member`.
Removal NextRemoval(const Member& member, bool leaves, bool has_pod, const Topology* topology) {
  const NodeId id(member.id);
  switch (member.removal) {
    case Removal::kNone:
      return leaves ? Removal::kDraining : Removal::kNone;
    case Removal::kDraining:
      if (topology == nullptr) return Removal::kDraining;
      if (leaves) return IsRemovable(*topology, id) ? Removal::kStopping : Removal::kDraining;
      return RejectsNewReplicas(*topology, id) ? Removal::kDraining : Removal::kNone;
    case Removal::kStopping:
      // Replicas may have been assigned before the controller learned of the cordon. They must move away
      // first.
      if (!leaves || (topology != nullptr && !IsRemovable(*topology, id))) return Removal::kDraining;
      return topology != nullptr && !has_pod && FindBroker(*topology, id) == nullptr ? Removal::kDone
                                                                                     : Removal::kStopping;
    case Removal::kDone:
      return Removal::kNone;  // The broker's ID is needed again.
  }
  return member.removal;
}

bool AllReadyExcept(int32_t id, const ClusterResource& cluster, const LiveObjects& live,
                    const std::map<int32_t, Member>& members) {
  const auto pods = live.find(k8s::kPods.plural);
  return std::all_of(members.begin(), members.end(), [&](const auto& entry) {
    if (entry.first == id) return true;
    const k8s::ObjectName name{cluster.meta.name.ns, resources::PodName(cluster.meta.name.name, entry.first)};
    return pods != live.end() && pods->second.contains(name) && ReadPodState(*pods->second.at(name)).ready;
  });
}

void ChooseVolumeReplacement(const ClusterResource& cluster, const LiveObjects& live,
                             const std::map<int32_t, Member>& members, const Topology* topology,
                             Membership* membership) {
  std::string hold;
  if (cluster.spec.hibernated) hold = "spec.hibernated is set";
  if (!cluster.meta.Annotation(resources::kFenceAnnotation).empty())
    hold = fmt::format("the annotation {} is set", resources::kFenceAnnotation);
  if (!membership->leaving.empty())
    hold = fmt::format("the removal of broker {} must finish first", fmt::join(membership->leaving, ", "));
  std::vector<Member> all;
  for (const auto& [id, member] : members) all.push_back(member);
  membership->volume_replacements = PlanBrokerVolumeReplacements(cluster, live, all, topology, hold);
}

// Stops the observers first, then the voters, and the active controller last, so that the quorum stays
// available for as many controlled shutdowns as possible. Without a topology, all brokers stop at once.
void Hibernate(const ClusterResource& cluster, const LiveObjects& live, const Topology* topology,
               Membership* membership) {
  std::vector<int32_t> followers, voters;
  for (Member& member : membership->members) {
    if (!HasPod(cluster, live, member.id)) {
      member.runs = false;
    } else if (topology == nullptr || !IsVoter(*topology, NodeId(member.id))) {
      followers.push_back(member.id);
    } else {
      voters.push_back(member.id);
    }
  }
  const auto stop = [&](int32_t id) {
    for (Member& member : membership->members) member.runs = member.runs && member.id != id;
  };
  if (!followers.empty()) {
    for (const int32_t id : followers) stop(id);
    return;
  }
  const int32_t leader = topology == nullptr ? -1 : topology->quorum.leader.value();
  for (const int32_t id : voters) {
    if (voters.size() > 1 && id == leader) continue;
    stop(id);
    // Stop one voter at a time while the remaining ones still form a majority.
    if (topology != nullptr && voters.size() > topology->quorum.voters.size() / 2 + 1) return;
  }
}

// The controllers stop after all brokers, whose controlled shutdown needs the active controller. They then
// stop at once, because no broker is left to report the state of the quorum.
void HibernateControllers(const ClusterResource& cluster, const LiveObjects& live, Membership* membership) {
  const auto& brokers = membership->members;
  const bool all_gone = std::none_of(brokers.begin(), brokers.end(),
                                     [&](const Member& member) { return HasPod(cluster, live, member.id); });
  for (Member& member : membership->controllers)
    member.runs = member.runs && !all_gone && HasPod(cluster, live, member.id);
}

void Fence(const ClusterResource& cluster, const LiveObjects& live, Membership* membership) {
  const std::string_view fence = cluster.meta.Annotation(resources::kFenceAnnotation);
  if (fence.empty()) return;
  const std::vector<int32_t> ids = resources::ParseIds(fence);
  for (Member& member : membership->members) {
    if (fence != "*" && std::find(ids.begin(), ids.end(), member.id) == ids.end()) continue;
    membership->fenced.push_back(member.id);
    member.runs = false;
  }
  FenceControllers(cluster, live, ids, membership);
}

// The controller whose volume is being replaced stops as soon as it is no longer a voter.
void ChooseControllerVolumeReplacement(const ClusterResource& cluster, const LiveObjects& live,
                                       const Topology* topology, Membership* membership) {
  membership->controller_volume_replacements =
      PlanControllerVolumeReplacements(cluster, live, topology, *membership);
  for (Member& member : membership->controllers) {
    if (membership->controller_volume_replacements.broker == member.id &&
        !IsVoter(*topology, NodeId(member.id)))
      member.runs = false;
  }
}

Membership NewClusterMembership(const ClusterResource& cluster) {
  Membership membership;
  if (const auto& dedicated = cluster.spec.dedicated_controllers) {
    membership.quorum = resources::NewQuorum(cluster.meta.uid, dedicated->replicas, api::kFirstControllerId);
  } else {
    const int32_t voters =
        std::min(cluster.spec.brokers,
                 cluster.spec.controllers.value_or(resources::DefaultVoterCount(cluster.spec.brokers)));
    membership.quorum = resources::NewQuorum(cluster.meta.uid, voters);
  }
  for (int32_t id = 0; id < cluster.spec.brokers; ++id) {
    Member member;
    member.id = id;
    member.initial_voter = membership.quorum.IsInitialVoter(id);
    membership.members.push_back(member);
  }
  return membership;
}

// A standalone broker cannot be joined by others, because it has no controller address that they could reach.
Membership StandaloneMembership(const ClusterResource& cluster, const ClaimState& data) {
  Membership membership;
  membership.members.push_back(data.brokers.begin()->second);
  if (cluster.spec.brokers > 1) {
    membership.refusal =
        "an older operator created this cluster with a single broker, and no other broker can join it; set "
        "spec.brokers to 1, or create a new Cluster";
  }
  return membership;
}

}  // namespace

const Member* Membership::Find(int32_t id) const {
  const auto it = std::find_if(members.begin(), members.end(), [&](const Member& m) { return m.id == id; });
  return it == members.end() ? nullptr : &*it;
}

bool Membership::NeedsDrain(int32_t id) const {
  return IsReplacingVolumes(id) || std::find(leaving.begin(), leaving.end(), id) != leaving.end();
}

Membership ComputeMembership(const ClusterResource& cluster, const LiveObjects& live,
                             const Topology* topology) {
  ClaimState data = ReadClaims(cluster, live);
  Membership membership;
  if (!data.quorum && data.brokers.empty()) {
    membership = NewClusterMembership(cluster);
  } else if (!data.quorum) {
    membership = StandaloneMembership(cluster, data);
  } else {
    membership.quorum = *std::move(data.quorum);
    membership.quorum.formed =
        membership.quorum.dynamic() && (membership.quorum.formed || !cluster.status.cluster_id.empty());
    std::map<int32_t, Member> members = data.brokers;
    std::erase_if(members, [](const auto& entry) { return entry.second.removal == Removal::kDone; });
    AddMissingMembers(cluster, data, membership.quorum, topology, &members);
    membership.leaving = SurplusBrokers(cluster, members);
    if (!membership.leaving.empty())
      membership.refusal =
          ScaleInRefusal(cluster.spec, membership.leaving, membership.quorum, members.size(), topology);
    // A stopping broker that is empty can be removed despite the refusal. A broker that is stopping for a
    // volume replacement may still hold replicas.
    if (!membership.refusal.empty()) {
      std::erase_if(membership.leaving, [&](int32_t id) {
        const bool holds = topology != nullptr && !IsRemovable(*topology, NodeId(id));
        return members.at(id).removal != Removal::kStopping || holds;
      });
    }
    ChooseVolumeReplacement(cluster, live, members, topology, &membership);
    for (auto& [id, member] : members) {
      const bool has_pod = HasPod(cluster, live, id);
      member.removal =
          membership.IsReplacingVolumes(id)
              ? NextReplacementState(member, has_pod, AllReadyExcept(id, cluster, live, members), topology)
              : NextRemoval(member, membership.NeedsDrain(id), has_pod, topology);
      member.runs = member.removal != Removal::kStopping && member.removal != Removal::kDone;
      if (!has_pod && HasTerminatingClaim(cluster, live, id)) member.runs = false;
      membership.members.push_back(member);
    }
  }
  ComputeControllers(cluster, live, data, topology, &membership);
  ChooseControllerVolumeReplacement(cluster, live, topology, &membership);
  Fence(cluster, live, &membership);
  if (cluster.spec.hibernated) {
    Hibernate(cluster, live, topology, &membership);
    HibernateControllers(cluster, live, &membership);
  }
  return membership;
}

bool Membership::IsDesiredController(int32_t id) const {
  return resources::IsDedicated(id) && id < api::kFirstControllerId + wanted_controllers;
}

int32_t WantedVoters(const ClusterResource& cluster, const Membership& membership) {
  if (membership.wanted_controllers > 0)
    return membership.wanted_controllers - (membership.controller_volume_replacements.broker ? 1 : 0);
  const auto brokers = static_cast<int32_t>(membership.members.size() - membership.leaving.size());
  return std::min(brokers, cluster.spec.controllers.value_or(resources::DefaultVoterCount(brokers)));
}

PlannedStep RefusedScaling(const ClusterResource& cluster, const Membership& membership) {
  PlannedStep step;
  step.resource = k8s::kClusters;
  step.name = cluster.meta.name;
  step.description.action = "Scale";
  step.description.object = "Cluster/" + cluster.meta.name.name;
  step.description.reason = fmt::format("spec.brokers is {}, and the cluster has {}", cluster.spec.brokers,
                                        CountText(membership.members.size(), "broker"));
  step.description.blocked_by = membership.refusal;
  return step;
}

}  // namespace dohle::reconcile
