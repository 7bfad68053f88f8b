#include "operator/reconcile/cluster/formation.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "operator/reconcile/cluster/claimed.h"
#include "operator/reconcile/cluster/controller_formation.h"
#include "operator/reconcile/cluster/controller_renewal.h"
#include "operator/reconcile/cluster/occupancy.h"
#include "operator/reconcile/cluster/pod_state.h"
#include "operator/reconcile/cluster/renewal_steps.h"
#include "operator/reconcile/cluster/replication_defaults.h"
#include "operator/reconcile/message_text.h"
#include "operator/resources/names.h"
#include "operator/resources/objects.h"

namespace dohle::reconcile {
namespace {

using resources::Member;
using resources::Quorum;
using resources::Removal;

void AddMissing(const ClusterResource& cluster, const Claimed& data, const Quorum& quorum,
                const Topology* topology, std::map<int32_t, Member>* members) {
  const auto add = [&](int32_t id, bool founder) {
    if (members->contains(id)) return;
    Member& added = (*members)[id];
    if (const auto kept = data.brokers.find(id); kept != data.brokers.end()) added = kept->second;
    added.id = id;
    added.founder = added.founder || founder;
  };
  // The initial voters can only elect a leader together, so they all start even if the spec has changed
  // since.
  if (!quorum.formed) {
    for (const int32_t id : quorum.founders) {
      if (!resources::IsDedicated(id)) add(id, true);
    }
  }
  const auto asked = static_cast<size_t>(cluster.spec.brokers);
  if (topology != nullptr) {
    // A registered broker without claims is having its volumes replaced. A newer broker must not take its
    // place.
    for (const BrokerPlace& broker : topology->brokers) {
      if (broker.id.value() < cluster.spec.brokers && !data.brokers.contains(broker.id.value()))
        add(broker.id.value(), false);
    }
    // A broker whose claims were lost must return with its old ID, because replicas are assigned to that ID.
    // This holds even if it is about to be removed.
    for (const BrokerPlace& broker : topology->brokers) {
      if (ReplicasOn(*topology, broker.id) > 0) add(broker.id.value(), false);
    }
  }
  for (int32_t id = 0; members->size() < asked; ++id) add(id, false);
}

// Returns the IDs of the brokers to remove if there are more than the spec asks for.
std::vector<int32_t> Surplus(const ClusterResource& cluster, const std::map<int32_t, Member>& members) {
  const auto asked = static_cast<size_t>(cluster.spec.brokers);
  std::vector<int32_t> order =
      resources::ParseIds(cluster.meta.Annotation(resources::kRemoveBrokersAnnotation));
  for (auto it = members.rbegin(); it != members.rend(); ++it) order.push_back(it->first);
  std::vector<int32_t> going;
  for (const int32_t id : order) {
    if (members.size() - going.size() <= asked) break;
    if (members.contains(id) && std::find(going.begin(), going.end(), id) == going.end()) going.push_back(id);
  }
  std::sort(going.begin(), going.end());
  return going;
}

// Returns why the brokers in `going` cannot be removed, or "" if they can.
std::string WhyTheyStay(const api::ClusterSpec& spec, const std::vector<int32_t>& going, const Quorum& quorum,
                        size_t there, const Topology* topology) {
  if (!quorum.dynamic()) {
    const auto voter =
        std::find_if(going.begin(), going.end(), [&](int32_t id) { return quorum.IsController(id); });
    if (voter != going.end()) {
      return fmt::format(
          "broker {0} is one of the {1} voters of a static quorum, which an older operator created; set "
          "spec.brokers to at least {1}, and do not list a voter in the annotation dohle.dev/remove-brokers",
          *voter, quorum.controllers);
    }
  }
  if (topology == nullptr) return "no broker answers, so the operator cannot check where the replicas are";
  const size_t left = there - going.size();
  const PartitionPlace* widest = nullptr;
  for (const PartitionPlace& partition : topology->partitions) {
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
      topology->topics[widest->topic].name, widest->replicas.size() - widest->removing.size(), left, there);
}

// Returns the next removal state of `member`.
Removal NextRemoval(const Member& member, bool leaves, bool has_pod, const Topology* topology) {
  const NodeId id(member.id);
  switch (member.removal) {
    case Removal::kNone:
      return leaves ? Removal::kDraining : Removal::kNone;
    case Removal::kDraining:
      if (topology == nullptr) return Removal::kDraining;
      if (leaves) return IsEmpty(*topology, id) ? Removal::kStopping : Removal::kDraining;
      return IsClosed(*topology, id) ? Removal::kDraining : Removal::kNone;
    case Removal::kStopping:
      // Replicas may have been assigned before the controller learned of the cordon. They must move away
      // first.
      if (!leaves || (topology != nullptr && !IsEmpty(*topology, id))) return Removal::kDraining;
      return topology != nullptr && !has_pod && FindBroker(*topology, id) == nullptr ? Removal::kDone
                                                                                     : Removal::kStopping;
    case Removal::kDone:
      return Removal::kNone;  // The broker's ID is needed again.
  }
  return member.removal;
}

bool AllReadyBut(int32_t id, const ClusterResource& cluster, const LiveObjects& live,
                 const std::map<int32_t, Member>& members) {
  const auto pods = live.find(k8s::kPods.plural);
  return std::all_of(members.begin(), members.end(), [&](const auto& entry) {
    if (entry.first == id) return true;
    const k8s::ObjectName name{cluster.meta.name.ns, resources::PodName(cluster.meta.name.name, entry.first)};
    return pods != live.end() && pods->second.contains(name) && ReadPodState(*pods->second.at(name)).ready;
  });
}

void ChooseRenewal(const ClusterResource& cluster, const LiveObjects& live,
                   const std::map<int32_t, Member>& members, const Topology* topology, Formation* formation) {
  std::string hold;
  if (cluster.spec.hibernated) hold = "spec.hibernated is set";
  if (!cluster.meta.Annotation(resources::kFenceAnnotation).empty())
    hold = fmt::format("the annotation {} is set", resources::kFenceAnnotation);
  if (!formation->leaving.empty())
    hold = fmt::format("the removal of broker {} must finish first", fmt::join(formation->leaving, ", "));
  std::vector<Member> all;
  for (const auto& [id, member] : members) all.push_back(member);
  formation->renewals = RenewalsOf(cluster, live, all, topology, hold);
}

// Stops the observers first, then the voters, and the active controller last, so that the quorum stays
// available for as many controlled shutdowns as possible. Without a topology, all brokers stop at once.
void Hibernate(const ClusterResource& cluster, const LiveObjects& live, const Topology* topology,
               Formation* formation) {
  std::vector<int32_t> followers, voters;
  for (Member& member : formation->members) {
    if (!HasPod(cluster, live, member.id)) {
      member.runs = false;
    } else if (topology == nullptr || !IsVoter(*topology, NodeId(member.id))) {
      followers.push_back(member.id);
    } else {
      voters.push_back(member.id);
    }
  }
  const auto stop = [&](int32_t id) {
    for (Member& member : formation->members) member.runs = member.runs && member.id != id;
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
void HibernateControllers(const ClusterResource& cluster, const LiveObjects& live, Formation* formation) {
  const auto& brokers = formation->members;
  const bool all_gone = std::none_of(brokers.begin(), brokers.end(),
                                     [&](const Member& member) { return HasPod(cluster, live, member.id); });
  for (Member& member : formation->controllers)
    member.runs = member.runs && !all_gone && HasPod(cluster, live, member.id);
}

void Fence(const ClusterResource& cluster, const LiveObjects& live, Formation* formation) {
  const std::string_view fence = cluster.meta.Annotation(resources::kFenceAnnotation);
  if (fence.empty()) return;
  const std::vector<int32_t> ids = resources::ParseIds(fence);
  for (Member& member : formation->members) {
    if (fence != "*" && std::find(ids.begin(), ids.end(), member.id) == ids.end()) continue;
    formation->fenced.push_back(member.id);
    member.runs = false;
  }
  FenceControllers(cluster, live, ids, formation);
}

// The controller whose volume is being replaced stops as soon as it is no longer a voter.
void ChooseControllerRenewal(const ClusterResource& cluster, const LiveObjects& live,
                             const Topology* topology, Formation* formation) {
  formation->controller_renewals = ControllerRenewalsOf(cluster, live, topology, *formation);
  for (Member& member : formation->controllers) {
    if (formation->controller_renewals.broker == member.id && !IsVoter(*topology, NodeId(member.id)))
      member.runs = false;
  }
}

Formation OfNewCluster(const ClusterResource& cluster) {
  Formation formation;
  if (const auto& dedicated = cluster.spec.dedicated_controllers) {
    formation.quorum = resources::NewQuorum(cluster.meta.uid, dedicated->replicas, api::kFirstControllerId);
  } else {
    const int32_t voters =
        std::min(cluster.spec.brokers,
                 cluster.spec.controllers.value_or(resources::VotersAmong(cluster.spec.brokers)));
    formation.quorum = resources::NewQuorum(cluster.meta.uid, voters);
  }
  for (int32_t id = 0; id < cluster.spec.brokers; ++id) {
    Member member;
    member.id = id;
    member.founder = formation.quorum.IsFounder(id);
    formation.members.push_back(member);
  }
  return formation;
}

// A standalone broker cannot be joined by others, because it has no controller address that they could reach.
Formation OfStandalone(const ClusterResource& cluster, const Claimed& data) {
  Formation formation;
  formation.members.push_back(data.brokers.begin()->second);
  if (cluster.spec.brokers > 1) {
    formation.refusal =
        "an older operator created this cluster with a single broker, and no other broker can join it; set "
        "spec.brokers to 1, or create a new Cluster";
  }
  return formation;
}

}  // namespace

const Member* Formation::Find(int32_t id) const {
  const auto it = std::find_if(members.begin(), members.end(), [&](const Member& m) { return m.id == id; });
  return it == members.end() ? nullptr : &*it;
}

bool Formation::Leaves(int32_t id) const {
  return Renewed(id) || std::find(leaving.begin(), leaving.end(), id) != leaving.end();
}

Formation FormationOf(const ClusterResource& cluster, const LiveObjects& live, const Topology* topology) {
  Claimed data = ReadClaims(cluster, live);
  Formation formation;
  if (!data.quorum && data.brokers.empty()) {
    formation = OfNewCluster(cluster);
  } else if (!data.quorum) {
    formation = OfStandalone(cluster, data);
  } else {
    formation.quorum = *std::move(data.quorum);
    formation.quorum.formed =
        formation.quorum.dynamic() && (formation.quorum.formed || !cluster.status.cluster_id.empty());
    std::map<int32_t, Member> members = data.brokers;
    std::erase_if(members, [](const auto& entry) { return entry.second.removal == Removal::kDone; });
    AddMissing(cluster, data, formation.quorum, topology, &members);
    formation.leaving = Surplus(cluster, members);
    if (!formation.leaving.empty())
      formation.refusal =
          WhyTheyStay(cluster.spec, formation.leaving, formation.quorum, members.size(), topology);
    // A stopping broker that is empty can be removed despite the refusal. A broker that is stopping for a
    // volume replacement may still hold replicas.
    if (!formation.refusal.empty()) {
      std::erase_if(formation.leaving, [&](int32_t id) {
        const bool holds = topology != nullptr && !IsEmpty(*topology, NodeId(id));
        return members.at(id).removal != Removal::kStopping || holds;
      });
    }
    ChooseRenewal(cluster, live, members, topology, &formation);
    for (auto& [id, member] : members) {
      const bool has_pod = HasPod(cluster, live, id);
      member.removal = formation.Renewed(id)
                           ? NextRenewal(member, has_pod, AllReadyBut(id, cluster, live, members), topology)
                           : NextRemoval(member, formation.Leaves(id), has_pod, topology);
      member.runs = member.removal != Removal::kStopping && member.removal != Removal::kDone;
      if (!has_pod && ClaimGoes(cluster, live, id)) member.runs = false;
      formation.members.push_back(member);
    }
  }
  FormControllers(cluster, live, data, topology, &formation);
  ChooseControllerRenewal(cluster, live, topology, &formation);
  Fence(cluster, live, &formation);
  if (cluster.spec.hibernated) {
    Hibernate(cluster, live, topology, &formation);
    HibernateControllers(cluster, live, &formation);
  }
  return formation;
}

bool Formation::StaysController(int32_t id) const {
  return resources::IsDedicated(id) && id < api::kFirstControllerId + wanted_controllers;
}

int32_t WantedVoters(const ClusterResource& cluster, const Formation& formation) {
  if (formation.wanted_controllers > 0)
    return formation.wanted_controllers - (formation.controller_renewals.broker ? 1 : 0);
  const auto brokers = static_cast<int32_t>(formation.members.size() - formation.leaving.size());
  return std::min(brokers, cluster.spec.controllers.value_or(resources::VotersAmong(brokers)));
}

PlannedStep RefusedScaling(const ClusterResource& cluster, const Formation& formation) {
  PlannedStep step;
  step.resource = k8s::kClusters;
  step.name = cluster.meta.name;
  step.shown.action = "Scale";
  step.shown.object = "Cluster/" + cluster.meta.name.name;
  step.shown.reason = fmt::format("spec.brokers is {}, and the cluster has {}", cluster.spec.brokers,
                                  CountText(formation.members.size(), "broker"));
  step.shown.blocked_by = formation.refusal;
  return step;
}

}  // namespace dohle::reconcile
