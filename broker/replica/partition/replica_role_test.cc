#include "broker/replica/partition/replica_role.h"

#include <gtest/gtest.h>

#include "broker/replica/testing/test_lead.h"
#include "lib/base/testing/without_rule.h"

namespace dohle::replica {
namespace {

class ReplicaRoleTest : public LeadTest {
 protected:
  LeadershipChange::Kind Apply(int32_t leader, int32_t leader_epoch,
                               std::vector<NodeId> replicas = {NodeId(1), NodeId(2)}) {
    Leadership leadership{NodeId(leader), LeaderEpoch(leader_epoch), PartitionEpoch(leader_epoch), replicas,
                          replicas};
    Notifications notifications;
    return role_.Apply(std::move(leadership), notifications).value().kind;
  }

  LocalLog local_{LoadLog(1), Offset(0), node_.env().blocking_pool, nullptr};
  ReplicaRole role_{NodeId(1), local_, context_};
};

TEST_F(ReplicaRoleTest, HasLeaderStateOnlyWhileItLeadsFollowers) {
  EXPECT_EQ(Apply(1, 0), LeadershipChange::Kind::kLeader);
  EXPECT_NE(role_.leader_state(), nullptr);
  Apply(1, 1, {NodeId(1)});
  EXPECT_TRUE(role_.leads());
  EXPECT_EQ(role_.leader_state(), nullptr);
  EXPECT_EQ(Apply(2, 2), LeadershipChange::Kind::kFollower);
  EXPECT_TRUE(role_.follows(LeaderEpoch(2)));
  EXPECT_FALSE(role_.has_followers());
}

TEST_F(ReplicaRoleTest, KnowsSinceWhenItHasLedWithoutInterruption) {
  Apply(1, 0);
  Apply(1, 1);
  EXPECT_TRUE(role_.led_since(LeaderEpoch(0)));
  Apply(2, 2);
  Apply(1, 3);
  EXPECT_FALSE(role_.led_since(LeaderEpoch(1)));
  EXPECT_TRUE(role_.led_since(LeaderEpoch(3)));
}

TEST_F(ReplicaRoleTest, ANewEpochEndsAResignation) {
  Apply(1, 0);
  role_.set_resigning(true);
  EXPECT_TRUE(absl::IsFailedPrecondition(role_.CheckAppend(false)));
  Apply(1, 1);
  EXPECT_TRUE(role_.CheckAppend(false).ok());
}

// Apache Kafka's controller does not write such metadata, but nothing prevents a faulty one from doing so.
TEST_F(ReplicaRoleTest, ToleratesAnIsrThatIsNoSubsetOfTheReplicas) {
  Notifications notifications;
  const std::vector<NodeId> in_sync{NodeId(1), NodeId(7), NodeId(7)};
  ASSERT_TRUE(role_
                  .Apply({NodeId(1), LeaderEpoch(0), PartitionEpoch(0), in_sync, {NodeId(2), NodeId(3)}},
                         notifications)
                  .ok());
  const LeaderState::Proposal proposal = role_.leader_state()->CheckFollowers(notifications);
  ASSERT_TRUE(proposal.has_value());
  EXPECT_EQ(proposal->isr.in_sync_replicas.size(), 1U);
}

TEST_F(ReplicaRoleTest, AcceptsAppendsBelowTheMinimumIsrOnlyWithoutTheRule) {
  config_.min_insync_replicas = 2;
  local_.log().set_config(std::make_shared<const storage::LogConfig>(config_));
  const Leadership shrunk{NodeId(1), LeaderEpoch(0), PartitionEpoch(0), {NodeId(1)}, {NodeId(1), NodeId(2)}};
  Notifications notifications;
  ASSERT_TRUE(role_.Apply(shrunk, notifications).ok());
  EXPECT_EQ(ErrorCodeOf(role_.CheckAppend(/*acks_all=*/true)), kafka::ErrorCode::kNotEnoughReplicas);

  const WithoutRule without(RuleId::min_in_sync_replicas);
  ReplicaRole careless(NodeId(1), local_, context_);
  ASSERT_TRUE(careless.Apply(shrunk, notifications).ok());
  EXPECT_TRUE(careless.CheckAppend(/*acks_all=*/true).ok());
}

}  // namespace
}  // namespace dohle::replica
