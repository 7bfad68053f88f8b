// Pure queries about the roles of the nodes in a Topology.
#pragma once

#include <algorithm>
#include <cstdint>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "lib/kafka/user_first_count.h"
#include "lib/kafka/volume_reserve.h"
#include "operator/reconcile/common/kafka/topology.h"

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

// A node counts as caught up if it had the entire metadata log within these times. kVoterLagLimitMs applies
// when the operator checks whether a node may stop, and kCaughtUpMs when it adds or removes voters.
inline constexpr int64_t kVoterLagLimitMs = 5'000;
inline constexpr int64_t kCaughtUpMs = 10'000;
inline bool CaughtUp(const QuorumVoter& voter) { return CaughtUpWithin(voter, kCaughtUpMs); }

inline size_t Majority(size_t voters) { return voters / 2 + 1; }

// Returns the number of partitions that have no leader.
int64_t CountLeaderless(const Topology& topology);
// Returns the number of the broker's replicas, including those that a reassignment is adding or removing.
int64_t ReplicasOn(const Topology& topology, NodeId id);

using kafka::UserFirstCount;

// Counts partitions, each of which is given by the name of its topic and its index.
UserFirstCount CountPartitions(std::span<const std::pair<std::string, int32_t>> partitions);
// Counts the replicas on all of `brokers` as ReplicasOn() does.
UserFirstCount CountReplicasOn(const Topology& topology, std::span<const NodeId> brokers);

// Returns true if the broker can be removed: it holds no replicas, accepts no new ones and is not a voter.
bool IsRemovable(const Topology& topology, NodeId id);

// Returns true if `broker` stores the partition at index `p` on a volume that is full or almost full. If such
// a broker became the leader, it might refuse the next records and give up the leadership again. The check
// includes a margin, because the leader of a mirror topic already does so when twice the volume's usual
// reserve is left.
inline bool IsShortOfSpace(const Topology& topology, NodeId broker, uint32_t p) {
  const auto info = std::ranges::find(topology.brokers, broker, &BrokerInfo::id);
  return info != topology.brokers.end() && std::ranges::any_of(info->log_dirs, [&](const LogDirInfo& dir) {
           const int64_t reserve = kafka::VolumeReserveBytes(static_cast<uint64_t>(dir.total_bytes));
           return dir.free_bytes >= 0 &&
                  kafka::IsVolumeFull(dir.total_bytes, std::max<int64_t>(dir.free_bytes - reserve, 0)) &&
                  std::ranges::count(dir.replicas, p, &LogDirInfo::Replica::partition) > 0;
         });
}

// Returns one flag for each partition. A flag is true if the partition's leader has described its log
// directories, and the partition is in none of them. This can happen if a broker has failed to load a log,
// because the controller does not know of the failure and can still elect that broker.
std::vector<bool> FindLeadersWithoutLog(const Topology& topology);

}  // namespace dohle::reconcile
