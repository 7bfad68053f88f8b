#include "operator/reconcile/membership/controller_membership.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include "operator/reconcile/healing/heal_safety.h"
#include "operator/reconcile/kafka/topology_queries.h"
#include "operator/reconcile/rolling/roll_steps.h"
#include "operator/resources/names.h"

namespace dohle::reconcile {
namespace {

using resources::Member;
using resources::Quorum;
using resources::Removal;

const OwnedObject* FindLive(const LiveObjects& live, const k8s::Resource& resource,
                            const k8s::ObjectName& name) {
  const auto objects = live.find(resource.plural);
  if (objects == live.end()) return nullptr;
  const auto it = objects->second.find(name);
  return it == objects->second.end() ? nullptr : it->second.get();
}

std::string DedicatedControllersRefusal(const Quorum& quorum) {
  if (quorum.standalone()) {
    return "an older operator created this cluster with a single broker that must remain its own controller; "
           "remove spec.dedicatedControllers, or create a new Cluster";
  }
  return quorum.dynamic() ? ""
                          : "an older operator created this cluster with a static quorum, whose voters "
                            "cannot change; remove spec.dedicatedControllers, or create a new Cluster";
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
  if (MayVote(topology, member.id)) {
    member.removal = Removal::kNone;
  } else {
    member.removal = Removal::kDone;
    member.runs = false;
  }
  return member;
}

int32_t ControllerOfStep(const ClusterResource& cluster, const Membership& membership,
                         const PlannedStep& step) {
  for (const Member& member : membership.controllers) {
    const std::string& name = cluster.meta.name.name;
    if (step.name.name == resources::ControllerPodName(name, member.id) ||
        step.name.name == resources::ControllerClaimName(name, member.id))
      return member.id;
  }
  return -1;
}

}  // namespace

void ComputeControllers(const ClusterResource& cluster, const LiveObjects& live,
                        const ClaimState& claim_state, const Topology* topology, Membership* membership) {
  Quorum& quorum = membership->quorum;
  const auto& specified = cluster.spec.dedicated_controllers;
  if (specified) membership->controllers_refusal = DedicatedControllersRefusal(quorum);
  if (!quorum.dynamic()) return;
  membership->wanted_controllers = specified ? specified->replicas : 0;
  quorum.dedicated = CanDropControllerRole(quorum, specified.has_value(), topology);

  std::map<int32_t, Member> controllers;
  const auto want = [&](int32_t id) {
    Member& member = controllers[id];
    if (const auto kept = claim_state.controllers.find(id); kept != claim_state.controllers.end())
      member = kept->second;
    member.id = id;
    member.initial_voter = member.initial_voter || (!quorum.formed && quorum.IsInitialVoter(id));
    member.removal = Removal::kNone;
    member.runs = HasPod(cluster, live, id) || !HasTerminatingClaim(cluster, live, id);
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
  for (const auto& [id, member] : controllers) membership->controllers.push_back(member);
}

// If the annotation names too many controllers, those that are already stopped stay stopped.
void FenceControllers(const ClusterResource& cluster, const LiveObjects& live,
                      const std::vector<int32_t>& named, Membership* membership) {
  std::vector<Member*> fenced;
  for (Member& member : membership->controllers) {
    if (std::find(named.begin(), named.end(), member.id) != named.end()) fenced.push_back(&member);
  }
  const size_t all = membership->controllers.size();
  const size_t max_fenced = (all - std::min<size_t>(all, 1)) / 2;
  const bool too_many = fenced.size() > max_fenced;
  if (too_many) {
    membership->fence_refusal = fmt::format(
        "only {} of {} controllers would keep running, which is not a majority, so the quorum would have no "
        "leader; fence at most {} of them",
        all - fenced.size(), all, max_fenced);
  }
  std::stable_partition(fenced.begin(), fenced.end(),
                        [&](const Member* member) { return !HasPod(cluster, live, member->id); });
  fenced.resize(std::min(fenced.size(), max_fenced));
  for (Member* member : fenced) {
    if (too_many && HasPod(cluster, live, member->id)) continue;
    membership->fenced_controllers.push_back(member->id);
    member->runs = false;
  }
}

std::vector<PodState> ControllerPods(const ClusterResource& cluster, const Membership& membership,
                                     const LiveObjects& live) {
  std::vector<PodState> pods;
  for (const Member& member : membership.controllers) {
    const std::string name = resources::ControllerPodName(cluster.meta.name.name, member.id);
    const OwnedObject* object = FindLive(live, k8s::kPods, {cluster.meta.name.ns, name});
    PodState pod;
    if (object != nullptr) pod = ReadPodState(*object);
    pod.broker = NodeId(member.id);
    if (member.runs || object != nullptr) pods.push_back(std::move(pod));
  }
  return pods;
}

std::vector<PlannedStep> PlanControllerClaimRemoval(const ClusterResource& cluster,
                                                    const Membership& membership, const LiveObjects& live) {
  std::vector<PlannedStep> steps;
  const auto claims = live.find(k8s::kPersistentVolumeClaims.plural);
  if (cluster.spec.storage.scale_down_policy != api::DeletionPolicy::kDelete || claims == live.end())
    return steps;
  for (const auto& [id, member] : ReadClaims(cluster, live).controllers) {
    const bool gone = member.removal == Removal::kDone && !membership.IsDesiredController(id);
    if (!gone || HasPod(cluster, live, id)) continue;
    const k8s::ObjectName name{cluster.meta.name.ns,
                               resources::ControllerClaimName(cluster.meta.name.name, id)};
    const auto claim = claims->second.find(name);
    if (claim == claims->second.end()) continue;
    PlannedStep& step = steps.emplace_back();
    step.kind = PlannedStep::Kind::kDelete;
    step.resource = k8s::kPersistentVolumeClaims;
    step.name = name;
    step.uid = claim->second->meta.uid;
    step.description = {"DeleteClaim", "PersistentVolumeClaim/" + name.name,
                        "the claim's controller has left the quorum and has been removed", ""};
  }
  return steps;
}

void ExplainControllers(const ClusterResource& cluster, const Membership& membership,
                        const Topology* topology, int64_t now_ms, std::vector<PlannedStep>* steps) {
  for (PlannedStep& step : *steps) {
    const int32_t id = ControllerOfStep(cluster, membership, step);
    if (id < 0) continue;
    if (step.resource == k8s::kPersistentVolumeClaims &&
        step.description.reason.find(resources::kRemovalAnnotation) != std::string::npos) {
      step.description.reason = membership.IsDesiredController(id)
                                    ? "the claim's controller stays in the cluster"
                                    : "the claim's controller has left the quorum and is being removed";
    }
    if (step.kind != PlannedStep::Kind::kDelete || step.resource != k8s::kPods || step.restarts != kNoNode)
      continue;
    if (step.description.action != "Prune") continue;
    step.description.action = "StopController";
    const auto& fenced = membership.fenced_controllers;
    if (cluster.spec.hibernated) {
      step.description.reason = "spec.hibernated is set";
    } else if (std::find(fenced.begin(), fenced.end(), id) != fenced.end()) {
      // It is still a voter, so the others must form a majority, and the active controller makes the final
      // check.
      step.description.reason = fmt::format("the annotation {} lists this node", resources::kFenceAnnotation);
      step.restarts = NodeId(id);
      step.action = RestartPermit(NodeId(id), cluster.spec, now_ms);
      step.description.blocked_by = topology == nullptr
                                        ? "no broker answers, so the operator cannot check the quorum"
                                        : RestartBlocker(*topology, NodeId(id));
      step.waiting = step.blocked();
    } else if (membership.controller_volume_replacements.broker == id) {
      step.description.reason =
          membership.controller_volume_replacements.reason + ", and the controller has left the quorum";
    } else {
      step.description.reason = "the controller has left the quorum and is being removed";
    }
  }
}

std::vector<PlannedStep> RefusedControllers(const ClusterResource& cluster, const Membership& membership) {
  std::vector<PlannedStep> steps;
  const auto refuse = [&](const char* action, std::string reason, const std::string& blocker) {
    PlannedStep& step = steps.emplace_back();
    step.resource = k8s::kClusters;
    step.name = cluster.meta.name;
    step.description = {action, "Cluster/" + cluster.meta.name.name, std::move(reason), blocker};
  };
  if (!membership.controllers_refusal.empty()) {
    refuse("DedicateControllers", "spec.dedicatedControllers is set", membership.controllers_refusal);
  }
  if (!membership.fence_refusal.empty()) {
    refuse("Fence", fmt::format("the annotation {} lists controllers", resources::kFenceAnnotation),
           membership.fence_refusal);
  }
  return steps;
}

}  // namespace dohle::reconcile
