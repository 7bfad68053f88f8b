// Searches for a Pod that can move to a free Node (see spreading.h). It reads from Kubernetes only while Pods of one
// role share a Node, and all Pods are ready.
//
// Use one SpreadFinder for each Cluster. It is not thread-safe and must be used on the client's executor.
#pragma once

#include "lib/env/clock.h"
#include "lib/env/task.h"
#include "operator/k8s/client.h"
#include "operator/reconcile/common/kafka/topology.h"
#include "operator/reconcile/decide/spreading/spreading.h"
#include "operator/reconcile/observe/state/cluster_resource.h"
#include "operator/reconcile/observe/state/live_objects.h"

namespace dohle::reconcile {

class SpreadFinder {
 public:
  // Returns the result of the last search, after repeating the search if it is due. A move stays in the
  // result until its Pod has been recreated. `topology` is null if the cluster could not be observed. The
  // pointers must outlive the task. The task never fails. An error of the API server is reported in
  // Spreading::obstacles.
  env::Task<Spreading> Find(k8s::Client* client, const ClusterResource* cluster, LiveObjects live,
                            const Topology* topology, env::MonotonicTime now);

 private:
  Spreading found_;
  env::MonotonicTime next_search_;
};

}  // namespace dohle::reconcile
