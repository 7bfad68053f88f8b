#include "broker/storage/segment/log_offsets.h"

#include <gtest/gtest.h>

namespace dohle::storage {
namespace {

TEST(LogOffsetsTest, FlushAdvancesTheRecoveryPointAtMostToTheLogEnd) {
  LogOffsets offsets(Offset(10));
  offsets.OnAppend(Offset(15), 100);
  offsets.OnAppend(Offset(20), 50);
  offsets.OnFlush(Offset(15), 100);
  EXPECT_EQ(offsets.recovery_point(), Offset(15));
  EXPECT_EQ(offsets.unflushed_bytes(), 50u);
  offsets.OnFlush(Offset(12), 0);
  EXPECT_EQ(offsets.recovery_point(), Offset(15));
  offsets.OnFlush(Offset(30), 0);
  EXPECT_EQ(offsets.recovery_point(), Offset(20));
  offsets.OnAppend(Offset(21), 7);
  EXPECT_EQ(offsets.unflushed_bytes(), 7u);
}

TEST(LogOffsetsTest, TruncationEndsAtABatchBoundaryButNotBelowTheLogStart) {
  LogOffsets offsets(Offset(10), Offset(30), Offset(30), 0);
  offsets.OnTruncation(Offset(25), Offset(20));
  EXPECT_EQ(offsets.end(), Offset(20));
  EXPECT_EQ(offsets.recovery_point(), Offset(20));
  offsets.OnTruncation(Offset(12), Offset(8));
  EXPECT_EQ(offsets.end(), Offset(10));
  offsets.OnTruncation(Offset(5), Offset(5));
  EXPECT_EQ(offsets.start(), Offset(5));
  EXPECT_EQ(offsets.end(), Offset(5));
}

}  // namespace
}  // namespace dohle::storage
