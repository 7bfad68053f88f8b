#include "cli/group/group.h"

#include <gtest/gtest.h>

namespace dohle::cli {
namespace {

TEST(PartitionLagTest, CountsOnlyTheRecordsThatCanStillBeRead) {
  EXPECT_EQ((PartitionLag{10, {0, 50}}).lag(), 40);
  EXPECT_EQ((PartitionLag{10, {45, 50}}).lag(), 5);
  EXPECT_EQ((PartitionLag{10, {50, 50}}).lag(), 0);
  EXPECT_EQ((PartitionLag{10, {45, 50}, 38}).lag(), 5);
  EXPECT_EQ((PartitionLag{10, {0, 50}, 38}).lag(), 38);
}

TEST(PartitionLagTest, IsUnknownWithoutAValidPosition) {
  EXPECT_EQ((PartitionLag{51, {0, 50}}).lag(), -1);
  EXPECT_EQ((PartitionLag{51, {0, 50}, 0}).lag(), -1);
  EXPECT_EQ((PartitionLag{10, {-1, 50}}).lag(), -1);
  EXPECT_EQ((PartitionLag{-1, {0, 50}}).lag(), -1);
}

}  // namespace
}  // namespace dohle::cli
