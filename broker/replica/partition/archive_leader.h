// Lets an elected leader follow the bucket while metadata::AwaitsRefill() is true.
#pragma once

#include "lib/base/ids.h"

namespace dohle::replica {

// Takes the place of this broker's id in Leadership::leader. The replica then serves neither clients nor followers,
// and only broker/archive/refill uses its ReplicaFollower. A later Leadership with the same leader epoch makes the
// replica the leader. The value is never sent to a fetcher, a client or another node.
inline constexpr NodeId kArchiveLeader{-2};

// Returns the broker that others may take for the leader, or kNoNode.
constexpr NodeId VisibleLeader(NodeId leader) { return leader == kArchiveLeader ? kNoNode : leader; }

}  // namespace dohle::replica
