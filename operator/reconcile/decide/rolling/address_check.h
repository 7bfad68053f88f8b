// After a broker has got a new Pod, this class delays the steps that rely on the broker until it is reachable
// at its advertised address.
//
// A Pod becomes ready when its broker can reach the other nodes. That does not show that they can reach it,
// because each Kubernetes Node must first learn the new endpoint of the broker's Service. The operator
// therefore waits until its own requests to that address succeed. As a second check, the active controller
// refuses to permit a restart while some node cannot reach a voter (broker/controller/restart_permits.h).
//
// Use one AddressCheck for each Cluster. It is not thread-safe and must be used on one executor.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "operator/reconcile/common/kafka/topology.h"
#include "operator/reconcile/decide/plan/planned_step.h"
#include "operator/reconcile/observe/state/cluster_resource.h"
#include "operator/reconcile/observe/state/pod_state.h"

namespace dohle::reconcile {

// Once the operator has reached a broker, the other Kubernetes Nodes get this long to learn the route too.
// The wait never exceeds spec.roll.clientReconnectSeconds.
inline constexpr int64_t kRoutePropagationMs = 3'000;

class AddressCheck {
 public:
  // Call this method in each pass before the others. `pods` are the Pods of all nodes, and `topology` is null
  // if the cluster could not be observed.
  void Observe(const ClusterResource& cluster, std::span<const PodState> pods, const Topology* topology,
               int64_t monotonic_ms);

  // Returns true if a broker serves, but has not responded at its address since its Pod was created.
  bool has_unreached() const { return !unreached_.empty(); }

  // While a broker has not responded at its address, blocks the runnable steps that rely on it. These are
  // preferred leader elections, reassignments that include the broker, and the deletion of another node's
  // ready Pod. Elections stay blocked for kRoutePropagationMs after the broker's first response.
  void Hold(PlannedSteps* steps) const;

 private:
  struct Broker {
    NodeId id;
    std::string host;
  };

  bool ReliesOn(const PlannedStep& step, NodeId broker) const;

  std::map<std::string, int64_t> reached_at_ms_;  // The key is the UID of a Pod.
  std::set<std::string> ready_pods_;              // The UIDs of the Pods that are ready.
  std::vector<Broker> unreached_;
  NodeId just_reached_ = kNoNode;
};

}  // namespace dohle::reconcile
