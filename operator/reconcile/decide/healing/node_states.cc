#include "operator/reconcile/decide/healing/node_states.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <string_view>

#include "operator/reconcile/common/conditions.h"
#include "operator/reconcile/common/message_text.h"
#include "operator/reconcile/decide/healing/heal_plan.h"
#include "operator/reconcile/decide/plan/planned_step.h"

namespace dohle::reconcile {
namespace {

using k8s::Json;

constexpr std::string_view kOutOfServiceTaint = "node.kubernetes.io/out-of-service";

bool HasTaint(const Json& node, std::string_view key) {
  for (const Json& taint : k8s::FindList(node, "spec.taints")) {
    if (k8s::FindString(taint, "key") == key) return true;
  }
  return false;
}

bool IsStuckOrDown(const PodState& pod, int64_t now_ms) {
  const int64_t since_ms = pod.deleting ? pod.deletion_time_ms : pod.ready_since_ms;
  return pod.kubelet_silent || (!pod.ready && since_ms > 0 && now_ms - since_ms >= kStuckMs);
}

bool Names(const Json& expression, std::string_view node) {
  const Json& values = k8s::FindList(expression, "values");
  return k8s::FindString(expression, "operator") == "In" && values == Json::array({node});
}

// Explains how its volumes restrict the unschedulable Pod of `node`, or returns "".
std::string VolumeAdvice(const Node& node, const NodeStates& states) {
  for (const Claim& claim : node.claims) {
    if (!states.local_claims.contains(claim.name)) continue;
    const std::string cause =
        fmt::format("The volume of claim {} exists only on Node {}", claim.name, claim.host);
    if (!states.cordoned.contains(claim.host)) return cause + ", so the Pod can run nowhere else.";
    return fmt::format(
        "{}, which is cordoned. Run `kubectl uncordon {}` when its maintenance has ended. If the Node will "
        "not "
        "return, give up the volume with `kubectl dohle replace-volumes`.",
        cause, claim.host);
  }
  if (!node.pod.volume_affinity_conflict) return "";
  return "The Pod's volume can be used only on its own Node or in its own zone. Add or uncordon a Node "
         "there, or make room on one.";
}

}  // namespace

NodeState ReadNodeState(const StatusOr<Json>& node) {
  if (absl::IsNotFound(node.status())) return NodeState::kGone;
  if (!node.ok()) return NodeState::kUnknown;
  if (HasTaint(*node, kOutOfServiceTaint)) return NodeState::kOutOfService;
  return k8s::ReadyStatus(*node) == "True" ? NodeState::kReady : NodeState::kNotReady;
}

void NodeStates::AddTo(Nodes* nodes) const {
  for (auto& [id, node] : nodes->by_id) {
    if (by_name.contains(node.pod.node)) node.pod.node_state = by_name.at(node.pod.node);
    for (Claim& claim : node.claims) {
      if (local_claims.contains(claim.name) && by_name.contains(claim.host))
        claim.host_state = by_name.at(claim.host);
    }
    if (node.pod.problem_reason != kReasonUnschedulable) continue;
    if (const std::string advice = VolumeAdvice(node, *this); !advice.empty())
      node.pod.problem_message = fmt::format("{} {}", advice, AsSentence(node.pod.problem_message));
  }
}

bool IsOnlyOn(const Json& volume, std::string_view node) {
  const Json& terms = k8s::FindList(volume, "spec.nodeAffinity.required.nodeSelectorTerms");
  return !terms.empty() && std::all_of(terms.begin(), terms.end(), [&](const Json& term) {
    const Json& expressions = k8s::FindList(term, "matchExpressions");
    return std::any_of(expressions.begin(), expressions.end(),
                       [&](const Json& one) { return Names(one, node); });
  });
}

void RecordHosts(const Nodes& nodes, NodeDecisions* decisions) {
  for (const Claim* claim : nodes.AllClaims()) {
    if (!claim->bound || claim->provisioned_for_host) continue;
    // Prefer the Node of a scheduled Pod to the existing annotation. If the claim was restored from a backup,
    // its annotation still names the Node of the previous volume.
    const std::string& scheduled = nodes[claim->node].pod.node;
    const std::string& host = scheduled.empty() ? claim->host : scheduled;
    if (!host.empty()) decisions->claims[claim->name].Annotate(kHostAnnotation, host);
  }
}

env::Task<NodeStates> FindNodeStates(k8s::Client* client, Nodes nodes, int64_t now_ms) {
  NodeStates states;
  std::set<std::string> hosts;
  for (const auto& entry : nodes.by_id) {
    const PodState& pod = entry.second.pod;
    if (IsStuckOrDown(pod, now_ms) && !pod.node.empty()) hosts.insert(pod.node);
    for (const Claim& claim : entry.second.claims) {
      if (pod.problem_reason != kReasonUnschedulable || claim.host.empty() || claim.volume_name.empty())
        continue;
      const k8s::ObjectName volume_name{"", claim.volume_name};
      const StatusOr<Json> found = co_await client->Get(k8s::kPersistentVolumes, volume_name);
      if (!found.ok() || !IsOnlyOn(*found, claim.host)) continue;
      states.local_claims.insert(claim.name);
      hosts.insert(claim.host);
    }
  }
  for (const std::string& node : hosts) {
    const k8s::ObjectName node_name{"", node};
    const StatusOr<Json> found = co_await client->Get(k8s::kNodes, node_name);
    states.by_name[node] = ReadNodeState(found);
    if (found.ok() && k8s::FindBool(*found, "spec.unschedulable", false)) states.cordoned.insert(node);
  }
  co_return states;
}

}  // namespace dohle::reconcile
