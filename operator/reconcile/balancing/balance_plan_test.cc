// Runs the golden cases in testdata/balance_plan.txt. See test_plan_cases.h for the file format and
// test_topology.h for the syntax of the input.
#include "operator/reconcile/balancing/balance_plan.h"

#include <gtest/gtest.h>

#include "operator/reconcile/balancing/testing/test_topology.h"
#include "operator/reconcile/common/testing/test_plan_cases.h"

namespace dohle::reconcile {
namespace {

TEST(BalancePlanTest, MatchesGoldenFile) {
  CheckPlanCases(DOHLE_TESTDATA "/balance_plan.txt", [](const PlanCase& one) {
    const TopologyText text(one.scenario);
    const BalancePlan plan = MakeBalancePlan(text.topology, text.goals);
    // After the plan has been executed, the next plan must be empty.
    const Topology reached = TopologyAfterPlan(text.topology, plan);
    const BalancePlan again = MakeBalancePlan(reached, text.goals);
    EXPECT_TRUE(again.moves.empty() && again.elect.empty()) << one.name << "\n" << ToText(reached, again);
    return ToText(text.topology, plan);
  });
}

}  // namespace
}  // namespace dohle::reconcile
