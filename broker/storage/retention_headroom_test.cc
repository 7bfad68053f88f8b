#include "broker/storage/retention.h"

#include <gtest/gtest.h>

#include "broker/storage/retention.h"
#include "broker/storage/testing/test_segments.h"

namespace dohle::storage {
namespace {

class RetentionHeadroomTest : public testing::SegmentsFixture {
 protected:
  RetentionHeadroom Headroom(int64_t log_start = 0) {
    return MeasureRetentionHeadroom(segments_, Offset(log_start), end_, limits_);
  }
  size_t Deleted(int64_t now_ms) {
    return PlanRetention(segments_, {Offset(0), end_, end_, 0}, limits_, now_ms, end_).value().segments;
  }
  LogConfig limits_;
};

TEST_F(RetentionHeadroomTest, TheNewestRecordOfTheOldestSegmentDeterminesTheTime) {
  AddSegment({1000, 5000});
  AddSegment({8000});
  limits_.retention_ms = 10'000;
  EXPECT_EQ(Headroom().limit_seconds, 10);
  EXPECT_EQ(Headroom().expiry_time_seconds, 15);
  EXPECT_EQ(Deleted(15'000), 0u);
  EXPECT_EQ(Deleted(15'001), 1u);
  EXPECT_EQ(Headroom(/*log_start=*/2).expiry_time_seconds, 18)
      << "DeleteRecords has emptied the first segment";
  EXPECT_EQ(Headroom(/*log_start=*/3).expiry_time_seconds, std::nullopt) << "the log has no records";
  EXPECT_EQ(Headroom().records, std::nullopt);
}

TEST_F(RetentionHeadroomTest, OnlyTheNewerSegmentsCountTowardsTheSize) {
  AddSegment({1, 2, 3});
  limits_.retention_ms = -1;
  limits_.retention_bytes = 3 * static_cast<int64_t>(batch_bytes_);
  EXPECT_EQ(Headroom().records, 3);
  AddSegment({4, 5});
  EXPECT_EQ(Headroom().limit_records, 3);
  EXPECT_EQ(Headroom().records, 1);
  EXPECT_EQ(Headroom().limit_seconds, std::nullopt);
  EXPECT_EQ(Deleted(9), 0u);
  AddSegment({6});
  EXPECT_EQ(Headroom().records, 0);
  EXPECT_EQ(Deleted(9), 1u);
}

TEST_F(RetentionHeadroomTest, ALogThatIsOnlyCompactedHasNoLimits) {
  AddSegment({1});
  limits_.retention_bytes = 1;
  limits_.cleanup_delete = false;
  const RetentionHeadroom headroom = Headroom();
  EXPECT_FALSE(headroom.limit_seconds || headroom.expiry_time_seconds || headroom.limit_records ||
               headroom.records);
}

}  // namespace
}  // namespace dohle::storage
