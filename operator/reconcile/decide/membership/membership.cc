#include "operator/reconcile/decide/membership/membership.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <map>
#include <set>
#include <utility>

#include "lib/base/check.h"
#include "operator/reconcile/common/conditions.h"
#include "operator/reconcile/common/kafka/canary.h"
#include "operator/reconcile/common/kafka/topology_queries.h"
#include "operator/reconcile/common/message_text.h"
#include "operator/reconcile/decide/membership/stopped_nodes.h"
#include "operator/reconcile/decide/membership/volume_replacement_steps.h"
#include "operator/reconcile/decide/membership/zones.h"
#include "operator/reconcile/decide/volumes/deleted_claims.h"
#include "operator/reconcile/observe/state/internal_topics.h"
#include "operator/resources/names.h"

namespace dohle::reconcile {
namespace {

using resources::Member;
using resources::Quorum;
using resources::Removal;

using Members = std::map<int32_t, Member>;

// Returns the nodes with `role` that have claims, including those whose removal is complete.
Members RecordedMembers(const Nodes& nodes, Role role) {
  Members members;
  for (const auto& [id, node] : nodes.by_id) {
    if (node.recorded && resources::RoleOf(id) == role) members[id] = *node.recorded;
  }
  return members;
}

void AddMember(Member member, Membership* membership) {
  Node& node = membership->nodes.by_id[member.id];
  node.id = node.pod.id = NodeId(member.id);
  member.last_copy = node.last_copy;
  member.zone = node.zone;
  membership->members.push_back(member);
}

// The zones over which the nodes are spread, and the facts that restrict the choice.
struct ZoneScope {
  std::vector<std::string> zones;
  const StorageState* storage = nullptr;

  // Returns true if the node may have a volume or a Pod that ties it to a zone.
  bool IsTied(int32_t id, const Node& node) const {
    if (storage != nullptr && storage->fits_every_zone) return !node.zone.empty();
    if (!node.pod.node.empty() || !std::ranges::all_of(node.claims, &Claim::unbound)) return true;
    return storage != nullptr && std::ranges::any_of(storage->retained, [id](const OwnedObject& volume) {
             return IdInName(k8s::FindString(*volume.body, "spec.claimRef.name")) == id;
           });
  }

