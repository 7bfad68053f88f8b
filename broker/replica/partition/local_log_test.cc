#include "broker/replica/partition/local_log.h"

#include <gtest/gtest.h>

#include "broker/replica/testing/test_lead.h"

namespace dohle::replica {
namespace {

// Records the reported failures as text.
class RecordingListener : public StorageListener {
 public:
  void DirectoryFailed(const DirectoryId&, const TopicPartition&, const Status&) override {
    reports += "directory;";
  }
  void RequestFailed(const TopicPartition&, std::string_view what, const Status&) override {
    reports += std::string(what) + ";";
  }

  std::string reports;
};

class LocalLogTest : public LeadTest {
 protected:
  void Append(int records) {
    std::string batch = storage::testing::SimpleBatch(records, 1000);
    const auto appended = local_.log().Append(batch, storage::AppendOrigin::kClient, LeaderEpoch(0), 1000);
    ASSERT_TRUE(appended.ok()) << appended.status();
    local_.OnAppend(appended->bytes, 1000);
  }

  RecordingListener listener_;
  LocalLog local_{LoadLog(1), /*high_watermark=*/Offset(50), node_.env().blocking_pool, &listener_};
  Notifications notifications_;
};

TEST_F(LocalLogTest, HighWatermarkNeverExceedsTheLogEnd) {
  EXPECT_EQ(local_.high_watermark(), Offset(0));
  Append(3);
  EXPECT_TRUE(local_.AdvanceHighWatermark(Offset(99), notifications_));
  EXPECT_EQ(local_.high_watermark(), Offset(3));
  EXPECT_EQ(notifications_.readable_bytes, static_cast<int64_t>(local_.log().size_bytes()));
}

TEST_F(LocalLogTest, OnlyATruncationLowersTheHighWatermarkAndTheCleanerOffset) {
  Append(3);
  Append(2);
  local_.AdvanceHighWatermark(Offset(5), notifications_);
  local_.OnCompaction(Offset(5));
  EXPECT_FALSE(local_.AdvanceHighWatermark(Offset(3), notifications_));
  EXPECT_EQ(local_.Checkpoint().high_watermark, Offset(5));
  ASSERT_TRUE(local_.log().TruncateTo(Offset(3)).ok());
  local_.OnTruncation();
  EXPECT_EQ(local_.Checkpoint().high_watermark, Offset(3));
  EXPECT_EQ(local_.Checkpoint().cleaned_to, Offset(3));
}

TEST_F(LocalLogTest, AFetchedBatchAcrossTheLogEndIsNoStorageFailure) {
  const auto partition =
      std::make_shared<Partition>(NodeId(2), LoadLog(2), Offset(0), node_.env().blocking_pool,
                                  storage::FlushTimes{}, &listener_, &context_);
  Lead(*partition, {1, 2}, 1, 3);
  ASSERT_TRUE(Run(partition->follower().RestartAt(LeaderEpoch(3), Offset(2))).ok());
  const std::string bytes = storage::testing::SimpleBatch(5, 1000);
  const Status appended =
      Run(partition->follower().Append(LeaderEpoch(3), bytes, Offset(5), Offset(2), 1000));
  EXPECT_TRUE(absl::IsInvalidArgument(appended)) << appended;
  EXPECT_EQ(listener_.reports, "");
}

TEST_F(LocalLogTest, OnlyADeviceFailureTakesTheLogOffline) {
  Append(1);
  local_.ReportFailure("append", MakeStatus(StatusCode::kResourceExhausted, "the disk is full"));
  EXPECT_TRUE(local_.usable());
  const Status broken = env::MarkDeviceFailure(MakeStatus(StatusCode::kDataLoss, "the disk is broken"));
  local_.ReportFailure("flush", broken);
  EXPECT_EQ(listener_.reports, "append;directory;");
  EXPECT_FALSE(local_.usable());
  EXPECT_EQ(local_.unflushed_bytes(), 0U);
  local_.MarkOffline(MakeStatus(StatusCode::kDataLoss, "a later cause"));
  EXPECT_EQ(local_.NotLeaderError(), broken);
}

}  // namespace
}  // namespace dohle::replica
