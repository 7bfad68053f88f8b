// Compares the replication factor of topics with their targets, and plans the reassignments that close the
// gap. All functions are pure.
//
// New replicas go to the brokers that have the fewest, in other racks than the existing replicas if possible.
// Replicas that are out of sync are dropped first, and the leader never is (balancing/balance_plan.h).
// Reassignments in progress are read from the cluster, so a restarted operator continues them.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/string_map.h"
#include "lib/kafka/client/admin.h"
#include "lib/kafka/client/cluster_admin.h"
#include "operator/reconcile/common/conditions.h"
#include "operator/reconcile/common/kafka/topology.h"

namespace dohle::reconcile {

// The observed replication of one topic.
struct ObservedReplication {
  int32_t brokers = 0;  // The brokers of the cluster that accept new replicas.
  // The extremes of the number of replicas of a partition, not counting those that are still being copied.
  int32_t min_replicas = 0, max_replicas = 0;
  // The number of replicas of each partition, for the partitions whose number is not being changed by a
  // reassignment.
  std::vector<int32_t> final_replica_counts;
  int32_t partitions = 0;
  // These two sizes omit the bytes that are in the object store.
  int64_t copy_bytes = 0;    // The size of one complete copy of the topic.
  int64_t stored_bytes = 0;  // The size of all replicas, including incomplete ones.

  int32_t CountPartitionsWith(int32_t replicas) const {
    return static_cast<int32_t>(
        std::count(final_replica_counts.begin(), final_replica_counts.end(), replicas));
  }
};

// Returns the replication of every topic by name. `dirs` supplies stored_bytes.
StringMap<ObservedReplication> ObserveReplication(const Topology& topology,
                                                  const kafka::client::LogDirs& dirs = {});

struct ReplicaTarget {
  int32_t replicas = 1;
  bool is_minimum = false;  // If true, partitions that have more replicas keep them.
};

struct ReplicationRequest {
  ReplicaTarget target;
  bool reduction_requested = false;  // The user lowered spec.replicas, so surplus replicas may be dropped.
  int32_t desired_brokers = 0;       // The Cluster's spec.brokers, or 0 for a cluster that others run.
  bool brokers_arriving = false;     // More brokers are expected to register within seconds.
  int64_t elapsed_ms = 0;            // The time for which the current change has been running.
};

struct ReplicationDecision {
  std::string_view reason;  // The reason of the Ready condition. Empty if the target is met.
  std::string message;
  std::optional<ReplicaTarget> change;  // Set if replicas are to be added or dropped now.
};

// Decides whether the replicas of `topic` must change, and describes the state for the user. If the target is
// a minimum that exceeds the number of brokers, the topic gets one replica for each broker. While more
// brokers are about to register, it waits for them instead.
ReplicationDecision DecideReplication(const std::string& topic, const ReplicationRequest& request,
                                      const ObservedReplication& replication);

struct ReplicationStep {
  std::vector<kafka::client::Reassignment> moves;  // The reassignments to start now.
  std::set<std::string> copied;                    // The topics whose data these reassignments copy.
  std::string refusal;  // Explains why no needed reassignment can start or complete. Otherwise empty.
};

// Returns the next reassignments towards the targets in `wanted`, which is keyed by topic name. At most
// `max_moves_in_flight` partitions are copied at once. If it is unset, kInitialCopyWindow applies.
ReplicationStep PlanReplication(const Topology& observed, const StringMap<ReplicaTarget>& wanted,
                                std::optional<int32_t> max_moves_in_flight = std::nullopt);
// Returns the part of `step` that may start while copying is not allowed.
ReplicationStep WithoutCopies(ReplicationStep step);

}  // namespace dohle::reconcile
