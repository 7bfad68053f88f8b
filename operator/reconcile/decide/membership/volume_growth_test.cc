#include <gtest/gtest.h>

#include "operator/reconcile/common/kafka/testing/test_topology.h"
#include "operator/reconcile/decide/membership/testing/test_objects.h"
#include "operator/reconcile/decide/volumes/volume_steps.h"

namespace dohle::reconcile {
namespace {

using k8s::Json;

// 2026-01-01T00:10:00Z.
constexpr int64_t kNowMs = 1'767'226'200'000;

class VolumeStepsTest : public testing::Test {
 protected:
  // Returns the plan for a Cluster with the given storage, based on the objects in live_.
  std::string Plan(const std::string& storage, const Topology* topology = nullptr) {
    const ClusterResource cluster = TestCluster(R"({"storage":)" + storage + "}");
    const Membership membership = ComputeMembership(cluster, live_, nullptr);
    const VolumeStates volume_states =
        FindVolumes(cluster, membership.members, membership.nodes, topology, kNowMs);
    NodeDecisions decisions;
    SizeClaims(cluster, membership.members, volume_states, &decisions);
    const std::vector<DesiredObject> desired =
        RenderObjects(DesiredObjects(cluster, live_, {}), membership.members, decisions);
    ObjectSteps objects = PlanObjects(cluster, desired, live_);
    for (const PendingRestart& remount : PlanRemounts(volume_states, membership.nodes, objects))
      objects.restarts.push_back(remount);
    ConcernSteps steps = ConcernsOf(objects);
    steps.growth = PlanVolumeGrowth(volume_states, desired);
    steps_ = InOrder(std::move(steps), desired);
    return ToText(steps_);
  }
  // Applies the steps of the last plan.
  void ExecuteSteps(const Json& claim_status = Json::object()) {
    for (const PlannedStep& step : steps_) {
      if (step.apply() == nullptr) continue;
      const k8s::Resource& resource = step.apply()->key.resource;
      Json more = Json::object();
      if (resource == k8s::kPersistentVolumeClaims) more["status"] = claim_status;
      if (resource == k8s::kPods) {
        more["metadata"]["creationTimestamp"] = "2026-01-01T00:00:00Z";
        more["status"] = {{"phase", "Running"}};
      }
      Store(live_, resource, *step.apply()->body, more);
    }
  }
  static Json Has(const std::string& size) { return {{"phase", "Bound"}, {"capacity", {{"storage", size}}}}; }

  LiveObjects live_;
  std::vector<PlannedStep> steps_;
};

constexpr char k10[] = R"({"volumes":[{"name":"data","size":"10Gi"}]})";
constexpr char k20[] = R"({"volumes":[{"name":"data","size":"20Gi"}]})";

TEST_F(VolumeStepsTest, GrowsInPlaceAndTracksResize) {
  Plan(k10);
  ExecuteSteps(Has("10Gi"));
  EXPECT_EQ(Plan(k10), "");
  EXPECT_EQ(Plan(k20),
            "GrowVolume PersistentVolumeClaim/data-quickstart-0: the volume grows from 10Gi to 20Gi, as the "
            "spec requests\n");
  EXPECT_TRUE(steps_.at(0).background());
  ExecuteSteps(Has("10Gi"));
  EXPECT_EQ(Plan(k20),
            "GrowVolume PersistentVolumeClaim/data-quickstart-0: the volume grows from 10Gi to 20Gi | "
            "blocked: the storage driver has not started the resize yet\n");
  EXPECT_TRUE(steps_.at(0).blocked() && !steps_.at(0).needs_user());
  Store(live_, k8s::kPersistentVolumeClaims, *live_["persistentvolumeclaims"].begin()->second->body,
        {{"status", Has("20Gi")}});
  EXPECT_EQ(Plan(k20), "");
}

TEST_F(VolumeStepsTest, RestartsBrokerForPendingFileSystemResize) {
  Plan(k10);
  ExecuteSteps(Has("10Gi"));
  Plan(k20);
  Json status = Has("10Gi");
  status["conditions"] = {{{"type", "FileSystemResizePending"},
                           {"status", "True"},
                           {"lastTransitionTime", "2026-01-01T00:01:00Z"}}};
  ExecuteSteps(status);
  EXPECT_EQ(Plan(k20),
            "RestartBroker Pod/quickstart-broker-0: the file system of volume data grows only when it is "
            "remounted\n"
            "GrowVolume PersistentVolumeClaim/data-quickstart-0: the volume grows from 10Gi to 20Gi | "
            "blocked: the file system grows only when it is remounted, so the broker must restart\n");
  EXPECT_EQ(steps_.at(0).restart()->node, NodeId(0));
  EXPECT_EQ(steps_.at(0).wish()->uid, "uid-of-quickstart-broker-0");
}

TEST_F(VolumeStepsTest, GrowsAFullVolumeUpToItsLimit) {
  const std::string storage = R"({"volumes":[{"name":"data","size":"10Mi"}],"autoGrow":{"maxSize":"12Mi"}})";
  Plan(storage);
  ExecuteSteps(Has("10Mi"));
  TestTopology topology({0});
  topology.Broker(0).log_dirs = {{.path = "/var/lib/dohle/data/log", .bytes = 9 << 20}};
  EXPECT_EQ(
      Plan(storage, &*topology),
      "GrowVolume PersistentVolumeClaim/data-quickstart-0: the volume is 90 % full (9437184 of 10485760 "
      "bytes), above the threshold of 80 %, so it grows from 10Mi to 12Mi (the limit is 12Mi)\n");
  ExecuteSteps(Has("12Mi"));
  topology.Broker(0).log_dirs[0].bytes = 11 << 20;
  EXPECT_EQ(Plan(storage, &*topology),
            "GrowVolume PersistentVolumeClaim/data-quickstart-0: the volume must grow before it fills up | "
            "blocked: the volume is 92 % full (11534336 of 12582912 bytes), above the threshold of 80 %, and "
            "has reached its limit of 12Mi; raise autoGrow.maxSize, or reduce the retention of topics\n");
  EXPECT_EQ(steps_.at(0).obstacle.value().reason, kReasonVolumeFull);
  EXPECT_EQ(Plan(storage, nullptr), "") << "a grown volume keeps its size";
}

TEST_F(VolumeStepsTest, AnnotatesSizeOnClaimsThatLackIt) {
  const ClusterResource cluster = TestCluster();
  live_ = ConvergedObjects(cluster);
  EXPECT_EQ(Plan(k10),
            "Update PersistentVolumeClaim/data-quickstart-0: "
            "metadata.annotations.dohle.dev/size is out of date\n");
}

TEST_F(VolumeStepsTest, AddsRemedyToRejectedGrowth) {
  Plan(k10);
  ExecuteSteps(Has("10Gi"));
  Plan(k20);
  const Status refused = MakeStatus(StatusCode::kPermissionDenied, "forbidden");
  EXPECT_EQ(Message(ExplainRejection(*steps_.at(0).apply(), refused)),
            "forbidden. A volume can grow only if its StorageClass has allowVolumeExpansion: true. Set that "
            "field, or revert the size in the spec.");
  EXPECT_EQ(Message(ExplainRejection(ApplyObject{}, refused)), "forbidden");
}

}  // namespace
}  // namespace dohle::reconcile
