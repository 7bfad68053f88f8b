#include "operator/reconcile/membership/volume_replacement_steps.h"

#include <gtest/gtest.h>

#include "operator/reconcile/kafka/testing/test_topology.h"
#include "operator/reconcile/membership/drain.h"
#include "operator/reconcile/membership/membership_steps.h"
#include "operator/reconcile/membership/testing/test_objects.h"
#include "operator/reconcile/status/cluster_status.h"

namespace dohle::reconcile {
namespace {

using k8s::Json;

constexpr int64_t kNow = 1'767'226'200'000;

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
    const VolumeStates volume_states = FindVolumes(cluster, membership, live_, &*topology_, kNow);
    std::vector<DesiredObject> desired = DesiredObjects(cluster, membership, live_, {});
    SizeClaims(cluster.spec.storage, volume_states, &desired);
    std::vector<PlannedStep> steps = PlanCluster(cluster.meta.name.name, cluster.meta.uid, desired, live_);
    ExplainStoppingBrokers(cluster, membership, &steps);
    RequirePermitForStop(cluster, membership, &*topology_, kNow, &steps);
    for (PlannedStep& step : PlanScale(cluster, membership, BrokerPods(cluster, membership, live_),
                                       &*topology_, resources::Addressing::kDns))
      steps.push_back(std::move(step));
    for (PlannedStep& step : VolumeReplacementSteps(cluster, membership, live_, &*topology_))
      steps.push_back(std::move(step));
    for (const PlannedStep& step : steps) {
      if (step.blocked() || step.waiting) continue;
      if (step.body != nullptr) Store(live_, step.resource, *step.body);
      if (step.kind == PlannedStep::Kind::kDelete) live_[step.resource.plural].erase(step.name);
    }
    return ToText(steps);
  }

  LiveObjects live_;
  TestTopology topology_;
};

TEST_F(VolumeReplacementStepsTest, DrainsStopsAndRestartsBrokerOnNewVolume) {
  topology_.Topic("single", {{1}}).Topic("spread", {{0, 1, 2}});
  EXPECT_EQ(
      RunPass(Spec("fast")),
      R"(ApplyPersistentVolumeClaim PersistentVolumeClaim/data-quickstart-1: the broker is drained before its volumes are replaced
Cordon Broker/1: the broker gets no new replicas while its volumes are replaced
RenewVolumes Broker/1: volume data must change from storage class slow to fast | blocked: the broker must be cordoned first, so that it gets no new replicas
RenewVolumes Broker/2: volume data must change from storage class slow to fast | blocked: the volumes of broker 1 are replaced first
RenewVolumes Broker/0: volume data must change from storage class slow to fast | blocked: the volumes of broker 1 are replaced first
)");
  topology_.Cordon(1);
  EXPECT_EQ(
      RunPass(Spec("fast")),
      R"(MoveReplicas Broker/1: volume data must change from storage class slow to fast, so the operator moves 1 of 2 replicas to other brokers
RenewVolumes Broker/2: volume data must change from storage class slow to fast | blocked: the volumes of broker 1 are replaced first
RenewVolumes Broker/0: volume data must change from storage class slow to fast | blocked: the volumes of broker 1 are replaced first
)");
  topology_->partitions[0].replicas = topology_->partitions[0].in_sync = {NodeId(2)};
  EXPECT_EQ(
      RunPass(Spec("fast")),
      R"(ApplyPersistentVolumeClaim PersistentVolumeClaim/data-quickstart-1: no partition depends on the broker, so it is stopped to replace its volumes
StopBroker Pod/quickstart-broker-1: volume data must change from storage class slow to fast, and no partition depends on the broker
RenewVolumes Broker/1: volume data must change from storage class slow to fast | blocked: the broker must stop first
RenewVolumes Broker/2: volume data must change from storage class slow to fast | blocked: the volumes of broker 1 are replaced first
RenewVolumes Broker/0: volume data must change from storage class slow to fast | blocked: the volumes of broker 1 are replaced first
)");
  EXPECT_EQ(
      RunPass(Spec("fast")),
      R"(RenewVolumes Broker/1: volume data must change from storage class slow to fast | blocked: the controller has not fenced the broker yet
RenewVolumes Broker/2: volume data must change from storage class slow to fast | blocked: the volumes of broker 1 are replaced first
RenewVolumes Broker/0: volume data must change from storage class slow to fast | blocked: the volumes of broker 1 are replaced first
)") << "the Pod is gone, but the broker has not been fenced yet";
  topology_.Fence(1);
  topology_->partitions[1].in_sync = {NodeId(0), NodeId(2)};
  EXPECT_EQ(
      RunPass(Spec("fast")),
      R"(DeleteClaim PersistentVolumeClaim/data-quickstart-1: volume data must change from storage class slow to fast, and no partition depends on the old volume
RenewVolumes Broker/2: volume data must change from storage class slow to fast | blocked: the volumes of broker 1 are replaced first
RenewVolumes Broker/0: volume data must change from storage class slow to fast | blocked: the volumes of broker 1 are replaced first
)");
  EXPECT_EQ(
      RunPass(Spec("fast")),
      R"(ApplyPersistentVolumeClaim PersistentVolumeClaim/data-quickstart-1: the object does not exist yet
ApplyPod Pod/quickstart-broker-1: the object does not exist yet
RenewVolumes Broker/2: volume data must change from storage class slow to fast | blocked: broker 1 is not serving
RenewVolumes Broker/0: volume data must change from storage class slow to fast | blocked: broker 1 is not serving
)") << "the claim and the Pod are recreated";
  topology_.Broker(1).fenced = false;
  EXPECT_EQ(RunPass(Spec("fast")),
            R"(Uncordon Broker/1: the broker stays in the cluster and accepts new replicas again
RenewVolumes Broker/2: volume data must change from storage class slow to fast | blocked: broker 1 is still cordoned
RenewVolumes Broker/0: volume data must change from storage class slow to fast | blocked: broker 1 is still cordoned
)") << "the broker is uncordoned, and the next one waits until it has its replicas";
}

