#include "broker/replica/log_compactor.h"

#include <gtest/gtest.h>

#include "broker/replica/testing/test_lead.h"

namespace dohle::replica {
namespace {

class LogCompactorTest : public LeadTest {
 protected:
  // Creates a leader with several flushed segments, whose records all have the same key.
  void SetUp() override {
    config_.cleanup_compact = true;
    config_.cleanup_delete = false;
    config_.segment_bytes = 1000;
    partition_ = Open(1);
    Lead(*partition_, {1});
    for (int i = 0; i < 20; ++i) {
      storage::testing::TestBatch batch;
      batch.records.push_back({.key = "k", .value = std::string(300, 'v')});
      std::string bytes = storage::testing::Encode(batch);
      ASSERT_TRUE(Run(partition_->Append({bytes.data(), bytes.size()}, {})).ok());
    }
    ASSERT_TRUE(Run(partition_->flusher().Flush(1000)).ok());
  }
  StatusOr<storage::CleaningResult> Clean(Offset checkpointed = Offset(20)) {
    return Run(CompactLog(*partition_, checkpointed, {}, {1, 2}, 1000, stop_, throttle_));
  }

  std::shared_ptr<Partition> partition_;
  const std::atomic<bool> stop_{false};
  IoThrottle throttle_{node_.env().clock, nullptr};
};

// The old segments are already removed when the swap file gets its final name.
TEST_F(LogCompactorTest, GoesOfflineIfTheCleanedSegmentCannotReplaceTheOldOnes) {
  node_.disk().AddFault(
      {.pattern = "*.log.swap", .op = env::DiskOp::kRename, .kind = env::DiskFaultKind::kNoSpace});
  EXPECT_TRUE(env::IsDeviceFailure(Clean().status()));
  EXPECT_TRUE(Run(partition_->Summarize()).offline);
}

TEST_F(LogCompactorTest, GoesOfflineAfterAnIoError) {
  node_.disk().AddFault({.pattern = "*.log.cleaned", .op = env::DiskOp::kOpen});
  EXPECT_TRUE(env::IsDeviceFailure(Clean().status()));
  EXPECT_TRUE(Run(partition_->Summarize()).offline);
}

TEST_F(LogCompactorTest, StaysOnlineIfTheDiskHasNoRoomForTheCleanedSegment) {
  node_.disk().AddFault(
      {.pattern = "*.log.cleaned", .op = env::DiskOp::kOpen, .kind = env::DiskFaultKind::kNoSpace});
  EXPECT_FALSE(Clean().ok());
  EXPECT_FALSE(Run(partition_->Summarize()).offline);
}

TEST_F(LogCompactorTest, CompactsOnlyBelowTheCheckpointedRecoveryPoint) {
  const auto before_checkpoint = Clean(Offset(0));
  ASSERT_TRUE(before_checkpoint.ok()) << before_checkpoint.status();
  EXPECT_EQ(before_checkpoint->segments_before, 0U);
  const auto after_checkpoint = Clean(Offset(20));
  ASSERT_TRUE(after_checkpoint.ok()) << after_checkpoint.status();
  EXPECT_GT(after_checkpoint->segments_before, 0U);
}

}  // namespace
}  // namespace dohle::replica
