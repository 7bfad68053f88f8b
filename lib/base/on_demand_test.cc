#include "lib/base/on_demand.h"

#include <gtest/gtest.h>

namespace dohle {
namespace {

TEST(OnDemandTest, SharesOnlyTheDefaultValue) {
  OnDemand<int> original;
  OnDemand<int> copy = original;
  EXPECT_EQ(&*original, &*copy);
  original.Mutable() = 7;
  EXPECT_EQ(*copy, 0);
  copy = original;
  original.Reset();
  EXPECT_EQ(*original, 0);
  EXPECT_EQ(*copy, 7);
}

}  // namespace
}  // namespace dohle
