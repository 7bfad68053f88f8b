#include "operator/reconcile/report/progress.h"

#include <fmt/core.h>
#include <gtest/gtest.h>

#include "operator/reconcile/report/cluster_observation.h"

namespace dohle::reconcile {
namespace {

class ProgressTest : public ::testing::Test {
 protected:
  ProgressTest() {
    observed_.cluster = &cluster_;
    for (int32_t id = 0; id < 3; ++id) observed_.pods.push_back({.id = NodeId(id), .ready = true});
  }

  // Plans restarts of the nodes `ids`.
  void PlanRestarts(const std::vector<int32_t>& ids) {
    observed_.plan.steps.clear();
    for (const int32_t id : ids) observed_.plan.steps.emplace_back().action = Wish{.node = NodeId(id)};
    observed_.operation = CurrentOperation(observed_);
  }

  std::string Next() {
    progress_ = NextProgress(observed_, progress_);
    if (!progress_) return "none";
    return fmt::format("{} of {}, {} of {} bytes", progress_->remaining, progress_->total,
                       progress_->remaining_bytes, progress_->total_bytes);
  }

  ClusterResource cluster_;
  ClusterObservation observed_{{.observe_status = UnavailableError("not observed")}};
  std::optional<api::ProgressStatus> progress_;
};

TEST_F(ProgressTest, ARestartIsFinishedWhenItsNodeIsReady) {
  PlanRestarts({0, 1, 2});
  EXPECT_EQ(Next(), "3 of 3, 0 of 0 bytes");
  observed_.pods[0].ready = false;
  PlanRestarts({1, 2});
  EXPECT_EQ(Next(), "3 of 3, 0 of 0 bytes");
  observed_.pods[0].ready = true;
  EXPECT_EQ(Next(), "2 of 3, 0 of 0 bytes");
  observed_.pods[2].ready = false;
  PlanRestarts({});
  EXPECT_EQ(Next(), "1 of 3, 0 of 0 bytes");
  observed_.pods[2].ready = true;
  EXPECT_EQ(Next(), "none");
  observed_.pods[2].ready = false;
  EXPECT_EQ(Next(), "none") << "a later crash is not a rolling restart";
}

TEST_F(ProgressTest, BlockedBrokersAreNotReportedAsRestarting) {
  PlanRestarts({1, 2});
  observed_.plan.steps[1].obstacle = Obstacle::Brief("another broker restarts first");
  EXPECT_EQ(CurrentOperation(observed_)->summary, "Restarting broker 1");
  observed_.plan.steps[0].obstacle = Obstacle::Brief("a replica is not in sync");
  EXPECT_EQ(CurrentOperation(observed_)->summary, "Waiting to restart brokers 1 and 2");
  observed_.pods[0].ready = false;
  EXPECT_EQ(CurrentOperation(observed_)->summary,
            "Waiting for broker 0 to become ready before restarting brokers 1 and 2");
}

TEST_F(ProgressTest, InternalReplicasDoNotRestartTheProgress) {
  observed_.operation = Operation{"DrainingBrokers", "", 10, "replica", 5000};
  EXPECT_EQ(Next(), "10 of 10, 5000 of 5000 bytes");
  observed_.operation = Operation{"DrainingBrokers", "", 30, "replica", 100};
  observed_.operation->only_internal = true;
  EXPECT_EQ(Next(), "0 of 10, 100 of 5000 bytes");
  progress_.reset();
  EXPECT_EQ(Next(), "none");
}

TEST_F(ProgressTest, TheTotalsBelongToOneOperation) {
  observed_.operation = Operation{"DrainingBrokers", "", 10, "replica", 5000};
  EXPECT_EQ(Next(), "10 of 10, 5000 of 5000 bytes");
  observed_.operation = Operation{"DrainingBrokers", "", 4, "replica", 6000};
  EXPECT_EQ(Next(), "4 of 10, 6000 of 6000 bytes");
  observed_.operation = Operation{"MovingReplicas", "", 2, "replica", 100};
  EXPECT_EQ(Next(), "2 of 2, 100 of 100 bytes");
  observed_.operation.reset();
  EXPECT_EQ(Next(), "none");
}

class WorkTrackerTest : public ::testing::Test {
 protected:
  static constexpr int64_t kMib = 1 << 20;

  const WorkProgress& Observe(int64_t seconds, int64_t steps, int64_t partitions, int64_t mib) {
    UserFirstCount count;
    count.Add("orders", partitions);
    tracker_.Observe(
        {.time_ms = seconds * 1000, .due_steps = steps, .moves = RemainingMoves{count, count, mib * kMib}});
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
