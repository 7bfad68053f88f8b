#include "broker/raft/follower_state.h"

#include "broker/raft/testing/test_membership.h"

namespace dohle::raft {
namespace {

using FollowerStateTest = MembershipFixture;

TEST_F(FollowerStateTest, NeverGivesUpCommittedRecords) {
  AppendRecords({1, 1, 1});
  FollowerState follower(log);
  const OffsetAndEpoch second{Offset(2), LeaderEpoch(1)};
  EXPECT_FALSE(follower.BeginTruncation(second, Offset(3)));
  EXPECT_FALSE(follower.BeginSnapshot(second, LeaderEpoch(1), Offset(3)));
  EXPECT_EQ(follower.BeginTruncation(second, Offset(2)), Offset(2));
}

TEST_F(FollowerStateTest, TruncationDoesNotCountAsAnInstalledSnapshot) {
  AppendRecords({1, 1, 1});
  FollowerState follower(log);
  ASSERT_TRUE(follower.BeginSnapshot({Offset(1), LeaderEpoch(2)}, LeaderEpoch(2), Offset(0)));
  ASSERT_TRUE(follower.BeginTruncation({Offset(2), LeaderEpoch(1)}, Offset(0)));
  EXPECT_FALSE(follower.TakeInstalledSnapshot());
}

TEST_F(FollowerStateTest, CommitsOnlyWhatItHas) {
  FollowerState follower(log);
  EXPECT_EQ(follower.CommittedEnd(), kNoOffset);
  follower.RecordLeaderHighWatermark(Offset(5));
  AppendRecords({1, 1});
  EXPECT_EQ(follower.CommittedEnd(), Offset(2));
  const OffsetAndEpoch snapshot{Offset(9), LeaderEpoch(1)};
  ASSERT_TRUE(follower.BeginSnapshot(snapshot, LeaderEpoch(1), Offset(2)));
  EXPECT_FALSE(follower.TakeInstalledSnapshot());
  log.Install({snapshot, config.voters});
  EXPECT_EQ(follower.TakeInstalledSnapshot(), Offset(9));
  EXPECT_FALSE(follower.TakeInstalledSnapshot());
}

}  // namespace
}  // namespace dohle::raft
