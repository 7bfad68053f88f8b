// Tests KeyGate together with the scan of the keys, and its use by a partition.
#include "broker/replica/partition/key_gate.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "broker/replica/testing/test_lead.h"
#include "broker/storage/batch_validator.h"

namespace dohle::replica {
namespace {

kafka::KeyOrder OrderWith(std::string_view growths, int32_t partitions) {
  return {kafka::Partitioner::kMurmur2, false, partitions, kafka::KeyGrowths::Parse(growths, partitions)};
}

// Returns `keys` keys that murmur2 puts into `partition` of `count` partitions.
std::vector<std::string> KeysOfPartition(uint32_t partition, uint32_t count, size_t keys = 1) {
  std::vector<std::string> found;
  for (int i = 0; found.size() < keys; ++i) {
    const std::string key = "key-" + std::to_string(i);
    if (kafka::KeyHash(kafka::Partitioner::kMurmur2, key) % count == partition) found.push_back(key);
  }
  return found;
}

class KeyGateTest : public ::testing::Test {
 protected:
  void Configure(std::string_view growths, int32_t partitions) {
    order_ = std::make_shared<kafka::KeyOrder>(OrderWith(growths, partitions));
    gate_.Configure(order_, now_ms_);
  }
  storage::ScannedKeys Scan(const std::vector<std::string>& keys) const {
    storage::ScannedKeys scanned;
    storage::KeyScan scan(*order_, PartitionIndex(0), 32, scanned);
    for (const std::string& key : keys) scan.Add(key);
    return scanned;
  }
  KeyGate::Verdict Judge(const std::vector<std::string>& keys, const KeyProducer& producer = {}) {
    return gate_.Judge(Scan(keys), producer, epoch_, now_ms_);
  }
  // Returns the reported barrier, or -1.
  int64_t BarrierAfter(int64_t ms, int64_t log_end = 10, int64_t high_watermark = 10) {
    now_ms_ += ms;
    const KeyProgress progress = gate_.Advance(epoch_, Offset(log_end), Offset(high_watermark), now_ms_);
    return progress.barriers.empty() ? -1 : progress.barriers.back().offset.value();
  }

