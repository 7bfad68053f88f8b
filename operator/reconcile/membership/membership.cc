#include "operator/reconcile/membership/membership.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <map>
#include <utility>

#include "lib/base/check.h"
#include "lib/base/parse_number.h"
#include "operator/reconcile/kafka/topology_queries.h"
#include "operator/reconcile/membership/stopped_nodes.h"
#include "operator/reconcile/membership/volume_replacement_steps.h"
#include "operator/reconcile/state/claim_state.h"
#include "operator/reconcile/state/internal_topics.h"
#include "operator/reconcile/state/pod_state.h"
#include "operator/resources/names.h"

namespace dohle::reconcile {
namespace {

using resources::Member;
using resources::Quorum;
using resources::Removal;

// After the deletion of their claims, only the retained volumes record the IDs of the brokers.
void AddRetainedBrokers(const ClusterResource& cluster, const StorageState& storage, ClaimState* data) {
  auto staying = std::ranges::count_if(
      data->brokers, [](const auto& entry) { return entry.second.removal != Removal::kDone; });
  for (const OwnedObject& volume : storage.retained) {
    const std::string claim = k8s::FindString(*volume.body, "spec.claimRef.name");
    const auto id = ParseNumber<int32_t>(claim.substr(claim.rfind('-') + 1));
    if (!id || resources::IsDedicated(*id) || volume.meta.deleting() || staying >= cluster.spec.brokers)
      continue;
    if (data->brokers.try_emplace(*id, Member{.id = *id}).second) ++staying;
  }
}

void AddMissingMembers(const ClusterResource& cluster, const ClaimState& data, const Quorum& quorum,
                       const Topology* topology, std::map<int32_t, Member>* members) {
  const auto add = [&](int32_t id, bool initial_voter) {
    if (members->contains(id) && !initial_voter) return;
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
    // This holds even if it is about to be removed. The operator assigns only IDs below kMaxBrokers, so a
    // broker with another ID does not belong to the Cluster.
    for (const BrokerInfo& broker : topology->brokers) {
      if (broker.id.value() < api::kMaxBrokers && ReplicasOn(*topology, broker.id) > 0)
        add(broker.id.value(), false);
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
    if (members.contains(id) && std::ranges::count(to_remove, id) == 0) to_remove.push_back(id);
  }
  std::sort(to_remove.begin(), to_remove.end());
  return to_remove;
}

// Returns why the brokers in `to_remove` cannot be removed, or "" if they can.
std::string ScaleInRefusal(const api::ClusterSpec& spec, const std::vector<int32_t>& to_remove,
                           size_t current_brokers, const Topology* topology) {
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
Removal NextRemoval(const ClusterResource& cluster, const Member& member, bool leaves, bool has_pod,
                    const Topology* topology) {
  const NodeId id(member.id);
  // A broker that is down cannot verify anything, so it is removed and its claims are kept.
  const bool verifies = cluster.spec.storage.scale_down_policy == api::DeletionPolicy::kDelete &&
                        MayExist(member.copies) && topology != nullptr && IsServing(*topology, id);
  switch (member.removal) {
    case Removal::kNone:
      return leaves ? Removal::kDraining : Removal::kNone;
    case Removal::kDraining:
      if (topology == nullptr) return Removal::kDraining;
      if (leaves) return IsRemovable(*topology, id) && !verifies ? Removal::kStopping : Removal::kDraining;
      return RejectsNewReplicas(*topology, id) ? Removal::kDraining : Removal::kNone;
    case Removal::kStopping:
      // Replicas may have been assigned before the controller learned of the cordon. They must move away
      // first.
      if (!leaves || verifies || (topology != nullptr && !IsRemovable(*topology, id)))
        return Removal::kDraining;
      return topology != nullptr && !has_pod && FindBroker(*topology, id) == nullptr ? Removal::kDone
                                                                                     : Removal::kStopping;
    case Removal::kDone:
      return Removal::kNone;  // The broker's ID is needed again.
  }
  return member.removal;
}

bool AllBrokersReadyExcept(int32_t id, const ClusterResource& cluster, const LiveObjects& live,
                           const Membership& membership) {
  return std::ranges::all_of(membership.brokers(), [&](const Member& member) {
    const OwnedObject* pod = FindPod(cluster, live, member.id);
    return member.id == id || (pod != nullptr && ReadPodState(*pod).ready);
  });
}

// Returns false if a Pod that was created now would wait for a claim that is being deleted.
bool CanRun(const ClusterResource& cluster, const LiveObjects& live, int32_t id) {
  return HasPod(cluster, live, id) || !HasTerminatingClaim(cluster, live, id);
}

Membership NewClusterMembership(const ClusterResource& cluster) {
  Membership membership;
  if (const int32_t dedicated = cluster.spec.controllers.dedicated_replicas(); dedicated > 0) {
    membership.quorum = resources::NewQuorum(cluster.meta.uid, dedicated, api::kFirstControllerId);
  } else {
    const int32_t voters =
        std::min(cluster.spec.brokers, cluster.spec.controllers.combined_replicas().value_or(
                                           resources::DefaultVoterCount(cluster.spec.brokers)));
    membership.quorum = resources::NewQuorum(cluster.meta.uid, voters);
  }
  Quorum& quorum = membership.quorum;
  // A Cluster that has served and has no claims has lost them, so none of its nodes may found a quorum.
  quorum.formed = Uuid::Parse(cluster.status.cluster_id).has_value();
  if (quorum.formed) quorum.cluster_id = cluster.status.cluster_id;
  for (int32_t id = 0; id < cluster.spec.brokers; ++id)
    membership.members.push_back({.id = id, .initial_voter = !quorum.formed && quorum.IsInitialVoter(id)});
  return membership;
}

// Returns the brokers of a Cluster whose claims record a quorum.
Membership ExistingMembership(const ClusterResource& cluster, const LiveObjects& live, const ClaimState& data,
                              const Topology* topology, const StorageState* storage) {
  Membership membership;
  Quorum& quorum = membership.quorum = *data.quorum;
  quorum.formed = quorum.formed || !cluster.status.cluster_id.empty();
  std::map<int32_t, Member> members = data.brokers;
  std::erase_if(members, [](const auto& entry) { return entry.second.removal == Removal::kDone; });
  AddMissingMembers(cluster, data, quorum, topology, &members);
  for (auto& [id, member] : members) {
    member.copies = CopiesOf(cluster, member, topology);
    membership.members.push_back(member);
  }

  membership.leaving = SurplusBrokers(cluster, members);
  DOHLE_CHECK(std::ssize(members) - std::ssize(membership.leaving) == cluster.spec.brokers);
  if (!membership.leaving.empty())
    membership.refusal = ScaleInRefusal(cluster.spec, membership.leaving, members.size(), topology);
  // A stopping broker that is empty can be removed despite the refusal. A broker that is stopping for a
  // volume replacement may still hold replicas.
  if (!membership.refusal.empty()) {
    std::erase_if(membership.leaving, [&](int32_t id) {
      const bool holds = topology != nullptr && !IsRemovable(*topology, NodeId(id));
      return members.at(id).removal != Removal::kStopping || holds;
    });
  }
  membership.broker_replacement =
      ChooseVolumeReplacement(cluster, live, membership, Role::kBroker, topology, storage);
  DOHLE_CHECK(membership.leaving.empty() || !membership.broker_replacement.node);

  for (Member& member : membership.members) {
    const bool has_pod = HasPod(cluster, live, member.id);
    const bool replacing = membership.IsReplacingVolumes(member.id);
    member.removal =
        replacing
            ? NextReplacementState(member, has_pod,
                                   AllBrokersReadyExcept(member.id, cluster, live, membership), topology)
            : NextRemoval(cluster, member, membership.IsLeaving(member.id), has_pod, topology);
    if (replacing && membership.broker_replacement.down) member.removal = Removal::kStopping;
    const bool stops = member.removal == Removal::kStopping || member.removal == Removal::kDone;
    // A broker that stays is never stopped, and one that is removed is known to have neither replicas nor a
    // vote.
    DOHLE_CHECK(!stops || membership.NeedsDrain(member.id));
    DOHLE_CHECK(!stops || replacing || topology == nullptr || IsRemovable(*topology, NodeId(member.id)));
    // The claims of a removed broker may be deleted in this pass.
    DOHLE_CHECK(member.removal != Removal::kDone || !has_pod);
    member.runs = !stops && CanRun(cluster, live, member.id);
  }
  return membership;
}

// A controller is assumed to be a voter while the quorum is unknown.
bool MayVote(const Topology* topology, int32_t id) {
  return topology == nullptr || topology->quorum.voters.empty() || IsVoter(*topology, NodeId(id));
}

// Returns true if the brokers should run without the controller role, which requires that none is a voter.
bool CanDropControllerRole(const Quorum& before, bool wanted, const Topology* topology) {
  if (!wanted) return false;
  if (topology == nullptr || topology->quorum.voters.empty()) return before.dedicated;
  const auto& voters = topology->quorum.voters;
  return std::all_of(voters.begin(), voters.end(),
                     [](const QuorumVoter& voter) { return resources::IsDedicated(voter.id.value()); });
}

// Returns the state of a controller that exists but is no longer desired, or nullopt once it has been
// removed.
std::optional<Member> DepartingController(Member member, const Topology* topology) {
  if (member.removal == Removal::kDone) return std::nullopt;
  member.runs = MayVote(topology, member.id);
  member.removal = member.runs ? Removal::kNone : Removal::kDone;
  return member;
}

// Appends the dedicated controllers to `membership`, and decides whether its brokers have the controller
// role.
void AddControllers(const ClusterResource& cluster, const LiveObjects& live, const ClaimState& claim_state,
                    const Topology* topology, const StorageState* storage, Membership* membership) {
  Quorum& quorum = membership->quorum;
  const bool specified = cluster.spec.controllers.dedicated();
  membership->wanted_controllers = specified ? cluster.spec.controllers.dedicated_replicas() : 0;
  quorum.dedicated = CanDropControllerRole(quorum, specified, topology);

  std::map<int32_t, Member> controllers;
  const auto want = [&](int32_t id) {
    Member& member = controllers[id];
    if (const auto kept = claim_state.controllers.find(id); kept != claim_state.controllers.end())
      member = kept->second;
    member.id = id;
    member.initial_voter = member.initial_voter || (!quorum.formed && quorum.IsInitialVoter(id));
    member.removal = Removal::kNone;
    member.runs = CanRun(cluster, live, id);
  };
  for (int32_t i = 0; i < membership->wanted_controllers; ++i) want(api::kFirstControllerId + i);
  // The initial voters can only elect a leader together, so they all start even if the spec has changed
  // since.
  for (const int32_t id : quorum.initial_voters) {
    if (!quorum.formed && resources::IsDedicated(id)) want(id);
  }
  for (const auto& [id, member] : claim_state.controllers) {
    if (controllers.contains(id)) continue;
    if (const auto leaving = DepartingController(member, topology)) controllers[id] = *leaving;
  }
  for (const auto& [id, member] : controllers) membership->members.push_back(member);

  membership->controller_replacement =
      ChooseVolumeReplacement(cluster, live, *membership, Role::kController, topology, storage);
  // The volume of a single controller holds the only copy of the metadata.
  DOHLE_CHECK(!membership->controller_replacement.node || membership->wanted_controllers > 1);
  for (Member& member : WithRole(membership->members, Role::kController)) {
    if (!membership->IsReplacingVolumes(member.id)) continue;
    // The controller stops as soon as it is no longer a voter.
    DOHLE_CHECK(topology != nullptr);
    if (!IsVoter(*topology, NodeId(member.id))) member.runs = false;
  }
}

}  // namespace

const Member* Membership::Find(int32_t id) const {
  const auto it = std::find_if(members.begin(), members.end(), [&](const Member& m) { return m.id == id; });
  return it == members.end() ? nullptr : &*it;
}

Membership ComputeMembership(const ClusterResource& cluster, const LiveObjects& live,
                             const Topology* topology, const StorageState* storage) {
  ClaimState data = ReadClaims(cluster, live);
  if (topology == nullptr && storage != nullptr) AddRetainedBrokers(cluster, *storage, &data);
  // Claims without annotations start with a provisional cluster id (see adoption/volume_identity.h).
  if (!data.quorum && !data.brokers.empty()) data.quorum = NewClusterMembership(cluster).quorum;
  Membership membership = data.quorum ? ExistingMembership(cluster, live, data, topology, storage)
                                      : NewClusterMembership(cluster);
  AddControllers(cluster, live, data, topology, storage, &membership);
  DOHLE_CHECK(std::ranges::adjacent_find(membership.members, std::greater_equal(), &Member::id) ==
              membership.members.end());

  Fencing fencing = ChooseFencedNodes(cluster, live, membership.members);
  membership.fenced = std::move(fencing.nodes);
  membership.fence_refusal = std::move(fencing.refusal);
  const std::vector<int32_t> hibernated = ChooseHibernatedNodes(cluster, live, membership.members, topology);
  for (Member& member : membership.members) {
    if (std::ranges::count(membership.fenced, member.id) + std::ranges::count(hibernated, member.id) > 0)
      member.runs = false;
  }
  return membership;
}

bool Membership::IsLeaving(int32_t id) const {
  if (resources::IsDedicated(id)) return id >= api::kFirstControllerId + wanted_controllers;
  return std::ranges::count(leaving, id) > 0;
}

int32_t WantedVoters(const ClusterResource& cluster, const Membership& membership) {
  if (membership.wanted_controllers > 0)
    return membership.wanted_controllers - (membership.controller_replacement.node ? 1 : 0);
  const auto brokers = static_cast<int32_t>(membership.brokers().size() - membership.leaving.size());
  return std::min(
      brokers, cluster.spec.controllers.combined_replicas().value_or(resources::DefaultVoterCount(brokers)));
}

}  // namespace dohle::reconcile
