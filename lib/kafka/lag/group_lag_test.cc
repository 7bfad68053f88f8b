#include "lib/kafka/lag/group_lag.h"

#include <gtest/gtest.h>

#include "lib/kafka/lag/lag_tracker.h"

namespace dohle::kafka::lag {
namespace {

class GroupLagTest : public testing::Test {
 protected:
  // Measures `group_` in two partitions. The leader of the second one responds only if it has bounds.
  GroupLag Measure(LogBounds first, std::optional<LogBounds> second) {
    tracker_.Begin({{"t", TopicId(), {NodeId(1), NodeId(2)}}}, {group_});
    int32_t index = 0;
    for (const std::optional<LogBounds>& bounds : {std::optional(first), second}) {
      const TopicPartition partition{"t", PartitionIndex(index++)};
      if (!bounds) continue;
      tracker_.SetBounds(partition, *bounds, 1000);
      tracker_.SetHistory(partition, std::nullopt);
    }
    snapshot_ = tracker_.Finish(1000);
    return LagByGroup(*snapshot_).at(0);
  }

  ConsumerGroup group_{.id = "g", .topics = {{"t", {{0, 10}, {1, 10}}}}, .estimate_start = false};
  LagTracker tracker_;
  std::shared_ptr<const LagSnapshot> snapshot_;
};

TEST_F(GroupLagTest, LeavesOutDeletedRecordsAndOpenTransactions) {
  const GroupLag lag = Measure({45, 50}, LogBounds{0, 50, 30});
  EXPECT_EQ(lag.records, 25);
  EXPECT_EQ(lag.worst_partition->partition, 1);
}

TEST_F(GroupLagTest, AnEarlierMeasurementIsNotTheCurrentLag) {
  EXPECT_EQ(Measure({0, 10}, LogBounds{0, 10}).seconds, 0.0);
  const GroupLag lag = Measure({0, 12}, std::nullopt);
  EXPECT_FALSE(lag.records || lag.seconds);
  EXPECT_EQ(lag.minimum_records, 2);
}

TEST_F(GroupLagTest, IsUnknownForAnOffsetBeyondTheEnd) {
  EXPECT_FALSE(Measure({0, 9}, LogBounds{0, 10}).records);
}

TEST_F(GroupLagTest, DoesNotGuessWhereARunningMemberHasStarted) {
  group_.members = 1;
  group_.topics["t"].erase(1);
  EXPECT_FALSE(Measure({0, 10}, LogBounds{0, 10}).records);
  EXPECT_EQ(Measure({0, 10}, LogBounds{10, 10}).records, 0);
}

}  // namespace
}  // namespace dohle::kafka::lag
