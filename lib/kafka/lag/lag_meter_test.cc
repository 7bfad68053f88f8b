#include "lib/kafka/lag/lag_meter.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cmath>

#include "lib/env/sim/run_in_world.h"
#include "lib/env/sim/sim_world.h"
#include "lib/env/sleep.h"
#include "lib/kafka/lag/lag_series.h"
#include "lib/kafka/record_batch_builder.h"

namespace dohle::kafka::lag {
namespace {

// Holds the partitions of one topic in memory. Broker N leads partition N.
class FakeLogs : public LogReader {
 public:
  struct Log {
    LogBounds bounds;
    std::map<int64_t, std::string> batches;  // The key is the last offset.
    std::vector<std::pair<int64_t, int64_t>> aborted;
    absl::Duration delay;
    bool fails = false;
    PartitionHistory history;
  };

  env::Task<std::vector<std::optional<LogBounds>>> ReadBounds(
      NodeId, std::vector<TopicPartition> partitions) override {
    std::vector<std::optional<LogBounds>> bounds;
    for (const TopicPartition& partition : partitions) {
      const Log& log = logs[partition.partition.value()];
      if (log.delay > absl::ZeroDuration()) co_await env::Sleep(log.delay);
      bounds.push_back(log.fails ? std::nullopt : std::optional(log.bounds));
    }
    co_return bounds;
  }

  env::Task<std::vector<std::optional<std::string>>> ReadHistories(
      NodeId, std::vector<TopicPartition> partitions) override {
    std::vector<std::optional<std::string>> histories;
    for (const TopicPartition& partition : partitions)
      histories.emplace_back(is_kafka ? "" : logs[partition.partition.value()].history.Encode());
    co_return histories;
  }

  env::Task<std::vector<std::optional<FetchedBatches>>> ReadBatches(NodeId,
                                                                    std::vector<BatchRequest> requests,
                                                                    bool read_committed) override {
    std::vector<std::optional<FetchedBatches>> results;
    most_partitions_in_a_fetch = std::max(most_partitions_in_a_fetch, requests.size());
    for (const BatchRequest& request : requests) {
      if (is_tiered) {
        results.emplace_back(FetchedBatches{.not_local = true});
        continue;
      }
      const std::string& batch =
          logs[request.partition.partition.value()].batches.lower_bound(request.offset)->second;
      const size_t size = results.empty() ? batch.size() : static_cast<size_t>(request.max_bytes);
      results.emplace_back(FetchedBatches{batch.substr(0, size), {}});
      if (read_committed) results.back()->aborted = logs[request.partition.partition.value()].aborted;
      bytes_read += results.back()->bytes.size();
    }
    co_return results;
  }

  std::map<int32_t, Log> logs;
  size_t bytes_read = 0;
  size_t most_partitions_in_a_fetch = 0;
  bool is_kafka = false;
  bool is_tiered = false;
};

class LagMeterTest : public testing::Test {
 protected:
  ~LagMeterTest() override { node_.Crash(env::SimNode::CrashKind::kProcess); }

  int64_t NowMs() { return node_.env().clock.WallTimeMs(); }

  // Appends one batch, whose records have arrived the given times ago.
  void Append(int32_t partition, const std::vector<int64_t>& ages_seconds, BatchOptions options = {},
              size_t value_bytes = 1) {
    FakeLogs::Log& log = logs_->logs[partition];
    options.base_offset = Offset(log.bounds.end);
    RecordBatchBuilder builder(options);
    for (const int64_t age : ages_seconds) {
      const int64_t arrival_ms = NowMs() - age * 1000;
      builder.Append(timestamp_ms_.value_or(arrival_ms), std::nullopt, std::string(value_bytes, 'x'));
      log.history.arrivals.Add(builder.next_offset().value(), arrival_ms, arrival_ms);
    }
    log.bounds.end = builder.next_offset().value();
    log.batches[log.bounds.end - 1] = *builder.Build();
  }

