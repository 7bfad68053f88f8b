#include "broker/replica/partition/fetched_batches.h"

#include <gtest/gtest.h>

#include <utility>
#include <vector>

#include "broker/storage/testing/test_batches.h"

namespace dohle::replica {
namespace {

constexpr int kRejected = -1;

// Each pair is the base offset and the leader epoch of a batch with two records. The follower's log ends at
// offset 10, and the leader epoch is 5. Returns the number of selected batches.
int Select(const std::vector<std::pair<int64_t, int32_t>>& batches, bool compacted = false) {
  std::string bytes;
  for (const auto& [offset, epoch] : batches) {
    bytes += storage::testing::Encode(
        {.base_offset = Offset(offset), .leader_epoch = LeaderEpoch(epoch), .records = {{}, {}}});
  }
  const auto selected = SelectBatchesToAppend(bytes, {Offset(10), LeaderEpoch(5), compacted});
  return selected.ok() ? static_cast<int>(selected->size() * batches.size() / bytes.size()) : kRejected;
}

TEST(FetchedBatchesTest, RegularBatchesAreAppended) {
  EXPECT_EQ(Select({{10, 1}, {12, 3}, {14, 3}, {16, 5}}), 4);
  EXPECT_EQ(Select({{6, 1}, {8, 1}, {10, 1}}), 1) << "The log already contains the first two.";
}

TEST(FetchedBatchesTest, StopsBeforeADamagedBaseOffset) {
  for (const bool compacted : {false, true}) {
    EXPECT_EQ(Select({{10, 1}, {76, 1}, {14, 1}}, compacted), 1);
    EXPECT_EQ(Select({{10, 1}, {4, 1}, {14, 1}}, compacted), 1);
    EXPECT_EQ(Select({{10, 1}, {76, 1}}, compacted), 1);
    EXPECT_EQ(Select({{74, 1}, {12, 1}}, compacted), kRejected);
    EXPECT_EQ(Select({{2, 1}, {12, 1}}, compacted), 0);
  }
}

TEST(FetchedBatchesTest, StopsBeforeADamagedLeaderEpoch) {
  EXPECT_EQ(Select({{10, 1}, {12, 0}, {14, 1}}), 1);
  EXPECT_EQ(Select({{10, 1}, {12, 3}, {14, 1}}), 1);
  EXPECT_EQ(Select({{10, 1}, {12, 5}, {14, 1}}), 1);
  EXPECT_EQ(Select({{10, 1}, {12, 3}}), 1);
  EXPECT_EQ(Select({{10, 9}}), kRejected);
}

TEST(FetchedBatchesTest, GapsOfCompactionAreAccepted) {
  EXPECT_EQ(Select({{10, 1}, {20, 1}, {30, 1}, {32, 1}}, /*compacted=*/true), 4);
  EXPECT_EQ(Select({{10, 1}, {20, 1}, {22, 1}}), 1) << "The leader must check this gap first.";
  EXPECT_EQ(Select({{20, 1}, {30, 1}, {32, 1}}), 3) << "The leader has checked the first gap.";
}

}  // namespace
}  // namespace dohle::replica
