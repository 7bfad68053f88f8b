// Turns a balance plan into the steps of a Cluster: the moves that start now, the moves that wait, and the
// replication throttle. The functions are pure, and everything is planned again in each reconcile pass.
//
// spec.balance.mode and the maintenance windows only govern moves that even out load. Moves for any other
// reason need neither an approval nor a window. The ID of a plan that needs approval is derived from the
// brokers and their racks, the tolerance, and the previously finished plan. It does not depend on sizes or
// traffic, so an approval stays valid until the plan has finished or a broker is added or removed.
//
// Moves are background steps (Priority::kBackground), except for those that drain a broker.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "operator/api/cluster.h"
#include "operator/reconcile/common/kafka/topology.h"
#include "operator/reconcile/decide/balancing/balance_goals.h"
#include "operator/reconcile/decide/balancing/remaining_moves.h"
#include "operator/reconcile/decide/balancing/replication_throttle.h"
#include "operator/reconcile/decide/membership/membership.h"
#include "operator/reconcile/decide/plan/planned_step.h"
#include "operator/reconcile/observe/state/cluster_resource.h"

namespace dohle::reconcile {

// The observed state of the replication throttle. All rates are in bytes per second.
struct ThrottleState {
  // The throttle that the operator has set, or 0 if there is none or it is unknown.
  int64_t operator_rate = 0;
  // True if another tool has set a throttle.
  bool set_externally = false;
  double busiest_broker = 0;       // The result of MaxBrokerTraffic(), or 0 if it is unknown.
  double copied_produce_rate = 0;  // The result of MaxCopiedProduceRate(), or 0 if it is unknown.
  // The topics that the topic reconciler wants to copy once they are throttled (see copy_permits.h).
  std::set<std::string> requested_topics;
  // True if the operator's record lists a throttle rate that the brokers no longer have.
  bool rate_removed = false;
};

// Determines whether the operator or another tool has set the current throttle. `defaults` is the
// cluster-wide dynamic broker configuration. `remembered` is the operator's record of its own settings, which
// may still list a throttle that has already been removed.
ThrottleState ObserveThrottle(const std::map<std::string, std::string>& defaults,
                              const std::map<std::string, std::string>& remembered);

struct BalanceSteps {
  std::vector<PlannedStep> steps;
  api::BalanceStatus status;  // The new value of status.balance.
  int64_t throttle = 0;       // The throttle that the operator should set, or 0 for none.
  // The topics from ThrottleState::requested_topics that may be copied now, because their throttle is in
  // place or none is wanted.
  std::set<std::string> permitted;
  // The reassignments in progress and the planned moves, except for moves that still need approval.
  RemainingMoves remaining;
  BalanceVerdict verdict;
  // The value for BalanceGoals::pending in the next pass. It is unset while balancing is interrupted, and the
  // previous value then stays valid.
  std::optional<PendingMoves> pending;
  bool waits_for_window = false;  // True if moves for load wait for a maintenance window.
  ForeignThrottles foreign_throttles;
};

// Returns the balance goals for `membership`. The brokers that stay in the cluster may hold replicas. A
// broker that is being removed, or whose volumes are being replaced, is drained once it is cordoned or down.
// Load is balanced only while no broker needs a drain.
//
// During a volume replacement, BalanceGoals::brokers is empty, so that any registered broker may take the
// replicas. The replaced broker appears in BalanceGoals::drained only once it is cordoned or down, and the
// caller must not pass the goals to PlanBalance() before then.
BalanceGoals GoalsOf(const Membership& membership, const Topology& topology);

// Plans the balancing steps and the throttle. `goals` supplies the brokers and the replication factors, while
// the mode, the tolerance and the limits come from the spec. If `goals` is nullopt, no move is started and
// only the throttle is maintained.
//
// `topology` must be a complete observation. Without one, the caller must skip this function and keep
// status.balance unchanged. For a temporary drain, `goals` must drain exactly one broker, and
// `replacement_reason` explains why its volumes are replaced.
BalanceSteps PlanBalance(const ClusterResource& cluster, const Topology& topology,
                         std::optional<BalanceGoals> goals, const ThrottleState& throttle = {},
                         const std::string& replacement_reason = "");

// Replaces PlanBalance() while the Cluster restores a backup. The result has a blocked step for each broker whose
// drain waits for the restore. `topology` may be null.
BalanceSteps AwaitRestore(const Membership& membership, const Topology* topology);

}  // namespace dohle::reconcile
