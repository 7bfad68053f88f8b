#include "broker/replica/replica_follower.h"

#include <gtest/gtest.h>

#include "broker/replica/testing/test_lead.h"

namespace dohle::replica {
namespace {

class ReplicaFollowerTest : public LeadTest {};

TEST_F(ReplicaFollowerTest, TruncatesDivergingFollower) {
  auto leader = Open(1);
  auto follower = Open(2);
  Lead(*leader, {1, 2});
  Lead(*follower, {1, 2});
  ASSERT_TRUE(Run(AppendTo(leader, 3, false)).ok());
  while (Follow(*leader, *follower, 2)) {
  }
  // The follower leads for one epoch and appends records that are never replicated.
  Lead(*follower, {2, 1}, 2, 1, 1);
  ASSERT_TRUE(Run(AppendTo(follower, 4, false)).ok());
  Lead(*leader, {1, 2}, 1, 2, 2);
  Lead(*follower, {1, 2}, 1, 2, 2);
  ASSERT_TRUE(Run(AppendTo(leader, 1, false)).ok());
  while (Follow(*leader, *follower, 2)) {
  }
  EXPECT_EQ(Run(follower->follower().Position()).fetch_offset, Offset(4));
  EXPECT_EQ(Run(follower->follower().Position()).last_fetched_epoch, LeaderEpoch(2));
  EXPECT_EQ(HighWatermark(*leader), Offset(4));
}

TEST_F(ReplicaFollowerTest, IgnoresFollowerCallsWithStaleLeaderEpoch) {
  auto follower = Open(2);
  Lead(*follower, {1, 2}, 1, 3);
  const std::string bytes = storage::testing::SimpleBatch(1, 1000);
  const Status stale = Run(follower->follower().Append(LeaderEpoch(2), bytes, Offset(1), Offset(0), 1000));
  EXPECT_TRUE(absl::IsFailedPrecondition(stale)) << stale;
  EXPECT_TRUE(absl::IsFailedPrecondition(Run(follower->follower().RestartAt(LeaderEpoch(2), Offset(7)))));
  EXPECT_EQ(Run(follower->follower().Position()).fetch_offset, Offset(0));
  EXPECT_TRUE(Run(follower->follower().RestartAt(LeaderEpoch(3), Offset(7))).ok());
  EXPECT_EQ(Run(follower->follower().Position()).fetch_offset, Offset(7));
}

TEST_F(ReplicaFollowerTest, KeepsTheLogIfTheLeaderSendsANegativeOffset) {
  auto partition = Open(2);
  Lead(*partition, {1, 2}, 1, 3);
  ReplicaFollower& follower = partition->follower();
  ASSERT_TRUE(Run(follower.RestartAt(LeaderEpoch(3), Offset(7))).ok());
  const storage::EpochEnd negative{LeaderEpoch(2), Offset(-5)};
  EXPECT_TRUE(absl::IsInvalidArgument(Run(follower.TruncateToDiverging(LeaderEpoch(3), negative))));
  EXPECT_TRUE(absl::IsInvalidArgument(Run(follower.RestartAt(LeaderEpoch(3), Offset(-5)))));
  EXPECT_EQ(Run(follower.Position()).fetch_offset, Offset(7));
}

}  // namespace
}  // namespace dohle::replica
