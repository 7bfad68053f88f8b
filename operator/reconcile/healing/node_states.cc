#include "operator/reconcile/healing/node_states.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <string_view>
#include <utility>
#include <vector>

#include "operator/reconcile/healing/heal_plan.h"
#include "operator/reconcile/state/live_objects.h"
#include "operator/reconcile/state/pod_state.h"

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

// The Nodes and PersistentVolumes that need to be fetched.
struct FetchList {
  std::set<std::string> nodes;
  struct Volume {
    k8s::ObjectName claim;
    std::string name, node;
  };
  std::vector<Volume> volumes;
};

FetchList ObjectsToFetch(const LiveObjects& live, int64_t now_ms) {
  FetchList to_fetch;
  // The IDs of the brokers and controllers whose Pods cannot be scheduled because of their volumes.
  std::set<int32_t> unschedulable;
  for (const auto& [name, pod] : ObjectsOfKind(live, k8s::kPods)) {
    const std::string node = k8s::FindString(*pod->body, "spec.nodeName");
    const bool stuck = now_ms - pod->meta.deletion_time_ms.value_or(now_ms) >= kStuckMs;
    const PodState& state = ReadPodState(*pod);
    const bool down = state.kubelet_silent || (!state.ready && !state.deleting && state.ready_since_ms > 0 &&
                                               now_ms - state.ready_since_ms >= kStuckMs);
    if ((stuck || down) && !node.empty()) to_fetch.nodes.insert(node);
    if (state.volume_affinity_conflict) unschedulable.insert(NodeOf(pod->meta));
  }
  for (const auto& [name, claim] : ObjectsOfKind(live, k8s::kPersistentVolumeClaims)) {
    const std::string_view node = claim->meta.Annotation(kSelectedNodeAnnotation);
    std::string volume = k8s::FindString(*claim->body, "spec.volumeName");
    if (node.empty() || volume.empty() || !unschedulable.contains(NodeOf(claim->meta))) continue;
    to_fetch.volumes.push_back({name, std::move(volume), std::string(node)});
  }
  return to_fetch;
}

bool Names(const Json& expression, std::string_view node) {
  const Json& values = k8s::FindList(expression, "values");
  return k8s::FindString(expression, "operator") == "In" && values == Json::array({node});
}

}  // namespace

NodeState ReadNodeState(const StatusOr<Json>& node) {
  if (absl::IsNotFound(node.status())) return NodeState::kGone;
  if (!node.ok()) return NodeState::kUnknown;
  if (HasTaint(*node, kOutOfServiceTaint)) return NodeState::kOutOfService;
  return k8s::ReadyStatus(*node) == "True" ? NodeState::kReady : NodeState::kNotReady;
}

NodeState NodeStates::StateOf(const std::string& node) const {
  const auto found = by_name.find(node);
  return found == by_name.end() ? NodeState::kUnknown : found->second;
}

NodeState NodeStates::StateOfVolumeNode(const k8s::ObjectMeta& claim) const {
  if (!local_claims.contains(claim.name)) return NodeState::kUnknown;
  return StateOf(std::string(claim.Annotation(kSelectedNodeAnnotation)));
}

bool IsOnlyOn(const Json& volume, std::string_view node) {
  const Json& terms = k8s::FindList(volume, "spec.nodeAffinity.required.nodeSelectorTerms");
  return !terms.empty() && std::all_of(terms.begin(), terms.end(), [&](const Json& term) {
    const Json& expressions = k8s::FindList(term, "matchExpressions");
    return std::any_of(expressions.begin(), expressions.end(),
                       [&](const Json& one) { return Names(one, node); });
  });
}

env::Task<NodeStates> FindNodeStates(k8s::Client* client, LiveObjects live, int64_t now_ms) {
  NodeStates states;
  FetchList to_fetch = ObjectsToFetch(live, now_ms);
  for (const FetchList::Volume& volume : to_fetch.volumes) {
    const k8s::ObjectName volume_name{"", volume.name};
    const StatusOr<Json> found = co_await client->Get(k8s::kPersistentVolumes, volume_name);
    if (!found.ok() || !IsOnlyOn(*found, volume.node)) continue;
    states.local_claims.insert(volume.claim);
    to_fetch.nodes.insert(volume.node);
  }
  for (const std::string& node : to_fetch.nodes) {
    const k8s::ObjectName node_name{"", node};
    const StatusOr<Json> found = co_await client->Get(k8s::kNodes, node_name);
    states.by_name[node] = ReadNodeState(found);
  }
  co_return states;
}

}  // namespace dohle::reconcile
