// What a planner of replica movements shall bring about. Plain data.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "lib/base/ids.h"
#include "operator/reconcile/kafka/topology.h"

namespace dohle::reconcile {

// Brokers that partitions were copied to, by topic and index.
using MovedReplicas = absl::flat_hash_map<std::pair<std::string, int32_t>, Replicas>;

enum class MoveReason : uint8_t;

// A move of the previous plan. The key of the map is the topic's name and the partition's index.
struct PendingMove {
  Replicas from, to;
  MoveReason reason{};
};
using PendingMoves = absl::flat_hash_map<std::pair<std::string, int32_t>, PendingMove>;

struct BalanceGoals {
  std::vector<NodeId>
      brokers;  // that shall hold replicas, registered or not yet; empty: all that are registered
  std::vector<NodeId> drained;  // that shall hold none, registered or not
  // Wanted replicas of each partition, of the topics where it may differ from what there is.
  absl::flat_hash_map<std::string, int32_t> replication_factors;
  MovedReplicas moved;  // these stay for the load's sake (balance_trail.h)
  // True if the replicas in `moved` may move again for client traffic or to spread leaders.
  bool moves_settled = false;
  // The planner starts from these moves where they are still possible. A half-finished balance looks uneven
  // in new ways, and planning it from scratch would copy more data than finishing it.
  PendingMoves pending;
  bool only_factors = false;  // nothing but replication factors; loads neither
  bool load = true;           // false: hard goals only: replication factors, racks, emptied brokers, disks
  double tolerance = 0.1;     // how far a broker's load may be from the mean, as a share of it
  // A broker that is this close to the mean is balanced, even if that is more than the tolerance. On a small
  // disk, `negligible_bytes` is limited to the tolerance times the size of the disk.
  double negligible_bytes = 1 << 30;
  double negligible_bytes_per_second = 8 << 10;
};

// A load that is outside the tolerance is brought within this fraction of the tolerance, so that a small
// change of the load does not cause further moves.
inline constexpr double kBalanceAim = 0.7;

inline constexpr double kDiskLimit = 0.85;        // of a disk, when all has moved
inline constexpr double kDiskLimitMoving = 0.95;  // while what moves away is still there, too

// What stays free of a disk even for the sake of what is asked for (emptied brokers, replication factors):
// for that, other limits don't count.
inline double LeastFree(double disk_bytes) { return std::min(0.01 * disk_bytes, 1024.0 * 1024 * 1024); }

}  // namespace dohle::reconcile
