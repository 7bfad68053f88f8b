// Pure safety checks that keep healing from losing data or the metadata quorum.
#pragma once

#include <string>

#include "operator/reconcile/kafka/topology.h"

namespace dohle::reconcile {

// The data that a replacement discards.
enum class WipeScope {
  kDirectory,  // One log directory, which is already offline.
  kBroker,     // All data of the broker, including its metadata log and its quorum state.
  // All data of a non-voting broker whose Node is lost or whose volume is damaged. One other in-sync replica
  // is enough, because two such brokers would wait for each other forever after a recovery of the quorum.
  kLostNode,
};

// Returns why the data of `broker` cannot be discarded, or "" if it can.
//
// Each partition that loses a replica must keep at least one in-sync replica on an unfenced broker. It must
// also keep min.insync.replicas of them, or all remaining replicas if there are fewer. For
// WipeScope::kDirectory, the in-sync replicas of an unfenced broker are assumed to be in its other
// directories if their partitions have a leader.
//
// With WipeScope::kBroker, the data of a voter may be discarded only if the other caught-up voters form a
// majority and the quorum is dynamic (KIP-853). The node then returns as a new voter, and never as an old one
// that has forgotten its votes.
std::string WipeBlocker(const Topology& topology, NodeId broker, WipeScope scope);

}  // namespace dohle::reconcile