// The quorum may need the vote of the stopped broker.
TEST_F(VolumeReplacementStepsTest, RestartsStoppedBrokerIfClusterIsUnreachableAndAnotherIsDown) {
  resources::Member stopped;
  stopped.removal = resources::Removal::kStopping;
  EXPECT_EQ(NextReplacementState(stopped, false, /*others_ready=*/true, nullptr),
            resources::Removal::kStopping);
  EXPECT_EQ(NextReplacementState(stopped, false, /*others_ready=*/false, nullptr),
            resources::Removal::kDraining);
}

TEST_F(VolumeReplacementStepsTest, DoesNotMoveReplicaThatFitsOnNoDisk) {
  TestTopology topology({0, 1, 2, 3});
  topology.Topic("t", {{1}, {1}});
  for (BrokerInfo& broker : topology->brokers) {
    broker.disk_bytes = 1000;
    broker.disk_free_bytes = 900;
  }
  for (PartitionInfo& partition : topology->partitions) partition.bytes = 800;
  // This broker would otherwise be chosen, because it has the fewest replicas and the lowest ID.
  topology.Broker(0).disk_free_bytes = 160;
  const Drain drain = MovesOff(*topology, {NodeId(1)});
  ASSERT_EQ(drain.moves.size(), 2U);
  EXPECT_EQ(drain.moves[0].replicas, Replicas{NodeId(2)});
  EXPECT_EQ(drain.moves[1].replicas, Replicas{NodeId(3)});
  EXPECT_EQ(drain.no_room_for, "");
  topology.Broker(3).disk_free_bytes = 160;
  EXPECT_EQ(MovesOff(*topology, {NodeId(1)}).moves.size(), 1U);
  EXPECT_EQ(MovesOff(*topology, {NodeId(1)}).no_room_for, "t-1");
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
      R"(ApplyPersistentVolumeClaim PersistentVolumeClaim/data-quickstart-1: the broker is drained before its volumes are replaced
Cordon Broker/1: the broker gets no new replicas while its volumes are replaced
RenewVolumes Broker/1: volume data must change from storage class slow to fast | blocked: the broker must be cordoned first, so that it gets no new replicas
RenewVolumes Broker/2: volume data must change from storage class slow to fast | blocked: the volumes of broker 1 are replaced first
RenewVolumes Broker/0: volume data must change from storage class slow to fast | blocked: the volumes of broker 1 are replaced first
)");
}

}  // namespace
}  // namespace dohle::reconcile
