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
    return RecoverSegment(segments_.at(0), {.trusted = Offset(0), .synced = synced}, 0,
                          [](const BatchHeader&) {})
        .value();
  };
  const RecoveredSegment damaged = recover(end_);
  EXPECT_EQ(damaged.next_offset, Offset(3));
  EXPECT_EQ(damaged.damaged_offset, Offset(1));
  const RecoveredSegment torn = recover(Offset(0));
  EXPECT_EQ(torn.next_offset, Offset(1));
  EXPECT_EQ(torn.truncated_bytes, 2 * batch_bytes_);
}

TEST_F(SegmentRecoveryTest, OnlyCompactionExplainsAGapAtTheRecoveryPoint) {
  AddSegment({100, 200});
  const auto end_with_last_offset = [this](char offset, bool may_have_gaps) {
    Overwrite(PathOf(0, kLogSuffix), batch_bytes_ + 7, std::string(1, offset));
    const RecoveryEvidence evidence{
        .trusted = Offset(0), .synced = Offset(2), .known_end = Offset(10), .may_have_gaps = may_have_gaps};
    return RecoverSegment(segments_.at(0), evidence, 0, [](const BatchHeader&) {})->next_offset;
  };
  EXPECT_EQ(end_with_last_offset(9, true), Offset(10)) << "compaction may have removed the offsets 1 to 8";
  EXPECT_EQ(end_with_last_offset(17, true), Offset(2)) << "this offset cannot belong to the segment";
  EXPECT_EQ(end_with_last_offset(9, false), Offset(2)) << "without compaction, only damage explains the gap";
}

}  // namespace
}  // namespace dohle::storage
