#include "operator/reconcile/autoscaling/partition_decider.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <optional>
#include <string>
#include <vector>

#include <random>
#include "lib/env/posix/testing/test_seed.h"
#include "operator/reconcile/autoscaling/testing/test_loads.h"
#include "tests/support/test_scale.h"

namespace dohle::reconcile::autoscaling {
namespace {

using testing::HasSubstr;

constexpr double kPartitionTarget = 1 << 20;

// Simulates a topic under a load that is given in multiples of one partition's target.
class TopicRun {
 public:
  explicit TopicRun(int32_t partitions, int32_t max_partitions = 64) : partitions_(partitions) {
    limits_.max_partitions = max_partitions;
    limits_.bytes_per_second = kPartitionTarget;
    limits_.key_order = api::KeyOrder::kRelaxed;
  }

  struct Growth {
    int64_t time_ms;
    int32_t to;
    std::string note;
  };

  void Run(int64_t until_ms, const LoadShape& load, double noise = 0) {
    Noise factors(seed_, noise);
    for (; now_ms_ < until_ms; now_ms_ += period_ms_) {
      double observed = load(now_ms_) * kPartitionTarget;
      if (noise > 0) observed *= factors.Next();
      std::optional<double> rate = observed;
      if (gap_ && gap_(now_ms_)) rate.reset();
      RecordSustainedRate(rate);
      Evaluate(rate);
    }
  }
  // Tracks the highest sustained load. It must last for three observations, of which one may be missing.
  void RecordSustainedRate(std::optional<double> rate) {
    last_ = {last_[1], last_[2], rate};
    double sum = 0;
    int known = 0;
    for (const auto& one : last_) {
      sum += one.value_or(0);
      known += one ? 1 : 0;
    }
    if (known >= 2) sustained_ = std::max(sustained_, sum / known / kPartitionTarget);
  }
  void Evaluate(std::optional<double> rate) {
    PartitionObservation observed;
    observed.time_ms = now_ms_;
    observed.partitions = partitions_;
    observed.bytes_in_per_second = rate;
    observed.compacted = compacted_;
    observed.keyless = keyless_;
    if (obstacle_ && WouldGrow(limits_, observed, state_)) observed.obstacle = obstacle_;
    observed.max_partitions_that_fit = max_partitions_that_fit_;
    const PartitionDecision decision = DecidePartitions(limits_, observed, state_);
    if (decision.grow) {
      ASSERT_GT(decision.wanted, partitions_);
      ASSERT_LE(decision.wanted, limits_.max_partitions);
      partitions_ = decision.wanted;
      growths_.push_back({now_ms_, partitions_, decision.note});
    } else {
      if (reported_reasons_.empty() || reported_reasons_.back() != decision.reason)
        reported_reasons_.push_back(decision.reason);
    }
  }

