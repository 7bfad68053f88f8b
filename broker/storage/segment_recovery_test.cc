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

}  // namespace
}  // namespace dohle::storage
