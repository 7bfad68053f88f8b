// Where replicas shall be and who shall lead: a plan of movements over a Kafka cluster, by goals. Pure and
// deterministic: the same topology gives the same plan; the topology that a plan leads to gives an empty one.
//
// Hard goals come first, in this order: as many replicas as wanted, each on another broker; as many racks as
// that allows; emptied brokers hold nothing; no disk above kDiskLimit, or fuller than the one that is
// relieved was; what emptied brokers and replication factors need may fill disks (LeastFree). Disks aren't
// judged where all brokers share one (disks.h).
//
// The load goals follow. No load goal makes an earlier one worse:
//   1. The client traffic of each broker, in and out, is within the tolerance of the mean (traffic_goal.h).
//   2. The leaders of each topic are spread over the brokers (leader_spread.h).
//   3. The replicas, their bytes, the writes to them, and the number of leaders are even (load_goals.h).
// Racks and loads wait until all wanted brokers are registered, and loads also wait until traffic has been
// measured. A replica moves at most once in a plan. Goals that cannot be met are reported in `blocks`, and
// moves that depend on them are not started: a broker is drained completely or not at all.
//
// What is being moved already counts as there: a plan says only what differs from that, and goes back to a
// broker that still holds the replica for nothing.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "operator/reconcile/balancing/balance_goals.h"
#include "operator/reconcile/kafka/topology.h"

namespace dohle::reconcile {

// Why a partition is moved: the first goal that asked it.
enum class MoveReason : uint8_t {
  kNone,
  kReplicationFactor,
  kRacks,
  kEmptied,
  kDiskSpace,
  kTraffic,
  kLoad,
  kLeaders
};
std::string_view Name(MoveReason reason);  // "replication factor"

struct BalanceMove {
  uint32_t partition = 0;  // its place in Topology::partitions
  Replicas from;           // what it has, or is getting
  Replicas to;             // what it shall have, the preferred leader first
  int64_t bytes = 0;     // to be copied; 0: another order, fewer replicas, or what is under way is taken back
  bool cancels = false;  // `to` is what it had before what is under way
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
std::string_view Name(Load load);  // "bytes in/s"

// Of the brokers that may hold replicas.
struct LoadSpread {
  double least = 0, mean = 0, most = 0;
};
using LoadSpreads = std::array<LoadSpread, kLoadKinds>;  // by Load

// What is asked for and can't be had, a sentence, and the goal that asks it.
struct BalanceBlock {
  MoveReason reason = MoveReason::kNone;
  std::string why;

  bool operator==(const BalanceBlock&) const = default;
};

struct BalancePlan {
  // Data first, in order of reason and then of bytes; then what only changes its order.
  std::vector<BalanceMove> moves;
  std::vector<uint32_t> elect;  // partitions that another than their preferred leader leads, which could
  int64_t bytes = 0;            // that the moves copy
  LoadSpreads before, after;
  std::vector<BalanceBlock> blocks;

  std::string load_waits;  // why loads aren't looked at for now, a sentence; or ""

  bool empty() const { return moves.empty() && elect.empty() && blocks.empty(); }
};

BalancePlan MakeBalancePlan(const Topology& topology, const BalanceGoals& goals);

// Returns the moves of `plan`, which was made for `topology`, for BalanceGoals::pending of the next plan.
PendingMoves PendingMovesOf(const Topology& topology, const BalancePlan& plan);

}  // namespace dohle::reconcile
