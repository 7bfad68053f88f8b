#include "lib/base/client_budget.h"

#include <gtest/gtest.h>

namespace dohle {
namespace {

TEST(ClientBudgetTest, AChargeMovesToAnotherClientOnlyIfItFits) {
  ClientBudget budget(160, 80);
  {
    ClientCharge first, second;
    EXPECT_FALSE(first.TrySet(budget, "a", 41, /*eighths=*/4));
    EXPECT_TRUE(first.TrySet(budget, "a", 70));
    EXPECT_TRUE(first.TrySet(budget, "a", 80));
    EXPECT_TRUE(second.TrySet(budget, "b", 10));
    EXPECT_FALSE(second.TrySet(budget, "a", 10));
    EXPECT_EQ(budget.used_by("b"), 10U);
    first.ShrinkTo(70);
    EXPECT_TRUE(second.TrySet(budget, "a", 10));
    EXPECT_EQ(budget.used_by("a"), 80U);
    EXPECT_EQ(budget.clients(), 1U);
  }
  EXPECT_EQ(budget.used(), 0U);
}

TEST(FairShareTest, ReducesOnlyTheLargestCounts) {
  EXPECT_EQ(FairShare({500, 10, 900, 30}, 240), 100U);
  EXPECT_EQ(FairShare({10, 30}, 40), SIZE_MAX);
}

TEST(GrantFairlyTest, EarlierDemandsOfOneClientDoNotDisplaceAnother) {
  EXPECT_EQ(GrantFairly({{1, 5}, {1, 5}, {2, 3}}, 10), (std::vector<bool>{true, false, true}));
  EXPECT_EQ(GrantFairly({{1, 5}, {1, 5}}, 10), (std::vector<bool>{true, true}));
}

TEST(GrantFairlyTest, UsesTheLimitIfEveryDemandExceedsItsShare) {
  EXPECT_EQ(GrantFairly({{1, 5}, {2, 5}, {3, 5}}, 10), (std::vector<bool>{true, true, false}));
}

}  // namespace
}  // namespace dohle
