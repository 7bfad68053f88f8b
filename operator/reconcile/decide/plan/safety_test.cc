#include "operator/reconcile/decide/plan/safety.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <type_traits>

#include "operator/reconcile/common/kafka/testing/test_topology.h"

namespace dohle::reconcile {
namespace {

static_assert(!std::is_constructible_v<Deletion, Wish> && !std::is_default_constructible_v<Deletion>);

// Five brokers serve, and the first three vote. One partition is on the last three and needs two in-sync replicas.
class SafetyTest : public testing::Test {
 protected:
  SafetyTest() {
    topology_.Topic("t", {{2, 3, 4}});
    topology_->topics[0].min_in_sync_replicas = 2;
    for (int32_t id = 0; id < 5; ++id) {
      const PodState pod{.id = NodeId(id), .name = "pod-" + std::to_string(id), .started = true};
      nodes_.by_id[id] = {.id = pod.id, .pod = pod, .serving = true};
    }
  }
  bool Allows(Intent intent, int32_t id) { return !Judge(intent, nodes_[id], &*topology_); }
  bool AllowsGivenUp(int32_t id) {
    return !Judge(Intent::kReleaseVolumes, nodes_[id], &*topology_, {.given_up = true});
  }
  PlannedSteps Granted(Intent intent, const std::vector<int32_t>& ids) {
    PlannedSteps steps;
    for (const int32_t id : ids) steps.push_back(DeleteStep(intent, nodes_[id].pod, "Stop", "a test"));
    GrantWishes({api::ClusterSpec(), nodes_, &*topology_}, &steps);
    return steps;
  }
  void TakeDown(int32_t id) {
    topology_.Fence(id);
    nodes_.by_id[id].serving = false;
    nodes_.by_id[id].pod = {.id = NodeId(id)};
  }

