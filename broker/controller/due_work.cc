// The periodic tasks of the controller: fencing brokers with expired sessions, and electing leaders.
#include <algorithm>

#include "broker/controller/controller_state.h"
#include "broker/controller/elections.h"
#include "lib/base/log.h"

namespace dohle::controller {
namespace {

struct DueWork {
  int64_t wait_ms = 0;     // The time until the next task is due.
  bool more = false;       // True if the caller must decide again immediately.
  bool timed_out = false;  // True if this decision fences a broker whose session expired.
};

// Decides at most one task that is due. Each task is a separate write, because the next task must see its
// changes.
Decision<DueWork> DecideDueWork(ControllerState* state, const DecisionContext& context) {
  Decision<DueWork> decision;
  const int64_t now_ms = context.now_ms;
  const std::vector<NodeId> stale = state->heartbeats.ExpiredBrokers(context.image, now_ms);
  if (!stale.empty()) {
    log::Info("controller", "Fencing broker {} because its session has timed out.", stale.front().value());
    decision.response.timed_out = FenceBroker(context, stale.front(), &decision.records);
    decision.response.more = true;
    return decision;
  }
  // This controller has to register itself if metadata.version was raised while it was active.
  if (const auto registration = NeededRegistration(context.image, context.config); registration.has_value()) {
    (void)RegisterController(context, *registration, &decision.records);
    decision.response.more = true;
    return decision;
  }
  const auto elect = [&](Elections elections, int64_t interval_ms, int64_t* next_ms) {
    if (!elections.more) *next_ms = now_ms + interval_ms;
    decision.records = std::move(elections.records);
    decision.response.more = !decision.records.empty();
  };
  if (context.config.auto_leader_rebalance && now_ms >= state->next_balance_ms) {
    elect(ElectPreferred(context), context.config.leader_imbalance_check_interval_ms,
          &state->next_balance_ms);
    if (decision.response.more) return decision;
  }
  if (now_ms >= state->next_leaderless_ms) {
    elect(ElectForLeaderless(context), context.config.unclean_leader_election_interval_ms,
          &state->next_leaderless_ms);
    if (decision.response.more) return decision;
  }
  // A session that begins during the wait cannot expire before a full session timeout has passed.
  int64_t next_ms = std::min(now_ms + context.config.session_timeout_ms, state->next_leaderless_ms);
  if (context.config.auto_leader_rebalance) next_ms = std::min(next_ms, state->next_balance_ms);
  if (const auto next = state->heartbeats.NextExpiryMs(context.image)) next_ms = std::min(next_ms, *next);
  decision.response.wait_ms = std::max<int64_t>(1, next_ms - now_ms);
  return decision;
}

}  // namespace

env::Task<StatusOr<absl::Duration>> Controller::RunPeriodicTasks() {
  ControllerState* state = state_.get();
  for (;;) {
    ResponseDecision<DueWork> decide = [state](const DecisionContext& context) {
      return DecideDueWork(state, context);
    };
    const StatusOr<DueWork> done = co_await Run<DueWork>(state, std::move(decide));
    if (!done.ok()) co_return done.status();
    // The timeout is counted only after the commit, because a failed write is retried.
    if (done->timed_out) ++state->timed_out_sessions;
    if (!done->more) co_return absl::Milliseconds(done->wait_ms);
  }
}

int64_t Controller::timed_out_sessions() const { return state_->timed_out_sessions; }

env::Task<Status> Controller::FenceBroker(NodeId broker, BrokerEpoch epoch) {
  ControllerState* state = state_.get();
  ResponseDecision<NoResponse> decide = [state, broker, epoch](const DecisionContext& context) {
    Decision<NoResponse> decision;
    const metadata::BrokerRegistration* registered = context.image.cluster.Broker(broker);
    if (registered == nullptr || registered->epoch != epoch || registered->fenced) return decision;
    log::Info("controller", "Fencing broker {} because its process is no longer running.", broker.value());
    state->heartbeats.EndSession(broker);
    decision.more = !controller::FenceBroker(context, broker, &decision.records);
    return decision;
  };
  const StatusOr<NoResponse> done = co_await Run<NoResponse>(state, std::move(decide));
  co_return done.status();
}

}  // namespace dohle::controller
