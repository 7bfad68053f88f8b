// Plans the replication throttle (KIP-73) for replication factor changes on external Kafka clusters. The
// operator first sets the rate as the default of all brokers, then sets the throttled replicas of the topics
// to `*`, and then starts the copies. It removes the throttle in the opposite order. The functions are pure
// and derive all progress from the observed state, so a restarted operator continues correctly.
//
// An external cluster offers no place to record which settings belong to the operator. The operator therefore
// marks its throttle by making the follower rate one byte per second higher than the leader rate. If it finds
// any other rates, another tool has set them. It then leaves the rates unchanged, and only adds its new
// replicas to the topics' lists of throttled replicas (see ThrottleListedReplicas()).
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "operator/reconcile/common/kafka/kafka_action.h"
#include "operator/reconcile/common/kafka/topology.h"

namespace dohle::reconcile {

// The rate in bytes per second for each broker and direction. The network is unknown, so this is 40% of 1
// Gbit/s.
inline constexpr int64_t kTopicThrottle = 50'000'000;

// Returns true if the cluster-wide dynamic broker configuration `defaults` contains the operator's throttle.
bool IsTopicThrottle(const std::map<std::string, std::string>& defaults);

struct TopicThrottle {
  AlterConfigs changes;   // The configuration changes to apply now.
  bool may_copy = false;  // True if the copies may start after `changes` have been applied.
  // True if the operator's throttle exists afterwards and must be removed later.
  bool throttle_active = false;
};

// Returns the next step. `copied` has the topics whose replicas are about to be copied. If
// Topology::broker_defaults is unknown, the copies may start without a throttle.
TopicThrottle PlanTopicThrottle(const Topology& topology, const std::set<std::string>& copied);

}  // namespace dohle::reconcile
