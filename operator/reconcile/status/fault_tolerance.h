// Finds the topics that would not survive the failure of one broker. The rules are those of plan/safety.h. The function
// is pure.
#pragma once

#include "operator/api/cluster.h"
#include "operator/reconcile/kafka/topology.h"

namespace dohle::reconcile {

// Returns the topics that the failure of one broker would take offline, or would close to producers that use
// acks=all. A topic is at risk if one of its partitions
//
//   - has no more in-sync replicas than min.insync.replicas requires, which is at least one, or
//   - is led by a voter without which the metadata quorum could not elect a new leader. That is the case if
//     the quorum has fewer than three voters, or if too many of the others are down or have not caught up.
//
// All such topics are counted, and the first api::kMaxListedTopicsAtRisk by name are listed. The operator's
// own canary topic is ignored.
api::FaultToleranceStatus FindTopicsAtRisk(const Topology& topology);

}  // namespace dohle::reconcile
