#include "operator/reconcile/healing/controller_healing.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "operator/reconcile/healing/heal_steps.h"
#include "operator/resources/names.h"

namespace dohle::reconcile {
namespace {

HealClaim ClaimOf(const ClusterResource& cluster, NodeId id, const LiveObjects& live,
                  const NodeStates& nodes) {
  HealClaim claim;
  claim.name = resources::ControllerClaimName(cluster.meta.name.name, id.value());
  const auto claims = live.find(k8s::kPersistentVolumeClaims.plural);
  if (claims == live.end()) return claim;
  const auto found = claims->second.find({cluster.meta.name.ns, claim.name});
  if (found == claims->second.end()) return claim;
  const OwnedObject& object = *found->second;
  claim.uid = object.meta.uid;
  claim.deleting = object.meta.deleting();
  claim.lost = k8s::FindString(*object.body, "status.phase") == "Lost";
  claim.node = object.meta.Annotation(kSelectedNodeAnnotation);
  claim.node_state = nodes.StateOfVolumeNode(object.meta);
  return claim;
}

}  // namespace

void AddControllers(const ClusterResource& cluster, const Membership& membership,
                    const std::vector<PodState>& pods, const LiveObjects& live, const NodeStates& nodes,
                    int64_t now_ms, HealingInput* input) {
  HealingInput controllers = BuildHealingInput(cluster, membership, pods, live, nodes, nullptr, now_ms);
  for (HealBroker& controller : controllers.brokers) {
    controller.wanted = std::any_of(
        membership.controllers.begin(), membership.controllers.end(),
        [&](const resources::Member& member) { return NodeId(member.id) == controller.id && member.runs; });
    controller.claims = {ClaimOf(cluster, controller.id, live, nodes)};
    input->brokers.push_back(std::move(controller));
  }
}

}  // namespace dohle::reconcile
