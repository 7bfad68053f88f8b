#include "operator/reconcile/observe/cluster/dropped_brokers.h"

#include <algorithm>
#include <utility>

#include "operator/reconcile/common/kafka/topology_queries.h"

namespace dohle::reconcile {
namespace {

std::string ProcessOf(const PodState& pod) { return absl::StrCat(pod.uid, "/", pod.restarts); }

// Returns true if the stored status shows the broker of `pod` as ready, and its kubelet has not contradicted that.
bool WasReportedReady(const ClusterResource& cluster, const PodState& pod) {
  return (pod.ready || pod.kubelet_silent) &&
         std::ranges::any_of(cluster.status.brokers, [&](const api::BrokerStatus& broker) {
           return broker.id == pod.id.value() && broker.ready == api::Observed(true);
         });
}

}  // namespace

std::vector<NodeId> DroppedBrokerFinder::Find(const ClusterObservation& observation) {
  // After a restart, the operator does not know which brokers were serving, and a broker may have failed in
  // the meantime. The status that the previous operator wrote supplies that information.
  if (std::exchange(first_observation_, false)) {
    for (const PodState& pod : observation.brokers()) {
      if (WasReportedReady(*observation.cluster, pod)) served_[pod.id] = ProcessOf(pod);
    }
  }
  std::vector<NodeId> dropped;
  const Topology* topology = observation.observed_topology();
  if (topology == nullptr) return dropped;
  // The topology is attributed to the Pods as they were when the observation began. A broker process that has
  // started since then is not the one that the topology shows as serving.
  for (const PodState& pod : observation.earlier_pods) {
    if (pod.started && IsServing(*topology, pod.id)) served_[pod.id] = ProcessOf(pod);
  }
  for (const PodState& pod : observation.brokers()) {
    if (pod.started && !pod.deleting && !IsServing(*topology, pod.id) && served_[pod.id] == ProcessOf(pod))
      dropped.push_back(pod.id);
  }
  return dropped;
}

}  // namespace dohle::reconcile
