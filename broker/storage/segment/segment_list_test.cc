#include "broker/storage/segment/segment_list.h"

#include <gtest/gtest.h>

#include "broker/storage/testing/test_segments.h"

namespace dohle::storage {
namespace {

using SegmentListTest = testing::SegmentsFixture;

TEST_F(SegmentListTest, KeepsSegmentsInOrder) {
  for (const int base : {20, 5, 10}) ASSERT_TRUE(segments_.Create(Offset(base), 0).ok());
  EXPECT_EQ(segments_.active().base_offset(), Offset(20));
  EXPECT_EQ(segments_.IndexOf(Offset(0)), 0u);
  EXPECT_EQ(segments_.IndexOf(Offset(19)), 1u);
  EXPECT_EQ(segments_.FirstToFlush(Offset(20)), 1u);
  EXPECT_EQ(segments_.EndOf(0, Offset(25)), Offset(10));
  EXPECT_EQ(segments_.EndOf(2, Offset(25)), Offset(25));
}

TEST_F(SegmentListTest, DeletesFromTheEndAndTheLogFileFirst) {
  for (int i = 0; i < 3; ++i) AddSegment({1000});
  ASSERT_TRUE(segments_.DeleteAllAfter(1).ok());
  const std::vector<std::string> deleted = segments_.TakeDeletedFiles();
  ASSERT_EQ(deleted.size(), 6u);
  EXPECT_EQ(deleted[0], PathOf(2, ".log.deleted"));
  EXPECT_EQ(deleted[3], PathOf(1, ".log.deleted"));
}

TEST_F(SegmentListTest, AFailedDeletionRestoresTheFiles) {
  AddSegment({1000});
  disk_.AddFault(
      {.pattern = "*.timeindex", .op = env::DiskOp::kRename, .kind = env::DiskFaultKind::kNoSpace});
  EXPECT_EQ(segments_.Delete(0).code(), StatusCode::kResourceExhausted);
  EXPECT_EQ(segments_.size(), 1u);
  EXPECT_TRUE(file_system_.Exists(PathOf(0, ".log")) && file_system_.Exists(PathOf(0, ".index")));
  EXPECT_TRUE(segments_.TakeDeletedFiles().empty());

  disk_.AddFault({.pattern = "*.deleted", .op = env::DiskOp::kRename, .kind = env::DiskFaultKind::kNoSpace});
  EXPECT_TRUE(env::IsDeviceFailure(segments_.Delete(0)));
}

TEST_F(SegmentListTest, ReplacesARunWithItsCleanedSegment) {
  for (int i = 0; i < 3; ++i) AddSegment({1000});
  ASSERT_TRUE(Segment::Create(directory_.PlaceOf(Offset(0), kSwapSuffix), 0).ok());
  ASSERT_TRUE(segments_.Replace({Offset(0), 2}, 0).ok());
  ASSERT_EQ(segments_.size(), 2u);
  EXPECT_EQ(segments_.at(0).size(), 0u);
  EXPECT_FALSE(file_system_.Exists(PathOf(0, ".log.swap")) || file_system_.Exists(PathOf(1, ".log")));
}

}  // namespace
}  // namespace dohle::storage