  // Measures a group with these committed offsets.
  TopicLag Measure(std::map<int32_t, int64_t> committed) {
    TopicLeaders topic{"t", id_, {}};
    for (const auto& [index, log] : logs_->logs)
      topic.leaders.emplace_back(one_leader_ ? 0 : std::min(index, last_leader_));
    ConsumerGroup group{"g", 1, {{"t", std::move(committed)}, {"deleted", {{0, 5}}}}};
    group.assigned_ms = assigned_ms_;
    group.clients = {kMember};
    if (share_progress_) {
      group.type = GroupType::kShare;
      group.share_progress["t"] = *share_progress_;
    }
    snapshot_ = env::RunInWorld(world_, *node_.env().executors.front(),
                                meter_.Measure(logs_, {topic}, {group}, absl::Seconds(1)))
                    .value();
    EXPECT_EQ(snapshot_->lags.size(), 1u);
    return snapshot_->lags.at(0);
  }

  std::vector<double> Samples(LagSeries series) const {
    std::vector<double> values;
    VisitSamples(*snapshot_, series, {}, [&](const SampleLabels&, double value) { values.push_back(value); });
    return values;
  }

  env::SimWorld world_{1};
  env::SimNode& node_ = world_.AddNode("meter");
  const std::shared_ptr<FakeLogs> logs_ = std::make_shared<FakeLogs>();
  LagMeter meter_{node_.env().clock};
  TopicId id_{1, 1};
  bool one_leader_ = false;
  int32_t last_leader_ = INT32_MAX;  // This broker also leads all later partitions.
  static constexpr uint32_t kMember = 7;
  std::optional<int64_t> assigned_ms_ = 0;
  std::optional<int64_t> timestamp_ms_;  // The timestamp that the producer sets instead of the current time.
  // If it is set, the group is a share group.
  std::optional<std::map<int32_t, ShareProgress>> share_progress_;
  std::shared_ptr<const LagSnapshot> snapshot_;
};

TEST_F(LagMeterTest, AShareGroupHasNoLagInTheRecordsThatItHasFinished) {
  for (int32_t partition = 0; partition < 5; ++partition) Append(partition, {90, 80, 70, 60, 50});
  logs_->logs[3].bounds.start = 3;
  // The last partition was added later, so it has no state yet.
  share_progress_ = {{0, {.delivery_complete_count = 3}},
                     {1, {.reported_lag = 2}},
                     {2, {.delivery_complete_count = 4}},
                     {3, {.delivery_complete_count = 2}}};
  const TopicLag lag = Measure({{0, 1}, {1, 0}, {2, 1}, {3, 0}});
  EXPECT_EQ(Samples(LagSeries::kLag), (std::vector<double>{1, 2, 0, 2, 5}));
  EXPECT_EQ(Samples(LagSeries::kStalePartitions), std::vector<double>{0});
  const std::vector<double> ages = {80, 90, 0, 60, 90};
  for (size_t i = 0; i < ages.size(); ++i) EXPECT_NEAR(lag.partitions[i].seconds.value(), ages[i], 0.5) << i;
  std::vector<std::string> labels;
  VisitSamples(*snapshot_, LagSeries::kGroupInfo, {}, [&](const SampleLabels& sample, double) {
    for (const auto& [name, value] : sample) labels.push_back(std::string(name) + "=" + std::string(value));
  });
  EXPECT_EQ(labels, (std::vector<std::string>{"consumergroup=g", "type=share"}));
}

TEST_F(LagMeterTest, TheLagOfAShareGroupIsUnknownWithoutAStartOffset) {
  for (int32_t partition = 0; partition < 2; ++partition) Append(partition, {90});
  logs_->logs[2];
  logs_->logs[3];
  share_progress_ = {{0, {}}, {1, {}}, {2, {}}, {3, {}}};
  EXPECT_EQ(Measure({{0, 1}, {1, 1}, {2, 0}, {3, 0}}).Records(), 0);
  share_progress_ = {{0, {.known = false}}, {1, {}}, {2, {.known = false}}, {3, {}}};
  const TopicLag lag = Measure({});
  for (size_t i = 0; i < 3; ++i) EXPECT_EQ(lag.partitions[i].records, std::nullopt) << i;
  EXPECT_EQ(lag.partitions[3].records, 0) << "A log without records has no lag.";
  EXPECT_EQ(Samples(LagSeries::kStalePartitions), std::vector<double>{3});
}

TEST_F(LagMeterTest, AShareGroupCountsUpToTheHighWatermark) {
  Append(0, {90, 60, 30});
  logs_->logs[0].bounds.last_stable = 1;
  share_progress_.emplace();
  const PartitionLag lag = Measure({{0, 1}}).partitions[0];
  EXPECT_EQ(lag.records, 2);
  EXPECT_NEAR(lag.seconds.value(), 60, 0.5);
  EXPECT_FALSE(lag.stale);
}

TEST_F(LagMeterTest, CountsEveryPartitionButNoDeletedRecords) {
  for (int32_t partition = 0; partition < 4; ++partition) Append(partition, {90, 60, 30});
  logs_->logs[2].bounds.start = 2;
  const TopicLag lag = Measure({{0, 1}, {2, 1}, {3, 3}});
  EXPECT_EQ(Samples(LagSeries::kLag), (std::vector<double>{2, 3, 1, 0}));
  EXPECT_EQ(Samples(LagSeries::kLagSum), std::vector<double>{6});
  EXPECT_EQ(Samples(LagSeries::kCurrentOffset), (std::vector<double>{1, 1, 3}));
  EXPECT_EQ(Samples(LagSeries::kStalePartitions), std::vector<double>{0});
  const std::vector<double> ages = {60, 90, 30, 0};
  for (size_t i = 0; i < ages.size(); ++i) EXPECT_NEAR(lag.partitions[i].seconds.value(), ages[i], 0.5) << i;
}

TEST_F(LagMeterTest, AnOffsetBeyondTheEndHasNoLagAndIsCounted) {
  Append(0, {30, 20, 10});
  EXPECT_EQ(Measure({{0, 3}}).Records(), 0);
  EXPECT_EQ(Samples(LagSeries::kBeyondEnd), std::vector<double>{0});
  // The log may have grown while its leader does not respond.
  logs_->logs[0].fails = true;
  EXPECT_EQ(Measure({{0, 5000}}).partitions[0].beyond_end, 0);
  for (const bool fails : {false, true}) {
    logs_->logs[0].fails = fails;
    EXPECT_EQ(Measure({{0, 5000}}).partitions[0].beyond_end, 4997);
    EXPECT_EQ(Samples(LagSeries::kBeyondEnd), std::vector<double>{1});
    EXPECT_TRUE(std::isnan(Samples(LagSeries::kLag).at(0)));
    EXPECT_TRUE(std::isnan(Samples(LagSeries::kLagSeconds).at(0)));
  }
}

TEST_F(LagMeterTest, MeasuresTieredRecordsByTheirArrivalTimes) {
  logs_->is_tiered = true;
  Append(0, {90, 60, 30});
  const PartitionLag lag = Measure({{0, 1}}).partitions[0];
  EXPECT_EQ(lag.records, 2);
  EXPECT_NEAR(lag.seconds.value(), 60, 0.5);
  EXPECT_FALSE(lag.stale);
}

TEST_F(LagMeterTest, FindsTheRecordInLargeAndCompressedBatchesAndAfterMarkers) {
  one_leader_ = true;
  Append(0, {50, 40}, {.codec = Codec::kZstd});
  Append(1, {50, 30}, {}, 100'000);
  Append(2, {50}, {.control = true});
  Append(2, {20});
  Append(3, {50}, {.control = true});
  const TopicLag lag = Measure({{0, 1}, {1, 1}});
  const std::vector<double> ages = {40, 30, 20, 0};
  for (size_t i = 0; i < ages.size(); ++i) EXPECT_NEAR(lag.partitions[i].seconds.value(), ages[i], 0.5) << i;
  const size_t bytes_read = logs_->bytes_read;
  Measure({{0, 1}, {1, 1}});
  EXPECT_EQ(logs_->bytes_read, bytes_read) << "a position that has not changed is not read again";
}

TEST_F(LagMeterTest, CountsOnlyWhatReadCommittedCanRead) {
  const BatchOptions records{
      .producer_id = ProducerId(7), .producer_epoch = ProducerEpoch(0), .transactional = true};
  BatchOptions marker = records;
  marker.control = true;
  // Each partition has a committed transaction at offset 0, an aborted one at 2, and an open one at 5.
  for (int32_t partition = 0; partition < 3; ++partition) {
    Append(partition, {90}, records);
    Append(partition, {90}, marker);
    Append(partition, {60, 60}, records);
    Append(partition, {60}, marker);
    Append(partition, {30, 30}, records);
    logs_->logs[partition].aborted = {{2, 7}};
    logs_->logs[partition].bounds.last_stable = 5;
  }
  const TopicLag lag = Measure({{0, 0}, {1, 1}, {2, 6}});
  EXPECT_EQ(Samples(LagSeries::kLag), (std::vector<double>{5, 0, 1}));
  EXPECT_EQ(lag.partitions[1].seconds, 0);
  EXPECT_NEAR(lag.partitions[2].seconds.value(), 30, 0.5) << "this group reads uncommitted records";
}

TEST_F(LagMeterTest, OnlyTheRecordAgeDependsOnTimestamps) {
  int32_t partition = 0;
  for (const int64_t timestamp_ms : {NowMs() - 3'600'000, NowMs() + 3'600'000, int64_t{-1}}) {
    timestamp_ms_ = timestamp_ms;
    Append(partition++, {20});
  }
  const TopicLag lag = Measure({{0, 0}});
  const std::vector<double> ages = {3600, 0, 20};
  for (size_t i = 0; i < ages.size(); ++i) {
    EXPECT_NEAR(lag.partitions[i].seconds.value(), 20, 0.5) << i;
    EXPECT_NEAR(lag.partitions[i].record_age_seconds.value(), ages[i], 0.5) << i;
  }
}

TEST_F(LagMeterTest, WithoutAHistoryAnOldBacklogIsUnknownAndThenALowerBound) {
  logs_->is_kafka = true;
  timestamp_ms_ = 1;
  Append(0, {500});
  EXPECT_EQ(Measure({{0, 0}}).partitions[0].seconds, std::nullopt);
  world_.RunFor(absl::Seconds(5));
  Append(0, {0});
  EXPECT_NEAR(Measure({{0, 0}}).Seconds(), 5, 0.5);
  EXPECT_EQ(Samples(LagSeries::kStalePartitions).at(0), 1);
  world_.RunFor(absl::Seconds(20));
  EXPECT_NEAR(Measure({{0, 1}}).Seconds(), 20, 0.5);
  EXPECT_EQ(Samples(LagSeries::kStalePartitions).at(0), 0);
}

TEST_F(LagMeterTest, ALeaderThatHasJustCopiedTheRecordsDoesNotResetTheLag) {
  Append(0, {1});
  Append(1, {900, 800});
  Measure({{1, 0}});
  one_leader_ = true;
  logs_->logs[1].history = {};
  logs_->logs[1].history.arrivals.Add(2, NowMs(), NowMs());
  EXPECT_NEAR(Measure({{1, 1}}).Seconds(), 800, 0.5);
}

TEST_F(LagMeterTest, ANewGroupStartsWhereItJoinedOrWhereItsMemberLookedUp) {
  assigned_ms_ = NowMs() - 30'000;
  for (int32_t partition = 0; partition < 3; ++partition) Append(partition, {90, 60});
  Append(1, {10});
  logs_->logs[0].history.lookups.Add(kMember, 0, *assigned_ms_ - 5000);
  logs_->logs[2].history.lookups.Add(kMember, 0, *assigned_ms_ + 100);
  for (int i = 0; i < 100; ++i) {
    for (auto& [index, log] : logs_->logs) log.history.lookups.Add(kMember + 1, 1, *assigned_ms_ + 200);
  }
  Measure({});
  EXPECT_EQ(Samples(LagSeries::kLag), (std::vector<double>{0, 1, 2}));
  // Neither a rebalance nor a commit in another partition moves the start. A new partition counts as a whole.
  Append(3, {5, 5, 5});
  assigned_ms_ = NowMs();
  Measure({{2, 2}});
  EXPECT_EQ(Samples(LagSeries::kLag), (std::vector<double>{0, 1, 0, 3}));
}

TEST_F(LagMeterTest, WithoutAHistoryANewGroupStartsWhereItWasFirstSeen) {
  logs_->is_kafka = true;
  Append(0, {90, 60});
  EXPECT_EQ(Measure({}).Records(), 0);
  Append(0, {0});
  EXPECT_EQ(Measure({}).Records(), 1);
}

TEST(PartitionHistoryTest, AWeekOfBurstsFitsIntoAKilobyteWithAnErrorProportionalToTheAge) {
  PartitionHistory history;
  std::map<int64_t, int64_t> arrivals;
  int64_t now_ms = 1'000'000;
  for (int64_t i = 1; i <= 60'000; ++i) {
    arrivals[history.arrivals.end()] = now_ms += 10'000;
    history.arrivals.Add(history.arrivals.end() + (i % 7919 == 0 ? 1'000'000 : 1), now_ms, now_ms);
  }
  const std::string bytes = history.Encode();
  EXPECT_LT(bytes.size(), 1024u);
  for (size_t size = 0; size < bytes.size(); ++size)
    EXPECT_FALSE(PartitionHistory::Parse(bytes.substr(0, size)));
  // The receiver's clock is ten minutes behind.
  history =
      PartitionHistory::ParseResponse(history.Encode(now_ms), now_ms - 600'100, now_ms - 600'000).value();
  EXPECT_EQ(history.arrivals.Of(history.arrivals.end() - 1).value().time_ms, now_ms - 600'000);
  history = PartitionHistory::Parse(bytes).value();
  for (const auto& [offset, time_ms] : arrivals)
    ASSERT_LE(std::abs(history.arrivals.Of(offset).value().time_ms - time_ms), (now_ms - time_ms) / 3)
        << offset;
}

TEST(PartitionHistoryTest, SurvivesTruncationAndAClockThatIsSetBack) {
  PartitionHistory history;
  for (const int64_t end : {10, 20, 30}) history.arrivals.Add(end, end * 1000, end * 1000);
  history.arrivals.Trim(10, 25);
  history.arrivals.Add(40, 22'000, 22'000);
  history = PartitionHistory::Parse(history.Encode()).value();
  EXPECT_FALSE(history.arrivals.Of(9));
  EXPECT_EQ(history.arrivals.Of(10)->time_ms, 20'000);
  EXPECT_EQ(history.arrivals.Of(24)->time_ms, 22'000);
  EXPECT_EQ(history.arrivals.FirstAfter(21'000), 20);
}

TEST_F(LagMeterTest, ALeaderThatHangsKeepsItsLastLag) {
  Append(0, {10, 10});
  Append(1, {20, 20, 20});
  Measure({});
  logs_->logs[1].delay = absl::Seconds(30);
  Append(0, {0});
  const TopicLag lag = Measure({});
  EXPECT_EQ(lag.Records(), 6);
  EXPECT_NEAR(lag.Seconds(), 21, 0.5);
  EXPECT_EQ(Samples(LagSeries::kStalePartitions), std::vector<double>{1});
  const int64_t before_ms = snapshot_->time_ms;
  Measure({});
  EXPECT_LT(snapshot_->time_ms - before_ms, 500) << "the next measurement does not wait for that leader";
}

TEST_F(LagMeterTest, ALeaderThatNeverRespondedMakesTheSumUnknown) {
  Append(0, {10});
  Append(1, {10});
  Measure({});
  id_ = TopicId(2, 2);  // The values of a deleted topic of the same name must not be used.
  logs_->logs[1].fails = true;
  EXPECT_EQ(Measure({}).Records(), std::nullopt);
  EXPECT_TRUE(std::isnan(Samples(LagSeries::kLagSum).at(0)));
}

TEST_F(LagMeterTest, ReadsWithinItsBudgetAndReachesEveryPartition) {
  one_leader_ = true;
  for (int32_t partition = 0; partition < 40; ++partition) Append(partition, {10}, {}, 900'000);
  EXPECT_EQ(Measure({}).Records(), 40);
  EXPECT_LT(logs_->bytes_read, size_t{22} << 20);
  EXPECT_GT(Samples(LagSeries::kStalePartitions).at(0), 0);
  for (int i = 0; i < 3; ++i) {
    world_.RunFor(absl::Seconds(15));
    Measure({});
  }
  EXPECT_EQ(Samples(LagSeries::kStalePartitions).at(0), 0);
}

TEST_F(LagMeterTest, SumsStayCompleteBeyondTheLimitOnSeries) {
  auto snapshot = std::make_shared<LagSnapshot>();
  PartitionLag one;
  one.records = 1;
  snapshot->lags.push_back({"large", "t", std::vector(kMaxPartitionSeries + 1, one)});
  snapshot->lags.push_back({"small", "t", {one}});
  snapshot_ = snapshot;
  EXPECT_EQ(Samples(LagSeries::kLag).size(), 1u);
  EXPECT_EQ(Samples(LagSeries::kLagSum), (std::vector<double>{kMaxPartitionSeries + 1, 1}));
  EXPECT_EQ(Samples(LagSeries::kLeftOut), std::vector<double>{kMaxPartitionSeries + 1});
}

TEST_F(LagMeterTest, ManyLeadersShareTheBytesInFlight) {
  last_leader_ = 63;
  std::map<int32_t, int64_t> committed;
  for (int32_t partition = 0; partition < 200; ++partition) {
    Append(partition, {90});
    committed[partition] = 0;
  }
  const TopicLag lag = Measure(committed);
  EXPECT_EQ(logs_->most_partitions_in_a_fetch, 64u) << "Each of 64 leaders gets 256 KiB.";
  for (const PartitionLag& one : lag.partitions) EXPECT_TRUE(one.record_age_seconds.has_value());
}

TEST_F(LagMeterTest, LeavesOutTheMostExpensiveGroupsBeyondTheLimitOnMeasurements) {
  constexpr size_t kPartitions = 10'000;
  const std::string long_id(32'000, 'x');
  LagTracker tracker;
  tracker.Begin({{"t", id_, std::vector<NodeId>(kPartitions, kNoNode)}},
                {{long_id, 1, {{"t", {}}}}, {"ordinary", 1, {{"t", {}}}}});
  snapshot_ = tracker.Finish(0);
  ASSERT_EQ(snapshot_->lags.size(), 1u);
  EXPECT_EQ(snapshot_->lags[0].group, "ordinary");
  EXPECT_EQ(Samples(LagSeries::kLeftOut), std::vector<double>{kPartitions});
}

TEST_F(LagMeterTest, TheGroupsOfOneClientDoNotDisplaceTheSeriesOfOthers) {
  constexpr size_t kPartitions = 1000;
  // The flood exceeds the limits on series and on measurements, and its ids come first.
  std::vector<ConsumerGroup> groups;
  for (size_t i = 0; i < 16; ++i) groups.push_back({fmt::format("{:0>16000}", i), 1, {{"t", {}}}});
  for (size_t i = 0; i < 120; ++i) groups.push_back({fmt::format("a{}", i), 1, {{"t", {}}}});
  groups.push_back({"empty", 0, {{"t", {}}}});
  groups.push_back({"other", 1, {{"t", {}}}});
  groups.back().address_hash = 7;
  LagTracker tracker;
  tracker.Begin({{"t", id_, std::vector<NodeId>(kPartitions, kNoNode)}}, std::move(groups));
  std::map<std::string, size_t> samples;
  VisitSamples(*tracker.Finish(0), LagSeries::kLag, {},
               [&](const SampleLabels& labels, double) { ++samples[std::string(labels[0].second)]; });
  EXPECT_EQ(samples.size(), kMaxPartitionSeries / kPartitions);
  EXPECT_EQ(samples["empty"], kPartitions);
  EXPECT_EQ(samples["other"], kPartitions);
}

}  // namespace
}  // namespace dohle::kafka::lag
