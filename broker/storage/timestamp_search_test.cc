#include "broker/storage/timestamp_search.h"

#include <gtest/gtest.h>

#include "broker/storage/testing/test_segments.h"

namespace dohle::storage {
namespace {

using TimestampSearchTest = testing::SegmentsFixture;

TEST_F(TimestampSearchTest, ConsidersOnlyRecordsBetweenTheBounds) {
  AddSegment({900, 100, 300});
  AddSegment({200, 500, 800});
  const TimestampSearch search(segments_, Offset(1), Offset(5), nullptr);
  EXPECT_EQ(search.FirstAtOrAfter(200).value()->offset, Offset(2));
  EXPECT_EQ(search.FirstAtOrAfter(301).value()->offset, Offset(4));
  EXPECT_FALSE(search.FirstAtOrAfter(501).value().has_value());
  EXPECT_EQ(search.Newest().value()->timestamp_ms, 500);
}

}  // namespace
}  // namespace dohle::storage
