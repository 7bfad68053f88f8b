// The steps by which a Cluster's replicas get to where they shall be: what of a balance plan is begun now,
// what waits and for what, the throttle. Pure; level-based, as all of it is planned anew each turn.
//
// spec.balance.mode is about loads only: what has to be moved for another reason goes without approval. A
// plan to approve is known by an id that tells its occasion: brokers with their racks, tolerance, and the
// plan finished before it. So it doesn't change as sizes and traffic do, and an approval is good until the
// plan is finished or a broker comes or goes.
//
// Nobody waits for replicas to be moved, but for those of brokers that are taken away: these hold the Cluster
// up until it is done (PlannedStep::background).
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "operator/api/cluster.h"
#include "operator/reconcile/balancing/balance_goals.h"
#include "operator/reconcile/cluster/cluster_plan.h"
#include "operator/reconcile/cluster/cluster_resource.h"
#include "operator/reconcile/cluster/formation.h"
#include "operator/reconcile/cluster/remaining_moves.h"
#include "operator/reconcile/kafka/topology.h"

namespace dohle::reconcile {

// What the brokers' dynamic defaults say of the throttle, and who said it; bytes a second.
struct ThrottleSight {
  int64_t ours = 0;  // 0: the operator has set none, or nobody tells
  bool others = false;
  double busiest_broker = 0;         // what clients bring it (BusiestBroker); 0: nothing, or unknown
  double to_keep_up = 0;             // what clients add to copies meanwhile (BusiestCopier); likewise
  std::set<std::string> awaited_by;  // topics whose replicas others are about to copy (copy_permits.h)
};

// By what brokers have by default now, and what is remembered of what the operator set: that may have been
// taken back already.
ThrottleSight SeeThrottle(const std::map<std::string, std::string>& defaults,
                          const std::map<std::string, std::string>& remembered);

struct BalanceSteps {
  std::vector<PlannedStep> steps;
  api::BalanceStatus status;  // for status.balance
  int64_t throttle = 0;       // what the operator is to set in the brokers' defaults; 0: nothing of its own
  std::set<std::string> permitted;  // of ThrottleSight::awaited_by: theirs is in place, or none is wanted
  RemainingMoves remaining;
  // The value for BalanceGoals::pending in the next turn. It is unset while balancing is interrupted, and the
  // previous value then stays valid.
  std::optional<PendingMoves> pending;
};

// Brokers that stay hold the replicas; those that leave hold none, once they are closed to new ones. Loads
// are judged while nobody leaves.
BalanceGoals GoalsOf(const Formation& formation, const Topology& topology);

// `goals` says which brokers there shall be and what topics ask; load, tolerance and limits are the spec's.
// No goals: replicas stay where they are for now, and only the throttle is looked at. `topology` must be
// whole: without one there is nothing to plan by, and status.balance stays as it is.
BalanceSteps PlanBalance(const ClusterResource& cluster, const Topology& topology,
                         std::optional<BalanceGoals> goals, const ThrottleSight& throttle = {});

}  // namespace dohle::reconcile
