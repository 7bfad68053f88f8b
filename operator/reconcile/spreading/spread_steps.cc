#include "operator/reconcile/spreading/spread_steps.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>

#include "operator/resources/names.h"

namespace dohle::reconcile {
namespace {

// The Pods may have changed since the search.
bool IsStillWanted(const PodMove& move, std::span<const PodState> pods) {
  return move.pod.owned && std::ranges::all_of(pods, &PodState::ready) &&
         std::ranges::count(pods, move.pod.uid, &PodState::uid) > 0 &&
         IsFreeFor(move.pod, move.free_node, pods);
}

}  // namespace

void RecordFreeNodes(const Spreading& spreading, std::span<const PodState> pods, const LiveObjects& live,
                     std::vector<DesiredObject>* desired) {
  for (DesiredObject& object : *desired) {
    if (object.resource != k8s::kPods) continue;
    const auto record = [&](std::string_view node) {
      object.body["metadata"]["annotations"][std::string(kFreeNodeAnnotation)] = node;
    };
    const ObjectKey key = KeyOf(object);
    const OwnedObject* existing = FindLive(live, k8s::kPods, key.name);
    if (existing == nullptr) {
      if (spreading.move && PodKey(spreading.move->pod) == key) record(spreading.move->free_node);
    } else if (const std::string_view node = existing->meta.Annotation(kFreeNodeAnnotation); !node.empty()) {
      const PodState& pod = ReadPodState(*existing);
      record(pod.node.empty() || IsFreeFor(pod, node, pods) ? node : "");
    }
  }
}

void HoldEvictionsForMove(const ClusterResource& cluster, const Spreading& spreading,
                          std::span<const PodState> pods, std::vector<DesiredObject>* desired) {
  if (!spreading.move || !IsStillWanted(*spreading.move, pods)) return;
  const resources::Role role = spreading.move->pod.role();
  const std::string& name = cluster.meta.name.name;
  const std::string budget = role == resources::Role::kBroker ? resources::DisruptionBudgetName(name)
                                                              : resources::ControllerBudgetName(name);
  for (DesiredObject& object : *desired) {
    if (object.resource != k8s::kPodDisruptionBudgets || KeyOf(object).name.name != budget) continue;
    object.body["spec"]["minAvailable"] = std::max<int64_t>(k8s::FindInt(object.body, "spec.minAvailable", 0),
                                                            std::ranges::count(pods, role, &PodState::role));
  }
}

std::optional<PendingRestart> RestartForMove(const Spreading& spreading, std::span<const PodState> pods,
                                             const std::vector<DesiredObject>& desired) {
  if (!spreading.move || !spreading.move->confirmed || !IsStillWanted(*spreading.move, pods))
    return std::nullopt;
  const PodState& pod = spreading.move->pod;
  const auto replacement = std::ranges::find(desired, PodKey(pod), &KeyOf);
  if (replacement == desired.end() || replacement->blocked_by) return std::nullopt;
  return PendingRestart{{.node = pod.id,
                         .key = PodKey(pod),
                         .uid = pod.uid,
                         .replacement = std::make_shared<const k8s::Json>(replacement->body)},
                        fmt::format("the Pod shares Node {} with another {}, and Node {} is free", pod.node,
                                    resources::ComponentOf(pod.id.value()), spreading.move->free_node)};
}

}  // namespace dohle::reconcile
