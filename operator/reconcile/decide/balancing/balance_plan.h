// Plans the replica moves and leader changes that balance a Kafka cluster. The planner is pure and
// deterministic. The same topology always gives the same plan, and once a plan is executed, the next one is
// empty.
//
// The hard goals come first, in this order:
// 1. Each partition has the desired number of replicas, each on a different broker.
// 2. Drained brokers hold no replicas.
// 3. The replicas of each partition are in as many racks as possible.
// 4. No disk is fuller than kDiskLimit.
//
// The first two goals may fill a disk beyond kDiskLimit, until only MinFreeBytes() bytes remain. A move for a
// load goal may exceed kDiskLimit only if the target disk ends up no fuller than the source was. Disk limits
// are ignored if all brokers share one disk (disks.h).
//
// The load goals follow. No load goal makes an earlier one worse:
// 1. The client traffic of each broker, in and out, is within the tolerance of the mean (traffic_goal.h).
// 2. The leaders of each topic are spread over the brokers (leader_spread.h).
// 3. The replicas, their bytes, the writes to them, and the number of leaders are even (load_goals.h).
//
// The rack goal and the load goals wait until all desired brokers are registered. The load goals also wait
// while one of those brokers is down or cordoned, and until sizes and traffic have been measured. A replica
// moves at most once in a plan.
//
// Goals that cannot be met are reported in `blocks`, and the moves that depend on them are not started. In
// particular, a running broker is drained either completely or not at all, unless
// BalanceGoals::temporary_drain is set.
//
// The planner treats reassignments in progress as complete, and a plan contains only the differences from
// that state. Moving a replica back to a broker that still holds it costs nothing.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "operator/reconcile/common/kafka/topology.h"
#include "operator/reconcile/decide/balancing/balance_goals.h"

namespace dohle::reconcile {

// The first goal that required a partition to move. Plans are sorted in the order of these values.
enum class MoveReason : uint8_t {
  kNone,
  kReplicationFactor,
  kRacks,
  kDrain,
  kDiskSpace,
  kTraffic,
  kLoad,
  kLeaders
};
std::string_view Name(MoveReason reason);  // Returns a name such as "replication factor".

// A change to the replicas of one partition.
struct BalanceMove {
  uint32_t partition = 0;  // An index into Topology::partitions.
  Replicas from;           // The current replicas, or the target of the reassignment in progress.
  Replicas to;             // The desired replicas, with the preferred leader first.
  // The number of bytes to copy. It is 0 for a move that only reorders, removes or restores replicas.
  int64_t bytes = 0;
  bool cancels = false;  // True if `to` is the replica set from before the reassignment in progress.
  MoveReason reason = MoveReason::kNone;

  bool operator==(const BalanceMove&) const = default;
};

enum class Load : uint8_t {
  kReplicas,
  kBytes,         // Bytes on disk.
  kBytesWritten,  // Bytes per second that are appended to the broker's replicas, as leader or as follower.
  kBytesIn,       // Bytes per second that producers send to the broker.
  kBytesOut,      // Bytes per second that consumers read from the broker.
  kLeaders,
};
inline constexpr size_t kLoadKinds = 6;
std::string_view Name(Load load);  // Returns a name such as "bytes in/s".

// The minimum, mean and maximum of one load over the brokers that may hold replicas.
struct LoadSpread {
  double min = 0, mean = 0, max = 0;
};
using LoadSpreads = std::array<LoadSpread, kLoadKinds>;  // Indexed by Load.

// A goal that cannot be met, with a sentence that explains why.
struct BalanceBlock {
  MoveReason reason = MoveReason::kNone;
  std::string message;

  bool operator==(const BalanceBlock&) const = default;
};

struct BalancePlan {
  // Cancellations come first, then moves that change the replica set, and then moves that only reorder it.
  // Each group is sorted by reason and then by bytes, with the smallest move first.
  std::vector<BalanceMove> moves;
  // The partitions that need a preferred leader election, as indexes into Topology::partitions.
  std::vector<uint32_t> elect;
  int64_t bytes = 0;  // The total number of bytes that the moves copy.
  LoadSpreads before, after;
  std::vector<BalanceBlock> blocks;

  std::string load_wait_reason;  // The reason why the load goals are postponed, or "" if they are not.

  bool empty() const { return moves.empty() && elect.empty() && blocks.empty(); }
};

// Returns the plan that takes `topology` to `goals`. The plan refers to partitions by their position in
// `topology`. If the cluster has more than Placement::kMaxBrokers brokers, the plan consists of one block.
BalancePlan MakeBalancePlan(const Topology& topology, const BalanceGoals& goals);

// Returns the moves of `plan`, which was made for `topology`, for BalanceGoals::pending of the next plan.
PendingMoves PendingMovesOf(const Topology& topology, const BalancePlan& plan);

}  // namespace dohle::reconcile
