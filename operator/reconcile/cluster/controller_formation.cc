#include "operator/reconcile/cluster/controller_formation.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include "operator/reconcile/cluster/cluster_roll.h"
#include "operator/reconcile/cluster/occupancy.h"
#include "operator/reconcile/healing/heal_safety.h"
#include "operator/resources/names.h"

namespace dohle::reconcile {
namespace {

using resources::Member;
using resources::Quorum;
using resources::Removal;

const OwnedObject* FindLive(const LiveObjects& live, const k8s::Resource& resource,
                            const k8s::ObjectName& name) {
  const auto of_kind = live.find(resource.plural);
  if (of_kind == live.end()) return nullptr;
  const auto it = of_kind->second.find(name);
  return it == of_kind->second.end() ? nullptr : it->second.get();
}

std::string WhyNone(const Quorum& quorum) {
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
bool AreBrokersOnly(const Quorum& before, bool wanted, const Topology* topology) {
  if (!wanted) return false;
  if (topology == nullptr || topology->quorum.voters.empty()) return before.dedicated;
  const auto& voters = topology->quorum.voters;
  return std::all_of(voters.begin(), voters.end(),
                     [](const QuorumVoter& voter) { return resources::IsDedicated(voter.id.value()); });
}

// Returns the state of a controller that exists but is no longer desired, or nullopt once it has been
// removed.
std::optional<Member> Leaving(Member member, const Topology* topology) {
  if (member.removal == Removal::kDone) return std::nullopt;
  if (MayVote(topology, member.id)) {
    member.removal = Removal::kNone;
  } else {
    member.removal = Removal::kDone;
    member.runs = false;
  }
  return member;
}

int32_t ControllerOfStep(const ClusterResource& cluster, const Formation& formation,
                         const PlannedStep& step) {
  for (const Member& member : formation.controllers) {
    const std::string& name = cluster.meta.name.name;
    if (step.name.name == resources::ControllerPodName(name, member.id) ||
        step.name.name == resources::ControllerClaimName(name, member.id))
      return member.id;
  }
  return -1;
}

}  // namespace

void FormControllers(const ClusterResource& cluster, const LiveObjects& live, const Claimed& claimed,
                     const Topology* topology, Formation* formation) {
  Quorum& quorum = formation->quorum;
  const auto& asked = cluster.spec.dedicated_controllers;
  if (asked) formation->controllers_refusal = WhyNone(quorum);
  if (!quorum.dynamic()) return;
  formation->wanted_controllers = asked ? asked->replicas : 0;
  quorum.dedicated = AreBrokersOnly(quorum, asked.has_value(), topology);

  std::map<int32_t, Member> controllers;
  const auto want = [&](int32_t id) {
    Member& member = controllers[id];
    if (const auto kept = claimed.controllers.find(id); kept != claimed.controllers.end())
      member = kept->second;
    member.id = id;
    member.founder = member.founder || (!quorum.formed && quorum.IsFounder(id));
    member.removal = Removal::kNone;
    member.runs = HasPod(cluster, live, id) || !ClaimGoes(cluster, live, id);
  };
  for (int32_t i = 0; i < formation->wanted_controllers; ++i) want(api::kFirstControllerId + i);
  // The initial voters can only elect a leader together, so they all start even if the spec has changed
  // since.
  for (const int32_t id : quorum.founders) {
    if (!quorum.formed && resources::IsDedicated(id)) want(id);
  }
  for (const auto& [id, member] : claimed.controllers) {
    if (controllers.contains(id)) continue;
    if (const auto leaving = Leaving(member, topology)) controllers[id] = *leaving;
  }
  for (const auto& [id, member] : controllers) formation->controllers.push_back(member);
}

// If the annotation names too many controllers, those that are already stopped stay stopped.
void FenceControllers(const ClusterResource& cluster, const LiveObjects& live,
                      const std::vector<int32_t>& named, Formation* formation) {
  std::vector<Member*> fenced;
  for (Member& member : formation->controllers) {
    if (std::find(named.begin(), named.end(), member.id) != named.end()) fenced.push_back(&member);
  }
  const size_t all = formation->controllers.size();
  const size_t most = (all - std::min<size_t>(all, 1)) / 2;
  const bool too_many = fenced.size() > most;
  if (too_many) {
    formation->fence_refusal = fmt::format(
        "only {} of {} controllers would keep running, which is not a majority, so the quorum would have no "
        "leader; fence at most {} of them",
        all - fenced.size(), all, most);
  }
  std::stable_partition(fenced.begin(), fenced.end(),
                        [&](const Member* member) { return !HasPod(cluster, live, member->id); });
  fenced.resize(std::min(fenced.size(), most));
  for (Member* member : fenced) {
    if (too_many && HasPod(cluster, live, member->id)) continue;
    formation->fenced_controllers.push_back(member->id);
    member->runs = false;
  }
}

std::vector<PodState> ControllerPods(const ClusterResource& cluster, const Formation& formation,
                                     const LiveObjects& live) {
  std::vector<PodState> pods;
  for (const Member& member : formation.controllers) {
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
                                                    const Formation& formation, const LiveObjects& live) {
  std::vector<PlannedStep> steps;
  const auto claims = live.find(k8s::kPersistentVolumeClaims.plural);
  if (cluster.spec.storage.scale_down_policy != api::DeletionPolicy::kDelete || claims == live.end())
    return steps;
  for (const auto& [id, member] : ReadClaims(cluster, live).controllers) {
    const bool gone = member.removal == Removal::kDone && !formation.StaysController(id);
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
    step.shown = {"DeleteClaim", "PersistentVolumeClaim/" + name.name,
                  "the claim's controller has left the quorum and has been removed", ""};
  }
  return steps;
}

void ExplainControllers(const ClusterResource& cluster, const Formation& formation, const Topology* topology,
                        int64_t now_ms, std::vector<PlannedStep>* steps) {
  for (PlannedStep& step : *steps) {
    const int32_t id = ControllerOfStep(cluster, formation, step);
    if (id < 0) continue;
    if (step.resource == k8s::kPersistentVolumeClaims &&
        step.shown.reason.find(resources::kRemovalAnnotation) != std::string::npos) {
      step.shown.reason = formation.StaysController(id)
                              ? "the claim's controller stays in the cluster"
                              : "the claim's controller has left the quorum and is being removed";
    }
    if (step.kind != PlannedStep::Kind::kDelete || step.resource != k8s::kPods || step.restarts != kNoNode)
      continue;
    if (step.shown.action != "Prune") continue;
    step.shown.action = "StopController";
    const auto& fenced = formation.fenced_controllers;
    if (cluster.spec.hibernated) {
      step.shown.reason = "spec.hibernated is set";
    } else if (std::find(fenced.begin(), fenced.end(), id) != fenced.end()) {
      // It is still a voter, so the others must form a majority, and the active controller makes the final
      // check.
      step.shown.reason = fmt::format("the annotation {} lists this node", resources::kFenceAnnotation);
      step.restarts = NodeId(id);
      step.action = RestartPermit(NodeId(id), cluster.spec, now_ms);
      step.shown.blocked_by = topology == nullptr
                                  ? "no broker answers, so the operator cannot check the quorum"
                                  : WhyNoRestart(*topology, NodeId(id));
      step.awaited = step.blocked();
    } else if (formation.controller_renewals.broker == id) {
      step.shown.reason = formation.controller_renewals.reason + ", and the controller has left the quorum";
    } else {
      step.shown.reason = "the controller has left the quorum and is being removed";
    }
  }
}

std::vector<PlannedStep> RefusedControllers(const ClusterResource& cluster, const Formation& formation) {
  std::vector<PlannedStep> steps;
  const auto refuse = [&](const char* action, std::string reason, const std::string& why) {
    PlannedStep& step = steps.emplace_back();
    step.resource = k8s::kClusters;
    step.name = cluster.meta.name;
    step.shown = {action, "Cluster/" + cluster.meta.name.name, std::move(reason), why};
  };
  if (!formation.controllers_refusal.empty()) {
    refuse("DedicateControllers", "spec.dedicatedControllers is set", formation.controllers_refusal);
  }
  if (!formation.fence_refusal.empty()) {
    refuse("Fence", fmt::format("the annotation {} lists controllers", resources::kFenceAnnotation),
           formation.fence_refusal);
  }
  return steps;
}

}  // namespace dohle::reconcile
