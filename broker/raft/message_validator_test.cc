#include "broker/raft/message_validator.h"

#include "broker/raft/testing/test_membership.h"

namespace dohle::raft {
namespace {

using MessageValidatorTest = MembershipFixture;

TEST_F(MessageValidatorTest, BelievesAnUnknownVoterOnlyWithoutALeader) {
  MessageValidator validator(config, membership);
  const VoteRequest request{VoterOf(4).key, LeaderEpoch(2), {Offset(1), LeaderEpoch(1)}, false, config.local};
  validator.RecordOwnLeadership();
  EXPECT_FALSE(validator.CheckVote(request, LeaderEpoch(1), kNow).valid);
  validator.RecordLeaderContact(kNow);
  EXPECT_FALSE(validator.CheckVote(request, LeaderEpoch(1), kNow + 1999).valid);
  EXPECT_TRUE(validator.CheckVote(request, LeaderEpoch(1), kNow + 2000).eligible);
  AppendRecords({1});
  EXPECT_FALSE(validator.CheckVote(request, LeaderEpoch(1), kNow + 2000).eligible) << "the logs are equal";
}

}  // namespace
}  // namespace dohle::raft
