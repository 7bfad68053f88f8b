// Runs the golden cases in testdata/heal_plan.txt. See test_plan_cases.h for the file format and test_input.h
// for the syntax of the input.
#include "operator/reconcile/healing/heal_plan.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "operator/reconcile/common/testing/test_plan_cases.h"
#include "operator/reconcile/healing/testing/test_input.h"

namespace dohle::reconcile {
namespace {

TEST(HealPlanTest, MatchesGoldenFile) {
  CheckPlanCases("operator/reconcile/healing/testdata/heal_plan.txt", [](const PlanCase& one) {
    const HealingInputText text(one.scenario);
    const HealPlan plan = PlanHealing(text.input());
    const auto taken = std::count_if(plan.steps.begin(), plan.steps.end(), [](const HealStep& step) {
      return step.kind == HealStep::Kind::kRestartPod && !step.blocked();
    });
    EXPECT_LE(taken, 1) << one.name;
    return ToText(plan);
  });
}

}  // namespace
}  // namespace dohle::reconcile
