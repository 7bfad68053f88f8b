#include "broker/raft/leader_state.h"

#include "broker/raft/testing/test_membership.h"

namespace dohle::raft {
namespace {

using LeaderStateTest = MembershipFixture;

TEST_F(LeaderStateTest, CommitsOnlyThroughARecordOfItsOwnEpoch) {
  AppendRecords({1});
  LeaderState leader(config, membership, kNow);
  AppendRecords({2});
  leader.replicas().RecordFetch(VoterOf(2).key, Offset(2), Offset(2), kNow);
  EXPECT_FALSE(leader.Commit(/*flushed=*/Offset(1)));
  EXPECT_FALSE(leader.established());
  EXPECT_EQ(leader.Commit(/*flushed=*/Offset(2)), Offset(2));
  EXPECT_TRUE(leader.established());
}

TEST_F(LeaderStateTest, FindsSilentVotersTwicePerFetchTimeout) {
  LeaderState leader(config, membership, kNow);
  leader.replicas().RecordFetch(VoterOf(2).key, Offset(0), Offset(0), kNow + 1);
  EXPECT_TRUE(leader.TakeSilentVoters(kNow + 999).empty());
  EXPECT_EQ(leader.TakeSilentVoters(kNow + 1000), std::vector{NodeId(3)});
  EXPECT_EQ(leader.deadline_ms(), kNow + 2000);
}

}  // namespace
}  // namespace dohle::raft
