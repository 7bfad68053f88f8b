// The short form of the benchmark for topics. It uses other curves than the published tables.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/bench/autoscaling/topic_workloads.h"

namespace dohle::bench {
namespace {

using enum PartitionPolicy;

TEST(TopicBenchmarkTest, DohleIsNoWorseThanDoingNothing) {
  for (const TopicWorkload& workload : PartitionWorkloads(2)) {
    const TopicScore dohle = PlayTopic(workload, kDohle);
    EXPECT_LE(dohle.overloaded_seconds, PlayTopic(workload, kNever).overloaded_seconds) << workload.name;
  }
}

TEST(TopicBenchmarkTest, AStepGetsThePartitionsThatItNeeds) {
  const TopicWorkload step = TopicStepWorkload(4);
  const TopicScore dohle = PlayTopic(step, kDohle);
  EXPECT_LE(dohle.overloaded_seconds, 600);
  EXPECT_LE(dohle.partitions, 2 * PlayTopicOptimum(step).partitions);
  EXPECT_EQ(dohle.reason, "WithinTargets");
}

TEST(TopicBenchmarkTest, AGroupWithAConsumerForEachPartitionRecovers) {
  TopicWorkload step = TopicStepWorkload(4);
  step.partitions = step.consumers;
  const TopicScore dohle = PlayTopic(step, kDohle);
  EXPECT_LE(dohle.overloaded_seconds, 1800);
  EXPECT_EQ(dohle.reason, "WithinTargets");
}

TEST(TopicBenchmarkTest, AHotKeyAddsNoPartitionAndIsNamed) {
  const TopicScore dohle = PlayTopic(TopicHotKeyWorkload(), kDohle);
  EXPECT_EQ(dohle.growths, 0);
  EXPECT_EQ(dohle.reason, "HotPartition");
  EXPECT_THAT(dohle.note, testing::HasSubstr("partition 0 gets"));
}

TEST(TopicBenchmarkTest, BurstsAddAtMost54Partitions) {
  for (uint32_t seed = 2; seed <= 6; ++seed) {
    const TopicWorkload bursts = BurstWorkload("Bursts", GenerateBursts(seed));
    const TopicScore dohle = PlayTopic(bursts, kDohle);
    EXPECT_LE(dohle.partitions, 54) << "seed " << seed;
    EXPECT_LT(dohle.overloaded_seconds, PlayTopic(bursts, kNever).overloaded_seconds) << "seed " << seed;
  }
}

TEST(TopicBenchmarkTest, ASlowDatabaseCausesOneGrowthEvenIfTheOperatorRestarts) {
  for (const ConsumerPolicy policy : {ConsumerPolicy::kOnNeed, ConsumerPolicy::kOnLag}) {
    for (const int32_t restart_seconds : {0, 700}) {
      SCOPED_TRACE(testing::Message()
                   << "policy " << static_cast<int>(policy) << ", restart " << restart_seconds);
      TopicWorkload database = SlowDatabaseWorkload();
      database.consumer_policy = policy;
      database.restart_seconds = restart_seconds;
      const TopicScore dohle = PlayTopic(database, kDohle);
      ASSERT_EQ(dohle.growths, 1);
      EXPECT_EQ(dohle.last_change->outcome, api::ScalingOutcome::kDidNotHelp);
      EXPECT_EQ(dohle.reason, "GrowthWouldNotHelp");
    }
  }
}

TEST(TopicBenchmarkTest, TheConsumersNeededAreSteadierThanTheLag) {
  for (TopicWorkload workload : ConsumerWorkloads(2)) {
    const TopicScore on_need = PlayTopic(workload, kNever);
    workload.consumer_policy = ConsumerPolicy::kOnLag;
    const TopicScore on_lag = PlayTopic(workload, kNever);
    EXPECT_LE(2 * on_need.consumer_changes, on_lag.consumer_changes) << workload.name;
    EXPECT_LE(on_need.overloaded_seconds, on_lag.overloaded_seconds) << workload.name;
    EXPECT_LE(on_need.consumer_hours, 1.3 * on_lag.consumer_hours) << workload.name;
  }
}

}  // namespace
}  // namespace dohle::bench
