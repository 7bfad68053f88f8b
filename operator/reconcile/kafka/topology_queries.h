// Pure queries about the role of one broker in a Topology.
#pragma once

#include "operator/reconcile/kafka/topology.h"

namespace dohle::reconcile {

// Returns the broker `id`, or null if it is not registered.
const BrokerInfo* FindBroker(const Topology& topology, NodeId id);
// Returns true if the broker accepts no new replicas, because it is cordoned (KIP-1066), fenced or
// unregistered.
bool RejectsNewReplicas(const Topology& topology, NodeId id);
bool IsVoter(const Topology& topology, NodeId id);
// Returns the number of the broker's replicas, including those that a reassignment is adding or removing.
int64_t ReplicasOn(const Topology& topology, NodeId id);
// Returns true if the broker can be removed: it holds no replicas, accepts no new ones and is not a voter.
bool IsRemovable(const Topology& topology, NodeId id);

}  // namespace dohle::reconcile
