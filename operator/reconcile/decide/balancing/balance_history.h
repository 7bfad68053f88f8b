// Remembers the replicas that the current balance operation has copied. The planner runs again and again
// while loads change and replicas lag, and this history keeps it from moving a replica twice just to even out
// load. The history is cleared when no copy has been started or seen in progress for an hour.
//
// The state is only in memory, so a replica may move again after a restart of the operator.
// BalanceHistory is not thread-safe.
#pragma once

#include <cstdint>
#include <utility>
#include <vector>

#include "operator/reconcile/common/kafka/kafka_action.h"
#include "operator/reconcile/common/kafka/topology.h"
#include "operator/reconcile/decide/balancing/balance_goals.h"

namespace dohle::reconcile {

inline constexpr int64_t kBalanceHistoryRetentionMs = 3'600'000;
// A rebalance counts as finished when nothing has been copied for this long. The gaps between its batches of
// moves are much shorter.
inline constexpr int64_t kBalanceSettledMs = 30'000;
// During a long rebalance, the planner searches for further moves at this interval, so that it reacts to
// changed loads.
inline constexpr int64_t kBalanceSearchIntervalMs = 300'000;

class BalanceHistory {
 public:
  // Records the copies in progress. A change of the desired or drained brokers starts a new balance
  // operation. `now_ms` may come from any monotonic clock.
  void Observe(const Topology& topology, const BalanceGoals& goals, int64_t now_ms);
  // Records the copies that are about to start, because they may finish before the next observation. They
  // count as started at the time of the last call to Observe().
  void RecordStarted(const Topology& topology, const ReassignPartitions& moves);
  // Keeps the moves of the latest plan for BalanceGoals::pending, until the set of brokers changes.
  void set_pending(PendingMoves pending) { pending_ = std::move(pending); }
  const PendingMoves& pending() const { return pending_; }
  const MovedReplicas& moved() const { return moved_; }
  // Returns the value for BalanceGoals::moves_settled as of the last call to Observe().
  bool settled() const { return seen_ms_ - active_ms_ >= kBalanceSettledMs; }
  // Returns the value for BalanceGoals::follow_pending as of the last call to Observe(). It is true while the
  // pending moves make progress, except for one pass in every kBalanceSearchIntervalMs.
  bool follows_pending() const { return searched_ms_ != seen_ms_; }
  // Returns the value for BalanceGoals::copy_window, the number of concurrent copies, as of the last call to
  // Observe(). As in TCP's slow start, each finished copy raises it by one, up to a limit that grows with the
  // number of brokers. It is halved if a broker is fenced or does not respond, or if the quorum has elected a
  // new leader.
  int32_t copy_window() const { return copy_window_; }

 private:
  void AdjustCopyWindow(const Topology& topology, int32_t finished_copies);
  void Add(const Topology& topology, const PartitionInfo& info, const Replicas& added);

  std::vector<NodeId> brokers_, drained_;
  MovedReplicas moved_;
  // The copies that were requested after `seen_ms_`. They may have failed to start.
  MovedReplicas requested_;
  PendingMoves pending_;
  int64_t seen_ms_ = 0;      // The time of the last call to Observe().
  int64_t active_ms_ = 0;    // The time when a copy was last started or seen.
  int64_t searched_ms_ = 0;  // The time when follows_pending() was last false.
  int32_t copies_ = 0;       // The copies that were in progress at `seen_ms_`.
  int32_t copy_window_ = kInitialCopyWindow;
  int32_t quorum_epoch_ = -1;
};

}  // namespace dohle::reconcile