  // Returns the zones of `members`. It first chooses one for each member that is not tied and has no listed zone.
  NodeZones Place(const Members& members, Nodes* nodes) const {
    NodeZones placed;
    std::vector<int32_t> unplaced;
    for (const auto& [id, member] : members) {
      const Node& node = (*nodes)[id];
      const bool registered = !node.zone.empty() && (node.serving || node.fenced);
      if (zones.empty() || std::ranges::count(zones, node.zone) > 0 || registered || IsTied(id, node)) {
        placed[id] = node.zone;
      } else {
        unplaced.push_back(id);
      }
    }
    for (const int32_t id : unplaced) {
      const std::string zone = SmallestZone(zones, placed);
      nodes->by_id[id].zone = placed[id] = zone;
    }
    return placed;
  }
};

// Returns true if `node` is a broker in a zone that spec.rack.zones does not list, and its claims record no
// removal. Such a broker proves that the operator has not accepted the current list of zones, because the
// operator drains all brokers in unlisted zones once it accepts a list. A single draining broker does not
// prove the opposite, because a scale-in or dohle.dev/remove-brokers may have chosen it.
bool KeepsUnlistedZone(const api::ClusterSpec& spec, const Node& node) {
  return node.recorded && node.recorded->removal == Removal::kNone &&
         !resources::IsDedicated(node.recorded->id) && !node.zone.empty() &&
         std::ranges::count(spec.zones, node.zone) == 0;
}

// Returns the zones over which the brokers are spread, which are normally those in the spec. If the user has
// removed zones from the list, and a partition uses more zones than would be left, the change is refused. The
// result then includes the removed zones, and `membership->zone_refusal` explains why.
std::vector<std::string> ZonesInForce(const api::ClusterSpec& spec, const Topology* topology,
                                      Membership* membership) {
  std::vector<std::string> zones = spec.zones;
  if (zones.empty() || topology == nullptr || spec.brokers <= std::ssize(zones)) return zones;
  std::vector<std::string> unlisted;
  bool replacing = std::ssize(topology->brokers) > spec.brokers;
  for (const auto& [id, node] : membership->nodes.by_id)
    replacing = replacing && !KeepsUnlistedZone(spec, node);
  for (const BrokerInfo& broker : topology->brokers) {
    const Node& node = membership->nodes[broker.id.value()];
    if (node.zone.empty() || std::ranges::count(zones, node.zone) > 0 ||
        ReplicasOn(*topology, broker.id) == 0)
      continue;
    replacing = replacing && node.recorded && node.recorded->removal == Removal::kDraining;
    if (std::ranges::count(unlisted, node.zone) == 0) unlisted.push_back(node.zone);
  }
  // If the drains of the unlisted zones have already begun, skip the check below. While its replicas move, a
  // partition can use both an old zone and the new one, and would seem to need too many zones.
  if (unlisted.empty() || replacing) return zones;
  for (const PartitionInfo& partition : topology->partitions) {
    std::set<std::string_view> used;
    for (const NodeId id : ReplicasExcept(partition.replicas, partition.removing))
      used.insert(membership->nodes[id.value()].zone);
    used.erase("");
    const std::string& topic = topology->topics[partition.topic].name;
    if (used.size() <= zones.size() || topic == kCanaryTopic) continue;
    membership->zone_refusal = fmt::format(
        "topic {} has replicas in {} zones, but only {} would be left; add {} to spec.rack.zones again, or "
        "list another zone instead",
        topic, used.size(), zones.size(), JoinWithAnd(unlisted));
    zones.insert(zones.end(), unlisted.begin(), unlisted.end());
    break;
  }
  return zones;
}

// Adds the brokers whose claims have been deleted, but whose volumes are retained. Only those volumes still
// record the IDs of such brokers.
void AddRetainedBrokers(const ClusterResource& cluster, const StorageState& storage, Members* recorded) {
  auto staying = std::ranges::count_if(
      *recorded, [](const auto& entry) { return entry.second.removal != Removal::kDone; });
  for (const OwnedObject& volume : storage.retained) {
    const int32_t id = IdInName(k8s::FindString(*volume.body, "spec.claimRef.name"));
    if (id < 0 || resources::IsDedicated(id) || volume.meta.deleting() || staying >= cluster.spec.brokers)
      continue;
    if (recorded->try_emplace(id, Member{.id = id}).second) ++staying;
  }
}

void AddMissingMembers(const ClusterResource& cluster, const Members& recorded, const Quorum& quorum,
                       const Topology* topology, Members* members) {
  const auto add = [&](int32_t id, bool initial_voter) {
    if (members->contains(id) && !initial_voter) return;
    Member& added = (*members)[id];
    if (const auto kept = recorded.find(id); kept != recorded.end()) added = kept->second;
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
  if (topology != nullptr) {
    // A registered broker without claims is having its volumes replaced. A newer broker must not take its
    // place.
    for (const BrokerInfo& broker : topology->brokers) {
      if (broker.id.value() < cluster.spec.brokers && !recorded.contains(broker.id.value()))
        add(broker.id.value(), false);
    }
    // A broker whose claims were lost must return with its old ID, because replicas are assigned to that ID.
    // This holds even if it is about to be removed. The operator assigns only IDs below kMaxBrokers, so a
    // broker with another ID does not belong to the Cluster.
    for (const BrokerInfo& broker : topology->brokers) {
      if (members->contains(broker.id.value())) continue;
      if (broker.id.value() < api::kMaxBrokers && ReplicasOn(*topology, broker.id) > 0)
        add(broker.id.value(), false);
    }
    // Earlier removals leave gaps in the IDs, so a broker whose volumes are being replaced can have an ID of
    // spec.brokers or above. Such a broker is added only while the Cluster has too few members, because an
    // outdated topology can still show a broker that has been removed.
    for (const BrokerInfo& broker : topology->brokers) {
      const int32_t id = broker.id.value();
      if (broker.fenced && id < api::kMaxBrokers && !recorded.contains(id) &&
          std::ssize(*members) < cluster.spec.brokers)
        add(id, false);
    }
  }
}

// Adds the new brokers to `members`, and returns the IDs of the brokers to remove.
std::vector<int32_t> SurplusBrokers(const ClusterResource& cluster, const Members& recorded,
                                    const ZoneScope& scope, bool may_replace, Members* members,
                                    Nodes* nodes) {
  BrokerChoiceInput input{
      .zones = scope.zones,
      .wanted = cluster.spec.brokers,
      .brokers = scope.Place(*members, nodes),
      .remove_first = resources::ParseIds(cluster.meta.Annotation(resources::kRemoveBrokersAnnotation)),
      .may_replace = may_replace};
  for (int32_t id = 0; id < api::kMaxBrokers; ++id) {
    const Node& node = (*nodes)[id];
    if (!members->contains(id) && (!node.zone.empty() || scope.IsTied(id, node)))
      input.reserved[id] = node.zone;
  }
  const BrokerChoice choice = ChooseBrokers(input);
  for (const auto& [id, zone] : choice.added) {
    (*members)[id] = recorded.contains(id) ? recorded.at(id) : Member{.id = id};
    nodes->by_id[id].zone = zone;
  }
  return choice.leaving;
}

// Finds the zones that are down, and the new brokers that have not started in their zones yet. If there are
// any, and a leaving broker still has replicas, sets `membership->drain_blocker` to make the drain wait.
void AwaitZones(const api::ClusterSpec& spec, const Topology& topology, Membership* membership) {
  std::set<std::string> serving, fenced;
  std::string blocker;
  for (const Member& member : membership->brokers()) {
    const Node& node = membership->nodes[member.id];
    if (member.zone.empty() || membership->IsLeaving(member.id)) continue;
    if (node.serving) serving.insert(member.zone);
    if (node.fenced) fenced.insert(member.zone);
    if (spec.zones.empty() || node.serving || ReplicasOn(topology, node.id) > 0) continue;
    blocker = fmt::format("broker {} must start in zone {} first", member.id, member.zone);
    if (!node.fenced && node.pod.problem_reason == kReasonUnschedulable)
      membership->unschedulable.push_back(member.id);
  }
  for (const std::string& zone : fenced) {
    if (serving.contains(zone)) continue;
    membership->down_zones.push_back(zone);
    blocker = fmt::format("no broker is serving in zone {}", zone);
  }
  const auto has_replicas = [&](int32_t id) { return ReplicasOn(topology, NodeId(id)) > 0; };
  if (blocker.empty() || std::ranges::none_of(membership->leaving, has_replicas)) return;
  membership->drain_blocker = std::move(blocker);
  // Do not start the removal of a broker whose drain has to wait. The broker would be cordoned, and new
  // topics could not use it, although it may have to stay for a long time.
  std::erase_if(membership->leaving, [&](int32_t id) {
    return membership->Find(id)->removal == Removal::kNone && has_replicas(id);
  });
}

// The operator does not store that it has refused a new spec.rack.zones. Each pass infers that from a broker
// in an unlisted zone that is not being removed (see KeepsUnlistedZone()). This function keeps the last such
// broker from starting to drain, because the next pass would then treat the list as accepted.
void PreserveZoneRefusal(const api::ClusterSpec& spec, Membership* membership) {
  if (membership->zone_refusal.empty()) return;
  const auto keeps_zone = [&](int32_t id) { return KeepsUnlistedZone(spec, membership->nodes[id]); };
  for (const Member& member : membership->brokers()) {
    if (keeps_zone(member.id) && !membership->IsLeaving(member.id)) return;
  }
  if (std::erase_if(membership->leaving, keeps_zone) > 0 && membership->drain_blocker.empty())
    membership->drain_blocker =
        "another broker must first be ready to stay in a zone that spec.rack.zones omits";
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
      "topic {} has {} replicas, more than the {} that would be left; lower the topic's replication "
      "factor, or set spec.brokers back to {}",
      topology->topics[widest->topic].name, widest->replicas.size() - widest->removing.size(),
      CountText(left, "broker"), current_brokers);
}

// Returns true if the removal of a broker that is already stopping may continue. The check normally requires
// that the broker is cordoned or fenced. Only the broker itself reports its cordon, however, and it can stop
// responding before the topology shows it as fenced. For such a broker, it is enough that it has neither
// replicas nor a vote.
bool StaysRemovable(const Topology& topology, NodeId id) {
  const BrokerInfo* broker = FindBroker(topology, id);
  if (broker == nullptr || !broker->silent) return IsRemovable(topology, id);
  return !IsVoter(topology, id) && ReplicasOn(topology, id) == 0;
}

// Returns the next removal state of `member`.
Removal NextRemoval(const ClusterResource& cluster, const Member& member, bool leaves, const PodState& pod,
                    const Topology* topology) {
  const NodeId id(member.id);
  // If the claims will be deleted, a broker that may hold the last copy of records keeps running until it
  // withdraws that report. A broker that has failed can never do so. It is therefore removed anyway, and its
  // claims are kept.
  const bool restarts =
      member.removal == Removal::kDraining && pod.problem_reason.empty() && !pod.kubelet_silent;
  const bool deletes_claims = cluster.spec.storage.scale_down_policy == api::DeletionPolicy::kDelete;
  const bool needed = deletes_claims && member.may_have_last_copy() && topology != nullptr &&
                      (IsServing(*topology, id) || restarts);
  switch (member.removal) {
    case Removal::kNone:
      return leaves ? Removal::kDraining : Removal::kNone;
    case Removal::kDraining:
      if (topology == nullptr) return Removal::kDraining;
      if (leaves) return IsRemovable(*topology, id) && !needed ? Removal::kStopping : Removal::kDraining;
      return RejectsNewReplicas(*topology, id) ? Removal::kDraining : Removal::kNone;
    case Removal::kStopping:
      // Replicas may have been assigned before the controller learned of the cordon. They must move away
      // first.
      if (!leaves || needed || (topology != nullptr && !StaysRemovable(*topology, id)))
        return Removal::kDraining;
      // When the removal completes, MustKeepClaims() makes the final decision about the claims. Wait until
      // the topology and the list of losses are known, so that one failed request does not keep the claims
      // forever.
      if (topology == nullptr || (deletes_claims && !topology->has_losses.has_value()))
        return Removal::kStopping;
      return !pod.exists() && FindBroker(*topology, id) == nullptr ? Removal::kDone : Removal::kStopping;
    case Removal::kDone:
      return Removal::kNone;  // The broker's ID is needed again.
  }
  return member.removal;
}

// Returns true if the claims of a removed broker must be kept although spec.storage.scaleDownPolicy is
// Delete. That is the case while a partition has no leader or a loss is unacknowledged, or if either is
// unknown. The broker may then hold the last copy of records without having reported it, because a log
// directory was offline or the other copies were lost later. The removal of the broker itself is not delayed.
bool MustKeepClaims(const ClusterResource& cluster, const Topology* topology) {
  if (cluster.spec.storage.scale_down_policy != api::DeletionPolicy::kDelete) return false;
  return topology == nullptr || CountLeaderless(*topology) > 0 || topology->has_losses.value_or(true);
}

// Returns false if a Pod that was created now would wait for a claim that is being deleted.
bool CanRun(const Node& node) { return node.pod.exists() || !node.has_terminating_claim(); }

bool AreOtherBrokersReady(const Membership& membership, int32_t id) {
  return std::ranges::all_of(membership.brokers(), [&](const Member& other) {
    return other.id == id || membership.nodes[other.id].pod.ready;
  });
}

Quorum NewClusterQuorum(const ClusterResource& cluster) {
  const int32_t dedicated = cluster.spec.controllers.dedicated_replicas();
  const int32_t combined = cluster.spec.controllers.combined_replicas().value_or(
      resources::DefaultVoterCount(cluster.spec.brokers));
  Quorum quorum = dedicated > 0
                      ? resources::NewQuorum(cluster.meta.uid, dedicated, api::kFirstControllerId)
                      : resources::NewQuorum(cluster.meta.uid, std::min(cluster.spec.brokers, combined));
  // If the status has a cluster id although no claim records a quorum, the Cluster has run before and has
  // lost its claims. The quorum then counts as formed, so that no node bootstraps a new, empty one.
  quorum.formed = Uuid::Parse(cluster.status.cluster_id).has_value();
  if (quorum.formed) quorum.cluster_id = cluster.status.cluster_id;
  return quorum;
}

// Adds the brokers of a Cluster that has claims.
void AddExistingBrokers(const ClusterResource& cluster, const Members& recorded, const Topology* topology,
                        const ZoneScope& scope, Membership* membership) {
  Quorum& quorum = membership->quorum;
  quorum.formed = quorum.formed || !cluster.status.cluster_id.empty();
  Members members = recorded;
  std::erase_if(members, [](const auto& entry) { return entry.second.removal == Removal::kDone; });
  AddMissingMembers(cluster, recorded, quorum, topology, &members);
  const bool may_replace = topology != nullptr && !cluster.spec.hibernated;
  std::vector<int32_t>& leaving = membership->leaving =
      SurplusBrokers(cluster, recorded, scope, may_replace, &members, &membership->nodes);
  for (const auto& [id, member] : members) AddMember(member, membership);
  DOHLE_CHECK(std::ssize(members) - std::ssize(leaving) == cluster.spec.brokers);
  if (!leaving.empty()) membership->refusal = ScaleInRefusal(cluster.spec, leaving, members.size(), topology);
  // A stopping broker that is empty can be removed despite the refusal. A broker that is stopping for a
  // volume replacement may still hold replicas.
  if (!membership->refusal.empty()) {
    std::erase_if(leaving, [&](int32_t id) {
      const bool holds = topology != nullptr && !StaysRemovable(*topology, NodeId(id));
      return members.at(id).removal != Removal::kStopping || holds;
    });
  }
  if (topology != nullptr) AwaitZones(cluster.spec, *topology, membership);
  PreserveZoneRefusal(cluster.spec, membership);
  membership->broker_replacement =
      ChooseVolumeReplacement(cluster, *membership, Role::kBroker, topology, scope.storage);
  if (const VolumeReplacementPlan& plan = membership->broker_replacement; plan.node) {
    DOHLE_CHECK(leaving.empty() ||
                (plan.current.trigger == ReplacementTrigger::kGivenUp && !membership->IsLeaving(*plan.node)));
  }

  for (Member& member : membership->members) {
    const Node& node = membership->nodes[member.id];
    const bool replacing = membership->IsReplacingVolumes(member.id);
    member.removal =
        replacing ? NextReplacementStage(membership->broker_replacement.current.trigger, member.removal, node,
                                         AreOtherBrokersReady(*membership, member.id), topology)
                  : NextRemoval(cluster, member, membership->IsLeaving(member.id), node.pod, topology);
    if (member.removal == Removal::kDone && MustKeepClaims(cluster, topology))
      member.last_copy = resources::LastCopy::kPossible;
    const bool stops = member.removal == Removal::kStopping || member.removal == Removal::kDone;
    // A broker that stays is never stopped, and one that is removed is known to have neither replicas nor a
    // vote.
    DOHLE_CHECK(!stops || membership->NeedsDrain(member.id));
    DOHLE_CHECK(!stops || replacing || topology == nullptr || StaysRemovable(*topology, node.id));
    // The claims of a removed broker may be deleted in this pass.
    DOHLE_CHECK(member.removal != Removal::kDone || !node.pod.exists());
    member.runs = !stops && CanRun(node);
  }
}

// Returns true if the brokers should run without the controller role, which requires that none is a voter.
bool CanDropControllerRole(const Quorum& before, bool wanted, const Topology* topology) {
  if (!wanted) return false;
  if (topology == nullptr || topology->quorum.voters.empty()) return before.dedicated;
  const auto& voters = topology->quorum.voters;
  return std::all_of(voters.begin(), voters.end(),
                     [](const QuorumVoter& voter) { return resources::IsDedicated(voter.id.value()); });
}

// Appends the dedicated controllers to `membership`, and decides whether its brokers have the controller
// role.
void AddControllers(const ClusterResource& cluster, const Topology* topology, const ZoneScope& scope,
                    Membership* membership) {
  Quorum& quorum = membership->quorum;
  const bool specified = cluster.spec.controllers.dedicated();
  membership->wanted_controllers = specified ? cluster.spec.controllers.dedicated_replicas() : 0;
  quorum.dedicated = CanDropControllerRole(quorum, specified, topology);

  const Members recorded = RecordedMembers(membership->nodes, Role::kController);
  Members controllers;
  const auto want = [&](int32_t id) {
    Member& member = controllers[id];
    if (const auto kept = recorded.find(id); kept != recorded.end()) member = kept->second;
    member.id = id;
    member.initial_voter = member.initial_voter || (!quorum.formed && quorum.IsInitialVoter(id));
    member.removal = Removal::kNone;
    member.runs = CanRun(membership->nodes[id]);
  };
  for (int32_t i = 0; i < membership->wanted_controllers; ++i) want(api::kFirstControllerId + i);
  // The initial voters can only elect a leader together, so they all start even if the spec has changed
  // since.
  for (const int32_t id : quorum.initial_voters) {
    if (!quorum.formed && resources::IsDedicated(id)) want(id);
  }
  // A dedicated controller in the wrong zone keeps its ID, and moves by getting a new volume in another zone.
  // That is impossible if there is only one controller, because its volume holds the only copy of the
  // metadata.
  const NodeZones placed = scope.Place(controllers, &membership->nodes);
  const std::optional<int32_t> misplaced = MisplacedNode(scope.zones, placed);
  if (misplaced && topology != nullptr && membership->wanted_controllers > 1)
    membership->nodes.by_id[*misplaced].next_zone = SmallestZone(scope.zones, placed);
  for (auto [id, member] : recorded) {
    if (controllers.contains(id) || member.removal == Removal::kDone) continue;
    // A controller that is no longer desired is assumed to be a voter while the quorum is unknown.
    member.runs = topology == nullptr || topology->quorum.voters.empty() || membership->nodes[id].votes;
    member.removal = member.runs ? Removal::kNone : Removal::kDone;
    controllers[id] = member;
  }
  for (const auto& [id, member] : controllers) AddMember(member, membership);

  membership->controller_replacement =
      ChooseVolumeReplacement(cluster, *membership, Role::kController, topology, scope.storage);
  // The volume of a single controller holds the only copy of the metadata.
  DOHLE_CHECK(!membership->controller_replacement.node || membership->wanted_controllers > 1);
  for (Member& member : WithRole(membership->members, Role::kController)) {
    if (!membership->IsReplacingVolumes(member.id)) continue;
    // The controller stops as soon as it is no longer a voter.
    DOHLE_CHECK(topology != nullptr);
    if (!membership->nodes[member.id].votes) member.runs = false;
  }
}

}  // namespace

const Member* Membership::Find(int32_t id) const {
  const auto it = std::find_if(members.begin(), members.end(), [&](const Member& m) { return m.id == id; });
  return it == members.end() ? nullptr : &*it;
}

Membership ComputeMembership(const ClusterResource& cluster, const LiveObjects& live,
                             const Topology* topology, const StorageState* storage) {
  Membership membership{.nodes = ObserveNodes(cluster, live, topology)};
  if (storage != nullptr) MarkRetainedVolumes(*storage, &membership.nodes);
  const Nodes& nodes = membership.nodes;
  Members recorded = RecordedMembers(nodes, Role::kBroker);
  if (topology == nullptr && storage != nullptr) AddRetainedBrokers(cluster, *storage, &recorded);
  // Claims without annotations start with a provisional cluster id (see adoption/volume_identity.h).
  const Quorum& quorum = membership.quorum = nodes.quorum ? *nodes.quorum : NewClusterQuorum(cluster);
  const ZoneScope scope{ZonesInForce(cluster.spec, topology, &membership), storage};
  if (nodes.quorum || !recorded.empty()) {
    AddExistingBrokers(cluster, recorded, topology, scope, &membership);
  } else {
    Members first;
    for (int32_t id = 0; id < cluster.spec.brokers; ++id)
      first[id] = {.id = id, .initial_voter = !quorum.formed && quorum.IsInitialVoter(id)};
    scope.Place(first, &membership.nodes);
    for (const auto& [id, member] : first) AddMember(member, &membership);
  }
  AddControllers(cluster, topology, scope, &membership);
  DOHLE_CHECK(std::ranges::adjacent_find(membership.members, std::greater_equal(), &Member::id) ==
              membership.members.end());

  StoppedNodes stopped = ChooseStoppedNodes(cluster, nodes, membership.members);
  membership.stopped = std::move(stopped.nodes);
  membership.stop_refusal = std::move(stopped.refusal);
  const std::vector<int32_t> hibernated = ChooseHibernatedNodes(cluster, nodes, membership.members, topology);
  for (Member& member : membership.members) {
    if (std::ranges::count(membership.stopped, member.id) + std::ranges::count(hibernated, member.id) > 0)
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
  auto brokers = static_cast<int32_t>(membership.brokers().size() - membership.leaving.size());
  // When a broker moves to another zone, its successor is added before the old broker is drained. While that
  // drain waits, both are members, but the extra broker must not raise the number of voters.
  if (!membership.drain_blocker.empty() && !cluster.spec.zones.empty()) brokers = cluster.spec.brokers;
  return std::min(
      brokers, cluster.spec.controllers.combined_replicas().value_or(resources::DefaultVoterCount(brokers)));
}

}  // namespace dohle::reconcile
