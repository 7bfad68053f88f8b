// A broker sets a tiered replica aside when that is moved away, and its next report names the copy. If the broker goes
// down before that report, only a comparison with its last one reveals the copy. That comparison is lost with the
// operator, so the claims of the broker keep the last report until the comparison has cleared the broker.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "operator/reconcile/kafka/topology.h"

namespace dohle::reconcile {

// One object serves one Cluster with object storage. It is not thread-safe.
class UnreportedCopies {
 public:
  // Sets BrokerInfo::unverified_copies of each broker that has lost a replica between its last report and its fencing.
  // It does so until the broker reports again, or until it is among the `recorded` ones, whose claims record possible
  // copies. A user can then remove that record.
  //
  // Sets BrokerInfo::kept_replicas of the other fenced brokers, if the calls since their last report had no long gap.
  void Observe(const std::set<NodeId>& recorded, int64_t now_ms, Topology* topology);

 private:
  struct LastReport {
    std::vector<std::pair<TopicId, int32_t>>
        replicas;  // They are sorted, and cleared once the broker is fenced.
    bool outdated =
        false;  // It is also true if the report has named copies, which the claims may not record yet.
    bool watched = false;  // True if a report exists, and the observations since then had no long gap.
  };

  std::map<NodeId, LastReport> reports_;
  int64_t observed_ms_ = 0;
};

}  // namespace dohle::reconcile
