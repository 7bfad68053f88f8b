#include "cli/topic/recall_progress.h"

#include <gtest/gtest.h>

namespace dohle::cli {
namespace {

// The partition has the offsets from 10 to 100, and its first replica is complete.
std::string ObstacleWith(std::optional<OffsetSpan> local, bool in_sync = true) {
  return RecallObstacle({{0, NodeId(1), true, {10, 100}, OffsetSpan{10, 100}},
                         {0, NodeId(2), in_sync, {10, 100}, local}})
      .value_or("none");
}

TEST(RecallObstacleTest, NeedsEveryRecordOnEveryReplica) {
  EXPECT_EQ(ObstacleWith(OffsetSpan{10, 100}), "none");
  EXPECT_EQ(ObstacleWith(OffsetSpan{0, 120}), "none");
  EXPECT_EQ(ObstacleWith(OffsetSpan{12, 100}),
            "1 of 2 replicas are complete, and the others have 2 records to download.");
}

TEST(RecallObstacleTest, SilentEmptyOrLaggingReplicaProvesNothing) {
  EXPECT_TRUE(ObstacleWith(std::nullopt).ends_with("broker 2, which does not respond or is damaged."));
  EXPECT_TRUE(ObstacleWith(OffsetSpan{0, 0}).ends_with("is not in sync."));
  EXPECT_TRUE(ObstacleWith(OffsetSpan{10, 100}, /*in_sync=*/false).ends_with("is not in sync."));
}

}  // namespace
}  // namespace dohle::cli
