#include "lib/base/rule.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "lib/base/testing/without_rule.h"

namespace dohle {
namespace {

TEST(RuleTest, OnlyTheNamedRuleIsDisabledUntilTheOutermostScopeEnds) {
  EXPECT_TRUE(DOHLE_RULE(majority));
  {
    const WithoutRule outer(RuleId::majority);
    {
      const WithoutRule inner(RuleId::majority);
    }
    EXPECT_FALSE(DOHLE_RULE(majority));
    EXPECT_TRUE(DOHLE_RULE(persist_votes));
  }
  EXPECT_TRUE(DOHLE_RULE(majority));
}

TEST(RuleTest, AMisspeltNameIsAnErrorThatPointsToTheList) {
  EXPECT_EQ(RuleNamed("majority").value(), RuleId::majority);
  EXPECT_THAT(RuleNamed("majorty").status().ToString(),
              testing::AllOf(testing::HasSubstr("\"majorty\""), testing::HasSubstr("lib/base/rules.inc")));
}

}  // namespace
}  // namespace dohle
