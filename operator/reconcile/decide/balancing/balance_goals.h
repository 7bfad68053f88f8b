// The goals and limits of the balance planner.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "lib/base/ids.h"
#include "operator/reconcile/common/kafka/topology.h"

namespace dohle::reconcile {

// The brokers to which a partition has been copied, keyed by topic name and partition index.
using MovedReplicas = absl::flat_hash_map<std::pair<std::string, int32_t>, Replicas>;

enum class MoveReason : uint8_t;

// A move of the previous plan. The key of PendingMoves is the topic's name and the partition's index.
struct PendingMove {
  // The replicas of the partition before and after the move.
  Replicas from, to;
  MoveReason reason{};
};
using PendingMoves = absl::flat_hash_map<std::pair<std::string, int32_t>, PendingMove>;

// The number of concurrent copies with which a balance starts by default.
inline constexpr int32_t kInitialCopyWindow = 50;

struct BalanceGoals {
  // The brokers that should hold replicas, including ones that have not registered yet. An empty list means
  // all registered brokers.
  std::vector<NodeId> brokers;
  std::vector<NodeId> drained;  // The brokers that must hold no replicas, whether registered or not.
  // The desired replication factors, by topic name. Other topics keep their current one.
  absl::flat_hash_map<std::string, int32_t> replication_factors;
  // The replicas that must not move again just to even out load (see balance_history.h).
  MovedReplicas moved;
  // True if no replica has been copied for kBalanceSettledMs, so that the earlier moves count as finished.
  // The caller takes the value from BalanceHistory::settled(). If it is true, the replicas in `moved` may
  // move again to even out client traffic or to spread leaders.
  bool moves_settled = false;
  // The moves of the previous plan. The planner starts from those that are still possible. A half-finished
  // rebalance looks uneven in new ways, and planning it from scratch would copy more data than finishing it.
  // The moves are ignored if `load` is false.
  PendingMoves pending;
  // If true, the planner skips the search for further moves that even out load, provided that at least
  // kMinFollowedMoves of `pending` are still possible. In a large cluster, that search is nearly all of the
  // planner's work. The hard goals still apply.
  bool follow_pending = false;
  // The number of concurrent copies if the spec sets none. Only PlanBalance() reads it.
  int32_t copy_window = kInitialCopyWindow;
  // If true, only replication factors are changed, and all other goals are ignored.
  bool only_factors = false;
  // If true, the drained brokers are emptied only temporarily, to replace their volumes, and all other goals
  // are ignored. They are drained as far as possible. A replica stays if all other available brokers already
  // have that partition. It may move to a rack that already has a replica, unless Topology::keeps_racks is
  // set.
  bool temporary_drain = false;
  bool load = true;  // If false, only the hard goals apply: replication factors, drains, racks and disks.
  // Explains why moves for load must wait for a maintenance window, or is empty if they may start. Only
  // PlanBalance() reads it.
  std::string window_blocker;
  double tolerance = 0.1;  // The allowed deviation of a broker's load, as a fraction of the mean.
  // A broker that is this close to the mean is balanced, even if that is more than the tolerance. On a small
  // disk, `negligible_bytes` is limited to the tolerance times the size of the disk.
  double negligible_bytes = 1 << 30;
  double negligible_bytes_per_second = 8 << 10;
};

// If fewer moves than this are pending, the planner searches for further moves in every pass despite
// BalanceGoals::follow_pending, so that the cluster ends up balanced.
inline constexpr size_t kMinFollowedMoves = 1000;

// A load that is outside the tolerance is brought within this fraction of the tolerance, so that a small
// change of the load does not cause further moves.
inline constexpr double kBalanceAim = 0.7;

inline constexpr double kDiskLimit = 0.85;  // The highest disk usage after all moves have completed.
// The highest disk usage during the moves, while outgoing replicas still occupy space.
inline constexpr double kDiskLimitMoving = 0.95;

// Returns the number of bytes that must always stay free on a disk of `disk_bytes`. Drains and changes of the
// replication factor are requested by the user, so they obey only this limit and not kDiskLimit.
//
// A broker refuses the records of producers when its free space falls to a reserve
// (lib/kafka/volume_reserve.h). On a volume of at least 640 MiB, the result is 20% more than that reserve.
inline double MinFreeBytes(double disk_bytes) {
  return 1.2 * std::min(0.05 * disk_bytes, 1024.0 * 1024 * 1024);
}

}  // namespace dohle::reconcile
