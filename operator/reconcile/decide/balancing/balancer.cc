#include "operator/reconcile/decide/balancing/balancer.h"

#include <algorithm>
#include <utility>

#include "lib/base/check.h"
#include "operator/reconcile/common/conditions.h"
#include "operator/reconcile/decide/balancing/replication_throttle.h"
#include "operator/reconcile/decide/plan/planned_step.h"
#include "operator/reconcile/observe/state/internal_topics.h"

namespace dohle::reconcile {
namespace {

ThrottleState ThrottleStateOf(const BalancerInput& input) {
  const Topology& topology = *input.topology;
  ThrottleState throttle;
  if (topology.broker_defaults) throttle = ObserveThrottle(*topology.broker_defaults, input.remembered);
  throttle.requested_topics = input.requested_topics;
  throttle.busiest_broker = MaxBrokerTraffic(topology);
  throttle.copied_produce_rate = MaxCopiedProduceRate(topology);
  return throttle;
}

// Returns true if all brokers run and are ready, and none is about to leave, restart or get new volumes.
bool IsStable(const BalancerInput& input) {
  // Wait until it is known which bytes are already in the object store. They would otherwise look like an
  // uneven load or a full disk.
  if (input.topology != nullptr && input.topology->droppable_unknown) return false;
  const Membership& membership = input.membership;
  if (!membership.down_zones.empty() || !membership.drain_blocker.empty()) return false;
  const auto is_settled = [&](const PodState& pod) {
    return pod.ready || std::ranges::count(membership.unschedulable, pod.id.value()) > 0;
  };
  return membership.leaving.empty() && !membership.broker_replacement.node && !input.rolling &&
         std::ranges::all_of(membership.brokers(), &resources::Member::runs) &&
         std::ranges::all_of(input.brokers, is_settled);
}

bool MovesReplicasOrLeaders(const PlannedStep& step) {
  return step.request<ReassignPartitions>() != nullptr || step.request<ElectPreferredLeaders>() != nullptr;
}

}  // namespace

BalanceSteps Balancer::Plan(const BalancerInput& input) {
  const ClusterResource& cluster = input.cluster;
  const Membership& membership = input.membership;
  const bool stable = IsStable(input);
  BalanceSteps planned{.status = cluster.status.balance};
  if (input.topology != nullptr && !cluster.spec.hibernated) {
    const ThrottleState throttle = ThrottleStateOf(input);
    BalanceGoals goals = GoalsOf(membership, *input.topology);
    goals.window_blocker = input.window_blocker;
    const bool drains = !goals.drained.empty() && (goals.temporary_drain || membership.drain_blocker.empty());
    if (goals.temporary_drain && drains && membership.Find(goals.drained.front().value())->runs) {
      // Plan without the history, which would keep the replicas from moving again when the broker is back.
      planned = PlanBalance(cluster, *input.topology, std::move(goals), throttle,
                            membership.broker_replacement.current.reason);
    } else if (!goals.temporary_drain && (drains || stable) && membership.brokers().size() > 1) {
      planned = PlanWithHistory(input, std::move(goals), throttle);
    } else {
      planned = PlanBalance(cluster, *input.topology, std::nullopt, throttle);
    }
    // While brokers come, go or restart, replicas and leaders move only if a broker is being drained.
    DOHLE_CHECK(stable || drains || std::ranges::none_of(planned.steps, MovesReplicasOrLeaders));
  }
  if (!stable) planned.status = cluster.status.balance;
  if (!stable || !membership.unschedulable.empty() ||
      std::ssize(membership.brokers()) != cluster.spec.brokers) {
    planned.verdict = {};
  } else if (cluster.spec.brokers == 1 && input.topology != nullptr) {
    planned.verdict = {kReasonUpToDate, "The only broker has all replicas."};
  }
  // No throttle will be set for a paused Cluster, so topics must not wait for one.
  if (cluster.spec.paused) planned.permitted = input.requested_topics;
  DOHLE_CHECK(std::ranges::includes(input.requested_topics, planned.permitted));
  return planned;
}

BalanceSteps Balancer::PlanWithHistory(const BalancerInput& input, BalanceGoals goals,
                                       const ThrottleState& throttle) {
  const Topology& topology = *input.topology;
  const Membership& membership = input.membership;
  const auto staying = static_cast<int32_t>(membership.brokers().size() - membership.leaving.size() -
                                            membership.unschedulable.size());
  goals.replication_factors = InternalReplicationFactors(input.cluster.spec, topology, staying);
  return ContinueBalance(input.cluster, topology, std::move(goals), throttle, input.now_ms, history_);
}

BalanceSteps ContinueBalance(const ClusterResource& cluster, const Topology& topology, BalanceGoals goals,
                             const ThrottleState& throttle, int64_t now_ms, BalanceHistory& history) {
  history.Observe(topology, goals, now_ms);
  goals.moved = history.moved();
  goals.moves_settled = history.settled();
  goals.pending = history.pending();
  goals.follow_pending = history.follows_pending();
  goals.copy_window = history.copy_window();
  BalanceSteps planned = PlanBalance(cluster, topology, std::move(goals), throttle);
  if (planned.pending) history.set_pending(*std::move(planned.pending));
  for (const PlannedStep& step : planned.steps) {
    if (const auto* moves = step.request<ReassignPartitions>()) history.RecordStarted(topology, *moves);
  }
  return planned;
}

}  // namespace dohle::reconcile
