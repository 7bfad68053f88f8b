// Pure queries about the role of one node in a Topology.
#pragma once

#include <cstdint>
#include <string>

#include "operator/reconcile/kafka/topology.h"

namespace dohle::reconcile {

// Returns the broker `id`, or null if it is not registered.
const BrokerInfo* FindBroker(const Topology& topology, NodeId id);
// Returns true if the broker accepts no new replicas, because it is cordoned (KIP-1066), fenced or
// unregistered.
bool RejectsNewReplicas(const Topology& topology, NodeId id);
// Returns true if the broker is registered and not fenced.
bool IsServing(const Topology& topology, NodeId id);

// Returns the voter `id` of the metadata quorum, or null if the node is not a voter.
const QuorumVoter* FindVoter(const Topology& topology, NodeId id);
inline bool IsVoter(const Topology& topology, NodeId id) { return FindVoter(topology, id) != nullptr; }

// A node counts as caught up if it had the entire metadata log within this time. The first limit applies to
// restarts, and the second to changes of the voters and of their volumes.
inline constexpr int64_t kVoterLagLimitMs = 5'000;
inline constexpr int64_t kCaughtUpMs = 10'000;
inline bool CaughtUp(const QuorumVoter& voter) { return CaughtUpWithin(voter, kCaughtUpMs); }

// Returns the number of voters, other than `id`, that had the entire metadata log within the last `limit_ms`.
size_t OtherVotersCaughtUp(const Topology& topology, NodeId id, int64_t limit_ms);

// Returns why the quorum cannot spare node `id`, or "" if it can. If the node is a voter, the other caught-up
// voters must form a majority. This holds for a fenced broker too, because the quorum may still need its
// vote. A quorum of one or two voters can never spare a voter.
std::string RestartBlocker(const Topology& topology, NodeId id);
// Returns the number of the broker's replicas, including those that a reassignment is adding or removing.
int64_t ReplicasOn(const Topology& topology, NodeId id);
// Returns true if the broker can be removed: it holds no replicas, accepts no new ones and is not a voter.
bool IsRemovable(const Topology& topology, NodeId id);

}  // namespace dohle::reconcile
