#include "operator/reconcile/decide/rolling/roll_health.h"

#include <gtest/gtest.h>

namespace dohle::reconcile {
namespace {

class RollHealthMonitorTest : public ::testing::Test {
 protected:
  RollHealthMonitorTest() { health_.in_progress = health_.all_ready = true; }
  std::string After(int64_t seconds) {
    health_.now_ms += seconds * 1000;
    return watch_.Observe(health_);
  }
  RollHealthMonitor watch_;
  RollHealth health_;
};

TEST_F(RollHealthMonitorTest, HoldsWhenPartitionsHaveNoLeader) {
  health_.leaderless = 2;
  EXPECT_EQ(After(0), "");
  EXPECT_EQ(After(29), "");
  EXPECT_EQ(After(1), "the cluster has had 2 partitions without a leader for 30 s");
  health_.leaderless = 0;
  EXPECT_EQ(After(1), "") << "the rolling restart resumes automatically";
  health_.leaderless = 1;
  EXPECT_EQ(After(40), "");
}

TEST_F(RollHealthMonitorTest, IgnoresPartitionsWhileBrokerIsNotReady) {
  health_.all_ready = false;
  health_.leaderless = 5;
  EXPECT_EQ(After(0), "");
  EXPECT_EQ(After(1000), "");
  health_.all_ready = true;
  EXPECT_EQ(After(29), "");
}

TEST_F(RollHealthMonitorTest, HoldsWhenCanaryFails) {
  health_.canary_error = "NOT_ENOUGH_REPLICAS";
  health_.canary_failing_ms = 9'000;
  EXPECT_EQ(After(1), "");
  health_.canary_failing_ms = 12'000;
  EXPECT_EQ(After(1),
            "the canary (a test write and read) has failed for 10 s: NOT_ENOUGH_REPLICAS; if only the "
            "pending restarts "
            "can repair that, set spec.roll.canary to false until they are done");
}

TEST_F(RollHealthMonitorTest, ResetsTimersForNewRoll) {
  health_.leaderless = 2;
  EXPECT_EQ(After(0), "");
  health_.in_progress = false;
  EXPECT_EQ(After(60), "");
  health_.in_progress = true;
  EXPECT_EQ(After(1), "");
}

}  // namespace
}  // namespace dohle::reconcile
