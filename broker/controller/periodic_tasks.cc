#include "broker/controller/periodic_tasks.h"

#include <algorithm>

#include "broker/controller/delegation_tokens.h"
#include "broker/controller/elections.h"
#include "broker/controller/heartbeats.h"
#include "broker/controller/registrations.h"
#include "broker/controller/replica_lists.h"
#include "broker/controller/tiered_topics.h"
#include "broker/controller/unclean_recovery.h"
#include "lib/env/limited_log.h"

namespace dohle::controller {

void PeriodicTasks::Reset(const DecisionContext& context) {
  next_balance_ms_ = context.now_ms + context.config.leader_imbalance_check_interval_seconds * 1000;
  next_leaderless_ms_ = context.now_ms + context.config.unclean_leader_election_interval_ms;
  last_token_sweep_ms_ = context.now_ms;
  logged_waits_.clear();
}

void PeriodicTasks::LogWaitingPartitions(const DecisionContext& context) {
  std::vector<std::string> waits = DescribeWaitingPartitions(context);
  for (const std::string& wait : Without(waits, logged_waits_)) {
    log::LimitedWarning(
        "controller",
        "{} Bring the missing replicas online. If they are permanently lost, request an unclean "
        "leader election, which gives up the records that only they have.",
        wait);
  }
  logged_waits_ = std::move(waits);
}

Decision<PeriodicResult> PeriodicTasks::DecideNext(const DecisionContext& context,
                                                   const BrokerSessions& sessions) {
  Decision<PeriodicResult> decision;
  const int64_t now_ms = context.now_ms;
  const std::vector<NodeId> stale = sessions.ExpiredBrokers(context.image, now_ms);
  if (!stale.empty()) {
    log::Info("controller", "Fencing broker {} because its session has timed out.", stale.front().value());
    decision.response.timed_out = FenceBroker(context, stale.front(), &decision.records);
    DOHLE_CHECK(!decision.records.empty());  // The caller decides again at once, so it needs progress.
    return decision;
  }
  // This controller has to register itself if metadata.version was raised while it was active.
  if (AppendOwnRegistration(context, &decision.records)) return decision;
  // Returns whether the elections change anything.
  const auto elect = [&](Changes elections, int64_t interval_ms, int64_t* next_ms) {
    if (!elections.more) *next_ms = now_ms + interval_ms;
    decision.records = std::move(elections.records);
    return !decision.records.empty();
  };
  const ControllerConfig& config = context.config;
  if (config.auto_leader_rebalance_enable && now_ms >= next_balance_ms_ &&
      elect(ElectPreferred(context), config.leader_imbalance_check_interval_seconds * 1000,
            &next_balance_ms_)) {
    return decision;
  }
  if (now_ms >= next_leaderless_ms_ &&
      elect(ElectForLeaderless(context), config.unclean_leader_election_interval_ms, &next_leaderless_ms_)) {
    return decision;
  }
  // The sweep needs no timer of its own, because this function runs at least once per session timeout.
  if (now_ms - last_token_sweep_ms_ >= config.delegation_token_expiry_check_interval_ms) {
    Changes removals = RemoveExpiredTokens(context);
    if (!removals.more) last_token_sweep_ms_ = now_ms;
    decision.records = std::move(removals.records);
    if (!decision.records.empty()) return decision;
  }
  decision.records = TierExistingTopics(context);
  if (!decision.records.empty()) {
    log::Info("controller", "Tiering {} topic(s), because dohle.object.storage.tier.by.default is true.",
              decision.records.size());
    return decision;
  }
  LogWaitingPartitions(context);
  // A session that begins during the wait cannot expire before a full session timeout has passed.
  int64_t next_ms = std::min(now_ms + config.broker_session_timeout_ms, next_leaderless_ms_);
  if (config.auto_leader_rebalance_enable) next_ms = std::min(next_ms, next_balance_ms_);
  if (const auto expiry_ms = sessions.NextExpiryMs(context.image)) {
    DOHLE_CHECK(*expiry_ms > now_ms);  // An expired session was handled above.
    next_ms = std::min(next_ms, *expiry_ms);
  }
  DOHLE_CHECK(decision.records.empty());
  decision.response.wait_ms = std::max<int64_t>(1, next_ms - now_ms);
  return decision;
}

}  // namespace dohle::controller
