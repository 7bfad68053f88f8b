#include "operator/reconcile/cluster/fencing_tracker.h"

#include <gtest/gtest.h>

namespace dohle::reconcile {
namespace {

class FencingTrackerTest : public testing::Test {
 protected:
  bool IsJustFencedAt(int seconds, bool fenced = true) {
    Topology topology;
    topology.brokers.push_back({.id = NodeId(1), .fenced = fenced});
    tracker_.Observe(env::MonotonicTime() + absl::Seconds(seconds), &topology);
    return topology.brokers.front().just_fenced;
  }

  FencingTracker tracker_;
};

TEST_F(FencingTrackerTest, WaitsAfterEachFencing) {
  EXPECT_TRUE(IsJustFencedAt(10));
  EXPECT_TRUE(IsJustFencedAt(14));
  EXPECT_FALSE(IsJustFencedAt(15));
  EXPECT_FALSE(IsJustFencedAt(16, /*fenced=*/false));
  EXPECT_TRUE(IsJustFencedAt(17));
}

TEST_F(FencingTrackerTest, FailedObservationRestartsOnlyTheWaitOfARunningBroker) {
  EXPECT_TRUE(IsJustFencedAt(10));
  tracker_.ObserveFailure({{.id = NodeId(0), .container_running = true}, {.id = NodeId(1)}});
  EXPECT_FALSE(IsJustFencedAt(15));
  tracker_.ObserveFailure({{.id = NodeId(1), .container_running = true}});
  EXPECT_TRUE(IsJustFencedAt(16));
}

}  // namespace
}  // namespace dohle::reconcile
