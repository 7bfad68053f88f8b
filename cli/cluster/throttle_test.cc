#include "cli/cluster/throttle.h"

#include <gtest/gtest.h>

namespace dohle::cli {
namespace {

TEST(ThrottleTest, ARateIsPositiveAndHasABinaryUnit) {
  EXPECT_EQ(ParseThrottleRate("500").value_or(0), 500);
  EXPECT_EQ(ParseThrottleRate("50MiB").value_or(0), 50 << 20);
  for (const char* text : {"", "0", "-1", "MiB", "5MB", "8589934592GiB"})
    EXPECT_FALSE(ParseThrottleRate(text).ok()) << text;
}

}  // namespace
}  // namespace dohle::cli
