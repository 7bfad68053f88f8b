// Finds the brokers that have dropped out of the cluster. Such a broker was serving and its process is still
// running, but the controller has fenced it. A restart cannot be the cause, so the status reports the broker
// at once, without the usual grace period.
//
// Use one object for each Cluster. It is not thread-safe.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "operator/reconcile/report/cluster_observation.h"

namespace dohle::reconcile {

class DroppedBrokerFinder {
 public:
  // Must be called with each observation, after its `pods` have been set.
  std::vector<NodeId> Find(const ClusterObservation& observation);

 private:
  std::map<NodeId, std::string>
      served_;  // Identifies the last process of each broker that was seen to serve.
  bool first_observation_ = true;
};

}  // namespace dohle::reconcile
