#include <fmt/format.h>
#include <gtest/gtest.h>

#include "operator/reconcile/common/kafka/testing/test_topology.h"
#include "operator/reconcile/decide/balancing/balance_steps.h"
#include "operator/reconcile/decide/membership/membership_steps.h"
#include "operator/reconcile/decide/membership/testing/test_objects.h"
#include "operator/resources/names.h"

namespace dohle::reconcile {
namespace {

using resources::Member;
using resources::Removal;

ClusterResource MakeCluster(int brokers, const std::string& more = "") {
  return TestCluster(fmt::format(R"({{"brokers":{}{}}})", brokers, more));
}

// Tests a Cluster that has four brokers. Mark() sets the removal state of broker 3.
class ScaleStepsTest : public testing::Test {
 protected:
  ScaleStepsTest() : live_(ConvergedObjects(MakeCluster(4))), topology_({0, 1, 2, 3}, {0, 1, 3}) {
    topology_.Topic("t", {{0, 3}, {1, 2}, {3, 0}});
  }
  void Mark(const std::string& removal) {
    k8s::Json body = *live_["persistentvolumeclaims"].at({"ns", "data-quickstart-3"})->body;
    body["metadata"]["annotations"][std::string(resources::kRemovalAnnotation)] = removal;
    Store(live_, k8s::kPersistentVolumeClaims, body);
  }
  std::string Plan(const ClusterResource& cluster) {
    const Membership membership = ComputeMembership(cluster, live_, &*topology_);
    std::string text = ToText(PlanScale(cluster, membership, &*topology_, resources::Addressing::kDns));
    if (!membership.leaving.empty() && !cluster.spec.hibernated)
      text += ToText(PlanBalance(cluster, *topology_, GoalsOf(membership, *topology_)).steps);
    return text;
  }

