#include <gtest/gtest.h>

#include "operator/reconcile/common/kafka/testing/test_topology.h"
#include "operator/reconcile/decide/balancing/balancer.h"
#include "operator/reconcile/decide/membership/membership_steps.h"
#include "operator/reconcile/decide/membership/testing/test_objects.h"
#include "operator/reconcile/decide/membership/volume_replacement_steps.h"

namespace dohle::reconcile {
namespace {

using k8s::Json;

std::string Spec(const std::string& storage_class, const std::string& size = "10Gi") {
  return R"({"brokers":3,"storage":{"volumes":[{"name":"data","size":")" + size +
         R"(","storageClassName":")" + storage_class + R"("}]}})";
}

class VolumeReplacementStepsTest : public testing::Test {
 protected:
  VolumeReplacementStepsTest() : topology_({0, 1, 2}) {
    RunPass(Spec("slow", "20Gi"));
    RunPass(Spec("slow", "20Gi"));
  }

  // Runs one reconcile pass and applies the unblocked Kubernetes steps. Kafka actions only appear in the
  // result.
  std::string RunPass(const std::string& spec) {
    const ClusterResource cluster = TestCluster(spec);
    const Membership membership = ComputeMembership(cluster, live_, &*topology_);
    const std::vector<PodState> pods = NodePods(membership);
    PlannedSteps steps =
        PlanMembers(cluster, membership, SizedObjects(cluster, membership, live_), live_, &*topology_);
    steps = Concatenate(std::move(steps),
                        PlanScale(cluster, membership, &*topology_, resources::Addressing::kDns));
    moves_ = balancer_.Plan({cluster, membership, pods, &*topology_}).steps;
    steps = Concatenate(Concatenate(std::move(steps), moves_),
                        VolumeReplacementSteps(cluster, membership, &*topology_));
    GrantWishes({cluster.spec, membership.nodes, &*topology_}, &steps);
    for (const PlannedStep& step : steps) {
      if (!step.runnable() || step.object() == nullptr) continue;
      if (step.apply() != nullptr) Store(live_, step.object()->resource, *step.apply()->body);
      if (step.deletion() != nullptr) live_[step.object()->resource.plural].erase(step.object()->name);
    }
    return ToText(steps);
  }

  // Starts the replacement of broker 1, and returns the balancer's steps once the broker is cordoned.
  std::string Drain(const std::string& balance) {
    RunPass(Spec("fast"));
    topology_.Cordon(1);
    RunPass(Spec("fast").insert(1, R"("balance":)" + balance + ","));
    return ToText(moves_);
  }

  Balancer balancer_;
  PlannedSteps moves_;

  LiveObjects live_;
  TestTopology topology_;
};

TEST_F(VolumeReplacementStepsTest, DrainsStopsAndRestartsBrokerOnNewVolume) {
  topology_.Topic("single", {{1}}).Topic("spread", {{0, 1, 2}});
  EXPECT_EQ(
      RunPass(Spec("fast")),
      R"(MarkClaim PersistentVolumeClaim/data-quickstart-1: the broker is drained before its volumes are replaced
Cordon Broker/1: the broker gets no new replicas while its volumes are replaced
ReplaceVolumes Broker/1: volume data must change from storage class slow to fast | blocked: the broker must be cordoned first, so that it gets no new replicas
ReplaceVolumes Broker/2: volume data must change from storage class slow to fast | blocked: the volumes of broker 1 are replaced first
ReplaceVolumes Broker/0: volume data must change from storage class slow to fast | blocked: the volumes of broker 1 are replaced first
)");
  topology_.Cordon(1);
  EXPECT_EQ(
      RunPass(Spec("fast")),
      R"(MoveReplicas Broker/1: volume data must change from storage class slow to fast, so the operator moves 1 of 2 replicas to other brokers
ReplaceVolumes Broker/2: volume data must change from storage class slow to fast | blocked: the volumes of broker 1 are replaced first
ReplaceVolumes Broker/0: volume data must change from storage class slow to fast | blocked: the volumes of broker 1 are replaced first
)");
  topology_->partitions[0].replicas = topology_->partitions[0].in_sync = {NodeId(2)};
  EXPECT_EQ(
      RunPass(Spec("fast")),
      R"(MarkClaim PersistentVolumeClaim/data-quickstart-1: no partition depends on the broker, so it is stopped to replace its volumes
StopBroker Pod/quickstart-broker-1: volume data must change from storage class slow to fast, and no partition depends on the broker
ReplaceVolumes Broker/1: volume data must change from storage class slow to fast | blocked: the broker must stop first
ReplaceVolumes Broker/2: volume data must change from storage class slow to fast | blocked: the volumes of broker 1 are replaced first
ReplaceVolumes Broker/0: volume data must change from storage class slow to fast | blocked: the volumes of broker 1 are replaced first
)");
  EXPECT_EQ(
      RunPass(Spec("fast")),
      R"(ReplaceVolumes Broker/1: volume data must change from storage class slow to fast | blocked: the controller has not fenced the broker yet
ReplaceVolumes Broker/2: volume data must change from storage class slow to fast | blocked: the volumes of broker 1 are replaced first
ReplaceVolumes Broker/0: volume data must change from storage class slow to fast | blocked: the volumes of broker 1 are replaced first
)") << "the Pod is gone, but the broker has not been fenced yet";
  topology_.Fence(1);
  topology_->partitions[1].in_sync = {NodeId(0), NodeId(2)};
  EXPECT_EQ(
      RunPass(Spec("fast")),
      R"(DeleteClaim PersistentVolumeClaim/data-quickstart-1: volume data must change from storage class slow to fast, and no partition depends on the old volume
ReplaceVolumes Broker/2: volume data must change from storage class slow to fast | blocked: the volumes of broker 1 are replaced first
ReplaceVolumes Broker/0: volume data must change from storage class slow to fast | blocked: the volumes of broker 1 are replaced first
)");
  EXPECT_EQ(RunPass(Spec("fast")),
            R"(Create PersistentVolumeClaim/data-quickstart-1: the Cluster needs this PersistentVolumeClaim
StartBroker Pod/quickstart-broker-1: the broker needs a Pod
ReplaceVolumes Broker/2: volume data must change from storage class slow to fast | blocked: broker 1 is not serving
ReplaceVolumes Broker/0: volume data must change from storage class slow to fast | blocked: broker 1 is not serving
)") << "the claim and the Pod are recreated";
  topology_.Broker(1).fenced = false;
  EXPECT_EQ(RunPass(Spec("fast")),
            R"(Uncordon Broker/1: the broker stays in the cluster and accepts new replicas again
ReplaceVolumes Broker/2: volume data must change from storage class slow to fast | blocked: broker 1 is still cordoned
ReplaceVolumes Broker/0: volume data must change from storage class slow to fast | blocked: broker 1 is still cordoned
)") << "the broker is uncordoned, and the next one waits until it has its replicas";
}

