#include "broker/raft/candidate_state.h"

#include "broker/raft/testing/test_membership.h"

namespace dohle::raft {
namespace {

using CandidateStateTest = MembershipFixture;

TEST_F(CandidateStateTest, CountsOnlyTheFirstResponseOfEachVoter) {
  CandidateState candidate(membership, /*pre_vote=*/false);
  candidate.Record(NodeId(9), true);
  candidate.Record(NodeId(2), false);
  candidate.Record(NodeId(2), true);
  EXPECT_FALSE(candidate.IsWon());
  EXPECT_FALSE(candidate.IsLost());
  CandidateState loser = candidate;
  loser.Record(NodeId(3), false);
  EXPECT_TRUE(loser.IsLost());
  candidate.Record(NodeId(3), true);
  EXPECT_TRUE(candidate.IsWon());
}

}  // namespace
}  // namespace dohle::raft
