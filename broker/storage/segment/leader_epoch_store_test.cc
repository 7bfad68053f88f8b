#include "broker/storage/segment/leader_epoch_store.h"

#include <gtest/gtest.h>

#include "broker/storage/segment/leader_epoch_scan.h"
#include "broker/storage/testing/test_segments.h"

namespace dohle::storage {
namespace {

using LeaderEpochStoreTest = testing::SegmentsFixture;

TEST_F(LeaderEpochStoreTest, SavesAnEpochOnlyWhenItHasRecords) {
  LeaderEpochStore store(directory_);
  store.Assign(LeaderEpoch(3), Offset(0));
  EXPECT_FALSE(store.needs_flush());
  store.OnBatch({.base_offset = Offset(0), .leader_epoch = LeaderEpoch(3)});
  ASSERT_TRUE(store.Save().ok());
  FlushPlan plan;
  ASSERT_TRUE(store.AddTo(plan).ok());
  store.TakeUnsyncedFile(plan);
  EXPECT_EQ(plan.files.size(), 1u);
  EXPECT_TRUE(store.needs_flush() && directory_.needs_flush());
  store.MarkFlushed(plan);
  EXPECT_FALSE(store.needs_flush());

  LeaderEpochStore loaded(directory_);
  ASSERT_TRUE(loaded.Load().ok());
  EXPECT_EQ(loaded.cache().entries(), store.cache().entries());
}

TEST_F(LeaderEpochStoreTest, TruncationIsSavedImmediately) {
  for (int epoch = 1; epoch <= 3; ++epoch) AddSegment({1000, 1000}, epoch);
  LeaderEpochStore store(directory_);
  store.Replace(ScanLeaderEpochs(segments_).value());
  store.Truncate(Offset(1), Offset(4));
  EXPECT_EQ(file_system_.ReadFileToString(directory_.PathOf(kLeaderEpochFile)).value(), "0\n2\n1 1\n2 2\n");
}

}  // namespace
}  // namespace dohle::storage
