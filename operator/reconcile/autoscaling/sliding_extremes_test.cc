#include "operator/reconcile/autoscaling/sliding_extremes.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <random>
#include <vector>

#include "lib/env/posix/testing/test_seed.h"

namespace dohle::reconcile::autoscaling {
namespace {

constexpr int64_t kKeepMs = 100'000;
constexpr int64_t kGapMs = 20'000;

TEST(SlidingExtremes, ReturnsNothingBeforeWindowIsFull) {
  SlidingExtremes extremes;
  EXPECT_FALSE(extremes.Max(0).has_value());
  extremes.Add(0, 3, kKeepMs, kGapMs);
  EXPECT_EQ(extremes.Max(0), 3);
  EXPECT_FALSE(extremes.Max(10'000).has_value());
  extremes.Add(10'000, 2, kKeepMs, kGapMs);
  EXPECT_EQ(extremes.Max(10'000), 3);
  EXPECT_EQ(extremes.Min(10'000), 2);
}

TEST(SlidingExtremes, GapClearsHistory) {
  SlidingExtremes extremes;
  extremes.Add(0, 3, kKeepMs, kGapMs);
  extremes.Add(kGapMs, 2, kKeepMs, kGapMs);
  EXPECT_FALSE(extremes.Max(kGapMs).has_value());
  EXPECT_EQ(extremes.Max(0), 2);
}

TEST(SlidingExtremes, MatchesBruteForce) {
  const uint64_t seed = env::TestSeed();
  SCOPED_TRACE(testing::Message() << "DOHLE_SEED=" << seed);
  std::mt19937_64 random(seed);
  SlidingExtremes extremes;
  std::vector<std::pair<int64_t, int32_t>> all;
  int64_t now = 0;
  for (int i = 0; i < 2000; ++i) {
    now += static_cast<int64_t>(random() % 9000);
    all.emplace_back(now, static_cast<int32_t>(random() % 20));
    extremes.Add(now, all.back().second, kKeepMs, kGapMs);
    const auto window = static_cast<int64_t>(random() % kKeepMs);
    if (now < window) continue;
    int32_t min = 1000, max = -1;
    for (const auto& [time, value] : all) {
      if (time < now - window) continue;
      min = std::min(min, value);
      max = std::max(max, value);
    }
    if (all.front().first > now - window) continue;
    ASSERT_EQ(extremes.Min(window), min);
    ASSERT_EQ(extremes.Max(window), max);
  }
}

}  // namespace
}  // namespace dohle::reconcile::autoscaling
