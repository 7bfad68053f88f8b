#include "operator/reconcile/cluster/controller_formation.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "operator/reconcile/cluster/controller_renewal.h"
#include "operator/reconcile/cluster/scale_steps.h"
#include "operator/reconcile/cluster/test_objects.h"
#include "operator/reconcile/cluster/test_topology.h"
#include "operator/resources/names.h"
#include "operator/resources/objects.h"

namespace dohle::reconcile {
namespace {

using resources::Removal;

ClusterResource Of(int controllers, const std::string& more = "") {
  const std::string dedicated =
      controllers == 0 ? "" : fmt::format(R"(,"dedicatedControllers":{{"replicas":{}}})", controllers);
  return TestCluster(fmt::format(R"({{"brokers":3{}{}}})", dedicated, more));
}

// Returns text such as "1000* 1001 1002!-", followed by the role of the brokers. `*` marks an initial voter,
// `!` a completed removal, and `-` a controller that should not run.
std::string Controllers(const ClusterResource& cluster, const LiveObjects& live,
                        TestTopology* topology = nullptr) {
  const Formation formation = FormationOf(cluster, live, topology == nullptr ? nullptr : &**topology);
  std::string text;
  for (const resources::Member& member : formation.controllers) {
    text += fmt::format("{}{}{}{} ", member.id, member.founder ? "*" : "",
                        member.removal == Removal::kDone ? "!" : "", member.runs ? "" : "-");
  }
  return text + (formation.quorum.dedicated ? "brokers only" : "both");
}

// Returns a cluster with three brokers and the given voters.
TestTopology Voting(const std::vector<int32_t>& voters) {
  std::vector<int32_t> nodes = {0, 1, 2};
  for (const int32_t id : voters) {
    if (id >= api::kFirstControllerId) nodes.push_back(id);
  }
  TestTopology topology(nodes, voters);
  std::erase_if(topology->brokers,
                [](const BrokerPlace& broker) { return broker.id.value() >= api::kFirstControllerId; });
  return topology;
}

void Mark(LiveObjects& live, const std::string& claim, std::string_view key, const std::string& value) {
  k8s::Json body = *live["persistentvolumeclaims"].at({"ns", claim})->body;
  body["metadata"]["annotations"][std::string(key)] = value;
  Store(live, k8s::kPersistentVolumeClaims, body);
}

// Returns the objects of a Cluster whose quorum has formed.
LiveObjects Formed(const ClusterResource& cluster) {
  LiveObjects live = AsAsked(cluster);
  const OwnedObjects claims = live["persistentvolumeclaims"];
  for (const auto& [name, claim] : claims) Mark(live, name.name, resources::kFormedAnnotation, "true");
  return live;
}

std::string Steps(const ClusterResource& cluster, const LiveObjects& live, TestTopology& topology) {
  const Formation formation = FormationOf(cluster, live, &*topology);
  std::vector<PodState> pods = BrokerPods(cluster, formation, live);
  for (PodState& pod : ControllerPods(cluster, formation, live)) pods.push_back(std::move(pod));
  std::vector<PlannedStep> steps =
      PlanCluster("quickstart", "cluster-uid", DesiredObjects(cluster, formation, live, {}), live);
  ExplainControllers(cluster, formation, &*topology, 1'000'000, &steps);
  std::erase_if(steps, [](const PlannedStep& step) { return step.resource == k8s::kPodDisruptionBudgets; });
  return ToText(steps) +
         ToText(PlanScale(cluster, formation, pods, &*topology, resources::Addressing::kDns)) +
         ToText(PlanControllerClaimRemoval(cluster, formation, live)) +
         ToText(PlanControllerRenewal(cluster, formation, live, &*topology)) +
         ToText(RefusedControllers(cluster, formation));
}

TEST(ControllerFormationTest, ControllersOfNewClusterAreInitialVoters) {
  EXPECT_EQ(Controllers(Of(3), {}), "1000* 1001* 1002* brokers only");
  EXPECT_EQ(Controllers(Of(0), {}), "both");
  const Formation formation = FormationOf(Of(3), {}, nullptr);
  for (const resources::Member& broker : formation.members) EXPECT_FALSE(broker.founder);
  EXPECT_EQ(WantedVoters(Of(3), formation), 3);
  // The bootstrap finishes with the original voters, even if the spec has changed since.
  LiveObjects live;
  live["persistentvolumeclaims"] = AsAsked(Of(3))["persistentvolumeclaims"];
  live["persistentvolumeclaims"].erase({"ns", "data-quickstart-controller-1001"});
  EXPECT_EQ(Controllers(Of(1), live), "1000* 1001* 1002* brokers only");
  EXPECT_EQ(Controllers(Of(0), live), "1000* 1001* 1002* both");
  Mark(live, "data-quickstart-0", resources::kFormedAnnotation, "true");
  EXPECT_EQ(Controllers(Of(3), live), "1000* 1001 1002* brokers only") << "the controller has lost its data";
}

TEST(ControllerFormationTest, PlansNothingWhenClusterMatchesSpec) {
  const LiveObjects live = AsAsked(Of(3));
  TestTopology topology = Voting({1000, 1001, 1002});
  EXPECT_EQ(Steps(Of(3), live, topology), "");
  const std::vector<PodState> pods = ControllerPods(Of(3), FormationOf(Of(3), live, nullptr), live);
  ASSERT_EQ(pods.size(), 3U);
  EXPECT_TRUE(pods[1].broker == NodeId(1001) && pods[1].controller && pods[1].ready);
  for (const PodState& pod : BrokerPods(Of(3), live)) EXPECT_FALSE(pod.controller);
  for (const PodState& pod : BrokerPods(Of(0), AsAsked(Of(0)))) EXPECT_TRUE(pod.controller);
}

TEST(ControllerFormationTest, AddsVotersOnceCaughtUp) {
  LiveObjects live = AsAsked(Of(5));
  TestTopology topology = Voting({1000, 1001, 1002});
  topology->quorum.observers.push_back({NodeId(1003), TestTopology::DirectoryOf(1003), 10, 60'000});
  topology->quorum.observers.push_back({NodeId(1004), TestTopology::DirectoryOf(1004), 10, 0});
  EXPECT_EQ(Steps(Of(5), live, topology),
            "AddVoter Controller/1004: the quorum has 3 of the 5 voters that it needs\n");
}

TEST(ControllerFormationTest, RemovesVoteThenPodThenClaim) {
  LiveObjects live = Formed(Of(3));
  TestTopology topology = Voting({1000, 1001, 1002});
  const ClusterResource one = Of(1, R"(,"storage":{"scaleDownPolicy":"Delete"})");
  EXPECT_EQ(Controllers(one, live, &topology), "1000* 1001* 1002* brokers only");
  EXPECT_EQ(Controllers(one, live), "1000* 1001* 1002* brokers only")
      << "the state is not reported by any broker";
  const auto last = [&] { return Steps(one, live, topology); };
  EXPECT_NE(
      last().find(
          "RemoveVoter Controller/1002: the node is leaving, is gone, or should no longer be a voter\n"),
      std::string::npos)
      << last();
  EXPECT_EQ(last().find("Pod/"), std::string::npos) << last();
  topology->quorum.voters.pop_back();
  EXPECT_EQ(Controllers(one, live, &topology), "1000* 1001* 1002*!- brokers only");
  EXPECT_NE(last().find("ApplyPersistentVolumeClaim PersistentVolumeClaim/data-quickstart-controller-1002: "
                        "the claim's controller has left the quorum and is being removed\n"),
            std::string::npos)
      << last();
  EXPECT_NE(last().find("StopController Pod/quickstart-controller-1002: the controller has left the quorum "
                        "and is being removed\n"),
            std::string::npos);
  EXPECT_EQ(last().find("DeleteClaim"), std::string::npos);
  Mark(live, "data-quickstart-controller-1002", resources::kRemovalAnnotation, "done");
  EXPECT_EQ(Controllers(one, live), "1000* 1001* brokers only") << "the reported topology does not matter";
  EXPECT_EQ(last().find("DeleteClaim"), std::string::npos) << "the Pod still exists";
  live["pods"].erase({"ns", "quickstart-controller-1002"});
  EXPECT_NE(last().find("DeleteClaim PersistentVolumeClaim/data-quickstart-controller-1002"),
            std::string::npos);
  EXPECT_EQ(Steps(Of(1), live, topology).find("DeleteClaim"), std::string::npos) << "Retain";
  EXPECT_EQ(Controllers(Of(3), live, &topology), "1000* 1001* 1002* brokers only");
}

TEST(ControllerFormationTest, BrokersAreControllersUntilNoneVotes) {
  LiveObjects live = AsAsked(Of(0));
  TestTopology topology({0, 1, 2});
  EXPECT_EQ(Controllers(Of(3), live, &topology), "1000 1001 1002 both");
  EXPECT_EQ(Controllers(Of(3), live), "1000 1001 1002 both") << "the state is not reported by any broker";
  TestTopology half = Voting({0, 1000, 1001});
  EXPECT_EQ(Controllers(Of(3), live, &half), "1000 1001 1002 both");
  TestTopology over = Voting({1000, 1001, 1002});
  EXPECT_EQ(Controllers(Of(3), live, &over), "1000 1001 1002 brokers only");
  EXPECT_NE(Steps(Of(3), live, over)
                .find("RestartBroker Pod/quickstart-broker-0: these settings changed after the Pod was "
                      "created: quorum\n"),
            std::string::npos);
  // Once a claim records the mode, it applies even without a topology.
  Mark(live, "data-quickstart-1", resources::kDedicatedAnnotation, "true");
  EXPECT_EQ(Controllers(Of(3), live), "1000 1001 1002 brokers only");
  Mark(live, "data-quickstart-1", resources::kRemovalAnnotation, "done");
  EXPECT_EQ(Controllers(Of(3), live), "1000 1001 1002 both") << "a retained claim must be ignored";
}

TEST(ControllerFormationTest, BrokersBecomeVotersAfterRestartWithControllerRole) {
  LiveObjects live = Formed(Of(3));
  TestTopology topology = Voting({1000, 1001, 1002});
  EXPECT_EQ(Controllers(Of(0), live, &topology), "1000* 1001* 1002* both");
  const Formation formation = FormationOf(Of(0), live, &*topology);
  EXPECT_EQ(k8s::FindString(DesiredObjects(Of(0), formation, live, {}).back().body, "kind"), "Pod");
  // The brokers still run without a controller port.
  const auto scale = [&] {
    return ToText(PlanScale(Of(0), formation, BrokerPods(Of(0), formation, live), &*topology,
                            resources::Addressing::kDns));
  };
  EXPECT_EQ(scale(), "");
  Store(live, k8s::kPods, *AsAsked(Of(0))["pods"].at({"ns", "quickstart-broker-1"})->body);
  EXPECT_EQ(scale(), "AddVoter Broker/1: the quorum has 0 of the 3 voters that it needs\n");
}

TEST(ControllerFormationTest, RefusesDedicatedControllersForStaticQuorum) {
  LiveObjects fixed, alone;
  const ClusterResource three = Of(0), one = TestCluster(R"({"brokers":1})");
  const resources::Quorum voters{3, "AAAAAAAAQACAAAAAAAAAAQ", {}, false};
  for (const DesiredObject& object : resources::BuildObjects({three.meta, three.spec, {}, voters}, {}))
    Store(fixed, object.resource, object.body);
  for (const DesiredObject& object : resources::BuildObjects({one.meta, one.spec, {}}, {}))
    Store(alone, object.resource, object.body);
  const auto refused = [](const ClusterResource& cluster, const LiveObjects& live) {
    return ToText(RefusedControllers(cluster, FormationOf(cluster, live, nullptr)));
  };
  EXPECT_EQ(refused(Of(3), fixed),
            "DedicateControllers Cluster/quickstart: spec.dedicatedControllers is set | blocked: an older "
            "operator created this cluster with a static quorum, whose voters cannot change; remove "
            "spec.dedicatedControllers, or create a new Cluster\n");
  EXPECT_EQ(Controllers(Of(3), fixed), "both");
  EXPECT_NE(refused(TestCluster(R"({"brokers":1,"dedicatedControllers":{}})"), alone).find("blocked"),
            std::string::npos);
  EXPECT_EQ(refused(three, fixed), "");
}

TEST(ControllerFormationTest, GrowsClaimButDoesNotReplaceOnlyVolume) {
  const ClusterResource before = TestCluster(
      R"({"dedicatedControllers":{"replicas":1,"storage":{"size":"2Gi","storageClassName":"a"}}})");
  const LiveObjects live = AsAsked(before);
  TestTopology topology({0, 1000}, {1000});
  topology->brokers.pop_back();
  const auto steps = [&](const char* storage) {
    const ClusterResource after =
        TestCluster(fmt::format(R"({{"dedicatedControllers":{{"replicas":1,"storage":{}}}}})", storage));
    return Steps(after, live, topology);
  };
  EXPECT_EQ(steps(R"({"size":"2Gi","storageClassName":"a"})"), "");
  EXPECT_EQ(steps(R"({"size":"3Gi","storageClassName":"a"})"),
            "ApplyPersistentVolumeClaim PersistentVolumeClaim/data-quickstart-controller-1000: "
            "metadata.annotations.dohle.dev/size differs from the desired value\n");
  for (const char* other :
       {R"({"size":"1Gi","storageClassName":"a"})", R"({"size":"2Gi","storageClassName":"b"})"}) {
    EXPECT_TRUE(
        steps(other).ends_with(" | blocked: the controller holds the only copy of the metadata; set "
                               "spec.dedicatedControllers.replicas to 3, or revert the storage change\n"))
        << steps(other);
  }
}

TEST(ControllerFormationTest, ReplacesVolumeAfterRemovingVoter) {
  const auto sized = [](const char* size) {
    return TestCluster(
        fmt::format(R"({{"dedicatedControllers":{{"replicas":3,"storage":{{"size":"{}"}}}}}})", size));
  };
  LiveObjects live = Formed(sized("2Gi"));
  TestTopology topology = Voting({1000, 1001, 1002});
  const ClusterResource less = sized("1Gi");
  const auto last = [&] { return Steps(less, live, topology); };
  EXPECT_EQ(last(),
            "RemoveVoter Controller/1001: the node is leaving, is gone, or should no longer be a voter\n"
            "RenewVolumes Controller/1001: volume data must shrink from its size of 2Gi | blocked: the "
            "controller must leave the quorum first\n"
            "RenewVolumes Controller/1002: volume data must shrink from its size of 2Gi | blocked: the "
            "volume of controller 1001 is replaced first\n"
            "RenewVolumes Controller/1000: volume data must shrink from its size of 2Gi | blocked: the "
            "volume of controller 1001 is replaced first\n");
  TestTopology behind = Voting({1000, 1001, 1002});
  behind.Behind(1002, 60'000);
  EXPECT_EQ(Steps(less, live, behind).find("RemoveVoter"), std::string::npos) << Steps(less, live, behind);
  topology = Voting({1000, 1002});
  EXPECT_TRUE(
      last().starts_with("StopController Pod/quickstart-controller-1001: volume data must shrink from its "
                         "size of 2Gi, and the controller has left the quorum\n"))
      << last();
  live["pods"].erase({"ns", "quickstart-controller-1001"});
  topology->quorum.observers.push_back({NodeId(1001), TestTopology::DirectoryOf(1001), 10, 5'000});
  EXPECT_NE(last().find("the quorum leader has not yet noticed that the node has stopped"), std::string::npos)
      << last();
  topology.Behind(1001, 15'000);
  EXPECT_TRUE(last().starts_with("DeleteClaim PersistentVolumeClaim/data-quickstart-controller-1001: "))
      << last();
  EXPECT_EQ(last().find("AddVoter"), std::string::npos);
  // If the change is reverted, the controller starts again on its old volume.
  EXPECT_TRUE(Steps(sized("2Gi"), live, topology).starts_with("ApplyPod Pod/quickstart-controller-1001: "));
}

TEST(ControllerFormationTest, FencingPreservesMajority) {
  LiveObjects live = Formed(Of(3));
  TestTopology topology = Voting({1000, 1001, 1002});
  const auto fenced = [](const char* ids) {
    ClusterResource cluster = Of(3);
    cluster.meta.annotations.emplace_back(std::string(resources::kFenceAnnotation), ids);
    return cluster;
  };
  EXPECT_EQ(
      Steps(fenced("1001"), live, topology),
      "StopController Pod/quickstart-controller-1001: the annotation dohle.dev/fence lists this node\n");
  topology.Behind(1002, 60'000);
  EXPECT_NE(Steps(fenced("1001"), live, topology)
                .find("the quorum needs 2 of its 3 voters, but would have 1 caught up without this node"),
            std::string::npos);
  EXPECT_EQ(Controllers(fenced("1001,1002"), live, &topology), "1000* 1001* 1002* brokers only");
  live["pods"].erase({"ns", "quickstart-controller-1002"});
  EXPECT_EQ(Controllers(fenced("1001,1002"), live, &topology), "1000* 1001* 1002*- brokers only");
  EXPECT_NE(Steps(fenced("1001,1002"), live, topology).find("which is not a majority"), std::string::npos);
}

TEST(ControllerFormationTest, HibernatesControllersAfterBrokers) {
  LiveObjects live = AsAsked(Of(3));
  TestTopology topology = Voting({1000, 1001, 1002});
  const ClusterResource asleep = Of(3, R"(,"hibernated":true)");
  EXPECT_EQ(Controllers(asleep, live, &topology), "1000* 1001* 1002* brokers only");
  for (const char* broker : {"0", "1", "2"})
    live["pods"].erase({"ns", std::string("quickstart-broker-") + broker});
  EXPECT_EQ(Controllers(asleep, live), "1000*- 1001*- 1002*- brokers only");
  EXPECT_EQ(Controllers(Of(3), live), "1000* 1001* 1002* brokers only");
}

}  // namespace
}  // namespace dohle::reconcile
