// Tests that a log durably knows which tombstones and transaction markers it may lack.
#include <gtest/gtest.h>

#include "broker/storage/testing/test_cleaner.h"

namespace dohle::storage {
namespace {

class RemovalTest : public testing::LogCleanerFixture {
 protected:
  // Appends a record, and compacts the whole log after delete.retention.ms has passed.
  Status CleanLater(CleaningLimits limits = {}) {
    now_ms_ += 2000;
    Put("filler", "value");
    Roll();
    Flush();
    return TryClean(limits);
  }
  // Leaves a tombstone at offset 1, which the next compaction removes.
  void PrepareTombstone() {
    Put("key", "value");
    Delete("key");
    ASSERT_TRUE(CleanLater().ok());
  }

  const std::string path_ = "/d/t-0/dohle-compaction-state";
};

TEST_F(RemovalTest, OnlyAnExpiredTombstoneCounts) {
  Delete("replaced");
  Put("replaced", "value");
  Delete("key");
  ASSERT_TRUE(CleanLater().ok());
  EXPECT_EQ(log_->compaction(), CompactionState{.compacted = true});
  ASSERT_TRUE(CleanLater({.extra_retention_ms = 5000}).ok());
  EXPECT_EQ(log_->compaction(), CompactionState{.compacted = true});
  ASSERT_TRUE(CleanLater().ok());
  LosePower();
  Open();
  EXPECT_EQ(log_->compaction(), (CompactionState{true, Offset(3), 1}));
}

TEST_F(RemovalTest, ARemovedMarkerCountsAndLeavesNoSnapshotWithItsTransaction) {
  config_.segment_bytes = 100;
  Open();
  Append(testing::ProducerBatchOf(7, 0, 0, 1, /*transactional=*/true));
  Append(testing::MarkerBatch(7, 1, /*abort=*/true), AppendOrigin::kCoordinator);
  const std::string snapshot = "/d/t-0/00000000000000000001.snapshot";
  ASSERT_TRUE(file_system_->Exists(snapshot));
  for (int round = 0; round < 3; ++round) ASSERT_TRUE(CleanLater().ok());
  EXPECT_EQ(log_->compaction().removed_end, Offset(2));
  EXPECT_FALSE(file_system_->Exists(snapshot));
}

TEST_F(RemovalTest, NothingIsRemovedUnlessTheStateIsStored) {
  PrepareTombstone();
  disk_.AddFault({.pattern = "*dohle-compaction-state*", .kind = env::DiskFaultKind::kNoSpace});
  EXPECT_FALSE(CleanLater().ok());
  EXPECT_EQ(Records().front(), "1 key=null");
}

TEST_F(RemovalTest, ALogWithoutItsStateAssumesTheWorst) {
  PrepareTombstone();
  ASSERT_TRUE(CleanLater().ok());
  ASSERT_TRUE(file_system_->Remove(path_).ok());
  Open();
  EXPECT_EQ(log_->compaction().removed_end, *cleaned_to_);
  EXPECT_TRUE(file_system_->Exists(path_));

  cleaned_to_.reset();
  disk_.Corrupt(path_, 6);
  Open();
  EXPECT_EQ(log_->compaction().removed_end, log_->log_end_offset());
  EXPECT_TRUE(log_->compaction().needs_recompaction);
}

}  // namespace
}  // namespace dohle::storage
