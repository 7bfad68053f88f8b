#include "operator/reconcile/status/progress.h"

#include <fmt/core.h>
#include <gtest/gtest.h>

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
    observed_.steps.clear();
    for (const int32_t id : ids) observed_.steps.emplace_back().action = RestartNode{.node = NodeId(id)};
    observed_.operation = CurrentOperation(observed_);
  }

  std::string Next() {
    progress_ = NextProgress(observed_, progress_);
    if (!progress_) return "none";
    return fmt::format("{} of {}, {} of {} bytes", progress_->remaining, progress_->total,
                       progress_->remaining_bytes, progress_->total_bytes);
  }

  ClusterResource cluster_;
  ClusterObservation observed_{.observe_status = MakeStatus(StatusCode::kUnavailable, "not observed")};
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
  observed_.steps[1].description.blocked_by = "another broker restarts first";
  EXPECT_EQ(CurrentOperation(observed_)->summary, "Restarting broker 1");
  observed_.steps[0].description.blocked_by = "a replica is not in sync";
  EXPECT_EQ(CurrentOperation(observed_)->summary, "Waiting to restart brokers 1 and 2");
  observed_.pods[0].ready = false;
  EXPECT_EQ(CurrentOperation(observed_)->summary,
            "Waiting for broker 0 to become ready before restarting brokers 1 and 2");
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

}  // namespace
}  // namespace dohle::reconcile
