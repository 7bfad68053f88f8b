#include "lib/env/limited_log.h"

#include <gtest/gtest.h>

#include <string>

namespace dohle::log {
namespace {

TEST(RateLimitTest, CountsTheLinesThatItSuppresses) {
  const env::MonotonicTime start = env::MonotonicTime() + absl::Hours(1);
  RateLimit limit(2);
  int written = 0;
  for (int i = 0; i < 7; ++i) written += limit.Admit(start + absl::Seconds(i));
  EXPECT_EQ(written, 2);
  EXPECT_EQ(limit.EndWindowIfDue(start + absl::Seconds(59)), 0);
  EXPECT_EQ(limit.EndWindowIfDue(start + kRateLimitWindow), 5);
  EXPECT_EQ(limit.EndWindowIfDue(start + kRateLimitWindow), 0);
  EXPECT_TRUE(limit.Admit(start + kRateLimitWindow));
}

TEST(ShortenTest, KeepsBothEndsOfALongMessage) {
  EXPECT_EQ(Shorten("short"), "short");
  const std::string shortened = Shorten("group " + std::string(30'000, 'x') + " is empty");
  EXPECT_LT(shortened.size(), kMaxLimitedMessageBytes + 50);
  EXPECT_TRUE(shortened.starts_with("group x"));
  EXPECT_TRUE(shortened.ends_with("x is empty"));
}

}  // namespace
}  // namespace dohle::log
