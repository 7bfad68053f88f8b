// Decides in each reconcile pass whether the replicas of a Cluster may move, and with which goals. This is
// the only planner that moves replicas for a Cluster. It drains brokers in every balance mode, and it
// balances load only while the set of brokers is stable.
//
// Use one Balancer for each Cluster. It is not thread-safe and must be used on one executor.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <string>

#include "operator/reconcile/common/kafka/topology.h"
#include "operator/reconcile/decide/balancing/balance_goals.h"
#include "operator/reconcile/decide/balancing/balance_history.h"
#include "operator/reconcile/decide/balancing/balance_steps.h"
#include "operator/reconcile/decide/membership/membership.h"
#include "operator/reconcile/observe/state/cluster_resource.h"
#include "operator/reconcile/observe/state/pod_state.h"

namespace dohle::reconcile {

// The references must outlive the call of Balancer::Plan().
struct BalancerInput {
  const ClusterResource& cluster;
  const Membership& membership;
  std::span<const PodState> brokers;              // The brokers in the result of NodePods().
  const Topology* topology = nullptr;             // Null if the cluster could not be observed.
  std::map<std::string, std::string> remembered;  // The operator's record of its dynamic settings.
  std::set<std::string> requested_topics;         // See ThrottleState::requested_topics.
  bool rolling = false;                           // True during a rolling restart.
  int64_t now_ms = 0;                             // The time on any monotonic clock.
  std::string window_blocker;                     // See BalanceGoals::window_blocker.
};

// Calls PlanBalance() after it has filled in the fields of `goals` that come from `history`. It then records
// the planned and the started moves in `history`.
BalanceSteps ContinueBalance(const ClusterResource& cluster, const Topology& topology, BalanceGoals goals,
                             const ThrottleState& throttle, int64_t now_ms, BalanceHistory& history);

class Balancer {
 public:
  // Plans the moves of replicas and leaders, and the throttle. It assumes that the returned moves will start.
  BalanceSteps Plan(const BalancerInput& input);

 private:
  BalanceSteps PlanWithHistory(const BalancerInput& input, BalanceGoals goals, const ThrottleState& throttle);

  BalanceHistory history_;
};

}  // namespace dohle::reconcile
