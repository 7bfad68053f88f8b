#include "operator/reconcile/autoscaling/broker_decider.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cmath>
#include <functional>
#include <memory>
#include <random>
#include <string>
#include <vector>

#include "lib/env/posix/testing/test_seed.h"
#include "operator/reconcile/autoscaling/testing/test_loads.h"
#include "tests/support/test_scale.h"

namespace dohle::reconcile::autoscaling {
namespace {

using testing::HasSubstr;

constexpr double kBrokerTarget = 50 << 20;
constexpr int64_t kPeriodMs = 5 * kSecondMs;

// Simulates a cluster under a load that is given in multiples of one broker's target. New brokers serve after
// a minute, and removed brokers disappear immediately.
class ClusterRun {
 public:
  explicit ClusterRun(int32_t brokers) : brokers_(brokers), serving_(brokers) {
    limits_.min_brokers = 3;
    limits_.max_brokers = 12;
    limits_.bytes_per_second = kBrokerTarget;
  }

  struct Change {
    int64_t time_ms;
    int32_t from, to;
    std::string reason, note;
  };

  void Run(int64_t until_ms, const LoadShape& load, double noise = 0) {
    Noise factors(seed_, noise);
    for (; now_ms_ < until_ms; now_ms_ += kPeriodMs) {
      if (now_ms_ >= serve_at_ms_) serving_ = brokers_;
      const double total = load(now_ms_) * kBrokerTarget * (noise > 0 ? factors.Next() : 1);
      Evaluate(total);
    }
  }

  void Evaluate(double total) {
    BrokerObservation observed;
    observed.time_ms = now_ms_;
    observed.brokers = brokers_;
    observed.scale_in_blocker = serving_ < brokers_ ? "brokers are starting" : busy_;
    observed.max_replication_factor = 3;
    for (int32_t id = 0; id < serving_; ++id) {
      BrokerReading reading;
      if (!gap_ || !gap_(id)) {
        reading.bytes_per_second = total / serving_;
        reading.cpu_share = cpu_(now_ms_) / serving_;
      }
      reading.disk_used_bytes = disks_(now_ms_) / serving_;
      reading.disk_bytes = 1;
      observed.readings.push_back(reading);
    }
    const BrokerDecision decision = DecideBrokers(limits_, observed, state_);
    reason_ = decision.reason;
    if (!decision.scale) return;
    ASSERT_NE(decision.wanted, brokers_);
    ASSERT_GE(decision.wanted, std::min(limits_.min_brokers, brokers_));
    ASSERT_LE(decision.wanted, std::max(limits_.max_brokers, brokers_));
    changes_.push_back({now_ms_, brokers_, decision.wanted, decision.reason, decision.note});
    if (limits_.dry_run) return;
    if (decision.wanted > brokers_) serve_at_ms_ = now_ms_ + kMinuteMs;
    if (decision.wanted < brokers_) serving_ = std::min(serving_, decision.wanted);
    brokers_ = decision.wanted;
  }

  // Simulates a restart of the operator, which only recovers the last scaling operation.
  void Restart() {
    const BrokerScalingState before = std::move(state_);
    state_ = BrokerScalingState();
    state_.scaled_ms = before.scaled_ms;
    state_.scaled_out = before.scaled_out;
  }

  // Returns how often the cluster started to grow or shrink. It flaps if that happens more often than the
  // load changes direction.
  int CountDirectionChanges() const {
    int direction_changes = 0;
    for (size_t i = 0; i < changes_.size(); ++i) {
      const bool out = changes_[i].to > changes_[i].from;
      const bool same_direction = i > 0 && out == (changes_[i - 1].to > changes_[i - 1].from);
      if (!same_direction) ++direction_changes;
    }
    return direction_changes;
  }

