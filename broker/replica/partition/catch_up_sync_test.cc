#include "broker/replica/partition/catch_up_sync.h"

#include <gtest/gtest.h>

namespace dohle::replica {
namespace {

class CatchUpSyncTest : public ::testing::Test {
 protected:
  // Copies the records below `end` from a leader with `high_watermark`, and returns whether a sync is due.
  bool Copy(int64_t end, int64_t high_watermark, CatchUpSync::Copy copy = {.first_epoch = LeaderEpoch(3)}) {
    copy.end_offset = end_ = Offset(end);
    sync_.OnResponse(epoch_, Offset(high_watermark));
    sync_.OnCopy(copy, now_ms_);
    return MustSync();
  }
  bool MustSync() const { return sync_.MustSync(epoch_, synced_, end_); }
  bool Sync() { return sync_.OnSynced(epoch_, synced_ = end_, now_ms_); }

  CatchUpSync sync_{Offset(0)};
  LeaderEpoch epoch_{3};
  Offset end_{0};
  Offset synced_{0};
  int64_t now_ms_ = 1000;
};

TEST_F(CatchUpSyncTest, SyncsOnceBeforeTheFetchThatCanJoin) {
  EXPECT_FALSE(Copy(10, 30));
  EXPECT_TRUE(Copy(30, 30));
  EXPECT_FALSE(Sync());
  EXPECT_FALSE(Copy(35, 33));
}

TEST_F(CatchUpSyncTest, SyncsAgainAfterFallingBehind) {
  Copy(30, 30);
  Sync();
  now_ms_ += CatchUpSync::kGraceMs;
  EXPECT_FALSE(Copy(500, 900));
  EXPECT_TRUE(Copy(900, 900));
}

TEST_F(CatchUpSyncTest, AReassignmentHasNoGrace) {
  Copy(30, 30);
  Sync();
  EXPECT_TRUE(Copy(31, 30, {.first_epoch = epoch_, .reassigning = true}));
}

TEST_F(CatchUpSyncTest, OldRecordsAboveAnOutdatedHighWatermarkHaveNoGrace) {
  EXPECT_TRUE(Copy(10, 0, {.first_epoch = LeaderEpoch(1)}));
  Sync();
  EXPECT_TRUE(Copy(20, 0, {.first_epoch = LeaderEpoch(1)}));
}

TEST_F(CatchUpSyncTest, TheFirstFetchFromANewLeaderCanJoin) {
  EXPECT_FALSE(Copy(10, 30));
  epoch_ = LeaderEpoch(4);
  EXPECT_TRUE(MustSync());
  Sync();
  EXPECT_TRUE(Copy(30, 30, {.first_epoch = epoch_})) << "The sync came before the high watermark was known.";
}

TEST_F(CatchUpSyncTest, TheRecordsOfACrashedProcessAreSynced) {
  sync_ = CatchUpSync(end_ = Offset(30));
  EXPECT_TRUE(MustSync());
}

TEST_F(CatchUpSyncTest, AGapNeedsACheckpoint) {
  Copy(30, 30, {.first_epoch = epoch_, .has_gap = true});
  synced_ = end_;
  EXPECT_TRUE(MustSync());
  EXPECT_TRUE(Sync());
  EXPECT_FALSE(MustSync());
}

}  // namespace
}  // namespace dohle::replica
