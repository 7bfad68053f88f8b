#include "broker/storage/segment/segment_index.h"

#include <gtest/gtest.h>

#include "broker/storage/testing/test_segments.h"

namespace dohle::storage {
namespace {

using SegmentIndexTest = testing::SegmentsFixture;

TEST_F(SegmentIndexTest, IndexesPositionsAndRisingTimestamps) {
  AddSegment({100, 300, 200, 400});
  SegmentIndex index(segments_.at(0).place());
  ASSERT_TRUE(index.Load().ok());
  EXPECT_EQ(index.offset_index_bytes(), 3 * OffsetPosition::kBytes);
  EXPECT_EQ(index.time_index_bytes(), 2 * TimestampOffset::kBytes);
  EXPECT_EQ(index.LookupOffset(Offset(0))->position, 0u);
  EXPECT_EQ(index.LookupOffset(Offset(2))->position, 2 * batch_bytes_);
  EXPECT_EQ(index.LookupTimestamp(399)->offset, Offset(1));
  ASSERT_TRUE(index.TruncateTo(Offset(3)).ok());
  ASSERT_TRUE(index.ScanTail(*segments_.at(0).file().value(), 3 * batch_bytes_).value());
  EXPECT_EQ(index.max_timestamp()->timestamp_ms, 300);
}

TEST_F(SegmentIndexTest, AnAppendDoesNotReadTheTimeIndex) {
  AddSegment({100, 300});
  disk_.AddFault({.pattern = "*.timeindex", .op = env::DiskOp::kRead});
  for (const int64_t timestamp_ms : {200, 300, 400}) Append(testing::SimpleBatch(1, timestamp_ms));
  EXPECT_EQ(segments_.active().index().time_index_bytes(), 2 * TimestampOffset::kBytes);
}

TEST_F(SegmentIndexTest, IndexesALowerTimestampAfterATruncation) {
  AddSegment({100, 200, 900});
  Segment& segment = segments_.active();
  end_ = segment.RemoveBatchesFrom(Offset(2)).value();
  ASSERT_TRUE(segment.FinishTruncation(end_).ok());
  Append(testing::SimpleBatch(1, 300));
  EXPECT_EQ(segment.index().LookupTimestamp(900)->timestamp_ms, 300);
}

TEST_F(SegmentIndexTest, SealsWithTheGreatestTimestampAfterAFailedRebuild) {
  AddSegment({100, 200});
  Append(testing::SimpleBatch(1, 900));
  Segment& segment = segments_.active();
  disk_.AddFault({.pattern = "*.timeindex", .op = env::DiskOp::kOpen, .times = 1});
  ASSERT_FALSE(segment.RebuildIndexes().ok());
  ASSERT_TRUE(segment.EnsureIndexesLoaded().ok());
  ASSERT_TRUE(segment.Seal().ok());
  EXPECT_EQ(segment.index().LookupTimestamp(900)->timestamp_ms, 900);
}

TEST_F(SegmentIndexTest, ADamagedBatchInTheTailRequestsARebuild) {
  AddSegment({100, 300, 200, 150});
  Overwrite(PathOf(0, kLogSuffix), 2 * batch_bytes_, std::string(kBatchHeaderBytes, '\0'));
  Segment& segment = segments_.at(0);
  EXPECT_FALSE(segment.index().ScanTail(*segment.file().value(), segment.size()).value());
}

TEST_F(SegmentIndexTest, RewindDistrustsEntriesBehindAHole) {
  AddSegment({100, 200, 300, 400});
  Overwrite(PathOf(0, kIndexSuffix), OffsetPosition::kBytes, std::string(OffsetPosition::kBytes, '\0'));
  SegmentIndex index(segments_.at(0).place());
  ASSERT_TRUE(index.Load().ok());
  EXPECT_EQ(index.RewindBelow(end_, *segments_.at(0).file().value(), 4 * batch_bytes_)->offset, Offset(1));
  EXPECT_EQ(index.max_timestamp()->timestamp_ms, 200);
}

}  // namespace
}  // namespace dohle::storage
