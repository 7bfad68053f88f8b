// Finds the topics that would not survive the failure of one broker. The function is pure.
#pragma once

#include "operator/api/cluster.h"
#include "operator/reconcile/kafka/topology.h"

namespace dohle::reconcile {

// Returns the topics that the failure of one broker would take offline, or would close to producers that use
// acks=all. A topic is at risk if one of its partitions
//
//   - has no more in-sync replicas than min.insync.replicas requires, which is at least one, or
//   - is led by a voter of a metadata quorum that has fewer than three voters. The quorum could not elect a
//     new leader without that broker. Whether the voters have caught up is not considered.
//
// All such topics are counted, and the first api::kMaxListedTopicsAtRisk by name are listed. The operator's
// own canary topic is ignored.
api::FaultToleranceStatus FindTopicsAtRisk(const Topology& topology);

}  // namespace dohle::reconcile
