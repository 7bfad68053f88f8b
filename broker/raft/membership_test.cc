#include "broker/raft/membership.h"

#include "broker/raft/testing/test_membership.h"

namespace dohle::raft {
namespace {

using MembershipTest = MembershipFixture;

TEST_F(MembershipTest, FollowsTheLatestVotersRecord) {
  EXPECT_TRUE(membership.IsCommitted(kNoOffset));
  membership.Update(Voters({2, 3, 4, 5}), Offset(7), 1);
  EXPECT_FALSE(membership.is_voter());
  EXPECT_EQ(membership.needed(), 3u);
  EXPECT_FALSE(membership.IsCommitted(Offset(7)));
  EXPECT_TRUE(membership.IsCommitted(Offset(8)));
}

TEST_F(MembershipTest, ReplacesOwnEndpointsUnlessVotersAreStatic) {
  config.local_endpoints[0].host = "elsewhere";
  membership.Update(config.voters, kNoOffset, 0);
  EXPECT_FALSE(membership.UpdateOwnEndpoints());
  membership.Update(config.voters, Offset(0), 1);
  EXPECT_TRUE(membership.UpdateOwnEndpoints());
  EXPECT_EQ(membership.EndpointsOf(NodeId(1)), config.local_endpoints);
  EXPECT_FALSE(membership.UpdateOwnEndpoints());
}

}  // namespace
}  // namespace dohle::raft
