// Tests automatic healing of hanging brokers, lost Nodes and failed disks, with a faulty API server and Kafka
// cluster. The operator must repair what it can, and must never delete data that may still be needed.

#include <gtest/gtest.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <string>

#include "tests/operator/heal_fixture.h"
#include "tests/support/test_scale.h"

namespace dohle::tests {
namespace {

constexpr const char* kNeedsFullScale = "This test simulates a long wait. Run it with tests/run --full.";

TEST_P(HealTest, ABrokerThatHangsIsRestartedOnce) {
  ASSERT_NO_FATAL_FAILURE(StartCluster(3));
  const std::string before = UidOf(1);
  kafka_.Fail(1);
  world_.RunFor(absl::Seconds(10));
  EXPECT_EQ(UidOf(1), before) << "the broker may recover shortly";
  ASSERT_TRUE(Ready({0, 1, 2}, absl::Seconds(40)));
  EXPECT_NE(UidOf(1), before);
  EXPECT_EQ(events_.Count("RestartHungBroker"), 1);
  world_.RunFor(absl::Minutes(Scaled(1, 10)));
  EXPECT_EQ(starts_, 4);
  ExpectNoViolations();
}

TEST_P(HealTest, BacksOffWhenBrokerKeepsHanging) {
  if (!FullScale()) GTEST_SKIP() << kNeedsFullScale;
  ASSERT_NO_FATAL_FAILURE(StartCluster(3));
  hanging_brokers_ = {2};
  kafka_.Fail(2);
  world_.RunFor(absl::Minutes(1));
  EXPECT_EQ(DegradedConditionReason(), "BrokerHung");
  world_.RunFor(absl::Minutes(29));
  EXPECT_GE(events_.Count("RestartHungBroker"), 4);
  EXPECT_LE(events_.Count("RestartHungBroker"), 6);
  hanging_brokers_ = {};
  ASSERT_TRUE(Ready({0, 1, 2}, absl::Minutes(31)));
}

TEST_P(HealTest, ReportModeTakesNoAction) {
  ASSERT_NO_FATAL_FAILURE(StartCluster(3, {{"healing", {{"mode", "Report"}}}}));
  const std::string before = UidOf(1);
  kafka_.Fail(1);
  world_.RunFor(absl::Minutes(2));
  EXPECT_EQ(DegradedConditionReason(), "BrokerHung");
  const int64_t writes = faulty_->writes();
  world_.RunFor(absl::Minutes(Scaled(1, 8)));
  EXPECT_LE(faulty_->writes(), writes + 10) << "the status must not be written every second";
  EXPECT_EQ(UidOf(1), before);
  const Json step = Cluster()["status"]["plan"][0];
  EXPECT_EQ(step["action"], "RestartHungBroker");
  EXPECT_EQ(step["blockedBy"], "spec.healing.mode is Report; set it to Auto, or perform the repair manually");
}

TEST_P(HealTest, TheQuorumIsNeverPutAtRisk) {
  ASSERT_NO_FATAL_FAILURE(StartCluster(5));
  // One of the three voters hangs, together with a broker that is not a voter. The other two voters must stay
  // up.
  kafka_.Fail(1);
  kafka_.Fail(4);
  ASSERT_TRUE(Ready({0, 1, 2, 3, 4}, absl::Minutes(2)));
  EXPECT_EQ(events_.Count("RestartHungBroker"), 2);
  ExpectNoViolations();
}

TEST_P(HealTest, PodOnLostNodeIsForceDeletedOnlyAfterNodeIsRemoved) {
  ASSERT_NO_FATAL_FAILURE(StartCluster(3));
  const std::string before = UidOf(1);
  LoseNode(1);
  world_.RunFor(absl::Minutes(5));
  EXPECT_EQ(UidOf(1), before);
  EXPECT_EQ(DegradedConditionReason(), "PodStuckTerminating");
  EXPECT_NE(k8s::WriteJson(Cluster()["status"]).find("node.kubernetes.io/out-of-service"), std::string::npos);
  // A restarted operator detects the stuck Pod again.
  StartOperator();
  Do(Remove(k8s::kNodes, {"", NodeOf(1)}));
  ASSERT_TRUE(Ready({0, 1, 2}, absl::Minutes(1)));
  EXPECT_NE(UidOf(1), before);
  EXPECT_EQ(events_.Count("ForceDeletePod"), 1);
  ExpectNoViolations();
}

TEST_P(HealTest, DoesNotForceDeleteBrokerThatStillSendsHeartbeats) {
  if (!FullScale()) GTEST_SKIP() << kNeedsFullScale;
  ASSERT_NO_FATAL_FAILURE(StartCluster(3));
  const std::string before = UidOf(1);
  dead_ = {1};  // Only the kubelet is down.
  Do(SetNode(1, false));
  Do(Remove(k8s::kPods, {"ns", PodOf(1)}));
  Do(Remove(k8s::kNodes, {"", NodeOf(1)}));
  world_.RunFor(absl::Minutes(10));
  EXPECT_EQ(UidOf(1), before);
  EXPECT_EQ(DegradedConditionReason(), "PodStuckTerminating");
  kafka_.Fail(1);
  ASSERT_TRUE(Ready({0, 1, 2}, absl::Minutes(1)));
}

TEST_P(HealTest, ReplacesFailedDiskAndRecopiesReplicas) {
  ASSERT_NO_FATAL_FAILURE(StartCluster(3, {{"healing", {{"replaceAfterSeconds", 60}}}}));
  const std::string before = disks_[1];
  Damage(1);
  world_.RunFor(absl::Seconds(50));
  EXPECT_EQ(DegradedConditionReason(), "DiskFailed");
  EXPECT_EQ(disks_[1], before) << "the broker may still recover";
  ASSERT_TRUE(Ready({0, 1, 2}, absl::Minutes(2)));
  EXPECT_NE(disks_[1], before);
  EXPECT_EQ(kafka_.voters(), (Ids{0, 1, 2}));
  EXPECT_EQ(kafka_.ReplicasOf("t").size(), 27U);
  EXPECT_EQ(events_.Count("ReplaceClaim"), 1);
  ExpectNoViolations();
}

TEST_P(HealTest, KeepsVolumeWithUnreadableData) {
  ASSERT_NO_FATAL_FAILURE(StartCluster(3, {{"healing", {{"replaceAfterSeconds", 10}}}}));
  const std::string before = disks_[1];
  Damage(1, /*exit_code=*/3);
  world_.RunFor(absl::Minutes(2));
  EXPECT_EQ(DegradedConditionReason(), "DataDamaged");
  EXPECT_EQ(events_.Count("DataDamaged"), 1);
  EXPECT_EQ(events_.Count("ReplaceClaim"), 0);
  RepairVolume(1);
  ASSERT_TRUE(Ready({0, 1, 2}));
  EXPECT_EQ(disks_[1], before);
}

TEST_P(HealTest, AVolumeIsNotWipedTwiceForTheSameCause) {
  ASSERT_NO_FATAL_FAILURE(StartCluster(3, {{"healing", {{"replaceAfterSeconds", 10}}}}));
  Damage(1);
  ASSERT_TRUE(Ready({0, 1, 2}, absl::Minutes(2)));
  ASSERT_EQ(events_.Count("ReplaceClaim"), 1);
  const std::string second = disks_[1];
  StartOperator();
  Damage(1);
  world_.RunFor(absl::Minutes(2));
  EXPECT_EQ(disks_[1], second);
  EXPECT_EQ(DegradedConditionReason(), "RepeatedVolumeFailure");
  EXPECT_EQ(events_.Count("RepeatedVolumeFailure"), 1);
  EXPECT_NE(k8s::WriteJson(Cluster()["status"]).find("kubectl delete configmap quickstart-healing"),
            std::string::npos);
  Do(Remove(k8s::kConfigMaps, {"ns", "quickstart-healing"}));
  ASSERT_TRUE(Ready({0, 1, 2}, absl::Minutes(2)));
  EXPECT_NE(disks_[1], second);
  ExpectNoViolations();
}

TEST_P(HealTest, KeepsLastCopyOfPartition) {
  ASSERT_NO_FATAL_FAILURE(StartCluster(3, {{"healing", {{"replaceAfterSeconds", 10}}}}));
  kafka_.CreateTopic("alone", 3, 1);
  const std::string before = disks_[1];
  Damage(1);
  world_.RunFor(absl::Minutes(2));
  StartOperator();
  world_.RunFor(absl::Minutes(2));
  EXPECT_EQ(DegradedConditionReason(), "DiskFailed");
  EXPECT_NE(k8s::WriteJson(Cluster()["status"]).find("alone-1 has no other in-sync replica"),
            std::string::npos);
  EXPECT_EQ(disks_[1], before);
  RepairVolume(1);
  ASSERT_TRUE(Ready({0, 1, 2}));
  EXPECT_EQ(disks_[1], before);
  ExpectNoViolations();
}

TEST_P(HealTest, TwoDisksAreReplacedOneAfterTheOther) {
  ASSERT_NO_FATAL_FAILURE(StartCluster(5, {{"healing", {{"replaceAfterSeconds", 10}}}}));
  kafka_.CreateTopic("wide", 5, 3);
  Damage(0);
  Damage(3);
  ASSERT_TRUE(Ready({0, 1, 2, 3, 4}, absl::Minutes(5)));
  EXPECT_EQ(kafka_.voters().size(), 3U);
  ExpectNoViolations();
}

TEST_P(HealTest, ReplacesLocalVolumeOfLostNode) {
  local_volumes_ = true;
  ASSERT_NO_FATAL_FAILURE(StartCluster(3));
  const std::string before = disks_[2];
  LoseNode(2);
  Do(Remove(k8s::kNodes, {"", NodeOf(2)}));
  world_.RunFor(absl::Minutes(4));
  EXPECT_EQ(DegradedConditionReason(), "NodeLost");
  EXPECT_EQ(disks_[2], before);
  ASSERT_TRUE(Ready({0, 1, 2}, absl::Minutes(5)));
  EXPECT_NE(disks_[2], before);
  EXPECT_EQ(kafka_.voters(), (Ids{0, 1, 2}));
  ExpectNoViolations();
}

// The volume's original Node has been deleted, and its zone is full or cordoned.
TEST_P(HealTest, KeepsNetworkVolumeOfLostNode) {
  if (!FullScale()) GTEST_SKIP() << kNeedsFullScale;
  ASSERT_NO_FATAL_FAILURE(StartCluster(3));
  const std::string before = disks_[2];
  no_room_ = {2};
  LoseNode(2);
  Do(Remove(k8s::kNodes, {"", NodeOf(2)}));
  world_.RunFor(absl::Minutes(20));
  EXPECT_EQ(DegradedConditionReason(), "Unschedulable");
  no_room_ = {};
  ASSERT_TRUE(Ready({0, 1, 2}));
  EXPECT_EQ(disks_[2], before);
  ExpectNoViolations();
}

TEST_P(HealTest, KeepsLocalVolumeWhileNodeExists) {
  if (!FullScale()) GTEST_SKIP() << kNeedsFullScale;
  local_volumes_ = true;
  ASSERT_NO_FATAL_FAILURE(StartCluster(3));
  const std::string before = disks_[2];
  dead_ = {2};
  kafka_.Fail(2);
  Do(SetNode(2, false));
  k8s::DeleteOptions force;
  force.grace_period_s = 0;
  Do([](k8s::Client* store, k8s::DeleteOptions options) -> env::Task<void> {
    const ObjectName pod{"ns", PodOf(2)};
    static_cast<void>(co_await store->Delete(k8s::kPods, pod, options));
  }(store_.get(), force));
  world_.RunFor(absl::Minutes(7));
  EXPECT_EQ(DegradedConditionReason(), "NodeDown");
  EXPECT_EQ(disks_[2], before);
  dead_ = {};
  ASSERT_TRUE(Ready({0, 1, 2}));
  EXPECT_EQ(disks_[2], before);
  ExpectNoViolations();
}

TEST_P(HealTest, HealsDespiteFaultsAndOperatorRestarts) {
  ASSERT_NO_FATAL_FAILURE(StartCluster(5, {{"healing", {{"replaceAfterSeconds", 30}}}}));
  Faults();
  for (int round = 0; round < Scaled(2, 6); ++round) {
    const auto id = static_cast<int32_t>(node_.env().random.Below(5));
    if (round % 2 == 1) {
      // The same broker may be chosen twice, so the test allows another replacement.
      Do(Remove(k8s::kConfigMaps, {"ns", "quickstart-healing"}));
      Damage(id);
    } else if (round == 2) {
      LoseNode(id);
      Do(Remove(k8s::kNodes, {"", NodeOf(id)}));
    } else {
      kafka_.Fail(id);
    }
    world_.RunFor(absl::Milliseconds(static_cast<int64_t>(node_.env().random.Below(60'000))));
    if (node_.env().random.Below(2) == 0) StartOperator();
    world_.RunFor(absl::Minutes(3));
  }
  faulty_->Set({});
  kafka_.SetFaults(0, 0);
  ASSERT_TRUE(Ready({0, 1, 2, 3, 4}, absl::Minutes(10)));
  ExpectNoViolations();
}

INSTANTIATE_TEST_SUITE_P(Seeds, HealTest, testing::Range<uint64_t>(1, 2));

}  // namespace
}  // namespace dohle::tests
