#include "broker/storage/segment/append.h"

#include <gtest/gtest.h>

#include "broker/storage/testing/test_batches.h"

namespace dohle::storage {
namespace {

TEST(ParsedBatchesTest, AssignsConsecutiveOffsetsAndChecksThemOnTheFollower) {
  const TopicPartition partition{"t", PartitionIndex(0)};
  std::string bytes = testing::SimpleBatch(3) + testing::SimpleBatch(2);
  ParsedBatches batches = ParsedBatches::Parse(bytes).value();
  ASSERT_TRUE(batches.AssignOffsets(bytes, Offset(10), LeaderEpoch(4), 777).ok());
  EXPECT_EQ(batches.headers[1].base_offset, Offset(13));
  EXPECT_EQ(batches.headers[1].leader_epoch, LeaderEpoch(4));
  EXPECT_EQ(batches.headers[1].max_timestamp, 777);
  EXPECT_TRUE(batches.CheckReplicated(Offset(10), partition).ok());
  EXPECT_EQ(batches.CheckReplicated(Offset(11), partition).code(), StatusCode::kInvalidArgument);
  bytes.back() ^= 1;
  EXPECT_EQ(batches.CheckReplicated(Offset(10), partition).code(), StatusCode::kDataLoss);
  EXPECT_EQ(ParsedBatches::Parse(std::string_view(bytes).substr(0, bytes.size() - 1))->headers.size(), 1u);
}

TEST(ParsedBatchesTest, RejectsOffsetsThatOverflow) {
  std::string bytes = testing::SimpleBatch(3);
  ParsedBatches batches = ParsedBatches::Parse(bytes).value();
  EXPECT_TRUE(batches.AssignOffsets(bytes, Offset(INT64_MAX - 3), LeaderEpoch(0), std::nullopt).ok());
  EXPECT_FALSE(batches.AssignOffsets(bytes, Offset(INT64_MAX - 2), LeaderEpoch(0), std::nullopt).ok());
  EXPECT_EQ(ParsedBatches::Parse(bytes).status().code(), StatusCode::kDataLoss);
}

}  // namespace
}  // namespace dohle::storage
