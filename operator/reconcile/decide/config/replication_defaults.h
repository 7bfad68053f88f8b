// Makes the replication settings of a cluster follow its number of brokers, so that scaling out gives high
// availability. All functions are pure.
//
// When a cluster grows from one broker to three, the steps happen in this order:
//
//   1. The internal topics get more replicas, and so do the Topics that do not specify `replicas`.
//   2. The cluster-wide min.insync.replicas rises to 2. If it rose earlier, producers with acks=all would be
//      refused until the new replicas had caught up.
//   3. The first broker restarts to load the new default.replication.factor. If it restarted earlier, the
//      only copy of every partition would be offline during the restart.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "operator/api/cluster.h"
#include "operator/reconcile/common/kafka/topology.h"
#include "operator/reconcile/decide/plan/planned_step.h"
#include "operator/reconcile/observe/state/cluster_resource.h"
#include "operator/reconcile/observe/state/pod_state.h"

namespace dohle::reconcile {

// The observed state that PlanReplicationDefaults() needs. The references must outlive the call.
struct ReplicationDefaultsInput {
  const ClusterResource& cluster;

  std::span<const PodState> pods;  // The brokers in the result of NodePods().
  const Topology* topology;        // Null if no broker answered.
  int32_t brokers;                 // The result of BrokersForDefaults().
  bool topics_await_copies;        // True if a Topic is about to start copying replicas.
  int64_t now_ms;                  // The wall clock time.
};

struct ReplicationDefaultSteps {
  // The steps that raise or lower min.insync.replicas of the cluster and of the transaction log, if any are due.
  PlannedSteps change;
  // The restarts that wait for steps 1 and 2 above. They do not count as a rolling restart in progress,
  // because that would stop the movement of replicas for which they wait.
  PlannedSteps delayed_restarts;
  std::vector<PendingRestart> due_restarts;  // All other restarts.
};

// Plans step 2 and divides `restarts` into delayed and due ones. Only the restarts of ready brokers that were
// started with another default replication factor can be delayed. They are delayed in two cases:
// - Step 1 is in progress or about to start, and the rolling restart has not begun.
// - The result contains the change of min.insync.replicas.
//
// If step 2 is not possible, it delays no restart. That is the case if spec.config sets min.insync.replicas,
// if a broker is not ready, or if a partition has exactly two replicas. No restart is delayed without a
// topology either.
ReplicationDefaultSteps PlanReplicationDefaults(const ReplicationDefaultsInput& input,
                                                std::vector<PendingRestart> restarts);

}  // namespace dohle::reconcile
