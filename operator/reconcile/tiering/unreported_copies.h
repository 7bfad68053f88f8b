// A broker sets a tiered replica aside when that is moved away, and its next report names the copy. If the broker goes
// down before that report, only a comparison with its last one reveals the copy.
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
  void Observe(const std::set<NodeId>& recorded, Topology* topology);

 private:
  struct LastReport {
    std::vector<std::pair<TopicId, int32_t>>
        replicas;  // They are sorted, and cleared once the broker is fenced.
    bool outdated = false;
  };

  std::map<NodeId, LastReport> reports_;
};

}  // namespace dohle::reconcile
