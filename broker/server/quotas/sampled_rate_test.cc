#include "broker/server/quotas/sampled_rate.h"

#include <gtest/gtest.h>

namespace dohle::server {
namespace {

env::MonotonicTime AtMs(int64_t ms) { return env::MonotonicTime() + absl::Milliseconds(ms); }

TEST(SampledRateTest, AllowsABurstOfTenWindowsAndDelaysTheExcess) {
  SampledRate rate({});
  rate.Record(1000, AtMs(0));
  EXPECT_EQ(rate.Delay(100, AtMs(0)), absl::ZeroDuration());
  rate.Record(500, AtMs(0));
  EXPECT_EQ(rate.PerSecond(AtMs(0)), 150);
  EXPECT_EQ(rate.Delay(100, AtMs(0)), absl::Seconds(5));
  EXPECT_EQ(rate.Delay(100, AtMs(2300)), absl::Milliseconds(4700));
  EXPECT_EQ(rate.PerSecond(AtMs(11'000)), 0);
}

TEST(SampledRateTest, HoldsAGreedyClientToItsLimit) {
  SampledRate rate({});
  env::MonotonicTime now;
  double sent = 0;
  for (; now < AtMs(600'000); sent += 100) {
    rate.Record(100, now);
    now = now + std::max(absl::Milliseconds(1), rate.Delay(1000, now));
  }
  EXPECT_NEAR(sent / 600, 1000, 100);
}

TEST(SampledRateTest, CapsTheDelayAtWhatTheProtocolCanHold) {
  SampledRate rate({});
  rate.Record(1e9, AtMs(0));
  EXPECT_EQ(rate.Delay(1e-300, AtMs(0)), absl::Milliseconds(INT32_MAX));
}

TEST(TokenBucketTest, StartsFullMayBeOverdrawnAndRefills) {
  TokenBucket bucket({});
  EXPECT_EQ(bucket.Tokens(1, AtMs(0)), 11);
  bucket.Take(16, 1, AtMs(0));
  EXPECT_EQ(bucket.Delay(1, AtMs(144)), absl::Milliseconds(4856));
  EXPECT_EQ(bucket.Tokens(1, AtMs(100'000)), 11);
}

}  // namespace
}  // namespace dohle::server
