// Finds out what the failure of one broker or of one zone would make unavailable. The rules for a broker are those of
// plan/safety.h. The functions are pure.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "operator/api/cluster.h"
#include "operator/reconcile/common/kafka/topology.h"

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

// Determines for each of `zones` whether the cluster would survive the loss of that zone, on top of the
// failures that `topology` already shows. `zone_of` maps the ID of each node to its zone. A result stays
// unknown if it depends on a node that `zone_of` lacks. A zone can be any group of nodes that fail together,
// so callers also use this function for the loss of a Kubernetes Node.
//
// The partitions survive if each one, including those of the internal topics, keeps min.insync.replicas serving in-sync
// replicas. The quorum survives if the voters that have caught up keep a majority.
void JudgeZoneLosses(const Topology& topology, const std::map<int32_t, std::string>& zone_of,
                     std::vector<api::ZoneStatus>* zones);

}  // namespace dohle::reconcile
