#include "operator/reconcile/decide/rolling/address_check.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "operator/reconcile/common/kafka/topology_queries.h"
#include "operator/resources/names.h"

namespace dohle::reconcile {

void AddressCheck::Observe(const ClusterResource& cluster, std::span<const PodState> pods,
                           const Topology* topology, int64_t monotonic_ms) {
  const k8s::ObjectName& name = cluster.meta.name;
  const int64_t wait_ms =
      std::min(kRoutePropagationMs, cluster.spec.roll.client_reconnect_seconds * int64_t{1000});
  const std::map<std::string, int64_t> before = std::exchange(reached_at_ms_, {});
  ready_pods_.clear();
  unreached_.clear();
  just_reached_ = kNoNode;
  for (const PodState& pod : pods) {
    if (pod.ready) ready_pods_.insert(pod.uid);
    const BrokerInfo* broker = topology == nullptr ? nullptr : FindBroker(*topology, pod.id);
    if (const auto known = before.find(pod.uid); known != before.end()) {
      reached_at_ms_.insert(*known);
    } else if (broker == nullptr || broker->fenced || pod.deleting || cluster.spec.hibernated) {
      continue;
    } else if (broker->silent || !pod.container_running) {
      // The topology was observed before the Pods. If the container is not running yet, the broker's response
      // must have come from the previous Pod.
      unreached_.push_back({pod.id, resources::NodeHost(name.name, name.ns, pod.id.value())});
      continue;
    } else {
      reached_at_ms_[pod.uid] = monotonic_ms;
    }
    if (monotonic_ms - reached_at_ms_[pod.uid] < wait_ms) just_reached_ = pod.id;
  }
}

bool AddressCheck::ReliesOn(const PlannedStep& step, NodeId broker) const {
  if (const Wish* wish = step.wish()) return wish->node != broker && ready_pods_.contains(wish->uid);
  if (const auto* request = step.request<ReassignPartitions>())
    return std::ranges::any_of(request->moves, [&](const auto& move) { return Has(move.replicas, broker); });
  return step.request<ElectPreferredLeaders>() != nullptr;
}

void AddressCheck::Hold(PlannedSteps* steps) const {
  for (PlannedStep& step : *steps) {
    if (!step.runnable()) continue;
    const auto needed =
        std::ranges::find_if(unreached_, [&](const Broker& broker) { return ReliesOn(step, broker.id); });
    if (needed != unreached_.end()) {
      step.obstacle = Obstacle::Brief(
          fmt::format("broker {} does not respond at its address {}; check that Service, the cluster's DNS, "
                      "kube-proxy and the NetworkPolicies",
                      needed->id.value(), needed->host));
    } else if (step.request<ElectPreferredLeaders>() != nullptr && just_reached_ != kNoNode) {
      step.obstacle = Obstacle::Brief(
          fmt::format("broker {} has just started, and its address may not work for all clients yet",
                      just_reached_.value()));
    }
  }
}

}  // namespace dohle::reconcile
