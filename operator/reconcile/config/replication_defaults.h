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
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "operator/api/cluster.h"
#include "operator/reconcile/kafka/topology.h"
#include "operator/reconcile/plan/object_steps.h"
#include "operator/reconcile/state/cluster_resource.h"
#include "operator/reconcile/state/pod_state.h"

namespace dohle::reconcile {

// Returns true if `topic` is an internal topic whose replication factor the operator derives from the number
// of brokers. That is not the case if spec.config specifies the topic's replication factor.
bool ReplicationFollowsBrokers(const api::ClusterSpec& spec, std::string_view topic);

// Returns the replication factor that each internal topic must be changed to in a cluster of `brokers`
// brokers, keyed by topic name. Topics that need no change are left out. A factor rises to the value in
// spec.config, or to the default for that many brokers. It falls only when it exceeds `brokers`.
absl::flat_hash_map<std::string, int32_t> InternalReplicationFactors(const api::ClusterSpec& spec,
                                                                     const Topology& topology,
                                                                     int32_t brokers);

// The observed state that ApplyReplicationDefaults needs. The references must outlive the call.
struct ReplicationDefaultsInput {
  const ClusterResource& cluster;
  const LiveObjects& live;
  const std::vector<PodState>& pods;  // One entry for each broker that should run.
  const Topology* topology;           // Null if no broker answered.
  int32_t brokers;                    // The number of brokers that the cluster has now.
  bool topics_await_copies;           // True if a Topic is about to start copying replicas.
  int64_t now_ms;                     // The wall clock time.
};

// Adds the step that raises or lowers min.insync.replicas for the number of brokers, if one is due. While
// steps 1 and 2 above are incomplete, it also delays the restarts of the ready brokers that were started for
// a cluster of another size. It adds no restart, so `steps` must already contain them.
void ApplyReplicationDefaults(const ReplicationDefaultsInput& input, std::vector<PlannedStep>* steps);

}  // namespace dohle::reconcile