  KeyGate gate_{PartitionIndex(0)};
  std::shared_ptr<kafka::KeyOrder> order_;
  LeaderEpoch epoch_{3};
  int64_t now_ms_ = 1'000;
};

TEST_F(KeyGateTest, SetsTheBarrierWhenMovedKeysHaveStoppedAndAreCommitted) {
  Configure("2>4:?,?", 4);
  EXPECT_EQ(BarrierAfter(0), -1);
  EXPECT_EQ(BarrierAfter(4'000), -1);
  EXPECT_FALSE(Judge(KeysOfPartition(2, 4)).late);
  EXPECT_EQ(BarrierAfter(4'000), -1);
  EXPECT_FALSE(Judge(KeysOfPartition(0, 4)).late);
  EXPECT_EQ(BarrierAfter(1'000, 12, 10), -1);
  EXPECT_TRUE(Judge(KeysOfPartition(2, 4)).refuse);
  EXPECT_FALSE(Judge(KeysOfPartition(0, 4)).refuse);
  EXPECT_EQ(BarrierAfter(100, 15, 12), 12);
}

TEST_F(KeyGateTest, RemembersAFewProducersAtRiskForTenMinutes) {
  using Names = std::vector<std::string>;
  Configure("", 2);
  Judge({}, {"java"});
  for (const char* name : {"a", "b", "c", "d", "e"}) Judge({}, {name, "10.0.0.1", /*follows_growth=*/false});
  ++now_ms_;
  Judge({}, {"f", "10.0.0.1", false});
  EXPECT_EQ(gate_.Statistics(now_ms_).producers_at_risk, (Names{"(others)", "a", "b", "c", "d"}));
  now_ms_ += KeyGate::kMismatchMs;
  EXPECT_EQ(gate_.Statistics(now_ms_ - 1).producers_at_risk, Names{"(others)"});
  Judge({}, {"two\nlines", "10.0.0.1", false});
  Judge({}, {"", "10.0.0.1", false});
  EXPECT_EQ(gate_.Statistics(now_ms_).producers_at_risk,
            (Names{"two?lines", "without a client id at 10.0.0.1"}));
}

TEST_F(KeyGateTest, WaitsForAThrottledProducer) {
  Configure("2>4:?,?", 4);
  Judge(KeysOfPartition(2, 4), {.throttle_ms = 7'000});
  EXPECT_EQ(BarrierAfter(11'000), -1);
  EXPECT_EQ(BarrierAfter(1'000), 10);
}

TEST_F(KeyGateTest, AnUnwritablePartitionIsNotQuiet) {
  Configure("2>4:?,?", 4);
  EXPECT_EQ(BarrierAfter(0), -1);
  EXPECT_EQ(BarrierAfter(4'000), -1);
  gate_.OnUnwritable(now_ms_);
  EXPECT_EQ(BarrierAfter(4'000), -1);
  EXPECT_EQ(BarrierAfter(1'000), 10);
}

TEST_F(KeyGateTest, NeitherProducersNorElectionsNorFollowersProlongTheSwitch) {
  Configure("2>4:?,?", 4);
  for (int second = 1; second < 30; ++second) {
    ++epoch_;
    EXPECT_FALSE(Judge(KeysOfPartition(2, 4)).late);
    EXPECT_EQ(BarrierAfter(1'000), -1);
  }
  EXPECT_EQ(BarrierAfter(1'000, 10, /*high_watermark=*/5), 10);
}

TEST_F(KeyGateTest, ForgetsABarrierThatAnElectionHasVoided) {
  Configure("2>4:?,?", 4);
  BarrierAfter(0);
  EXPECT_EQ(BarrierAfter(5'000), 10);
  ++epoch_;
  EXPECT_EQ(BarrierAfter(0, 20, 20), -1);
  EXPECT_EQ(BarrierAfter(5'000, 20, 20), 20);
}

TEST_F(KeyGateTest, RefusesTheKeysOfAnEarlierGrowthDuringTheNextOne) {
  Configure("2>4:5,5;4>8:?,?,?,?", 8);
  EXPECT_FALSE(Judge(KeysOfPartition(4, 8)).late);
  EXPECT_TRUE(Judge(KeysOfPartition(6, 8)).refuse);
  // The partitioner has never put this key here, so its producer chooses the partitions itself.
  EXPECT_FALSE(Judge(KeysOfPartition(1, 8)).late);
}

TEST_F(KeyGateTest, StoresLateRecordsAndDisconnectsTheirProducerOnlyWhileThatCanHelp) {
  Configure("2>4:?,?", 4);
  Configure("2>4:5,5", 4);
  order_->accepts_late_records = true;
  now_ms_ += KeyGate::kRefreshIntervalMs;
  EXPECT_FALSE(Judge(KeysOfPartition(2, 4), {.follows_growth = false}).refresh) << "it could lose a send";
  const KeyGate::Verdict verdict = Judge(KeysOfPartition(2, 4));
  EXPECT_TRUE(verdict.late && verdict.refresh && !verdict.refuse);
  EXPECT_FALSE(Judge(KeysOfPartition(2, 4)).refresh);
  now_ms_ += KeyGate::kMaxMetadataAgeMs;
  EXPECT_FALSE(Judge(KeysOfPartition(2, 4)).refresh) << "it chooses its partitions itself";
  gate_.CountLateRecords(Scan(KeysOfPartition(2, 4)), {"spring", "10.0.0.1"}, now_ms_);
  EXPECT_EQ(gate_.Statistics(now_ms_).late_producers, std::vector<std::string>{"spring at 10.0.0.1"});
}

TEST_F(KeyGateTest, AClosedChildFailsNoSendOfAProducerThatCannotWait) {
  for (const bool accepts : {true, false}) {
    kafka::KeyOrder order = OrderWith("2>4:?,?", 4);
    order.accepts_late_records = accepts;
    KeyGate child(PartitionIndex(2));
    child.Configure(std::make_shared<kafka::KeyOrder>(order), now_ms_);
    EXPECT_TRUE(child.Judge({}, {}, epoch_, now_ms_).retry);
    EXPECT_EQ(child.Judge({}, {.follows_growth = false}, epoch_, now_ms_).retry, !accepts);
  }
}

TEST_F(KeyGateTest, TrustsOnlyAScanThatKnewTheGrowth) {
  Configure("", 2);
  const storage::ScannedKeys unaware = Scan(KeysOfPartition(2, 4));
  Configure("2>4", 2);
  EXPECT_FALSE(Judge(KeysOfPartition(2, 4)).late);
  const storage::ScannedKeys prepared = Scan(KeysOfPartition(2, 4));
  Configure("2>4:5,5", 4);
  EXPECT_TRUE(gate_.Judge(unaware, {}, epoch_, now_ms_).retry);
  EXPECT_TRUE(gate_.Judge(prepared, {}, epoch_, now_ms_).refuse);
}

TEST_F(KeyGateTest, LowersABarrierBeyondTheLog) {
  Configure("2>4:10,5", 4);
  EXPECT_EQ(BarrierAfter(0), -1);
  EXPECT_EQ(BarrierAfter(0, 7, 7), 7);
}

TEST_F(KeyGateTest, AChildIsClosedUntilItsOwnParentHasABarrier) {
  for (const int32_t child : {2, 3}) {
    KeyGate gate{PartitionIndex(child)};
    gate.Configure(std::make_shared<kafka::KeyOrder>(OrderWith("2>4:5,?", 4)), now_ms_);
    EXPECT_EQ(gate.Judge({}, {}, epoch_, now_ms_).retry, child == 3);
  }
}

TEST_F(KeyGateTest, CountsDifferentKeysAndRemembersAMismatchForAWhile) {
  Configure("2>4:5,5", 4);
  Judge(std::vector<std::string>(30, KeysOfPartition(0, 4)[0]));
  Judge(KeysOfPartition(2, 4));
  EXPECT_EQ(gate_.Statistics(now_ms_).matching_keys[0], 1);
  Judge(KeysOfPartition(0, 4, 32));
  const kafka::MatchingKeys keys = gate_.Statistics(now_ms_).matching_keys;
  EXPECT_GE(keys[0], kafka::RequiredMatchingKeys(4));
  EXPECT_EQ(keys[1], kafka::kKeysMismatch);
  EXPECT_EQ(keys[2], kafka::kKeysMismatch);
  Judge(KeysOfPartition(1, 4), {"billing", "10.0.0.1"});
  Judge(KeysOfPartition(2, 4), {"shop", "10.0.0.2"});
  EXPECT_EQ(gate_.Advance(epoch_, Offset(10), Offset(10), now_ms_).mismatching_producers[0],
            "billing at 10.0.0.1");
  EXPECT_EQ(gate_.Statistics(now_ms_).matching_keys[0], kafka::kKeysMismatch);
  EXPECT_EQ(gate_.Statistics(now_ms_ + KeyGate::kMismatchMs).matching_keys[0], 0);
}

class KeyedPartitionTest : public LeadTest {
 protected:
  StatusOr<Appended> AppendKey(Partition& partition, const std::string& key, int32_t sequence) {
    storage::testing::TestBatch batch;
    batch.producer_id = ProducerId(7);
    batch.producer_epoch = ProducerEpoch(0);
    batch.base_sequence = sequence;
    batch.records = {{"", "no key"}, {key, "value"}};
    std::string bytes = storage::testing::Encode(batch);
    const storage::ValidationResult valid = storage::ValidateProduced(
        {bytes.data(), bytes.size()}, *partition.config(), 11, 1000, partition.name());
    EXPECT_TRUE(valid.ok()) << valid.message;
    AppendOptions options;
    options.keys = &valid.keys;
    return Run(partition.Append(valid.batch, options));
  }
};

TEST_F(KeyedPartitionTest, AcknowledgesADuplicateFromBelowTheBarrier) {
  const std::string moved = KeysOfPartition(2, 4)[0];
  config_.key_order = OrderWith("", 2);
  const std::shared_ptr<Partition> partition = Open(1);
  Lead(*partition, {1});
  ASSERT_TRUE(AppendKey(*partition, moved, 0).ok());
  config_.key_order = OrderWith("2>4:2,0", 4);
  env::Spawn(*context_.executor, partition->SetConfig(std::make_shared<const storage::LogConfig>(config_)));
  Settle();

  const StatusOr<Appended> retried = AppendKey(*partition, moved, 0);
  ASSERT_TRUE(retried.ok()) << retried.status();
  EXPECT_TRUE(retried->duplicate);
  EXPECT_EQ(ErrorCodeOf(AppendKey(*partition, moved, 2).status()), kafka::ErrorCode::kInvalidRecord);
  EXPECT_TRUE(AppendKey(*partition, KeysOfPartition(0, 4)[0], 2).ok());
  const PartitionSummary summary = Run(partition->Summarize());
  EXPECT_EQ(summary.log_end_offset, Offset(4));
  EXPECT_EQ(summary.key_order->late_records, 1);
}

}  // namespace
}  // namespace dohle::replica
