// What has been copied since a balance began: for the sake of loads it stays where it came to until nothing
// has been copied for an hour, so that plans that are made anew while loads change and replicas lag move
// nothing twice. Remembered by whoever plans, and lost with the process: then a plan may think better of
// something once. Pure.
#pragma once

#include <cstdint>
#include <utility>
#include <vector>

#include "operator/reconcile/balancing/balance_goals.h"
#include "operator/reconcile/kafka/kafka_action.h"
#include "operator/reconcile/kafka/topology.h"

namespace dohle::reconcile {

inline constexpr int64_t kBalanceTrailKeptMs = 3'600'000;
// A balance has settled when nothing has been copied for this long. The gaps between its waves are much
// shorter.
inline constexpr int64_t kBalanceSettledMs = 30'000;

class BalanceTrail {
 public:
  // Notes what is being copied. Other brokers than before begin another balance. `now_ms`: of a clock that
  // doesn't go back.
  void See(const Topology& topology, const BalanceGoals& goals, int64_t now_ms);
  // Notes what is about to be copied: it may have arrived before anybody looks again.
  void Begin(const Topology& topology, const ReassignPartitions& moves);
  // Keeps the moves of the latest plan for BalanceGoals::pending, until the set of brokers changes.
  void set_pending(PendingMoves pending) { pending_ = std::move(pending); }
  const PendingMoves& pending() const { return pending_; }
  const MovedReplicas& moved() const { return moved_; }
  // Returns the value for BalanceGoals::moves_settled as of the last call to See().
  bool settled() const { return seen_ms_ - active_ms_ >= kBalanceSettledMs; }

 private:
  void Add(const Topology& topology, const PartitionPlace& place, const Replicas& added);

  std::vector<NodeId> brokers_, drained_;
  MovedReplicas moved_;
  PendingMoves pending_;
  int64_t seen_ms_ = 0;    // The time of the last call to See().
  int64_t active_ms_ = 0;  // When a copy was last started or seen.
  int64_t copied_ms_ = 0;  // when something was seen being copied last
};

}  // namespace dohle::reconcile
