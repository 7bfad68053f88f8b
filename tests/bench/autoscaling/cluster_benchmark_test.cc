// Runs the short form of the broker autoscaler's benchmark, and checks its targets.
#include <gtest/gtest.h>

#include <cmath>

#include "tests/bench/autoscaling/cluster_workloads.h"
#include "tests/support/test_scale.h"

namespace dohle::bench {
namespace {

// Returns Dohle's score, which must not be worse than that of a cluster that is never scaled.
ClusterScore DohleScore(const ClusterWorkload& workload) {
  ClusterScore score = Simulate(workload, DohlePolicy());
  EXPECT_LE(score.overloaded_seconds, Simulate(workload, NeverScale()).overloaded_seconds) << workload.name;
  return score;
}

TEST(ClusterBenchmark, AStepIsServedSoonWithAtMostTwiceTheBrokers) {
  for (const double factor : {1.5, 2.0, 2.5, 3.0, 4.0, 5.0, 7.0, 10.0}) {
    const ClusterScore score = DohleScore(LoadStep(factor));
    EXPECT_LE(score.overloaded_seconds, factor <= 4 ? 180 : 300) << factor;
    EXPECT_LE(score.most_brokers, 2 * std::ceil(3 * factor)) << factor;
    EXPECT_LE(score.brokers.back(), 1.25 * 3 * factor + 1) << factor;
  }
}

TEST(ClusterBenchmark, ADailyCycleIsNeverOverloaded) {
  const ClusterScore score = DohleScore(FromTrace("daily", DailyCycle(Scaled(2, 28), 1), /*tiered=*/true));
  EXPECT_EQ(score.overloaded_seconds, 0);
  EXPECT_LE(score.cost, 1.15);
}

TEST(ClusterBenchmark, SurgesAreFollowed) {
  const ClusterScore score = DohleScore(FromTrace("surges", Surges(Scaled(3, 14), 1), /*tiered=*/true));
  EXPECT_LE(score.overloaded_percent(), 0.25);
  EXPECT_LE(score.cost, 1.4);
}

TEST(ClusterBenchmark, NoiseCausesFewMoves) {
  const ClusterScore score = DohleScore(FromTrace("noise", NoisyLoad(14, 1), /*tiered=*/false));
  EXPECT_LE(score.overloaded_percent(), 0.5);
  EXPECT_LE(score.changes_per_day(), 12);
  EXPECT_LE(score.cost, 2.5);
}

TEST(ClusterBenchmark, AnHourlyJobFindsItsBrokersFromTheThirdOn) {
  EXPECT_EQ(DohleScore(HourlyJob()).overloaded_seconds, 0);
}

TEST(ClusterBenchmark, AReplayAndAHotKeyChangeNothing) {
  for (const ClusterWorkload& workload : {ShortReplay(), HotKey()}) {
    EXPECT_EQ(DohleScore(workload).changes, 0) << workload.name;
    EXPECT_GT(Simulate(workload, HpaPolicy()).changes, 0) << "the load must tempt a simple rule";
  }
}

}  // namespace
}  // namespace dohle::bench
