#include "operator/reconcile/rolling/roll_watch.h"

#include <gtest/gtest.h>

namespace dohle::reconcile {
namespace {

class RollWatchTest : public ::testing::Test {
 protected:
  RollWatchTest() { sight_.under_way = sight_.all_ready = true; }
  std::string After(int64_t seconds) {
    sight_.now_ms += seconds * 1000;
    return watch_.Look(sight_);
  }
  RollWatch watch_;
  RollSight sight_;
};

TEST_F(RollWatchTest, PartitionsWithoutLeader) {
  sight_.leaderless = 2;
  EXPECT_EQ(After(0), "");
  EXPECT_EQ(After(29), "");
  EXPECT_EQ(After(1), "the cluster has had 2 partitions without a leader for 30 s");
  sight_.leaderless = 0;
  EXPECT_EQ(After(1), "") << "the rolling restart resumes automatically";
  sight_.leaderless = 1;
  EXPECT_EQ(After(40), "");
}

TEST_F(RollWatchTest, ReplicasThatDontCatchUp) {
  sight_.behind = 10;
  EXPECT_EQ(After(0), "");
  EXPECT_EQ(After(100), "");
  sight_.behind = 9;
  EXPECT_EQ(After(100), "") << "another replica has caught up";
  EXPECT_EQ(After(119), "");
  EXPECT_EQ(After(1),
            "the cluster has 9 under-replicated partitions, and no replica has caught up for 2 min");
  sight_.behind = 8;
  EXPECT_EQ(After(1), "");
}

TEST_F(RollWatchTest, IgnoresPartitionsWhileBrokerIsNotReady) {
  sight_.all_ready = false;
  sight_.leaderless = sight_.behind = 5;
  EXPECT_EQ(After(0), "");
  EXPECT_EQ(After(1000), "");
  sight_.all_ready = true;
  EXPECT_EQ(After(29), "");
}

TEST_F(RollWatchTest, HoldsWhenCanaryFails) {
  sight_.canary_trouble = "NOT_ENOUGH_REPLICAS";
  sight_.canary_failing_ms = 9'000;
  EXPECT_EQ(After(1), "");
  sight_.canary_failing_ms = 12'000;
  EXPECT_EQ(After(1), "the canary (a test write and read) has failed for 10 s: NOT_ENOUGH_REPLICAS");
}

TEST_F(RollWatchTest, ResetsTimersForNewRoll) {
  sight_.leaderless = 2;
  EXPECT_EQ(After(0), "");
  sight_.under_way = false;
  EXPECT_EQ(After(60), "");
  sight_.under_way = true;
  EXPECT_EQ(After(1), "");
}

}  // namespace
}  // namespace dohle::reconcile
