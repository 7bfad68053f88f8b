// The hard goals of the balance planner, which apply regardless of cost: replication factors, drained
// brokers, racks and disk limits.
#pragma once

#include <vector>

#include "operator/reconcile/common/kafka/topology.h"
#include "operator/reconcile/decide/balancing/balance_goals.h"
#include "operator/reconcile/decide/balancing/balance_plan.h"
#include "operator/reconcile/decide/balancing/placement.h"

namespace dohle::reconcile {

// Makes the changes to `placement` that the hard goals require. Goals that cannot be met are appended to
// `blocks`.
//
// A running broker is drained either completely or not at all, apart from partitions that have no leader. A
// broker that is down, or that is drained only temporarily, is drained as far as possible. With
// BalanceGoals::temporary_drain, only the drain is planned. Otherwise, with BalanceGoals::only_factors, only
// the replication factors are changed.
void SatisfyHardGoals(const Topology& topology, const BalanceGoals& goals, Placement& placement,
                      std::vector<BalanceBlock>& blocks);

}  // namespace dohle::reconcile