  BrokerLimits limits_;
  BrokerScalingState state_;
  int32_t brokers_, serving_;
  int64_t now_ms_ = 0, serve_at_ms_ = 0;
  uint64_t seed_ = 1;
  // The total usage of all brokers, in multiples of one broker's capacity.
  LoadShape cpu_ = Steady(0), disks_ = Steady(0);
  std::string busy_;
  std::function<bool(int32_t id)> gap_;
  std::vector<Change> changes_;
  std::string reason_;
};

TEST(BrokerDecider, ScalesOutAfterStabilizationWindow) {
  ClusterRun cluster(3);
  cluster.Run(2 * kHourMs, Step(2.5, 8, kHourMs));
  ASSERT_EQ(cluster.changes_.size(), 1U);
  EXPECT_EQ(cluster.changes_[0].to, 8);
  EXPECT_EQ(cluster.changes_[0].reason, broker_reason::kBytes);
  EXPECT_GE(cluster.changes_[0].time_ms - kHourMs, kMinuteMs);
  EXPECT_LE(cluster.changes_[0].time_ms - kHourMs, kMinuteMs + 20 * kSecondMs);
  EXPECT_THAT(cluster.changes_[0].note, HasSubstr("the target is 50.0 MiB/s"));
}

TEST(BrokerDecider, ScalesInAfterStabilizationWindow) {
  ClusterRun cluster(8);
  cluster.Run(3 * kHourMs, Step(7, 3, kHourMs));
  ASSERT_EQ(cluster.changes_.size(), 1U);
  EXPECT_EQ(cluster.changes_[0].to, 4);  // This leaves 10% of headroom.
  EXPECT_EQ(cluster.changes_[0].reason, broker_reason::kFewerBrokersSuffice);
  EXPECT_GE(cluster.changes_[0].time_ms - kHourMs, 30 * kMinuteMs);
  EXPECT_LE(cluster.changes_[0].time_ms - kHourMs, 33 * kMinuteMs);
}

TEST(BrokerDecider, IgnoresShortBurst) {
  ClusterRun cluster(3);
  cluster.Run(kDayMs, Bursts(2.5, 10, kHourMs, 30 * kSecondMs));
  EXPECT_TRUE(cluster.changes_.empty());
}

TEST(BrokerDecider, RecurringBurstsPreventScaleIn) {
  ClusterRun cluster(3);
  cluster.Run(kDayMs, Bursts(2.5, 8, 25 * kMinuteMs, 5 * kMinuteMs));
  EXPECT_EQ(cluster.brokers_, 8);
  EXPECT_LE(cluster.changes_.size(), 2U);
}

TEST(BrokerDecider, IgnoresLoadWithinTolerance) {
  ClusterRun cluster(5);
  cluster.Run(kDayMs, Steady(5.4));
  EXPECT_TRUE(cluster.changes_.empty());
}

TEST(BrokerDecider, StaysWithinMinAndMaxBrokers) {
  ClusterRun cluster(3);
  cluster.Run(2 * kHourMs, Steady(100));
  EXPECT_EQ(cluster.brokers_, 12);
  EXPECT_EQ(cluster.reason_, broker_reason::kAtMaxBrokers);
  cluster.Run(6 * kHourMs, Steady(0));
  EXPECT_EQ(cluster.brokers_, 3);
}

TEST(BrokerDecider, AppliesChangedBoundsImmediately) {
  ClusterRun cluster(2);
  cluster.Run(kPeriodMs, Steady(1));
  EXPECT_EQ(cluster.brokers_, 3);
  cluster.limits_.max_brokers = 2;
  cluster.limits_.min_brokers = 2;
  cluster.Run(3 * kMinuteMs, Steady(1));
  EXPECT_EQ(cluster.brokers_, 2);
  EXPECT_EQ(cluster.changes_.back().reason, broker_reason::kAboveMaxBrokers);
}

TEST(BrokerDecider, ScaleOutBeatsScaleIn) {
  ClusterRun cluster(8);
  // Full disks require more brokers, although the throughput would allow fewer.
  cluster.limits_.disk_share = 0.5;
  cluster.disks_ = Steady(4.5);
  cluster.Run(2 * kHourMs, Steady(2));
  ASSERT_EQ(cluster.changes_.size(), 1U);
  EXPECT_EQ(cluster.changes_[0].to, 9);
  EXPECT_EQ(cluster.changes_[0].reason, broker_reason::kDisk);
}

TEST(BrokerDecider, ScalesOnCpuUsage) {
  ClusterRun cluster(3);
  cluster.limits_.cpu_share = 0.5;
  cluster.cpu_ = Step(2.4, 0.9, kHourMs);
  cluster.Run(3 * kHourMs, Steady(1));
  ASSERT_EQ(cluster.changes_.size(), 2U);
  EXPECT_EQ(cluster.changes_[0].to, 5);  // 2.4 / 0.5
  EXPECT_EQ(cluster.changes_[0].reason, broker_reason::kCpu);
  EXPECT_THAT(cluster.changes_[0].note,
              HasSubstr("The average CPU usage of 3 brokers is 80 %, and the target is 50 %"));
  EXPECT_EQ(cluster.changes_[1].to, 3);
  EXPECT_GE(cluster.changes_[1].time_ms - kHourMs, 30 * kMinuteMs);
}

TEST(BrokerDecider, ScalesOutWithoutCooldownAfterScaleIn) {
  ClusterRun cluster(8);
  while (cluster.changes_.empty()) cluster.Run(cluster.now_ms_ + kPeriodMs, Steady(2));
  EXPECT_EQ(cluster.brokers_, 3);
  const int64_t removed_ms = cluster.changes_[0].time_ms;
  cluster.Run(kHourMs, Step(2, 7, removed_ms + kPeriodMs));
  ASSERT_EQ(cluster.changes_.size(), 2U);
  EXPECT_LE(cluster.changes_[1].time_ms - removed_ms, kMinuteMs + 30 * kSecondMs)
      << "the cooldown has not ended yet";
}

TEST(BrokerDecider, DoesNotScaleInWhileClusterIsBusy) {
  ClusterRun cluster(8);
  cluster.busy_ = "replicas are being moved";
  cluster.Run(2 * kHourMs, Steady(2));
  EXPECT_TRUE(cluster.changes_.empty());
  EXPECT_EQ(cluster.reason_, broker_reason::kBusy);
}

TEST(BrokerDecider, MissingReadingsDoNotCauseScaleIn) {
  ClusterRun cluster(6);
  cluster.gap_ = [](int32_t id) { return id != 0; };  // Five of six brokers have no reading.
  cluster.Run(kDayMs, Steady(5.5));
  EXPECT_TRUE(cluster.changes_.empty());
}

TEST(BrokerDecider, DoesNothingWithoutReadings) {
  ClusterRun cluster(6);
  cluster.gap_ = [](int32_t) { return true; };
  cluster.Run(kDayMs, Steady(1));
  EXPECT_TRUE(cluster.changes_.empty());
  EXPECT_EQ(cluster.reason_, broker_reason::kNoData);
}

TEST(BrokerDecider, GapInObservationsRestartsScaleInWindow) {
  ClusterRun cluster(8);
  cluster.Run(29 * kMinuteMs, Steady(2));
  cluster.now_ms_ += 5 * kMinuteMs;
  const int64_t again_ms = cluster.now_ms_;
  cluster.Run(2 * kHourMs, Steady(2));
  ASSERT_EQ(cluster.changes_.size(), 1U);
  EXPECT_GE(cluster.changes_[0].time_ms - again_ms, 30 * kMinuteMs);
}

TEST(BrokerDecider, DryRunReportsWithoutScaling) {
  ClusterRun cluster(3);
  cluster.limits_.dry_run = true;
  cluster.Run(kHourMs, Steady(8));
  EXPECT_EQ(cluster.brokers_, 3);
  EXPECT_GT(cluster.changes_.size(), 1U);
  for (const auto& change : cluster.changes_) EXPECT_EQ(change.to, 8);
}

// Simulates days of load with noise, missing readings and operator restarts. The cluster must neither flap
// nor violate its cooldown.
TEST(BrokerDecider, DoesNotFlapUnderNoise) {
  const uint64_t seed = env::TestSeed();
  std::mt19937_64 random(seed);
  std::uniform_real_distribution<double> share(0, 1);
  constexpr int kDays = 3;
  for (int run = 0; run < Scaled(3, 20); ++run) {
    const double peak = 4 + 7 * share(random);
    const double noise = 0.5 * share(random);
    const double gaps = 0.1 * share(random);
    const int kind = static_cast<int>(random() % 4);
    SCOPED_TRACE(fmt::format("DOHLE_SEED={} run {}: kind {}, peak {:.2f}, noise {:.2f}, gaps {:.3f}", seed,
                             run, kind, peak, noise, gaps));
    const LoadShape shape = kind == 0   ? WorkingDay(peak)
                            : kind == 1 ? Sine(peak * 0.6, peak * 0.4, kDayMs)
                            : kind == 2 ? Bursts(peak / 3, peak, 4 * kHourMs, 20 * kMinuteMs)
                                        : Steady(peak);
    // Start at the right size, so that the initial adjustment does not count as a change of direction.
    ClusterRun cluster(std::max(3, static_cast<int32_t>(std::ceil(shape(0)))));
    cluster.seed_ = random();
    auto gap_random = std::make_shared<std::mt19937_64>(random());
    cluster.gap_ = [=](int32_t) { return std::uniform_real_distribution<double>(0, 1)(*gap_random) < gaps; };
    for (int day = 0; day < 2 * kDays; ++day) {
      cluster.Run((day + 1) * kDayMs / 2, shape, noise);
      cluster.Restart();
    }
    // The expected changes of direction follow the load. A working day and the sine rise and fall once a day,
    // plus once at the beginning or the end. There are six bursts a day. A steady load adapts once to its
    // noise.
    const int direction_changes = kind == 2 ? 12 * kDays : kind == 3 ? 1 : 2 * kDays + 1;
    EXPECT_LE(cluster.CountDirectionChanges(), direction_changes);
    for (size_t i = 1; i < cluster.changes_.size(); ++i) {
      const auto& before = cluster.changes_[i - 1];
      const auto& change = cluster.changes_[i];
      const bool in = change.to < change.from;
      if (!in) continue;
      EXPECT_GE(change.time_ms - before.time_ms, cluster.limits_.scale_in_window_ms / 6);
    }
  }
}

// Repeats a recording of the throughput, CPU and disk usage of real clients. That load varies within minutes,
// so the cluster must find its size once and keep it.
TEST(BrokerDecider, ScalesOnceUnderRecordedLoad) {
  for (const double size : {1.0, 2.0, 3.0, 4.5, 6.0, 8.0, 10.0}) {
    SCOPED_TRACE(size);
    ClusterRun cluster(3);
    cluster.limits_.cpu_share = 0.5;
    cluster.limits_.disk_share = 0.5;
    cluster.cpu_ = Replay(Recorded::kCpu, 0.4 * size, kPeriodMs);
    cluster.disks_ = Replay(Recorded::kDisk, 0.3 * size, kPeriodMs);
    cluster.Run(kDayMs, Replay(Recorded::kBytesInAndOut, size, kPeriodMs));
    EXPECT_LE(cluster.CountDirectionChanges(), 1);
    EXPECT_GE(cluster.brokers_, std::floor(0.8 * size));
  }
}

// Modulates the recording with the shape of a working day. The cluster must grow once and shrink once a day.
TEST(BrokerDecider, ScalesUpAndDownOnceADayUnderRecordedLoad) {
  constexpr int kDays = 3;
  const LoadShape minutes = Replay(Recorded::kBytesInAndOut, 1, kPeriodMs);
  for (const double peak : Scaled<std::vector<double>>({5.5, 10.0}, {4.0, 5.5, 7.0, 8.5, 10.0, 11.5})) {
    SCOPED_TRACE(peak);
    ClusterRun cluster(3);
    const LoadShape hours = WorkingDay(peak);
    cluster.Run(kDays * kDayMs, [&](int64_t time_ms) { return hours(time_ms) * minutes(time_ms); });
    EXPECT_LE(cluster.CountDirectionChanges(), 2 * kDays);
  }
}

TEST(UnknownBrokerLoad, EmptyDisksAloneRemoveNoBroker) {
  const BrokerLimits limits{.max_brokers = 3, .bytes_per_second = 1000, .disk_share = 0.5};
  BrokerObservation observed{.brokers = 3};
  observed.readings.assign(3, BrokerReading{.disk_used_bytes = 1, .disk_bytes = 100});
  BrokerScalingState state;
  for (; observed.time_ms < 2 * limits.scale_in_window_ms; observed.time_ms += kPeriodMs)
    ASSERT_FALSE(DecideBrokers(limits, observed, state).scale);
}

// Returns the decision after ten minutes in which each zone holds `full` disks of data. A negative value means that the
// zone is down.
BrokerDecision DecideForZones(const std::vector<int32_t>& sizes, const std::vector<double>& full,
                              int32_t max_brokers = 12) {
  const BrokerLimits limits{
      .min_brokers = 3, .max_brokers = max_brokers, .disk_share = 0.7, .scale_in_window_ms = 60'000};
  BrokerObservation observed;
  for (size_t i = 0; i < sizes.size(); ++i) {
    const std::string zone(1, static_cast<char>('a' + i));
    observed.zones.push_back({zone, sizes[i]});
    observed.brokers += sizes[i];
    for (int32_t n = 0; n < sizes[i] && full[i] >= 0; ++n)
      observed.readings.push_back({.disk_used_bytes = full[i] / sizes[i], .disk_bytes = 1.0, .rack = zone});
  }
  BrokerScalingState state;
  BrokerDecision decision;
  for (; observed.time_ms < 600'000; observed.time_ms += kPeriodMs)
    decision = DecideBrokers(limits, observed, state);
  return decision;
}

TEST(ZoneScalingTest, EveryZoneGetsWhatTheBusiestNeeds) {
  EXPECT_EQ(DecideForZones({1, 1, 1}, {0.76, 0.76, 0.76}).wanted, 3);
  EXPECT_EQ(DecideForZones({1, 1, 1}, {0.78, 0.78, 0.78}).wanted, 6);
  // The average of these four disks is below the target.
  EXPECT_EQ(DecideForZones({2, 1, 1}, {0.8, 0.8, 0.8}).wanted, 6);
  EXPECT_EQ(DecideForZones({4, 1, 1}, {0.8, 0.8, 0.8}).wanted, 8);
  EXPECT_EQ(DecideForZones({2, 2, 2}, {0.3, 0.3, 0.7}).wanted, 6);
  EXPECT_EQ(DecideForZones({2, 2, 2}, {0.3, 0.3, 0.6}).wanted, 3);
}

TEST(ZoneScalingTest, NamesTheZoneThatTheMaximumLeavesOut) {
  const BrokerDecision step = DecideForZones({1, 1, 1}, {0.8, 0.8, 0.8}, /*max_brokers=*/5);
  EXPECT_EQ(step.wanted, 5);
  EXPECT_THAT(step.note, HasSubstr("With 5 brokers, a broker is missing in zone c."));
  EXPECT_THAT(DecideForZones({2, 1, 1}, {0.8, 0.8, 0.8}, /*max_brokers=*/4).note,
              HasSubstr("missing in zones b and c."));
}

TEST(ZoneScalingTest, AZoneThatIsDownIsNotIdle) {
  EXPECT_EQ(DecideForZones({2, 2, 2}, {0.1, 0.1, -1}).wanted, 6);
}

TEST(ZoneScalingTest, TakesAWholeStepWhileTheZonesCannotBeEvaluated) {
  const BrokerLimits limits{.min_brokers = 3, .max_brokers = 12, .disk_share = 0.7};
  BrokerObservation observed{.brokers = 3, .step = 3};
  observed.readings.assign(3, BrokerReading{.disk_used_bytes = 80, .disk_bytes = 100});
  BrokerScalingState state;
  for (; observed.time_ms < 600'000; observed.time_ms += kPeriodMs) DecideBrokers(limits, observed, state);
  EXPECT_EQ(DecideBrokers(limits, observed, state).wanted, 6);
}

}  // namespace
}  // namespace dohle::reconcile::autoscaling
