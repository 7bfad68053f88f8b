#include "operator/reconcile/common/resync_interval.h"

#include <gtest/gtest.h>

namespace dohle::reconcile {
namespace {

TEST(ResyncInterval, GrowsWithNumberOfObjects) {
  EXPECT_EQ(ResyncInterval(absl::Seconds(5), 0), absl::Seconds(5));
  EXPECT_EQ(ResyncInterval(absl::Seconds(5), kObjectsAtMinInterval), absl::Seconds(5));
  EXPECT_EQ(ResyncInterval(absl::Seconds(5), 10'000), absl::Seconds(50));
  EXPECT_EQ(ResyncInterval(absl::Seconds(5), 1'000'000'000), kMaxResyncInterval);
  EXPECT_EQ(ResyncInterval(absl::Minutes(5), 1'000'000'000), absl::Minutes(5))
      << "a long interval is never shortened";
}

}  // namespace
}  // namespace dohle::reconcile