  TestTopology topology_{{0, 1, 2, 3, 4}, {0, 1, 2}};
  Nodes nodes_;
};

TEST_F(SafetyTest, JudgesTheWishesOfAPlanTogether) {
  PlannedSteps steps = Granted(Intent::kRestart, {3, 4, 0, 1});
  EXPECT_TRUE(steps[0].deletion() != nullptr && steps[2].deletion() != nullptr);
  EXPECT_TRUE(steps[1].deletion() == nullptr && steps[3].deletion() == nullptr);
  EXPECT_EQ(steps[1].Published().blocked_by, "another restart comes first");
  EXPECT_THAT(steps[3].Published().blocked_by, testing::StartsWith("the quorum needs 2 of its 3 voters"));
}

TEST_F(SafetyTest, AServingBrokerNeedsAPermitAndKeepsItsGracePeriod) {
  const Deletion serving = *Granted(Intent::kWipeDirectory, {3})[0].deletion();
  EXPECT_TRUE(serving.permit() && !serving.options().grace_period_s);
  TakeDown(3);
  const Deletion down = *Granted(Intent::kWipe, {3})[0].deletion();
  EXPECT_FALSE(down.permit());
  EXPECT_EQ(down.options().grace_period_s, kHungGraceSeconds);
  nodes_.by_id[3].pod.node_state = NodeState::kGone;
  EXPECT_EQ(Granted(Intent::kForceDelete, {3})[0].deletion()->options().grace_period_s, 0);
}

TEST_F(SafetyTest, APodThatNeedsNoPermitIsDeletedOnlyIfItIsUnchanged) {
  nodes_.by_id[3].pod.resource_version = "7";
  const Deletion serving = *Granted(Intent::kRestartUnready, {3})[0].deletion();
  EXPECT_TRUE(serving.permit() && !serving.options().resource_version);
  nodes_.by_id[3].serving = false;
  const Deletion down = *Granted(Intent::kRestartUnready, {3})[0].deletion();
  EXPECT_FALSE(down.permit());
  EXPECT_EQ(down.options().resource_version, "7");
}

TEST_F(SafetyTest, NoRuleReliesOnAReplicaOfAFencedBroker) {
  TakeDown(3);
  TakeDown(4);
  topology_->partitions[0].in_sync = {NodeId(4)};
  EXPECT_TRUE(MustStartAgain(nodes_[3], *topology_));
  for (const Intent intent : {Intent::kWipeDirectory, Intent::kWipe, Intent::kDiscard, Intent::kStopGivenUp,
                              Intent::kStopDrained, Intent::kReleaseVolumes}) {
    EXPECT_FALSE(Allows(intent, 3)) << static_cast<int>(intent);
    EXPECT_TRUE(Judge(intent, nodes_[0], nullptr)) << "nothing is discarded without a topology";
  }
}

TEST_F(SafetyTest, APartitionBelowItsMinimumAllowsOnlyRepairs) {
  TakeDown(3);
  TakeDown(4);
  topology_.SetLag(3, 60'000)->partitions[0].in_sync = {NodeId(2)};
  EXPECT_FALSE(Allows(Intent::kStopDrained, 3) || Allows(Intent::kWipe, 3));
  EXPECT_TRUE(Allows(Intent::kStopGivenUp, 3) && AllowsGivenUp(3));
  nodes_.by_id[4].pod.exit_code = kDiskFailureExitCode;
  EXPECT_TRUE(Granted(Intent::kWipe, {3})[0].runnable())
      << "the other missing replica will not return either";
}

TEST_F(SafetyTest, OnlyAFailedVolumeIsReplacedDespiteAPossibleLastCopy) {
  TakeDown(3);
  topology_.SetLag(3, 60'000)->partitions[0].in_sync = {NodeId(2), NodeId(4)};
  EXPECT_TRUE(Allows(Intent::kReleaseVolumes, 3) && AllowsGivenUp(3));
  nodes_.by_id[3].last_copy = resources::LastCopy::kPossible;
  EXPECT_FALSE(Allows(Intent::kReleaseVolumes, 3) || AllowsGivenUp(3) || Allows(Intent::kDiscard, 3));
  EXPECT_TRUE(Allows(Intent::kWipe, 3));
}

TEST_F(SafetyTest, AnUnacknowledgedLossKeepsTheVolumesUnlessTheUserHasGivenThemUp) {
  TakeDown(3);
  topology_.SetLag(3, 60'000)->partitions[0].in_sync = {NodeId(2), NodeId(4)};
  ASSERT_TRUE(Allows(Intent::kReleaseVolumes, 3) && !MustStartAgain(nodes_[3], *topology_));
  topology_->has_losses = std::nullopt;
  EXPECT_FALSE(Allows(Intent::kReleaseVolumes, 3) || Allows(Intent::kDiscard, 3));
  EXPECT_TRUE(!MustStartAgain(nodes_[3], *topology_)) << "one failed request must not start the broker again";
  topology_->has_losses = true;
  EXPECT_FALSE(Allows(Intent::kReleaseVolumes, 3) || !MustStartAgain(nodes_[3], *topology_));
  EXPECT_TRUE(AllowsGivenUp(3));
}

TEST_F(SafetyTest, AnIntactVolumeStaysUntilTheOtherReplicasHaveFlushed) {
  EXPECT_TRUE(Allows(Intent::kDiscard, 3));
  EXPECT_TRUE(Judge(Intent::kDiscard, {.id = NodeId(3)}, &*topology_))
      << "the Pod has ended before the fencing";
  nodes_.by_id[3].pod.deleting = true;
  EXPECT_FALSE(Allows(Intent::kDiscard, 3)) << "the broker is shutting down";
  TakeDown(3);
  topology_.SetLag(3, 60'000)->partitions[0].in_sync = {NodeId(2), NodeId(4)};
  EXPECT_TRUE(Allows(Intent::kReleaseVolumes, 3));
  topology_->brokers[3].unflushed_peers = {NodeId(2)};
  EXPECT_FALSE(Allows(Intent::kReleaseVolumes, 3) || AllowsGivenUp(3));
  topology_->partitions.clear();
  EXPECT_TRUE(Allows(Intent::kReleaseVolumes, 3)) << "a broker without replicas does not wait";
}

TEST_F(SafetyTest, AFailedFirstVolumeDoesNotTakeAnIntactLastCopyWithIt) {
  TakeDown(3);
  topology_->partitions[0].in_sync = {NodeId(2), NodeId(4)};
  Node& node = nodes_.by_id[3];
  node.claims = {{.lost = true, .index = 0}, {.index = 1}};
  EXPECT_TRUE(Allows(Intent::kWipe, 3));
  node.last_copy = resources::LastCopy::kPossible;
  EXPECT_FALSE(Allows(Intent::kWipe, 3));
  node.claims[1].lost = true;
  EXPECT_TRUE(Allows(Intent::kWipe, 3));
}

TEST_F(SafetyTest, AVoterInAStaticQuorumKeepsItsVolumes) {
  ASSERT_TRUE(Allows(Intent::kWipe, 0));
  for (QuorumVoter& voter : topology_->quorum.voters) voter.directory = {};
  EXPECT_FALSE(Allows(Intent::kWipe, 0) || Allows(Intent::kStopDrained, 0) || Allows(Intent::kDiscard, 0));
  EXPECT_TRUE(Allows(Intent::kRestart, 0));
}

TEST_F(SafetyTest, KeepsAPodUntilTheVolumeOfItsDeletedClaimIsRetained) {
  Claim& claim = nodes_.by_id[3].claims.emplace_back();
  claim.deleted_under_pod = true;
  EXPECT_TRUE(Granted(Intent::kDelete, {3})[0].blocked());
  EXPECT_TRUE(Granted(Intent::kStopDrained, {3})[0].runnable());
  claim.retained = true;
  EXPECT_TRUE(Granted(Intent::kDelete, {3})[0].runnable());
}

}  // namespace
}  // namespace dohle::reconcile