  LiveObjects live_;
  TestTopology topology_;
};

TEST_F(ScaleStepsTest, PlansNothingWhenClusterMatchesSpec) {
  topology_ = TestTopology({0, 1, 2, 3}, {0, 1, 2});
  EXPECT_EQ(Plan(MakeCluster(4)), "");
}

TEST_F(ScaleStepsTest, ScalesInStepByStep) {
  EXPECT_EQ(Plan(MakeCluster(3)),
            "Cordon Broker/3: the broker is being removed, so it gets no new replicas\n"
            "AddVoter Broker/2: the quorum has 2 of the 3 voters that it needs\n");
  Mark("draining");
  topology_.Cordon(3);
  topology_->quorum.voters.push_back(topology_->quorum.observers.front());
  topology_->quorum.observers.clear();
  EXPECT_EQ(Plan(MakeCluster(3)),
            "RemoveVoter Broker/3: the node is leaving, is gone, or should no longer be a voter\n"
            "MoveReplicas Broker/3: the operator moves 2 of 2 replicas to the remaining brokers\n");
  topology_->quorum.voters.erase(topology_->quorum.voters.begin() + 2);
  for (PartitionInfo& partition : topology_->partitions) {
    if (partition.index == 1) continue;
    partition.replicas = {NodeId(2), NodeId(0), NodeId(3)};
    partition.adding = {NodeId(2)};
    partition.removing = {NodeId(3)};
  }
  EXPECT_EQ(Plan(MakeCluster(3)),
            "MoveReplicas Broker/3: 2 replicas must still move to the remaining brokers | blocked: the "
            "replicas are being copied\n");
  for (PartitionInfo& partition : topology_->partitions) {
    partition.adding.clear();
    partition.removing.clear();
    partition.replicas = partition.in_sync = {NodeId(0), NodeId(1)};
    partition.leader = NodeId(0);
  }
  EXPECT_EQ(Plan(MakeCluster(3)), "");
  Mark("stopping");
  EXPECT_EQ(Plan(MakeCluster(3)), "") << "the Pod still exists";
  live_["pods"].erase({"ns", "quickstart-broker-3"});
  EXPECT_EQ(Plan(MakeCluster(3)), "") << "the broker may be about to return";
  topology_.Fence(3);
  EXPECT_EQ(Plan(MakeCluster(3)), "Unregister Broker/3: the broker has been drained and stopped\n");
}

TEST_F(ScaleStepsTest, UncordonsBrokerWhenRemovalIsCancelled) {
  Mark("draining");
  topology_.Cordon(3);
  EXPECT_EQ(Plan(MakeCluster(4)),
            "Uncordon Broker/3: the broker stays in the cluster and accepts new replicas again\n");
}

TEST_F(ScaleStepsTest, PlansNothingWhileHibernated) {
  EXPECT_EQ(Plan(MakeCluster(3, R"(,"hibernated":true)")), "");
}

TEST_F(ScaleStepsTest, AddsVoterWithAddressOfItsPod) {
  topology_ = TestTopology({0, 1, 2}, {0});
  live_ = ConvergedObjects(MakeCluster(3));
  const ClusterResource cluster = MakeCluster(3);
  const Membership membership = ComputeMembership(cluster, live_, &*topology_);

  const auto added = [&](resources::Addressing addressing) {
    const auto steps = PlanScale(cluster, membership, &*topology_, addressing);
    const auto& voter = *steps.at(0).request<AddVoter>();
    return fmt::format("{} {}:{} {}", voter.id.value(), voter.host, voter.port, voter.listener);
  };
  EXPECT_EQ(added(resources::Addressing::kDns), "1 quickstart-broker-1.ns.svc:9093 CONTROLLER");
  EXPECT_EQ(added(resources::Addressing::kPodIp), "1 10.0.0.7:9093 CONTROLLER");
}

TEST_F(ScaleStepsTest, ExplainsWhyBrokerIsStopped) {
  const auto stops = [&](ClusterResource cluster, const k8s::StringPairs& annotations) {
    cluster.meta.annotations = annotations;
    const Membership membership = ComputeMembership(cluster, live_, &*topology_);
    auto steps =
        PlanMembers(cluster, membership, DesiredObjects(cluster, membership, live_, {}), live_, &*topology_);
    std::erase_if(steps, [](const PlannedStep& step) { return step.deletion() == nullptr; });
    return ToText(steps);
  };
  EXPECT_EQ(stops(MakeCluster(4), {{std::string(resources::kStopAnnotation), "2"}}),
            "StopBroker Pod/quickstart-broker-2: the annotation dohle.dev/stop lists this node\n");
  EXPECT_EQ(stops(MakeCluster(4, R"(,"hibernated":true)"), {}),
            "StopBroker Pod/quickstart-broker-2: spec.hibernated is set\n");
  Mark("draining");
  topology_ = TestTopology({0, 1, 2, 3}, {0, 1, 2});
  topology_.Cordon(3);
  EXPECT_EQ(stops(MakeCluster(3), {}),
            "StopBroker Pod/quickstart-broker-3: the broker has been drained and is being removed\n");
}

TEST_F(ScaleStepsTest, DeletesClaimsAccordingToPolicy) {
  Mark("stopping");
  live_["pods"].erase({"ns", "quickstart-broker-3"});
  topology_ = TestTopology({0, 1, 2});
  const auto removed = [&](const ClusterResource& cluster) {
    const Membership membership = ComputeMembership(cluster, live_, &*topology_);
    auto steps =
        PlanMembers(cluster, membership, DesiredObjects(cluster, membership, live_, {}), live_, &*topology_);
    return ToText(PlanClaimRemoval(cluster, membership, &*topology_)) + ToText(steps);
  };
  const std::string budget = "Update PodDisruptionBudget/quickstart: spec.minAvailable is out of date\n";
  EXPECT_EQ(removed(MakeCluster(3)), budget +
                                         "MarkClaim PersistentVolumeClaim/data-quickstart-3: the claim "
                                         "is marked because its broker has been removed\n");
  EXPECT_EQ(removed(MakeCluster(3, R"(,"storage":{"scaleDownPolicy":"Delete"})")),
            "DeleteClaim PersistentVolumeClaim/data-quickstart-3: its broker has been removed, and "
            "spec.storage.scaleDownPolicy is Delete\n" +
                budget);
}

}  // namespace
}  // namespace dohle::reconcile
