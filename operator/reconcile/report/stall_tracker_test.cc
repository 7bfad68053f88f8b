#include "operator/reconcile/report/stall_tracker.h"

#include <gtest/gtest.h>

namespace dohle::reconcile {
namespace {

class StallTrackerTest : public ::testing::Test {
 protected:
  StallTrackerTest() { observed_.cluster = &cluster_; }

  static PlannedStep Waiting(const char* object, Obstacle obstacle) {
    return BlockedStep({"Restart", object, "the spec has changed"}, std::move(obstacle));
  }
  // Observes the plan once a second, and returns the last report.
  std::string After(int seconds) {
    std::vector<StalledStep> stalled;
    for (int i = 0; i < seconds; ++i) stalled = tracker_.Observe(observed_, now_ms_ += 1000);
    return stalled.empty() ? "" : StallMessage(stalled);
  }

  ClusterResource cluster_;
  ClusterObservation observed_;
  PlannedSteps& steps_ = observed_.plan.steps;
  StallTracker tracker_;
  int64_t now_ms_ = 0;
};

TEST_F(StallTrackerTest, ReportsAWaitUntilItsObstacleChanges) {
  steps_ = {Waiting("a", Obstacle::Brief("it is late")), Waiting("b", Obstacle::Brief("it is late"))};
  EXPECT_EQ(After(60), "");
  EXPECT_EQ(After(1), "The step Restart on a has made no progress for more than a minute: it is late.");
  steps_.push_back(Waiting("unrelated", Obstacle{}));
  EXPECT_NE(After(1), "");
  steps_.pop_back();
  EXPECT_NE(After(1), "");
  steps_[0].obstacle->text = "it is starting";
  EXPECT_EQ(After(1), "");
}

TEST_F(StallTrackerTest, WhateverRepeatsItselfIsNoProgress) {
  for (int round = 0; round < 5; ++round) {
    steps_ = {Waiting("a", Obstacle::Brief(std::to_string(round) + " replicas lag")),
              Waiting("b", Obstacle{})};
    After(10);
    steps_ = {Waiting("a", Obstacle::Intended("it must stay ready"))};
    EXPECT_EQ(After(10), "");
    steps_ = {Waiting("a", Obstacle::Brief("it is not ready"))};
    After(10);
  }
  EXPECT_NE(After(1), "");
}

TEST_F(StallTrackerTest, ACopyThatAdvancesExcusesAWaitButNoFailure) {
  const PlannedStep failing{{"Apply", "Service/s", "it differs"}, ApplyObject{}};
  steps_ = {Waiting("a", Obstacle::Brief("the replicas are being copied")), failing};
  observed_.plan.moves.partitions.Add("orders");
  for (int64_t left = 10; left > 0; --left) {
    observed_.plan.moves.bytes = left;
    tracker_.OnAttempt(failing, absl::UnavailableError("no answer"), now_ms_);
    EXPECT_EQ(
        After(20),
        left > 7 ? "" : "The step Apply on Service/s has been failing for more than a minute: no answer.");
  }
  steps_.pop_back();
  EXPECT_EQ(After(60), "");
  EXPECT_NE(After(1), "");
}

}  // namespace
}  // namespace dohle::reconcile