  std::optional<bool> compacted_ = false;
  bool keyless_ = false;
  std::optional<kafka::GrowthObstacle> obstacle_;
  PartitionLimits limits_;
  PartitionScalingState state_;
  int32_t partitions_;
  int32_t max_partitions_that_fit_ = INT32_MAX;
  int64_t now_ms_ = 0;
  int64_t period_ms_ = kSecondMs;
  std::array<std::optional<double>, 3> last_;
  double sustained_ = 0;  // The highest sustained load, in partitions.
  uint64_t seed_ = 1;
  std::function<bool(int64_t)> gap_;
  std::vector<Growth> growths_;
  std::vector<std::string> reported_reasons_;  // The sequence of reasons for not growing.
};

TEST(PartitionDecider, ABurstOfFourTimesTheLoadGetsFourTimesThePartitionsInSeconds) {
  TopicRun topic(4);
  topic.Run(kHourMs, Step(3.6, 16, kMinuteMs));
  ASSERT_EQ(topic.growths_.size(), 1U);
  EXPECT_EQ(topic.partitions_, 16);
  EXPECT_LE(topic.growths_[0].time_ms - kMinuteMs, 4 * kSecondMs);
  EXPECT_THAT(topic.growths_[0].note,
              HasSubstr("16.0 MiB/s for 3 s, which is 4.0 MiB/s for each of 4 partitions"));
}

TEST(PartitionDecider, NeedsThreeObservationsWhenSamplingIsSlow) {
  TopicRun topic(4);
  topic.period_ms_ = 5 * kSecondMs;
  topic.Run(kHourMs, Step(3.6, 16, kMinuteMs));
  ASSERT_EQ(topic.growths_.size(), 1U);
  EXPECT_LE(topic.growths_[0].time_ms - kMinuteMs, 15 * kSecondMs);
}

TEST(PartitionDecider, SlightOverloadNeedsAMinute) {
  TopicRun topic(4);
  topic.Run(kHourMs, Step(3.6, 4.8, kMinuteMs));
  ASSERT_EQ(topic.growths_.size(), 1U);
  EXPECT_EQ(topic.partitions_, 6);
  EXPECT_GE(topic.growths_[0].time_ms - kMinuteMs, 50 * kSecondMs);
  EXPECT_LE(topic.growths_[0].time_ms - kMinuteMs, 70 * kSecondMs);
}

TEST(PartitionDecider, ATopicThatPreservesKeyOrderGrowsByWholeFactors) {
  TopicRun topic(6, 20);
  topic.limits_.key_order = api::KeyOrder::kStrict;
  topic.limits_.preserves_key_order = true;
  topic.Run(10 * kMinuteMs, Step(3, 7, kMinuteMs));
  EXPECT_EQ(topic.partitions_, 12);
  topic.Run(kHourMs, Step(3, 19, kMinuteMs));
  EXPECT_EQ(topic.partitions_, 12);
  EXPECT_EQ(topic.reported_reasons_.back(), partition_reason::kMaxPartitions);
}

TEST(PartitionDecider, AnApprovalOverrulesAnObstacleUpToItsNumber) {
  PartitionLimits limits{.max_partitions = 12, .bytes_per_second = 1, .approved_partitions = 11};
  PartitionObservation observed{
      .partitions = 6, .bytes_in_per_second = 100, .keyless = true, .compacted = false};
  observed.obstacle = {true, "an application reads it"};
  PartitionScalingState state;
  for (; observed.time_ms < kMinuteMs; observed.time_ms += kSecondMs)
    ASSERT_FALSE(DecidePartitions(limits, observed, state).grow);
  EXPECT_TRUE(
      DecidePartitions(limits, observed, state).note.ends_with("approve-partitions to \"12\" or more."));
  limits.approved_partitions = 12;
  observed.time_ms += kSecondMs;
  EXPECT_TRUE(DecidePartitions(limits, observed, state).grow);
}

TEST(PartitionDecider, IgnoresSpikes) {
  TopicRun topic(4);
  // One second in ten is seven times as busy.
  topic.Run(kHourMs, Bursts(2, 14, 10 * kSecondMs, kSecondMs));
  EXPECT_TRUE(topic.growths_.empty());
}

TEST(PartitionDecider, GrowsByAtLeastHalfOnRamp) {
  TopicRun topic(2);
  topic.Run(3 * kHourMs, Ramp(1, 60, 0, 2 * kHourMs));
  EXPECT_GE(topic.partitions_, 54);  // This is within 10% of the load.
  EXPECT_LE(topic.growths_.size(), 1 + std::ceil(std::log(60.0) / std::log(1.5)));
}

TEST(PartitionDecider, NeverExceedsMaxPartitions) {
  TopicRun topic(4, 10);
  topic.Run(kHourMs, Steady(100));
  EXPECT_EQ(topic.partitions_, 10);
  EXPECT_EQ(topic.reported_reasons_.back(), partition_reason::kMaxPartitions);
  EXPECT_LE(topic.reported_reasons_.size(), 4U);
}

TEST(PartitionDecider, RespectsClusterCapacity) {
  TopicRun topic(4);
  topic.max_partitions_that_fit_ = 6;
  topic.Run(kHourMs, Steady(100));
  EXPECT_EQ(topic.partitions_, 6);
  EXPECT_EQ(topic.reported_reasons_.back(), partition_reason::kClusterFull);
}

TEST(PartitionDecider, StrictOrderOfKeysForbidsGrowthUntilTheTopicIsKeyless) {
  TopicRun topic(4);
  topic.limits_.key_order = api::KeyOrder::kStrict;
  topic.Run(kHourMs, Steady(100));
  EXPECT_EQ(topic.partitions_, 4);
  EXPECT_EQ(topic.reported_reasons_.back(), partition_reason::kKeyOrder);
  EXPECT_EQ(topic.state_.blocked_decision.wanted, 100);
  topic.keyless_ = true;
  topic.Run(2 * kHourMs, Steady(100));
  EXPECT_EQ(topic.partitions_, 64);
}

TEST(PartitionDecider, ATopicThatMayBeCompactedNeverGrows) {
  TopicRun topic(4);
  topic.compacted_.reset();
  topic.Run(10'000, Steady(100));
  EXPECT_EQ(topic.reported_reasons_.back(), partition_reason::kUnknownPolicy);
  topic.compacted_ = true;
  topic.Run(20'000, Steady(100));
  EXPECT_EQ(topic.reported_reasons_.back(), partition_reason::kCompacted);
  EXPECT_EQ(topic.partitions_, 4);
}

TEST(PartitionDecider, GrowsOnlyIfNoApplicationCanDependOnThePartitions) {
  TopicRun topic(4);
  topic.obstacle_ = {false, "the readers are unknown"};
  topic.Run(10'000, Steady(100));
  EXPECT_EQ(topic.reported_reasons_.back(), partition_reason::kUnknownReaders);
  topic.obstacle_ = {true, "an application reads the topic"};
  topic.Run(20'000, Steady(100));
  EXPECT_EQ(topic.reported_reasons_.back(), partition_reason::kCountInUse);
  topic.obstacle_ = {true, "another application may read the topic"};
  topic.Run(22'000, Steady(100));
  EXPECT_NE(topic.state_.blocked_decision.note.find("another application"), std::string::npos);
  EXPECT_EQ(topic.partitions_, 4);
  topic.obstacle_.reset();
  topic.Run(24'000, Steady(100));
  EXPECT_GT(topic.partitions_, 4);
}

TEST(PartitionDecider, BlockingReasonDoesNotFlapUnderNoise) {
  TopicRun topic(4, 4);
  topic.seed_ = env::TestSeed();
  SCOPED_TRACE(testing::Message() << "DOHLE_SEED=" << topic.seed_);
  // The load is right at the threshold and exceeds it now and then.
  topic.Run(6 * kHourMs, Steady(4.5), 0.3);
  EXPECT_LE(topic.reported_reasons_.size(), 100U);
}

TEST(PartitionDecider, DoesNotGrowWithIncompleteSamples) {
  TopicRun topic(4);
  topic.gap_ = [](int64_t time_ms) { return time_ms % (2 * kSecondMs) == 0; };
  topic.Run(kHourMs, Steady(100));
  EXPECT_TRUE(topic.growths_.empty()) << "half of the time is unknown";
}

TEST(PartitionDecider, DoesNotGrowAgainAfterOperatorRestart) {
  TopicRun topic(4);
  topic.Run(2 * kMinuteMs, Step(3.6, 16, kMinuteMs));
  topic.state_ = PartitionScalingState();
  topic.Run(kHourMs, Step(3.6, 16, kMinuteMs));
  EXPECT_EQ(topic.growths_.size(), 1U);
  EXPECT_EQ(topic.partitions_, 16);
}

TEST(PartitionDecider, OperatorRestartDuringBurstDelaysGrowthOnlyBriefly) {
  TopicRun topic(4);
  topic.Run(kMinuteMs + 2 * kSecondMs, Step(3.6, 16, kMinuteMs));
  topic.state_ = PartitionScalingState();
  topic.Run(kHourMs, Step(3.6, 16, kMinuteMs));
  ASSERT_EQ(topic.growths_.size(), 1U);
  EXPECT_LE(topic.growths_[0].time_ms - kMinuteMs, 7 * kSecondMs);
}

// Simulates days of noisy load. The topic must grow in few steps and end at a size that fits the load.
TEST(PartitionDecider, MakesFewDecisionsOverDaysOfNoisyLoad) {
  const uint64_t seed = env::TestSeed();
  std::mt19937_64 random(seed);
  std::uniform_real_distribution<double> share(0, 1);
  for (int run = 0; run < Scaled(1, 8); ++run) {
    const double peak = 2 + 40 * share(random);
    const double noise = 0.6 * share(random);
    const double gaps = 0.02 * share(random);
    const int kind = static_cast<int>(random() % 3);
    SCOPED_TRACE(fmt::format("DOHLE_SEED={} run {}: kind {}, peak {:.2f}, noise {:.2f}, gaps {:.3f}", seed,
                             run, kind, peak, noise, gaps));
    TopicRun topic(2, 200);
    topic.seed_ = random();
    auto gap_random = std::make_shared<std::mt19937_64>(random());
    topic.gap_ = [=](int64_t) { return std::uniform_real_distribution<double>(0, 1)(*gap_random) < gaps; };
    const LoadShape shape = kind == 0   ? WorkingDay(peak)
                            : kind == 1 ? Sine(peak / 2, peak / 2, kDayMs)
                                        : Bursts(peak / 10, peak, kHourMs, 10 * kMinuteMs);
    topic.Run(kDayMs / 2, shape, noise);
    topic.state_ = PartitionScalingState();  // The operator restarts.
    topic.Run(2 * kDayMs, shape, noise);
    const double max_decisions = 2 + std::log(std::max(peak, 2.0)) / std::log(1.5);
    EXPECT_LE(static_cast<double>(topic.growths_.size()), max_decisions);
    EXPECT_GE(topic.partitions_, 0.85 * peak) << "there are too few partitions for the peak";
    // The last step starts below the required size and may overshoot it by half.
    EXPECT_LE(topic.partitions_, 1.5 * topic.sustained_ + 1)
        << "there are more partitions than any load needed";
  }
}

// Repeats a recording of real clients. The topic must reach its size early and must not grow afterwards.
TEST(PartitionDecider, StopsGrowingUnderRepeatedRecordedLoad) {
  for (const double mean : Scaled<std::vector<double>>({1.0, 20.0}, {0.5, 1.0, 3.0, 8.0, 20.0, 60.0})) {
    SCOPED_TRACE(mean);
    TopicRun topic(1, 1000);
    const LoadShape load = Replay(Recorded::kBytesIn, mean, kSecondMs);
    topic.Run(kHourMs, load);
    const size_t growths = topic.growths_.size();
    EXPECT_LE(static_cast<double>(growths), 2 + std::log(std::max(topic.sustained_, 1.0)) / std::log(1.5));
    EXPECT_GE(topic.partitions_, mean);
    EXPECT_LE(topic.partitions_, 1.5 * topic.sustained_ + 1)
        << "there are more partitions than any load needed";
    topic.Run(kDayMs, load);
    EXPECT_EQ(topic.growths_.size(), growths);
  }
}

// Tests of growth that is caused by consumer lag.

class LagTest : public testing::Test {
 protected:
  LagTest() {
    limits_.max_partitions = 32;
    limits_.lag_seconds = 30;
    limits_.key_order = api::KeyOrder::kRelaxed;
  }
  // Simulates two minutes in which each partition receives `produce_rate` records per second, of which the
  // group consumes `consume_rate`.
  PartitionDecision Run(int32_t partitions, std::optional<int> members, int64_t produce_rate,
                        int64_t consume_rate) {
    PartitionDecision last;
    for (int step = 0; step <= 24; ++step) {
      now_ms_ += 5000;
      PartitionObservation observed;
      observed.time_ms = now_ms_;
      observed.partitions = partitions;
      observed.compacted = false;
      GroupLag group;
      group.group = "readers";
      group.members = members;
      for (int32_t i = 0; i < partitions; ++i) {
        const bool stuck = i == stuck_;
        const int64_t committed = 1000 + step * 5 * (stuck ? 0 : consume_rate);
        const int64_t end = 1000 + behind_ + step * 5 * produce_rate;
        if (only_lagging_partition_ >= 0 && i != only_lagging_partition_) {
          group.partitions.push_back({i, end, 0, 0});
          continue;
        }
        const double seconds = static_cast<double>(end - committed) / static_cast<double>(produce_rate);
        group.partitions.push_back({i, committed, end - committed, seconds});
      }
      observed.groups.emplace();
      observed.groups->push_back(std::move(group));
      last = DecidePartitions(limits_, observed, state_);
      if (last.grow) return last;
    }
    return last;
  }

  PartitionLimits limits_;
  PartitionScalingState state_;
  int64_t now_ms_ = 0;
  int64_t behind_ = 100'000;
  int stuck_ = -1, only_lagging_partition_ = -1;
};

TEST_F(LagTest, GrowsWhenFullyAssignedGroupFallsBehind) {
  const PartitionDecision decision = Run(4, 4, 1000, 600);
  EXPECT_TRUE(decision.grow) << decision.reason;
  EXPECT_EQ(decision.wanted, 7);  // 4 x 1000 / 600
  EXPECT_THAT(decision.note,
              HasSubstr("Its 4 consumers read 2400 records/s from 4 partitions, and producers write 4000"));
}

TEST_F(LagTest, GrowsForIdleConsumers) {
  const PartitionDecision decision = Run(4, 8, 1000, 990);
  EXPECT_TRUE(decision.grow) << decision.reason;
  EXPECT_EQ(decision.wanted, 8);
}

TEST_F(LagTest, DoesNotGrowWithFewerConsumersThanPartitions) {
  const PartitionDecision decision = Run(4, 3, 1000, 600);
  EXPECT_FALSE(decision.grow);
  EXPECT_EQ(decision.reason, partition_reason::kFewConsumers);
  EXPECT_THAT(decision.note, HasSubstr("3 consumers for 4 partitions"));
}

TEST_F(LagTest, DoesNotGrowWithoutConsumers) {
  EXPECT_EQ(Run(4, 0, 1000, 0).reason, partition_reason::kFewConsumers);
}

TEST_F(LagTest, DoesNotGrowIfConsumerCountIsUnknown) {
  EXPECT_EQ(Run(4, std::nullopt, 1000, 600).reason, partition_reason::kUnknownConsumers);
}

TEST_F(LagTest, DoesNotGrowForStuckConsumer) {
  stuck_ = 2;
  const PartitionDecision decision = Run(4, 4, 1000, 600);
  EXPECT_FALSE(decision.grow);
  EXPECT_EQ(decision.reason, partition_reason::kStuck);
  EXPECT_THAT(decision.note, HasSubstr("partition 2"));
}

TEST_F(LagTest, DoesNotGrowForOneSlowPartition) {
  only_lagging_partition_ = 1;
  EXPECT_EQ(Run(4, 4, 1000, 600).reason, partition_reason::kUneven);
}

TEST_F(LagTest, DoesNotGrowWhileGroupCatchesUp) {
  const PartitionDecision decision = Run(4, 4, 1000, 2500);
  EXPECT_FALSE(decision.grow);
  EXPECT_EQ(decision.reason, partition_reason::kWithinTargets);
}

TEST_F(LagTest, DoesNotGrowWhenLagIsWithinTarget) {
  behind_ = 20'000;
  const PartitionDecision decision = Run(4, 4, 1000, 1000);
  EXPECT_FALSE(decision.grow);
  EXPECT_EQ(decision.reason, partition_reason::kWithinTargets);
}

TEST_F(LagTest, DiscardsTheLagDecisionAfterTheTopicHasGrown) {
  limits_.key_order = api::KeyOrder::kStrict;
  ASSERT_EQ(Run(4, 4, 1000, 600).reason, partition_reason::kKeyOrder);
  limits_.key_order = api::KeyOrder::kRelaxed;
  PartitionObservation observed;
  observed.time_ms = now_ms_ + 1000;
  observed.partitions = 16;
  const PartitionDecision decision = DecidePartitions(limits_, observed, state_);
  EXPECT_FALSE(decision.grow);
  EXPECT_EQ(decision.wanted, 16);
}

}  // namespace
}  // namespace dohle::reconcile::autoscaling
