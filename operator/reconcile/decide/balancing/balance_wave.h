// Selects the next "wave" of a balance plan, which is the batch of moves that can start now without exceeding
// the limits. The functions are pure and read the reassignments in progress from the topology. It therefore
// does not matter which process started them.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "operator/reconcile/common/kafka/kafka_action.h"
#include "operator/reconcile/common/kafka/topology.h"
#include "operator/reconcile/decide/balancing/balance_plan.h"

namespace dohle::reconcile {

struct MoveLimits {
  int32_t partitions = kInitialCopyWindow;  // The maximum number of partitions that are copied at once.
  // The maximum total size of the concurrent copies. A single copy may be larger.
  int64_t bytes = int64_t{100} << 30;
  // The maximum number of partitions that one broker receives, or sends, at once. Small ones do not count.
  int32_t partitions_per_broker = 10;
  int64_t small_bytes = 16 << 20;  // The size up to which a partition is small.
  int32_t reordered = 500;         // The maximum number of moves without copying in one wave.
  // The maximum number of partitions of any size that one broker receives, or sends, at once.
  int32_t copies_per_broker = INT32_MAX;
};

// Returns the limits for a value of spec.balance.maxMovesInFlight. If that field is unset, the cluster-wide
// limits grow with `copy_window` (see BalanceGoals::copy_window), while the limits for each broker are fixed.
MoveLimits LimitsOf(std::optional<int32_t> max_moves_in_flight, int32_t copy_window);

struct BalanceWave {
  ReassignPartitions reassign;  // The reassignments to start. It may be empty.
  // The elections to run. Here an empty list means none, so the caller must not send it as a request for all
  // partitions.
  ElectPreferredLeaders elect;
  std::vector<size_t> started;    // The indexes in BalancePlan::moves of the moves in `reassign`.
  size_t copied = 0;              // The number of new moves in `reassign` that copy data.
  int64_t bytes = 0;              // The number of bytes that they copy.
  size_t cancelled = 0;           // The number of reassignments in progress that are cancelled or redirected.
  size_t in_progress = 0;         // The number of partitions that are already being copied.
  int64_t bytes_in_progress = 0;  // The full size of those copies, regardless of their progress.
  size_t waiting = 0;             // The number of moves that are left for later waves.
  std::string wait_reason;        // The reason why those moves wait, or "" if none does.
  bool held = false;              // Set by the caller if the copies are held back until the throttle is set.

  bool empty() const { return reassign.moves.empty() && elect.partitions.empty(); }
};

// Returns the next wave of `plan`, which must have been made for `topology`. Reassignments in progress that
// differ from the plan are cancelled or redirected immediately. The other moves start in the order of the
// plan, if the leader, the new brokers and their disks have capacity. A partition without a leader is not
// copied.
BalanceWave NextWave(const Topology& topology, const BalancePlan& plan, const MoveLimits& limits);

// Returns the same as CopiedTopics(TopologyAfterStart(...)), but avoids copying the topology.
std::set<std::string> CopiedTopicsAfterStart(const Topology& topology, const BalancePlan& plan,
                                             const BalanceWave& wave);

// Returns the topology as it would be right after `wave` has started, before any copy has finished.
Topology TopologyAfterStart(Topology topology, const BalancePlan& plan, const BalanceWave& wave);

}  // namespace dohle::reconcile