// The quorum may need the vote of the stopped broker.
TEST_F(VolumeReplacementStepsTest, RestartsStoppedBrokerIfClusterIsUnreachableAndAnotherIsDown) {
  using enum resources::Removal;
  const auto next = [](bool others_ready) {
    return NextReplacementStage(ReplacementTrigger::kPlanned, kStopping, Node(), others_ready, nullptr);
  };
  EXPECT_EQ(next(false), kDraining);
  EXPECT_EQ(next(true), kStopping);
}

TEST_F(VolumeReplacementStepsTest, DoesNotMoveReplicaThatFitsOnNoDisk) {
  topology_.Topic("t", {{1}, {1}});
  RunPass(Spec("fast"));
  for (BrokerInfo& broker : topology_->brokers) {
    broker.disk_bytes = 1000;
    broker.disk_free_bytes = 900;
  }
  for (PartitionInfo& partition : topology_->partitions) partition.bytes = 800;
  // This broker would otherwise be chosen, because it has the fewest replicas and the lowest ID.
  topology_.Broker(0).disk_free_bytes = 160;
  Drain(R"({"throttle":"Disabled"})");
  ASSERT_EQ(moves_.at(0).request<ReassignPartitions>()->moves.size(), 1U);
  EXPECT_EQ(moves_.at(0).request<ReassignPartitions>()->moves[0].replicas, Replicas{NodeId(2)});

  topology_.Broker(2).disk_free_bytes = 100;
  EXPECT_EQ(Drain(R"({"throttle":"Disabled"})"),
            "ReplaceVolumes Broker/1: volume data must change from storage class slow to fast | blocked: no "
            "available "
            "broker has room for a replica of partition t-0 and 1 other partition; add a broker or enlarge "
            "the volumes\n");
}

TEST_F(VolumeReplacementStepsTest, DrainRespectsThrottleAndLimitsWhileBalancingIsOff) {
  topology_.Topic("t", {{1}, {1}, {1}});
  for (PartitionInfo& partition : topology_->partitions) partition.bytes = 800;
  EXPECT_TRUE(
      Drain(R"({"mode":"Disabled"})").ends_with("| blocked: the replication throttle must be set first\n"));
  EXPECT_TRUE(Drain(R"({"mode":"Disabled","throttle":"Disabled","maxMovesInFlight":2})")
                  .ends_with("so the operator moves 2 of 3 replicas to other brokers\n"));
}

TEST_F(VolumeReplacementStepsTest, DrainPrefersAnotherRackButDoesNotInsist) {
  topology_ = TestTopology({0, 1, 2, 3});
  topology_.Topic("t", {{1, 0}});
  for (const int32_t id : {0, 2}) topology_.Broker(id).rack = "a";
  for (const int32_t id : {1, 3}) topology_.Broker(id).rack = "b";
  Drain("{}");
  EXPECT_EQ(moves_.at(0).request<ReassignPartitions>()->moves.at(0).replicas,
            (Replicas{NodeId(3), NodeId(0)}));
  topology_.Fence(3);
  Drain("{}");
  EXPECT_EQ(moves_.at(0).request<ReassignPartitions>()->moves.at(0).replicas,
            (Replicas{NodeId(2), NodeId(0)}));
}

TEST_F(VolumeReplacementStepsTest, CanBeCancelledHalfway) {
  topology_.Topic("spread", {{0, 1, 2}});
  RunPass(Spec("fast"));
  topology_.Cordon(1);
  EXPECT_EQ(RunPass(Spec("slow", "20Gi")),
            R"(Uncordon Broker/1: the broker stays in the cluster and accepts new replicas again
)");
}

TEST_F(VolumeReplacementStepsTest, DoesNotGrowVolumeThatWillBeReplaced) {
  EXPECT_EQ(
      RunPass(Spec("fast", "40Gi")),
      R"(MarkClaim PersistentVolumeClaim/data-quickstart-1: the broker is drained before its volumes are replaced
Cordon Broker/1: the broker gets no new replicas while its volumes are replaced
ReplaceVolumes Broker/1: volume data must change from storage class slow to fast | blocked: the broker must be cordoned first, so that it gets no new replicas
ReplaceVolumes Broker/2: volume data must change from storage class slow to fast | blocked: the volumes of broker 1 are replaced first
ReplaceVolumes Broker/0: volume data must change from storage class slow to fast | blocked: the volumes of broker 1 are replaced first
)");
}

}  // namespace
}  // namespace dohle::reconcile
