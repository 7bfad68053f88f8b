// Tests the membership of dedicated controllers, together with the steps that follow from it.

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "operator/reconcile/common/kafka/testing/test_topology.h"
#include "operator/reconcile/decide/membership/membership_steps.h"
#include "operator/reconcile/decide/membership/testing/test_objects.h"
#include "operator/reconcile/decide/membership/volume_replacement_steps.h"
#include "operator/resources/names.h"
#include "operator/resources/objects.h"

namespace dohle::reconcile {
namespace {

using resources::Removal;

ClusterResource MakeCluster(int controllers, const std::string& more = "") {
  const std::string dedicated =
      controllers == 0 ? ""
                       : fmt::format(R"(,"controllers":{{"mode":"Dedicated","replicas":{}}})", controllers);
  return TestCluster(fmt::format(R"({{"brokers":3{}{}}})", dedicated, more));
}

// Returns text such as "1000* 1001 1002!-", followed by the role of the brokers. `*` marks an initial voter,
// `!` a completed removal, and `-` a controller that should not run.
std::string Controllers(const ClusterResource& cluster, const LiveObjects& live,
                        TestTopology* topology = nullptr) {
  const Membership membership = ComputeMembership(cluster, live, topology == nullptr ? nullptr : &**topology);
  std::string text;
  for (const resources::Member& member : membership.controllers()) {
    text += fmt::format("{}{}{}{} ", member.id, member.initial_voter ? "*" : "",
                        member.removal == Removal::kDone ? "!" : "", member.runs ? "" : "-");
  }
  return text + (membership.quorum.dedicated ? "brokers only" : "both");
}

// Returns a cluster with three brokers and the given voters.
TestTopology TopologyWithVoters(const std::vector<int32_t>& voters) {
  std::vector<int32_t> nodes = {0, 1, 2};
  for (const int32_t id : voters) {
    if (id >= api::kFirstControllerId) nodes.push_back(id);
  }
  TestTopology topology(nodes, voters);
  std::erase_if(topology->brokers,
                [](const BrokerInfo& broker) { return broker.id.value() >= api::kFirstControllerId; });
  return topology;
}

void Mark(LiveObjects& live, const std::string& claim, std::string_view key, const std::string& value) {
  k8s::Json body = *live["persistentvolumeclaims"].at({"ns", claim})->body;
  body["metadata"]["annotations"][std::string(key)] = value;
  Store(live, k8s::kPersistentVolumeClaims, body);
}

// Returns the result of ConvergedObjects() with the size annotations on its claims.
LiveObjects SizedConvergedObjects(const ClusterResource& cluster) {
  LiveObjects live = ConvergedObjects(cluster);
  for (const DesiredObject& object : SizedObjects(cluster, ComputeMembership(cluster, live, nullptr), live)) {
    if (object.resource == k8s::kPersistentVolumeClaims) Store(live, object.resource, object.body);
  }
  return live;
}

// Returns the objects of a Cluster whose quorum has formed.
LiveObjects ObjectsOfFormedQuorum(const ClusterResource& cluster) {
  LiveObjects live = SizedConvergedObjects(cluster);
  const OwnedObjects claims = live["persistentvolumeclaims"];
  for (const auto& [name, claim] : claims) Mark(live, name.name, resources::kFormedAnnotation, "true");
  // The Pods of a formed quorum no longer name the initial voters.
  for (const DesiredObject& object : DesiredObjects(cluster, live, {})) {
    if (object.resource != k8s::kPods) continue;
    k8s::Json body = *live["pods"].at(KeyOf(object).name)->body;
    body["metadata"]["annotations"] = object.body["metadata"]["annotations"];
    Store(live, k8s::kPods, body);
  }
  return live;
}

std::string Steps(const ClusterResource& cluster, const LiveObjects& live, TestTopology& topology) {
  const Membership membership = ComputeMembership(cluster, live, &*topology);

  PlannedSteps steps =
      PlanMembers(cluster, membership, SizedObjects(cluster, membership, live), live, &*topology);
  std::erase_if(
      steps, [](const PlannedStep& step) { return step.object()->resource == k8s::kPodDisruptionBudgets; });
  return ToText(steps) + ToText(PlanScale(cluster, membership, &*topology, resources::Addressing::kDns)) +
         ToText(PlanClaimRemoval(cluster, membership, &*topology)) +
         ToText(VolumeReplacementSteps(cluster, membership, &*topology)) +
         ToText(RefusedControllers(cluster, membership));
}

TEST(ControllerMembershipTest, ControllersOfNewClusterAreInitialVoters) {
  EXPECT_EQ(Controllers(MakeCluster(3), {}), "1000* 1001* 1002* brokers only");
  EXPECT_EQ(Controllers(MakeCluster(0), {}), "both");
  const Membership membership = ComputeMembership(MakeCluster(3), {}, nullptr);
  for (const resources::Member& broker : membership.brokers()) EXPECT_FALSE(broker.initial_voter);
  EXPECT_EQ(WantedVoters(MakeCluster(3), membership), 3);
  // The bootstrap finishes with the original voters, even if the spec has changed since.
  LiveObjects live;
  live["persistentvolumeclaims"] = SizedConvergedObjects(MakeCluster(3))["persistentvolumeclaims"];
  live["persistentvolumeclaims"].erase({"ns", "data-quickstart-controller-1001"});
  EXPECT_EQ(Controllers(MakeCluster(1), live), "1000* 1001* 1002* brokers only");
  EXPECT_EQ(Controllers(MakeCluster(0), live), "1000* 1001* 1002* both");
  Mark(live, "data-quickstart-0", resources::kFormedAnnotation, "true");
  EXPECT_EQ(Controllers(MakeCluster(3), live), "1000* 1001 1002* brokers only")
      << "the controller has lost its data";
}

TEST(ControllerMembershipTest, PlansNothingWhenClusterMatchesSpec) {
  const LiveObjects live = SizedConvergedObjects(MakeCluster(3));
  TestTopology topology = TopologyWithVoters({1000, 1001, 1002});
  EXPECT_EQ(Steps(MakeCluster(3), live, topology), "");
  const std::vector<PodState> pods = NodePods(MakeCluster(3), live);
  const std::span<const PodState> controllers = WithRole(pods, Role::kController);
  ASSERT_EQ(controllers.size(), 3U);
  EXPECT_TRUE(controllers[1].id == NodeId(1001) && controllers[1].controller && controllers[1].ready);
  for (const PodState& pod : WithRole(pods, Role::kBroker)) EXPECT_FALSE(pod.controller);
  for (const PodState& pod : NodePods(MakeCluster(0), SizedConvergedObjects(MakeCluster(0))))
    EXPECT_TRUE(pod.controller);
}

TEST(ControllerMembershipTest, DoesNotAdoptBrokersWithForeignIds) {
  const LiveObjects live = ObjectsOfFormedQuorum(MakeCluster(3));
  TestTopology topology = TopologyWithVoters({1000, 1001, 1002});
  topology->brokers.push_back({.id = NodeId(1005)});
  topology->brokers.push_back({.id = NodeId(500)});
  topology.Topic("t", {{0, 500, 1005}});
  const Membership membership = ComputeMembership(MakeCluster(3), live, &*topology);
  EXPECT_EQ(membership.Find(1005), nullptr);
  EXPECT_EQ(membership.brokers().size(), 3U);
  EXPECT_TRUE(membership.leaving.empty());
}

TEST(ControllerMembershipTest, AddsVotersOnceCaughtUp) {
  LiveObjects live = SizedConvergedObjects(MakeCluster(5));
  TestTopology topology = TopologyWithVoters({1000, 1001, 1002});
  topology->quorum.observers.push_back({NodeId(1003), TestTopology::DirectoryOf(1003), 10, 60'000});
  topology->quorum.observers.push_back({NodeId(1004), TestTopology::DirectoryOf(1004), 10, 0});
  EXPECT_EQ(Steps(MakeCluster(5), live, topology),
            "AddVoter Controller/1004: the quorum has 3 of the 5 voters that it needs\n");
}

TEST(ControllerMembershipTest, RemovesVoteThenPodThenClaim) {
  LiveObjects live = ObjectsOfFormedQuorum(MakeCluster(3));
  TestTopology topology = TopologyWithVoters({1000, 1001, 1002});
  const ClusterResource one = MakeCluster(1, R"(,"storage":{"scaleDownPolicy":"Delete"})");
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
  EXPECT_NE(last().find("MarkClaim PersistentVolumeClaim/data-quickstart-controller-1002: "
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
  EXPECT_EQ(Steps(MakeCluster(1), live, topology).find("DeleteClaim"), std::string::npos) << "Retain";
  EXPECT_EQ(Controllers(MakeCluster(3), live, &topology), "1000* 1001* 1002* brokers only");
}

TEST(ControllerMembershipTest, BrokersKeepControllerRoleWhileAnyIsVoter) {
  LiveObjects live = SizedConvergedObjects(MakeCluster(0));
  TestTopology topology({0, 1, 2});
  EXPECT_EQ(Controllers(MakeCluster(3), live, &topology), "1000 1001 1002 both");
  EXPECT_EQ(Controllers(MakeCluster(3), live), "1000 1001 1002 both")
      << "the state is not reported by any broker";
  TestTopology half = TopologyWithVoters({0, 1000, 1001});
  EXPECT_EQ(Controllers(MakeCluster(3), live, &half), "1000 1001 1002 both");
  TestTopology over = TopologyWithVoters({1000, 1001, 1002});
  EXPECT_EQ(Controllers(MakeCluster(3), live, &over), "1000 1001 1002 brokers only");
  EXPECT_NE(Steps(MakeCluster(3), live, over)
                .find("RestartBroker Pod/quickstart-broker-0: these settings changed after the Pod was "
                      "created: quorum\n"),
            std::string::npos);
  // Once a claim records the mode, it applies even without a topology.
  Mark(live, "data-quickstart-1", resources::kDedicatedAnnotation, "true");
  EXPECT_EQ(Controllers(MakeCluster(3), live), "1000 1001 1002 brokers only");
  Mark(live, "data-quickstart-1", resources::kRemovalAnnotation, "done");
  EXPECT_EQ(Controllers(MakeCluster(3), live), "1000 1001 1002 both") << "a retained claim must be ignored";
}

TEST(ControllerMembershipTest, BrokersBecomeVotersAfterRestartWithControllerRole) {
  LiveObjects live = ObjectsOfFormedQuorum(MakeCluster(3));
  TestTopology topology = TopologyWithVoters({1000, 1001, 1002});
  EXPECT_EQ(Controllers(MakeCluster(0), live, &topology), "1000* 1001* 1002* both");
  const Membership membership = ComputeMembership(MakeCluster(0), live, &*topology);
  EXPECT_EQ(k8s::FindString(DesiredObjects(MakeCluster(0), membership, live, {}).back().body, "kind"), "Pod");
  // The brokers still run without a controller port.
  const auto scale = [&] {
    return ToText(PlanScale(MakeCluster(0), ComputeMembership(MakeCluster(0), live, &*topology), &*topology,
                            resources::Addressing::kDns));
  };
  EXPECT_EQ(scale(), "");
  Store(live, k8s::kPods,
        *SizedConvergedObjects(MakeCluster(0))["pods"].at({"ns", "quickstart-broker-1"})->body);
  EXPECT_EQ(scale(), "AddVoter Broker/1: the quorum has 0 of the 3 voters that it needs\n");
}

TEST(ControllerMembershipTest, GrowsClaimButDoesNotReplaceOnlyVolume) {
  const ClusterResource before = TestCluster(
      R"({"controllers":{"mode":"Dedicated","replicas":1,"storage":{"size":"2Gi","storageClassName":"a"}}})");
  const LiveObjects live = SizedConvergedObjects(before);
  TestTopology topology({0, 1000}, {1000});
  topology->brokers.pop_back();
  const auto steps = [&](const char* storage) {
    const ClusterResource after = TestCluster(
        fmt::format(R"({{"controllers":{{"mode":"Dedicated","replicas":1,"storage":{}}}}})", storage));
    return Steps(after, live, topology);
  };
  EXPECT_EQ(steps(R"({"size":"2Gi","storageClassName":"a"})"), "");
  EXPECT_EQ(steps(R"({"size":"3Gi","storageClassName":"a"})"),
            "Update PersistentVolumeClaim/data-quickstart-controller-1000: "
            "metadata.annotations.dohle.dev/size is out of date\n");
  for (const char* other :
       {R"({"size":"1Gi","storageClassName":"a"})", R"({"size":"2Gi","storageClassName":"b"})"}) {
    EXPECT_TRUE(
        steps(other).ends_with(" | blocked: the controller holds the only copy of the metadata; set "
                               "spec.controllers.replicas to 3, or revert the storage change\n"))
        << steps(other);
  }
}

TEST(ControllerMembershipTest, ReplacesVolumeAfterRemovingVoter) {
  const auto sized = [](const char* size) {
    return TestCluster(fmt::format(
        R"({{"controllers":{{"mode":"Dedicated","replicas":3,"storage":{{"size":"{}"}}}}}})", size));
  };
  LiveObjects live = ObjectsOfFormedQuorum(sized("2Gi"));
  TestTopology topology = TopologyWithVoters({1000, 1001, 1002});
  const ClusterResource less = sized("1Gi");
  const auto last = [&] { return Steps(less, live, topology); };
  EXPECT_EQ(last(),
            "RemoveVoter Controller/1001: the node is leaving, is gone, or should no longer be a voter\n"
            "ReplaceVolumes Controller/1001: volume data must shrink from its size of 2Gi | blocked: the "
            "controller must leave the quorum first\n"
            "ReplaceVolumes Controller/1002: volume data must shrink from its size of 2Gi | blocked: the "
            "volume of controller 1001 is replaced first\n"
            "ReplaceVolumes Controller/1000: volume data must shrink from its size of 2Gi | blocked: the "
            "volume of controller 1001 is replaced first\n");
  TestTopology behind = TopologyWithVoters({1000, 1001, 1002});
  behind.SetLag(1002, 60'000);
  EXPECT_EQ(Steps(less, live, behind).find("RemoveVoter"), std::string::npos) << Steps(less, live, behind);
  topology = TopologyWithVoters({1000, 1002});
  EXPECT_TRUE(
      last().starts_with("StopController Pod/quickstart-controller-1001: volume data must shrink from its "
                         "size of 2Gi, and the controller has left the quorum\n"))
      << last();
  live["pods"].erase({"ns", "quickstart-controller-1001"});
  topology->quorum.observers.push_back({NodeId(1001), TestTopology::DirectoryOf(1001), 10, 5'000});
  EXPECT_NE(last().find("the quorum leader has not yet noticed that the node has stopped"), std::string::npos)
      << last();
  topology.SetLag(1001, 15'000);
  EXPECT_TRUE(last().starts_with("DeleteClaim PersistentVolumeClaim/data-quickstart-controller-1001: "))
      << last();
  EXPECT_EQ(last().find("AddVoter"), std::string::npos);
  // If the change is reverted, the controller starts again on its old volume.
  EXPECT_TRUE(
      Steps(sized("2Gi"), live, topology).starts_with("StartController Pod/quickstart-controller-1001: "));
}

TEST(ControllerMembershipTest, FencingPreservesMajority) {
  LiveObjects live = ObjectsOfFormedQuorum(MakeCluster(3));
  TestTopology topology = TopologyWithVoters({1000, 1001, 1002});
  const auto stopped = [](const char* ids) {
    ClusterResource cluster = MakeCluster(3);
    cluster.meta.annotations.emplace_back(std::string(resources::kStopAnnotation), ids);
    return cluster;
  };
  EXPECT_EQ(Steps(stopped("1001"), live, topology),
            "StopController Pod/quickstart-controller-1001: the annotation dohle.dev/stop lists this node\n");
  topology.SetLag(1002, 60'000);
  EXPECT_NE(Steps(stopped("1001"), live, topology)
                .find("the quorum needs 2 of its 3 voters, but would have 1 caught up without this node"),
            std::string::npos);
  EXPECT_EQ(Controllers(stopped("1001,1002"), live, &topology), "1000* 1001* 1002* brokers only");
  live["pods"].erase({"ns", "quickstart-controller-1002"});
  EXPECT_EQ(Controllers(stopped("1001,1002"), live, &topology), "1000* 1001* 1002*- brokers only");
  EXPECT_NE(Steps(stopped("1001,1002"), live, topology).find("which is not a majority"), std::string::npos);
}

TEST(ControllerMembershipTest, HibernatesControllersAfterBrokers) {
  LiveObjects live = SizedConvergedObjects(MakeCluster(3));
  TestTopology topology = TopologyWithVoters({1000, 1001, 1002});
  const ClusterResource hibernated = MakeCluster(3, R"(,"hibernated":true)");
  EXPECT_EQ(Controllers(hibernated, live, &topology), "1000* 1001* 1002* brokers only");
  for (const char* broker : {"0", "1", "2"})
    live["pods"].erase({"ns", std::string("quickstart-broker-") + broker});
  EXPECT_EQ(Controllers(hibernated, live), "1000*- 1001*- 1002*- brokers only");
  EXPECT_EQ(Controllers(MakeCluster(3), live), "1000* 1001* 1002* brokers only");
}

}  // namespace
}  // namespace dohle::reconcile
