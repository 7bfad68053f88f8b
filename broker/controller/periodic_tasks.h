// PeriodicTasks decides what the active controller does on a timer. It fences brokers whose sessions have
// expired, keeps this controller's registration up to date, and elects preferred leaders and leaders for
// leaderless partitions. It also removes expired delegation tokens, and tiers topics by default.
// This class is not thread-safe.
#pragma once

#include "broker/controller/broker_sessions.h"
#include "broker/controller/decision.h"

namespace dohle::controller {

struct PeriodicResult {
  // The time until the next task is due. It is 0 if a task ran, and the caller must then decide again.
  int64_t wait_ms = 0;
  bool timed_out = false;  // True if this decision fences a broker whose session expired.
};

class PeriodicTasks {
 public:
  // Schedules each kind of election one interval from now. Call it when the controller becomes active.
  void Reset(const DecisionContext& context);
  // Decides at most one task that is due. Each task is a separate write, because the next task must see its
  // changes.
  Decision<PeriodicResult> DecideNext(const DecisionContext& context, const BrokerSessions& sessions);

 private:
  // Logs what the partitions without a leader are waiting for, unless that is unchanged since the last call.
  void LogWaitingPartitions(const DecisionContext& context);

  std::vector<std::string> logged_waits_;
  // The times of the next preferred leader election and of the next election for leaderless partitions, in
  // milliseconds on the monotonic clock.
  int64_t next_balance_ms_ = 0;
  int64_t next_leaderless_ms_ = 0;
  int64_t last_token_sweep_ms_ = 0;  // The time of the last search for expired tokens, on the same clock.
};

}  // namespace dohle::controller
