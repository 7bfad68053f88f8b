// Describes the leader and the replicas of a partition.
#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

#include "lib/base/ids.h"

namespace dohle::replica {

inline bool Contains(const std::vector<NodeId>& ids, NodeId id) {
  return std::find(ids.begin(), ids.end(), id) != ids.end();
}

// The state of a partition according to the cluster metadata.
struct Leadership {
  NodeId leader = kNoNode;
  LeaderEpoch leader_epoch = kNoLeaderEpoch;
  PartitionEpoch partition_epoch{0};
  std::vector<NodeId> in_sync_replicas;
  // All replicas in order of preference. If empty, they are the same as the ISR.
  std::vector<NodeId> replicas;
  std::vector<NodeId> adding_replicas;
  std::vector<NodeId> removing_replicas;
  // True during a reassignment that only removes replicas. The remaining replicas must then sync their logs
  // to disk before the reassignment can complete, and must do so again in each new leader epoch.
  bool awaits_sync = false;
  // The replicas outside the ISR that the controller may elect without a loss of records (KIP-966).
  std::vector<NodeId> eligible_leader_replicas;

  bool reassigning() const { return !adding_replicas.empty() || !removing_replicas.empty(); }
};

// The effect that a new Leadership had on the local replica.
struct LeadershipChange {
  enum class Kind : uint8_t {
    // The leader epoch is unchanged, so the fetchers are not affected. The update changed only the ISR or the
    // replicas, or it was stale.
    kNothing,
    // This broker is the leader in a new epoch.
    kLeader,
    // This broker follows `leader` in a new epoch. If that is kNoNode, the partition has no leader.
    kFollower,
  };
  Kind kind = Kind::kNothing;
  NodeId leader = kNoNode;
  LeaderEpoch leader_epoch = kNoLeaderEpoch;
  // True if this replica has to copy the whole log, because it is outside the ISR and is either new or being
  // added by a reassignment.
  bool copies = false;
};

}  // namespace dohle::replica
