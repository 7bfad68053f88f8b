// Decides which nodes have a Service of their own (see resources/services.h), and which ports it forwards.
//
// Use one NodeServices for each Cluster. It is not thread-safe and must be used on one executor.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "operator/reconcile/decide/membership/membership.h"
#include "operator/reconcile/observe/state/cluster_resource.h"
#include "operator/reconcile/observe/state/live_objects.h"
#include "operator/resources/options.h"

namespace dohle::reconcile {

// The Service of a removed node is kept for this long, in case the node's ID is used again. A new Service
// would have a new address, and would be unreachable for the minute in which DNS caches still hold the old
// one. The timer restarts when the operator does.
inline constexpr int64_t kKeepNodeServiceMs = 180'000;
// A Service stops selecting a broker's Pod while that Pod is being deleted (see Add()), but for at most this
// long. A Pod on a failed Node can stay in deletion forever, and the quorum may still need it.
inline constexpr int64_t kMaxWithdrawalMs = 30'000;

class NodeServices {
 public:
  // Inserts the Services into `desired` before the Pods, which must already have their final spec. Local mode
  // has no such Services.
  //
  // A Service forwards the ports of both the running and the desired Pod, so that a node stays reachable
  // until its turn in a rolling restart. A Pod is not created until its Service exists, because DNS caches
  // would also remember that the name was unknown.
  //
  // Kubernetes removes a deleted Pod from such a Service only after the Pod has lost its address. A client
  // that connects in between would hang until its timeout of 10 to 30 seconds. The Service therefore stops
  // selecting a broker's Pod as soon as that Pod is being deleted and no longer serves. The broker delays its
  // exit to allow for that.
  void Add(const ClusterResource& cluster, const Membership& membership, const LiveObjects& live,
           const resources::Options& options, int64_t monotonic_ms, std::vector<DesiredObject>* desired);

 private:
  // These map the ID of a node to the time at which the operator first saw it in that state.
  std::map<int32_t, int64_t> stopped_at_ms_;  // The broker's Pod is being deleted, and does not serve.
  std::map<int32_t, int64_t> removed_at_ms_;  // The node has been removed, and still has a Service.
};

}  // namespace dohle::reconcile
