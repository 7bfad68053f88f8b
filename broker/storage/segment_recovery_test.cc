#include "broker/storage/segment_recovery.h"

#include <gtest/gtest.h>

#include "broker/storage/testing/test_segments.h"

namespace dohle::storage {
namespace {

using SegmentRecoveryTest = testing::SegmentsFixture;

TEST_F(SegmentRecoveryTest, KeepsBatchesBehindDamageOnlyIfTheyWereSynced) {
  AddSegment({100, 200, 300});
  Overwrite(PathOf(0, kLogSuffix), 2 * batch_bytes_ - 2, "X");
  const auto recover = [this](Offset synced) {
    return RecoverSegment(segments_.at(0), Offset(0), synced, 0, [](const BatchHeader&) {}).value();
  };
  const RecoveredSegment damaged = recover(end_);
  EXPECT_EQ(damaged.next_offset, Offset(3));
  EXPECT_EQ(damaged.damaged_offset, Offset(1));
  const RecoveredSegment torn = recover(Offset(0));
  EXPECT_EQ(torn.next_offset, Offset(1));
  EXPECT_EQ(torn.truncated_bytes, 2 * batch_bytes_);
}

TEST_F(SegmentRecoveryTest, AnOutdatedRecoveryPointDoesNotMoveTheBatchAfterAGap) {
  AddSegment({100, 200});
  const auto recover_with_last_offset = [this](char offset) {
    Overwrite(PathOf(0, kLogSuffix), batch_bytes_ + 7, std::string(1, offset));
    return RecoverSegment(
               segments_.at(0), Offset(0), /*synced=*/Offset(2), 0, [](const BatchHeader&) {},
               /*known_end=*/Offset(10))
        ->next_offset;
  };
  EXPECT_EQ(recover_with_last_offset(9), Offset(10)) << "compaction may have removed the offsets 1 to 8";
  EXPECT_EQ(recover_with_last_offset(17), Offset(2)) << "this offset cannot belong to the segment";
}

}  // namespace
}  // namespace dohle::storage
