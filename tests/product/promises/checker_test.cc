#include "tests/product/promises/checker.h"

#include <gtest/gtest.h>

#include <cmath>
#include <map>
#include <string>
#include <string_view>

#include "lib/kafka/record_batch_builder.h"
#include "tests/product/promises/copies.h"

namespace dohle::product::promises {
namespace {

using sim::CommitState;

// The history has a healthy Cluster with the records 0/0 and 1/0 in orders-0, which a group has received.
class PromiseCheckerTest : public testing::Test {
 protected:
  PromiseCheckerTest() {
    h_.ended_ms = 1'000'000;
    h_.topics["orders"] = {};
    h_.groups["readers"] = {.topic = "orders", .from_ms = 0};
    h_.statuses = {{.claims_health = true, .fault_tolerant = true}};
    h_.scans = {{.partition = orders_, .began_ms = 200'000, .ended_ms = 200'100, .settled = true}};
    Write(10'000);
    Write(20'000);
  }

  sim::Transaction& Write(int64_t at_ms) {
    const sim::RecordId id{static_cast<int>(h_.writes.transactions.size()), 0};
    sim::Transaction& written = h_.writes.transactions.emplace_back();
    written.records.push_back(
        {.partition = orders_, .key = "key", .times = {at_ms, at_ms}, .offset = id.transaction});
    written.commit = CommitState::kAcknowledged;
    written.commit_times = {at_ms, at_ms};
    scan().records.push_back({scan().end++, id});
    h_.groups["readers"].received_ms[id] = at_ms + 100;
    return written;
  }
  Scan& scan() { return h_.scans.front(); }
  // Removes the record 1/0 from the scan, and lets a fault at 50 s destroy its last copy.
  Destruction& Destroy() {
    scan().records.pop_back();
    h_.disturbances.push_back({50'000, 100'000});
    return h_.destructions.emplace_back(
        Destruction{.at_ms = 50'000, .records = {sim::RecordId{1, 0}}, .first_offsets = {{orders_, 1}}});
  }
  void ReportLoss(int64_t at_ms) {
    h_.statuses.push_back({.at_ms = at_ms, .records_lost = true});
    h_.reported_losses.insert(orders_);
    h_.first_tier_until_ms = 0;
  }
  // Returns the violated rules and the limits.
  std::string Verdict() const {
    const Judgement judgement = Judge(h_);
    std::string text;
    for (const std::string& violation : judgement.violations)
      text += violation.substr(0, violation.find(':'));
    for (const std::string_view limit : judgement.limits) text += limit;
    return text;
  }

  const TopicPartition orders_{"orders", PartitionIndex(0)};
  History h_;
};

constexpr char kLost[] = "A record with an intact copy is lost";
constexpr char kUnreported[] = "A loss is not reported";

TEST_F(PromiseCheckerTest, ARecordThatAGroupGivesUpNeedsItsDeadLetter) {
  Group& group = h_.groups["readers"];
  group.given_up = {{orders_, 1, sim::RecordId{1, 0}, 20'200}};
  group.dead_letters = std::vector<DeadLetter>{{orders_, 0}};
  EXPECT_EQ(Verdict(), "A dead letter is missing");
  group.dead_letters->push_back({orders_, 1});
  EXPECT_EQ(Verdict(), "");
  group.copies_records = true;
  EXPECT_EQ(Verdict(), "A dead letter is missing");
  group.dead_letters->back().id = sim::RecordId{1, 0};
  EXPECT_EQ(Verdict(), "");
}

TEST_F(PromiseCheckerTest, ALossMustBeReportedEvenIfItsRecordsExpireBeforeTheAudit) {
  Destroy();
  scan().settled = false;
  EXPECT_EQ(Verdict(), kUnreported);
  Write(60'000).records[0].offset = -1;
  scan().end = 1;
  EXPECT_EQ(Verdict(), kUnreported) << "The log is shorter than before.";
  ReportLoss(900'000);
  EXPECT_EQ(Verdict(), kLastCopyDestroyed);
}

// A key has moved from orders-0 to orders-1 between the two records. The group has committed the first at 15 s.
class KeyOrderCheckerTest : public PromiseCheckerTest {
 protected:
  KeyOrderCheckerTest() {
    h_.scans.clear();
    second().partition.partition = PartitionIndex(1);
    h_.keyed_sends = {{"a", ProducerKind::kBusy, 10'000, {0, 0}}, {"b", ProducerKind::kBusy, 20'000, {1, 0}}};
    group().commits[0] = {{5000, 0}, {15'000, 1}};
  }
  sim::WrittenRecord& second() { return h_.writes.transactions[1].records[0]; }
  Group& group() { return h_.groups["readers"]; }
};

TEST_F(KeyOrderCheckerTest, AGroupCommitsTheFirstRecordBeforeItReceivesTheSecond) {
  EXPECT_EQ(Verdict(), "");
  group().commits[0][1].at_ms = 21'000;
  EXPECT_EQ(Verdict(), "A key is out of order");
  h_.writes.transactions[0].records[0].times.acknowledged_ms = 20'000;
  EXPECT_EQ(Verdict(), "") << "The two producers have written concurrently.";
  h_.keyed_sends[1].producer = "a";
  EXPECT_EQ(Verdict(), "A key is out of order");
}

TEST_F(KeyOrderCheckerTest, OnlyAFrozenProducerMayStoreALateRecord) {
  group().commits[0][1].at_ms = 21'000;
  h_.keyed_sends[0] = {"a", ProducerKind::kBusy, 10'000, {0, 0}, 2, true};
  h_.keyed_sends[1] = {"b", ProducerKind::kBusy, 20'000, {1, 0}, 1, true};
  EXPECT_EQ(Verdict(), "A key is out of order");
  h_.keyed_sends[1].kind = ProducerKind::kFrozen;
  EXPECT_EQ(Verdict(), "");
  h_.keyed_sends[1].stored_if_late = false;
  EXPECT_EQ(Verdict(), "A key is out of order");
}

TEST_F(KeyOrderCheckerTest, AMovedKeyPausesBriefly) {
  second().times.acknowledged_ms = 30'000;
  EXPECT_EQ(Verdict(), "");
  second().times.acknowledged_ms = 30'001;
  EXPECT_EQ(Verdict(), "A key has paused for too long");
  h_.disturbances.push_back({25'000, 26'000});
  EXPECT_EQ(Verdict(), "");
}

TEST_F(KeyOrderCheckerTest, TheStatusNamesAGroupExactlyWhileItWaits) {
  group().stops = {{12'000, 100'000}};
  group().commits = {{0, {{105'000, 1}}}, {1, {{115'000, 2}}}};
  group().received_ms[{1, 0}] = 110'000;
  EXPECT_EQ(Verdict(), "The status hides a waiting group");
  group().waiting = {{25'000, {1}}};
  EXPECT_EQ(Verdict(), "The status names a group that does not wait");
  group().waiting.push_back({120'000, {}});
  EXPECT_EQ(Verdict(), "");
}

TEST_F(PromiseCheckerTest, OnlyRetentionMayRemoveARecord) {
  EXPECT_EQ(Verdict(), "");
  scan().records.erase(scan().records.begin());
  EXPECT_EQ(Verdict(), kLost);
  h_.topics["orders"].retention_ms = 195'000;
  EXPECT_EQ(Verdict(), kLost);
  h_.topics["orders"].retention_ms = 185'000;
  EXPECT_EQ(Verdict(), "");
}

TEST_F(PromiseCheckerTest, APowerCutExcusesNoRecordThatWasDurable) {
  Destruction& power_cut = Destroy();
  ReportLoss(60'000);
  power_cut.durable_ms = 15'000;
  EXPECT_EQ(Verdict(), kLastCopyDestroyed);
  power_cut.durable_ms = 25'000;
  EXPECT_EQ(Verdict(), kLost);
}

TEST_F(PromiseCheckerTest, OnlyAnUnsettledScanMayEndEarly) {
  scan().records.pop_back();
  scan().end = 1;
  EXPECT_EQ(Verdict(), kLost);
  scan().settled = false;
  EXPECT_EQ(Verdict(), "");
}

TEST_F(PromiseCheckerTest, RecordsAreServedOnceAtTheirOffsets) {
  scan().records.back().offset = 7;
  EXPECT_EQ(Verdict(), "A record is duplicated or has moved");
  scan().records.back().offset = 1;
  scan().records.push_back({2, {9, 9}});
  EXPECT_EQ(Verdict(), "A record was never sent");
}

TEST_F(PromiseCheckerTest, AbortedRecordsAreNeverServed) {
  sim::Transaction& aborted = Write(30'000);
  aborted.commit = CommitState::kNotRequested;
  aborted.commit_times = {};
  EXPECT_EQ(Verdict(), "An aborted record is served");
  scan().records.pop_back();
  EXPECT_EQ(Verdict(), "An aborted record is served");
  h_.groups["readers"].received_ms.erase({2, 0});
  EXPECT_EQ(Verdict(), "");
}

TEST_F(PromiseCheckerTest, OnlyAReportedLossOfTheCoordinatorExcusesAnAbortedRecordOfTheOldProtocol) {
  sim::Transaction& aborted = Write(30'000);
  aborted.commit = CommitState::kNotRequested;
  aborted.commit_times = {};
  h_.topics["orders"].has_old_transactions = true;
  Destruction& destruction = h_.destructions.emplace_back(
      Destruction{.at_ms = 31'000, .first_offsets = {{{"__transaction_state", PartitionIndex(0)}, 5}}});
  EXPECT_EQ(Verdict(), "An aborted record is served");
  ReportLoss(40'000);
  EXPECT_EQ(Verdict(), kOutcomeDestroyed);
  h_.topics["orders"].has_old_transactions = false;
  EXPECT_EQ(Verdict(), "An aborted record is served");
  h_.topics["orders"].has_old_transactions = true;
  destruction.at_ms = 29'000;
  EXPECT_EQ(Verdict(), "An aborted record is served") << "the record was sent after the loss";
}

TEST_F(PromiseCheckerTest, DeletedKeysNeverReturn) {
  h_.topics["orders"].compacted = true;
  Write(30'000).records[0].tombstone = true;
  EXPECT_EQ(Verdict(), "");
  scan().records.pop_back();
  EXPECT_EQ(Verdict(), "A deleted or replaced record has returned");
  scan().records.clear();
  EXPECT_EQ(Verdict(), "");
}

TEST_F(PromiseCheckerTest, ADestroyedRecordMustBeReportedInTime) {
  Destroy();
  EXPECT_EQ(Verdict(), kUnreported);
  ReportLoss(scan().ended_ms + kMaxUnreportedLossMs + 1);
  EXPECT_EQ(Verdict(), kUnreported);
  --h_.statuses.back().at_ms;
  EXPECT_EQ(Verdict(), kLastCopyDestroyed);
}

TEST_F(PromiseCheckerTest, AFaultAfterAFreshStartIsNotTheCauseOfAnEarlierLoss) {
  // The first fault empties all volumes. The second one removes the record's chunk from the abandoned archive.
  Destroy().at_ms = 90'000;
  h_.destructions.insert(h_.destructions.begin(), {.at_ms = 50'000});
  h_.fresh_starts_ms = {70'000};
  h_.statuses.push_back({.at_ms = 60'000, .all_volumes_lost = true});
  EXPECT_EQ(Verdict(), kTieredWithoutBackup);
  h_.statuses.pop_back();
  EXPECT_EQ(Verdict(), kUnreported);
}

TEST_F(PromiseCheckerTest, AReportBeforeAFreshStartDoesNotCoverALaterRecord) {
  Destroy();
  h_.destructions.insert(h_.destructions.begin(), {.at_ms = 12'000});
  h_.statuses.push_back({.at_ms = 13'000, .all_volumes_lost = true});
  h_.fresh_starts_ms = {15'000};
  EXPECT_EQ(Verdict(), kUnreported);
}

TEST_F(PromiseCheckerTest, AReportDoesNotExcuseTheLossOfARecordThatHadACopy) {
  Destruction& destruction = Destroy();
  ReportLoss(60'000);
  destruction.point_ms = 30'000;
  EXPECT_EQ(Verdict(), kLost);
  destruction = {.at_ms = 50'000, .first_offsets = {{orders_, 0}}};
  EXPECT_EQ(Verdict(), kLost);
  destruction.in_place = true;
  EXPECT_EQ(Verdict(), kBehindDamage);
}

TEST_F(PromiseCheckerTest, TheLossOfAVolumeExcusesTheRecordsBehindAHoleInAnotherOne) {
  Destruction& destruction = Destroy();
  ReportLoss(60'000);
  Copies before, after;
  before.batches = {{orders_, 1}};
  after.ranges.emplace(orders_, std::pair<int64_t, int64_t>(2, 5));
  EXPECT_TRUE(Compare(before, after).holes.empty()) << "a log that starts later has no hole";
  after.ranges.emplace(orders_, std::pair<int64_t, int64_t>(0, 5));
  destruction = Compare(before, after);
  destruction.at_ms = 50'000;
  EXPECT_EQ(Verdict(), kBehindDamage);
}

TEST_F(PromiseCheckerTest, AFaultCanDestroyARecordBehindEarlierDamage) {
  kafka::BatchOptions options;
  options.base_offset = Offset(1);
  kafka::RecordBatchBuilder builder(options);
  builder.Append(0, "key", "1/0");
  const std::string batch = builder.Build().value();
  const auto copies_in = [](const std::string& segment) {
    std::map<std::string, std::string_view> files;
    files["/log/orders-0/0.log"] = segment;
    Copies copies;
    copies.AddVolume(files);
    return copies;
  };
  const Copies before = copies_in("damage" + batch);
  EXPECT_TRUE(Compare(before, before).records.empty()) << "the record has survived";
  EXPECT_TRUE(Compare(before, copies_in(batch)).records.empty()) << "another replica has the record";
  const Destruction destruction = Compare(before, copies_in("damage"));
  ASSERT_TRUE(destruction.records.contains(sim::RecordId{1, 0}));
  EXPECT_EQ(destruction.first_offsets.at(orders_), 1);
}

TEST_F(PromiseCheckerTest, APowerCutMayLoseRecordsOnlyIfTheStatusShowsTheRisk) {
  Destroy().power_cut = true;
  EXPECT_EQ(Verdict(), kUnreported);
  h_.statuses.front().fault_tolerant = false;
  EXPECT_EQ(Verdict(), kUnflushedTail);
}

TEST_F(PromiseCheckerTest, ATornEndMayLoseRecordsOnlyIfTheStatusShowsTheRisk) {
  Destruction& corruption = Destroy();
  h_.statuses.front().fault_tolerant = false;
  EXPECT_EQ(Verdict(), kUnreported);
  corruption.torn_ends.insert(orders_);
  EXPECT_EQ(Verdict(), kUnflushedTail);
  h_.statuses.front().fault_tolerant = true;
  EXPECT_EQ(Verdict(), kUnreported);
}

TEST_F(PromiseCheckerTest, ARestorePointHasTheEarlierRecords) {
  scan().records.pop_back();
  scan().point_ms = 15'000;
  EXPECT_EQ(Verdict(), "");
  scan().point_ms = 25'000;
  EXPECT_EQ(Verdict(), "A complete restore point lacks a record");
}

TEST_F(PromiseCheckerTest, NoFaultExcusesASkipUnlessItDestroysSomething) {
  h_.groups["readers"].received_ms.erase({0, 0});
  h_.disturbances.push_back({5000, 100'000});
  EXPECT_EQ(Verdict(), "A group has skipped a record");
  EXPECT_FALSE(HasCaughtUp(h_, h_.groups["readers"]));
  h_.destructions.push_back({.at_ms = 5000, .first_offsets = {{orders_, 0}}});
  EXPECT_EQ(Verdict(), kUnreported);
  ReportLoss(6000);
  EXPECT_EQ(Verdict(), kSkippedAfterLoss);
}

TEST_F(PromiseCheckerTest, AResetExcusesASkipOnlyIfTheOffsetHasExpiredDuringAnOutage) {
  h_.topics["orders"].retention_ms = 90'000;
  Write(150'000);
  Group& readers = h_.groups["readers"];
  readers.received_ms.erase({2, 0});
  readers.resets.push_back({.partition = orders_, .at_ms = 151'000, .from = 1, .to = 3});
  EXPECT_EQ(Verdict(), "A group has skipped a record");
  h_.disturbances.push_back({21'000, 160'000});
  EXPECT_EQ(Verdict(), "");
  readers.resets.back().from = 2;
  EXPECT_EQ(Verdict(), "A group has skipped a record");
}

TEST_F(PromiseCheckerTest, AnUnacknowledgedRecordExplainsAResetOnlyAtItsReportedOffset) {
  h_.topics["orders"].retention_ms = 90'000;
  h_.disturbances.push_back({21'000, 160'000});
  sim::Transaction& abandoned = Write(22'000);
  abandoned.commit = CommitState::kUnknown;
  abandoned.commit_times = {};
  abandoned.records[0].offset = -1;
  Write(150'000);
  Group& readers = h_.groups["readers"];
  readers.received_ms.erase({2, 0});
  readers.received_ms.erase({3, 0});
  readers.resets.push_back({.partition = orders_, .at_ms = 151'000, .from = 2, .to = 4});
  EXPECT_EQ(Verdict(), "A group has skipped a record");
  abandoned.records[0].unconfirmed_offset = 2;
  EXPECT_EQ(Verdict(), "");
  // An acknowledged record that has not expired has taken this offset.
  abandoned.records[0].unconfirmed_offset = 3;
  readers.resets.back().from = 3;
  EXPECT_EQ(Verdict(), "A group has skipped a record");
}

TEST_F(PromiseCheckerTest, OnlyAFaultMayPauseOrFailAClient) {
  h_.groups["readers"].received_ms[{0, 0}] = 10'001 + kMaxPauseMs;
  EXPECT_EQ(Verdict(), "A client has paused without a fault");
  h_.disturbances.push_back({15'000, 16'000});
  h_.failures.push_back({"an error", 15'500});
  EXPECT_EQ(Verdict(), "");
  h_.failures.push_back({"an error", 17'000});
  EXPECT_EQ(Verdict(), "A client has failed without a fault");
}

TEST_F(PromiseCheckerTest, APowerCutExcusesOneRequestTimeout) {
  h_.waits.push_back({"a producer", 100'000, 135'000});
  EXPECT_EQ(Verdict(), "A client has paused without a fault");
  h_.timeouts_after_faults_ms = {130'000, 160'000};
  EXPECT_EQ(Verdict(), "");
  h_.waits.back().until_ms = 165'000;
  EXPECT_EQ(Verdict(), "A client has paused without a fault");
}

TEST_F(PromiseCheckerTest, AWrongBucketExcusesOnlyTheGroupsOfTieredTopics) {
  h_.groups["readers"].received_ms[{0, 0}] = 10'001 + kMaxPauseMs;
  h_.wrong_buckets.push_back({15'000});
  EXPECT_EQ(Verdict(), "A client has paused without a fault");
  h_.topics["orders"].tiered = true;
  EXPECT_EQ(Verdict(), "");
  h_.wrong_buckets.back() = {5'000, 9'000};
  EXPECT_EQ(Verdict(), "A client has paused without a fault");
}

TEST_F(PromiseCheckerTest, ASequenceErrorNeedsAListedLoss) {
  h_.destructions.push_back({.at_ms = 50'000, .first_offsets = {{orders_, 2}}});
  h_.failures.push_back({"an error", 150'000, kafka::ErrorCode::kOutOfOrderSequenceNumber});
  EXPECT_EQ(Verdict(), "A client has failed without a fault");
  ReportLoss(60'000);
  EXPECT_EQ(Verdict(), kSequenceErrorAfterLoss);
}

TEST_F(PromiseCheckerTest, OnlyTheSecondTierMaySetARecordAside) {
  scan().records.pop_back();
  ReportLoss(60'000);
  EXPECT_EQ(Verdict(), kLost) << "the cluster has not kept a copy";
  h_.kept_records = {sim::RecordId{1, 0}};
  EXPECT_EQ(Verdict(), kOnlySetAside);
  h_.first_tier_until_ms = 30'000;
  EXPECT_EQ(Verdict(), kLost) << "the record was flushed before a power cut";
}

TEST_F(PromiseCheckerTest, TheFirstTierReportsNoLoss) {
  h_.reported_losses.insert(orders_);
  EXPECT_EQ(Verdict(), "A loss is reported in the first tier");
}

TEST_F(PromiseCheckerTest, TheStatusMustShowAnOutage) {
  h_.disturbances.push_back({100'000, 300'000});
  h_.waits.push_back({"a producer", 100'000, 300'000});
  EXPECT_EQ(Verdict(), "The status hides an outage");
  h_.statuses.push_back({.at_ms = 100'000 + kMaxUnreportedOutageMs});
  EXPECT_EQ(Verdict(), "");
  h_.statuses.push_back({.at_ms = 200'000, .claims_health = true});
  EXPECT_EQ(Verdict(), "The status hides an outage");
  h_.disturbances.back().silences_operator = true;
  EXPECT_EQ(Verdict(), "");
}

TEST_F(PromiseCheckerTest, ExactlyOneBrokerPublishesTheTrueLag) {
  h_.lags.push_back({"readers", orders_, 2, 2, {2}});
  EXPECT_EQ(Verdict(), "");
  for (const std::vector<double>& published : std::vector<std::vector<double>>{{}, {1}, {3}, {NAN}, {2, 2}}) {
    h_.lags.back().published = published;
    EXPECT_EQ(Verdict(), "The published lag is wrong");
  }
}

TEST(CopiesTest, AFaultDestroysOnlyWhatNoOtherReplicaHas) {
  std::string segment;
  size_t first_batch = 0;
  for (int i = 0; i < 2; ++i) {
    first_batch = segment.size();
    kafka::RecordBatchBuilder builder(kafka::BatchOptions{.base_offset = Offset(i)});
    builder.Append(0, std::nullopt, sim::ToValue({i, 0}));
    segment += *builder.Build();
  }
  Copies before, after;
  before.AddVolume({{"/log/orders-0/0.log", segment}});
  after.AddVolume({{"/log/orders-0/0.log", std::string_view(segment).substr(0, first_batch)},
                   {"/log/orders-0.1-delete/0.log", segment}});
  const Destruction destruction = Compare(before, after);
  EXPECT_TRUE((destruction.records == std::set{sim::RecordId{1, 0}}));
  EXPECT_EQ(destruction.first_offsets.at({"orders", PartitionIndex(0)}), 1);
}

}  // namespace
}  // namespace dohle::product::promises
