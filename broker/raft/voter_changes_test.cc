#include "broker/raft/voter_changes.h"

#include "broker/raft/testing/test_membership.h"

namespace dohle::raft {
namespace {

using VoterChangesTest = MembershipFixture;

TEST_F(VoterChangesTest, TracksAChangeUntilItsRecordIsCommitted) {
  ReplicaTracker replicas(membership, 3000, kNow);
  VoterChanges changes(config, membership);
  EXPECT_EQ(changes.Begin(RemoveVoterRequest{VoterOf(4).key}, replicas, kNow).error,
            RaftError::kVoterNotFound);
  EXPECT_FALSE(changes.in_progress());
  EXPECT_EQ(changes.Begin(RemoveVoterRequest{VoterOf(2).key}, replicas, kNow).voters, Voters({1, 3}));
  EXPECT_EQ(changes.deadline_ms(), kNow + config.timeouts.request_timeout_ms);
  EXPECT_FALSE(changes.IsCommitted(Offset(9))) << "the record is not appended yet";
  changes.OnAppended(Offset(4));
  EXPECT_FALSE(changes.IsCommitted(Offset(4)));
  EXPECT_TRUE(changes.IsCommitted(Offset(5)));
  EXPECT_TRUE(changes.End());
  EXPECT_FALSE(changes.End());
}

}  // namespace
}  // namespace dohle::raft
