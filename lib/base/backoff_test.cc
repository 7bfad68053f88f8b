#include "lib/base/backoff.h"

#include <gtest/gtest.h>

namespace dohle {
namespace {

TEST(BackoffTest, DoublesUpToTheMaximum) {
  constexpr Backoff kPolicy = Backoff::FromMs(5000, 30'000);
  EXPECT_EQ(kPolicy.DelayMs(-1), 5000);
  EXPECT_EQ(kPolicy.DelayMs(0), 5000);
  EXPECT_EQ(kPolicy.DelayMs(2), 20'000);
  EXPECT_EQ(kPolicy.DelayMs(3), 30'000);
  EXPECT_EQ(kPolicy.DelayMs(INT64_MAX), 30'000);
  EXPECT_EQ(Backoff().DelayMs(5), 0);
}

TEST(BackoffTest, JitterRemovesAtMostHalfOfTheDelay) {
  constexpr Backoff kPolicy = Backoff::FromMs(1000, 30'000);
  EXPECT_EQ(kPolicy.JitteredDelay(1, 1000), absl::Seconds(1));
  EXPECT_EQ(kPolicy.JitteredDelay(1, 999), absl::Milliseconds(1999));
}

}  // namespace
}  // namespace dohle
