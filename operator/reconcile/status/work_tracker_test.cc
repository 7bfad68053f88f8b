#include "operator/reconcile/status/work_tracker.h"

#include <gtest/gtest.h>

namespace dohle::reconcile {
namespace {

class WorkTrackerTest : public ::testing::Test {
 protected:
  static constexpr int64_t kMib = 1 << 20;

  const WorkProgress& Observe(int64_t seconds, int64_t steps, int64_t partitions, int64_t mib) {
    tracker_.Observe({.time_ms = seconds * 1000,
                      .due_steps = steps,
                      .moves = RemainingMoves{partitions, partitions, mib * kMib}});
    return tracker_.progress();
  }
  WorkTracker tracker_;
};

TEST_F(WorkTrackerTest, ALongCopyMakesProgressUntilItStopsGaining) {
  EXPECT_EQ(Observe(0, 0, 0, 0).progressed_ms, std::nullopt);
  EXPECT_EQ(Observe(10, 1, 1, 100).progressed_ms, 10'000);
  EXPECT_EQ(Observe(20, 1, 1, 90).progressed_ms, 20'000);
  EXPECT_EQ(tracker_.progress().reassignment_estimate_ms, 90'000);
  Observe(30, 1, 1, 95);
  EXPECT_EQ(Observe(40, 1, 1, 91).progressed_ms, 20'000);
  EXPECT_EQ(Observe(50, 0, 0, 0).progressed_ms, std::nullopt);
  EXPECT_EQ(tracker_.progress().planned_bytes, 0);
  EXPECT_EQ(tracker_.progress().reassignment_estimate_ms, std::nullopt);
}

TEST_F(WorkTrackerTest, AStepThatComesAndGoesIsNotProgress) {
  Observe(1, 2, 0, 0);
  Observe(2, 1, 0, 0);
  Observe(3, 2, 0, 0);
  EXPECT_EQ(Observe(4, 1, 0, 0).progressed_ms, 2000);
}

TEST_F(WorkTrackerTest, EachRestartIsProgress) {
  for (const int64_t left : {3, 2}) {
    tracker_.Observe(
        {.time_ms = 10 - left, .due_steps = 1, .operation = Operation{"RollingRestart", "", left}});
    EXPECT_EQ(tracker_.progress().progressed_ms, 10 - left);
  }
}

TEST_F(WorkTrackerTest, TheTotalKeepsCompletedWorkAndSurvivesAFailedObservation) {
  Observe(1, 1, 4, 400);
  Observe(2, 1, 1, 100);
  tracker_.Observe({.time_ms = 3000, .due_steps = 1});
  EXPECT_EQ(tracker_.progress().progressed_ms, 2000);
  const WorkProgress& progress = Observe(4, 1, 3, 300);
  EXPECT_EQ(progress.planned_partitions, 6);
  EXPECT_EQ(progress.planned_bytes, 600 * kMib);
  EXPECT_EQ(Observe(5, 1, 3, 290).progressed_ms, 5000) << "the new moves have their own minimum";
}

}  // namespace
}  // namespace dohle::reconcile
