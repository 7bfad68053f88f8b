#include "broker/raft/own_voter_entry.h"

#include "broker/raft/testing/test_membership.h"

namespace dohle::raft {
namespace {

using OwnVoterEntryTest = MembershipFixture;

TEST_F(OwnVoterEntryTest, RepeatsAnUpdateUntilTheVoterSetContainsIt) {
  OwnVoterEntry entry(config, membership);
  config.local_endpoints[0].host = "elsewhere";
  EXPECT_TRUE(entry.TakeRequest(LeaderEpoch(1), kNow));
  EXPECT_FALSE(entry.TakeRequest(LeaderEpoch(1), kNow + 1999));
  EXPECT_TRUE(entry.TakeRequest(LeaderEpoch(1), kNow + 2000));
  ASSERT_TRUE(membership.UpdateOwnEndpoints());
  EXPECT_FALSE(entry.TakeRequest(LeaderEpoch(1), kNow + 4000));
}

}  // namespace
}  // namespace dohle::raft
