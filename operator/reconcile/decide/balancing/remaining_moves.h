// Measures how much of a reassignment is left, for the progress message of a Cluster. The function is pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "operator/reconcile/common/kafka/topology_queries.h"

namespace dohle::reconcile {

struct BalancePlan;

struct RemainingMoves {
  UserFirstCount partitions;  // The partitions whose replicas or preferred leader will still change.
  UserFirstCount replicas;    // The replicas that still have to be created or to catch up.
  int64_t bytes = 0;          // The number of bytes that these replicas still have to copy.
};

// States whether the replicas are where the balancer wants them, for the condition Balanced.
struct BalanceVerdict {
  // One of the reasons in conditions.h. It is empty if the loads of the brokers were not compared.
  std::string_view reason = {};
  std::string message = {};
};

// Adds up the reassignments that are in progress in `topology`, no matter who started them, and the moves of
// `plan` that have not started yet. `plan` must have been made for `topology`.
RemainingMoves CountRemainingMoves(const Topology& topology, const BalancePlan& plan);

}  // namespace dohle::reconcile
