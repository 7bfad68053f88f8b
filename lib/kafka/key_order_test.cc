#include "lib/kafka/key_order.h"

#include <gtest/gtest.h>

namespace dohle::kafka {
namespace {

TEST(KeyOrderTest, HashesLikeTheClients) {
  // Java's Utils.murmur2() returns -973932308 and -790332482 for these keys.
  EXPECT_EQ(KeyHash(Partitioner::kMurmur2, "21"), 1173551340U);
  EXPECT_EQ(KeyHash(Partitioner::kMurmur2, "foobar"), 1357151166U);
  EXPECT_EQ(KeyHash(Partitioner::kCrc32, "123456789"), 0xcbf43926U);
  // The hash is 0xbf9cf968, which Sarama treats as a negative number.
  EXPECT_EQ(KeyHash(Partitioner::kFnv1a, "foobar"), 0x40630698U);
}

TEST(KeyOrderTest, FewerPartitionsNeedMoreKeys) {
  EXPECT_EQ(RequiredMatchingKeys(1), INT32_MAX);
  EXPECT_EQ(RequiredMatchingKeys(2), 30);
  EXPECT_EQ(RequiredMatchingKeys(6), 12);
}

TEST(KeyOrderTest, ChecksTheNamedOrTheBestPartitioner) {
  const MatchingKeys keys = {kKeysMismatch, 12, 11};
  EXPECT_TRUE(PartitionerCheck(std::nullopt, keys, 6).confirmed);
  EXPECT_TRUE(PartitionerCheck(Partitioner::kCrc32, keys, 6).confirmed);
  EXPECT_FALSE(PartitionerCheck(Partitioner::kFnv1a, keys, 6).confirmed);
  EXPECT_EQ(PartitionerCheck(Partitioner::kMurmur2, keys, 6).matching_keys, kKeysMismatch);
  EXPECT_TRUE(PartitionerCheck(Partitioner::kMurmur2, keys, 6).verified == Partitioner::kCrc32);
  EXPECT_FALSE(PartitionerCheck(std::nullopt, keys, 2).verified.has_value());
}

TEST(KeyOrderTest, FindsTheParentsOfSeveralGrowths) {
  const std::string text = "2>4:17,0;4>12:90,?,3,?";
  const KeyGrowths growths = KeyGrowths::Parse(text, 12);
  EXPECT_EQ(growths.Encode(), text);
  EXPECT_TRUE(growths.stage() == KeyGrowth::Stage::kSwitching);
  EXPECT_FALSE(growths.ParentOf(PartitionIndex(1)).has_value());
  EXPECT_TRUE(growths.ParentOf(PartitionIndex(2)) == (KeyParent{PartitionIndex(0), Offset(17)}));
  EXPECT_TRUE(growths.ParentOf(PartitionIndex(10)) == (KeyParent{PartitionIndex(2), Offset(3)}));
  EXPECT_FALSE(growths.IsClosed(PartitionIndex(10)));
  EXPECT_TRUE(growths.IsClosed(PartitionIndex(9)));
}

TEST(KeyOrderTest, APreparedGrowthHasNoChildren) {
  const KeyGrowths growths = KeyGrowths::Parse("2>4:17,0;4>8", 4);
  EXPECT_TRUE(growths.stage() == KeyGrowth::Stage::kPreparing);
  EXPECT_FALSE(growths.ParentOf(PartitionIndex(4)).has_value());
}

TEST(KeyOrderTest, IgnoresGrowthsThatDoNotDescribeTheTopic) {
  for (const char* text :
       {"", "x", "2>4", "2>8:1,2", "3>4:1,2,3", "2>4:1", "2>4:1,-2", "1>2:?;2>4:1,2", "0>4:"})
    EXPECT_TRUE(KeyGrowths::Parse(text, 4).list.empty()) << text;
}

}  // namespace
}  // namespace dohle::kafka
