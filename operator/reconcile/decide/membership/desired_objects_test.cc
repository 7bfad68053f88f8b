#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <regex>

#include "operator/reconcile/decide/membership/desired_objects.h"
#include "operator/reconcile/decide/membership/testing/test_objects.h"
#include "operator/reconcile/decide/plan/planned_step.h"
#include "operator/resources/names.h"
#include "operator/resources/pod_parts.h"

namespace dohle::reconcile {
namespace {

using k8s::Json;

std::string Plan(const ClusterResource& cluster, const LiveObjects& live,
                 const resources::Options& options = {}) {
  const std::string text = ToText(PlanCluster(cluster, DesiredObjects(cluster, live, options), live));
  return std::regex_replace(text, std::regex("-config-[0-9a-f]{16}"), "-config-DIGEST");
}

constexpr char kExternal[] = R"({"listeners":[{"name":"internal","port":9092},
                                               {"name":"external","port":9094,"type":"NodePort"}]})";

TEST(ClusterPlanTest, CreatesAllObjectsOfNewCluster) {
  EXPECT_EQ(Plan(TestCluster(), {}),
            R"(Create ServiceAccount/quickstart-broker: the Cluster needs this ServiceAccount
Create ConfigMap/quickstart-config: the Cluster needs this ConfigMap
Create ConfigMap/quickstart-config-DIGEST: the Cluster needs this ConfigMap
Create Service/quickstart-brokers: the Cluster needs this Service
Create Service/quickstart-bootstrap: the Cluster needs this Service
Create PodDisruptionBudget/quickstart: the Cluster needs this PodDisruptionBudget
Create PersistentVolumeClaim/data-quickstart-0: the Cluster needs this PersistentVolumeClaim
StartBroker Pod/quickstart-broker-0: the broker needs a Pod
)");
}

TEST(ClusterPlanTest, PlansNothingWhenObjectsMatch) {
  for (const char* spec : {"{}", kExternal, R"({"rackTopologyKey":"topology.kubernetes.io/zone"})"}) {
    const ClusterResource cluster = TestCluster(spec);
    EXPECT_EQ(Plan(cluster, ConvergedObjects(cluster)), "") << spec;
  }
}

TEST(ClusterPlanTest, IgnoresFieldsAddedByServer) {
  const ClusterResource cluster = TestCluster();
  LiveObjects live = ConvergedObjects(cluster);
  const Json service = *live["services"].begin()->second->body;
  Store(live, k8s::kServices, service,
        k8s::ReadJson(R"({"spec":{"clusterIPs":["None"],"sessionAffinity":"None","ipFamilies":["IPv4"]}})"));
  EXPECT_EQ(Plan(cluster, live), "");
}

TEST(ClusterPlanTest, PodWaitsForNodePortToAdvertise) {
  EXPECT_NE(Plan(TestCluster(kExternal), {})
                .find("StartBroker Pod/quickstart-broker-0: the broker needs a Pod | blocked: Service "
                      "quickstart-external-0 has no node port yet"),
            std::string::npos);
}

TEST(ClusterPlanTest, RepairsDrift) {
  const ClusterResource cluster = TestCluster();
  LiveObjects live = ConvergedObjects(cluster);
  Store(live, k8s::kServices, *live["services"].at({"ns", "quickstart-bootstrap"})->body,
        k8s::ReadJson(R"({"spec":{"selector":{"dohle.dev/cluster":"another"}}})"));
  EXPECT_EQ(Plan(cluster, live),
            "Update Service/quickstart-bootstrap: spec.selector.dohle.dev/cluster is out of date\n");
}

// Otherwise a new Cluster would become Ready and lose that state a moment later.
TEST(ClusterPlanTest, ClaimMetadataIsUpdatedInBackground) {
  const ClusterResource cluster = TestCluster();
  LiveObjects live = ConvergedObjects(cluster);
  Store(live, k8s::kPersistentVolumeClaims, *live["persistentvolumeclaims"].begin()->second->body,
        k8s::ReadJson(
            R"({"metadata":{"labels":{"app.kubernetes.io/managed-by":"dohle-operator","dohle.dev/cluster":
            "quickstart","app.kubernetes.io/name":"another"}}})"));
  const std::vector<PlannedStep> steps = PlanCluster(cluster, DesiredObjects(cluster, live, {}), live);
  ASSERT_EQ(steps.size(), 1U);
  EXPECT_TRUE(steps[0].background()) << steps[0].description.reason;
}

TEST(ClusterPlanTest, AChangedConfigRestartsTheBrokerWithTheNewFileInPlace) {
  const LiveObjects live = ConvergedObjects(TestCluster());
  EXPECT_EQ(Plan(TestCluster(R"({"config":{"log.retention.hours":"1"}})"), live),
            R"(UpdateConfig ConfigMap/quickstart-config: the brokers' configuration has changed
Create ConfigMap/quickstart-config-DIGEST: the Cluster needs this ConfigMap
RestartBroker Pod/quickstart-broker-0: these settings changed after the Pod was created: config log.retention.hours
)");
}

// Returns a Pod and a server.properties as the templates of an older operator would have generated them.
LiveObjects ObjectsOfOlderOperator(const ClusterResource& cluster) {
  LiveObjects live = ConvergedObjects(cluster);
  Json pod = *live["pods"].begin()->second->body;
  pod["metadata"]["annotations"]["dohle.dev/revision"] = "another";
  pod["spec"].erase("hostname");
  pod["spec"]["volumes"][0]["configMap"]["name"] = "quickstart-config";
  Store(live, k8s::kPods, pod);
  Json map = *live["configmaps"].at({"ns", "quickstart-config"})->body;
  map["data"] = {{"server.properties", "of=another operator"}};
  live["configmaps"].clear();
  Store(live, k8s::kConfigMaps, map);
  return live;
}

TEST(ClusterPlanTest, OlderOperatorTemplatesCauseNoRestart) {
  const ClusterResource cluster = TestCluster();
  const LiveObjects live = ObjectsOfOlderOperator(cluster);
  EXPECT_EQ(Plan(cluster, live),
            "UpdateConfig ConfigMap/quickstart-config: the brokers' configuration has changed\n"
            "Create ConfigMap/quickstart-config-DIGEST: the Cluster needs this ConfigMap\n");
  resources::Options options;
  options.broker_image = "another";
  EXPECT_EQ(Plan(cluster, ConvergedObjects(cluster), options), "");
}

// A bad configuration must only reach brokers that are restarted for it, and not containers that restart on
// their own.
TEST(ClusterPlanTest, EachPodKeepsItsOriginalConfiguration) {
  const auto plan = [](const ClusterResource& cluster, const LiveObjects& live) {
    std::vector<PlannedStep> steps = PlanCluster(cluster, DesiredObjects(cluster, live, {}), live);
    std::erase_if(steps, [](const PlannedStep& step) { return step.deletion() == nullptr; });
    return steps;
  };
  LiveObjects live = ConvergedObjects(TestCluster());
  const std::string mounted = resources::PropertiesMapOf(*live["pods"].begin()->second->body);
  ASSERT_TRUE(live["configmaps"].contains({"ns", mounted}));
  const ClusterResource changed = TestCluster(R"({"config":{"num.partitions":"7"}})");
  std::vector<PlannedStep> steps = plan(changed, live);
  ASSERT_EQ(steps.size(), 1U) << ToText(steps);
  EXPECT_EQ(steps[0].description.action, "RestartBroker");
  live["pods"].clear();
  steps = plan(changed, live);
  ASSERT_EQ(steps.size(), 1U) << ToText(steps);
  EXPECT_EQ(steps[0].object()->name.name, mounted) << "no Pod mounts the ConfigMap any more";
}

// The changes are like those of a sidecar injector or a vertical autoscaler.
TEST(ClusterPlanTest, IgnoresPodChangesByAdmissionWebhooks) {
  const ClusterResource cluster = TestCluster(R"({"podTemplate":{"spec":{
      "tolerations":[{"key":"a","effect":"NoSchedule"},{"key":"a","effect":"NoExecute"}]}}})");
  LiveObjects live = ConvergedObjects(cluster);
  EXPECT_EQ(Plan(cluster, live), "");
  Json pod = *live["pods"].begin()->second->body;
  pod["spec"]["containers"][0]["resources"] = {{"requests", {{"cpu", "2"}}}};
  pod["spec"]["containers"][0]["image"] = "mirror.example/dohle-broker:latest";
  pod["spec"]["containers"].push_back({{"name", "sidecar"}});
  Store(live, k8s::kPods, pod);
  EXPECT_EQ(Plan(cluster, live), "");
}

TEST(ClusterPlanTest, KeepsBrokerUntilReplacementCanBeCreated) {
  const LiveObjects live = ConvergedObjects(TestCluster());
  const ClusterResource with_external_listener = TestCluster(
      R"({"listeners":[{"name":"internal","port":9092},{"name":"public","port":9094,"type":"LoadBalancer"}]})");
  const std::string plan = Plan(with_external_listener, live);
  EXPECT_NE(plan.find("RestartBroker Pod/quickstart-broker-0: these settings changed after the Pod was "
                      "created: listeners | blocked: Service quickstart-public-0 has no load balancer yet\n"),
            std::string::npos)
      << plan;
}

TEST(ClusterPlanTest, OutdatedPodGetsOnlyTheAnnotationsForItsStart) {
  LiveObjects live = ConvergedObjects(TestCluster(R"({"rack":{"topologyKey":"example.com/zone"}})"));
  ClusterResource changed = TestCluster();
  changed.status.cluster_id = "x";  // The quorum has formed.
  const auto patch_for = [&](const char* rack) -> Json {
    std::vector<DesiredObject> desired = DesiredObjects(changed, live, {});
    for (DesiredObject& object : desired) {
      if (object.resource != k8s::kPods) continue;
      object.body["metadata"]["annotations"]["dohle.dev/rack-node"] = "node-1";
      object.body["metadata"]["annotations"]["dohle.dev/rack"] = rack;
      object.blocked_by = "the replacement must wait";
    }
    for (const PlannedStep& step : PlanCluster(changed, desired, live)) {
      if (step.runnable() && step.apply() != nullptr && step.apply()->patches) return *step.apply()->body;
    }
    return Json();
  };
  Json patch = patch_for("");
  ASSERT_EQ(patch["metadata"]["annotations"], Json({{"dohle.dev/initial-controllers", ""},
                                                    {"dohle.dev/rack", ""},
                                                    {"dohle.dev/rack-node", "node-1"}}));
  EXPECT_EQ(patch["metadata"]["uid"], "uid-of-quickstart-broker-0");
  Store(live, k8s::kPods, *live["pods"].begin()->second->body, patch);
  EXPECT_TRUE(patch_for("zone-a").is_null()) << "the broker has already started without a rack";
}

TEST(ClusterPlanTest, BlocksEvictionsWhileUnderReplicated) {
  const ClusterResource cluster = TestCluster(R"({"brokers":3})");
  const auto min_available = [&](const Topology& topology) {
    NodeDecisions decisions;
    HoldEvictions(cluster, {}, &topology, &decisions);
    const std::vector<DesiredObject> desired = RenderObjects(DesiredObjects(cluster, {}, {}), {}, decisions);
    for (const DesiredObject& object : desired) {
      if (object.resource == k8s::kPodDisruptionBudgets)
        return object.body["spec"]["minAvailable"].get<int>();
    }
    return -1;
  };
  Topology topology;
  PartitionInfo& partition = topology.partitions.emplace_back();
  partition.replicas = {NodeId(0), NodeId(1), NodeId(2)};
  partition.in_sync = {NodeId(0), NodeId(1)};
  EXPECT_EQ(min_available(topology), 3);
  partition.adding = {NodeId(2)};
  EXPECT_EQ(min_available(topology), 2) << "the partition is only being reassigned";
  partition.adding = {};
  partition.in_sync = partition.replicas;
  EXPECT_EQ(min_available(topology), 2);
}

TEST(ClusterPlanTest, BlocksAllEvictionsWithoutAQuorum) {
  ClusterResource cluster = TestCluster(R"({"brokers":1,"controllers":{"mode":"Dedicated","replicas":3}})");
  const auto budgets = [&] {
    const Membership membership = ComputeMembership(cluster, {}, nullptr);
    NodeDecisions decisions;
    HoldEvictions(cluster, membership, nullptr, &decisions);
    const std::vector<DesiredObject> desired =
        RenderObjects(DesiredObjects(cluster, {}, {}), membership.members, decisions);
    std::set<std::string> found;
    for (const DesiredObject& object : desired) {
      if (object.resource != k8s::kPodDisruptionBudgets) continue;
      found.insert(fmt::format("{} {}", k8s::FindInt(object.body, "spec.minAvailable", -1),
                               k8s::FindString(object.body, "spec.unhealthyPodEvictionPolicy")));
    }
    return found;
  };
  EXPECT_EQ(budgets(), (std::set<std::string>{"0 AlwaysAllow", "2 IfHealthyBudget"})) << "the Cluster is new";
  cluster.status.cluster_id = "id";
  EXPECT_EQ(budgets(), (std::set<std::string>{"1 IfHealthyBudget", "3 IfHealthyBudget"}));
}

TEST(ClusterPlanTest, MetadataUpdateKeepsSpecOfOlderPod) {
  const ClusterResource cluster = TestCluster(R"({"podTemplate":{"metadata":{"labels":{"team":"x"}}}})");
  const LiveObjects live = ObjectsOfOlderOperator(TestCluster());
  const auto steps = PlanCluster(cluster, DesiredObjects(cluster, live, {}), live);
  ASSERT_EQ(steps.size(), 3U) << ToText(steps);
  EXPECT_EQ(steps[2].description.reason, "metadata.annotations.dohle.dev/desired-state is out of date");
  const Json& applied = *steps[2].apply()->body;
  const OwnedObject& pod = *live.at("pods").begin()->second;
  EXPECT_EQ(applied["spec"], (*pod.body)["spec"]);
  EXPECT_EQ(applied["metadata"]["annotations"]["dohle.dev/revision"], "another");
}

TEST(ClusterPlanTest, RemovesObsoletePodLabelsWithoutRestart) {
  const LiveObjects live =
      ConvergedObjects(TestCluster(R"({"podTemplate":{"metadata":{"labels":{"team":"x"}}}})"));
  const std::string text = Plan(TestCluster(), live);
  EXPECT_EQ(text.find("RestartBroker"), std::string::npos) << text;
  EXPECT_NE(text.find("Update Pod/quickstart-broker-0"), std::string::npos) << text;
  EXPECT_EQ(Plan(TestCluster(), ConvergedObjects(TestCluster())), "");
}

TEST(ClusterPlanTest, RestartsOlderPodWhenSpecChanges) {
  const LiveObjects live = ObjectsOfOlderOperator(TestCluster());
  EXPECT_NE(Plan(TestCluster(R"({"config":{"num.partitions":"7"}})"), live)
                .find("RestartBroker Pod/quickstart-broker-0: these settings changed after the Pod was "
                      "created: config num.partitions\n"),
            std::string::npos);
  ClusterResource rolled = TestCluster();
  rolled.meta.annotations = {{std::string(resources::kRollAnnotation), "again"}};
  EXPECT_NE(Plan(rolled, live).find("a rolling restart was requested\n"), std::string::npos);
}

TEST(ClusterPlanTest, ComparesRevisionIfPodRecordsNoInputs) {
  const ClusterResource cluster = TestCluster();
  LiveObjects live = ConvergedObjects(cluster);
  Store(live, k8s::kPods, *live["pods"].begin()->second->body,
        k8s::ReadJson(R"({"metadata":{"annotations":{"dohle.dev/pod-settings":null}}})"));
  EXPECT_EQ(Plan(cluster, live),
            "Update Pod/quickstart-broker-0: metadata.annotations.dohle.dev/pod-settings is out of date\n");
  EXPECT_NE(
      Plan(TestCluster(R"({"image":"x"})"), live)
          .find("RestartBroker Pod/quickstart-broker-0: the configuration or the Pod template has changed\n"),
      std::string::npos);
}

TEST(ClusterPlanTest, WaitsForTerminatingPod) {
  const ClusterResource cluster = TestCluster();
  LiveObjects live = ConvergedObjects(cluster);
  Store(live, k8s::kPods, *live["pods"].begin()->second->body,
        k8s::ReadJson(R"({"metadata":{"deletionTimestamp":"2026-01-01T00:00:00Z"}})"));
  EXPECT_EQ(Plan(cluster, live),
            "StartBroker Pod/quickstart-broker-0: the broker needs a Pod | blocked: the previous Pod is "
            "still being deleted\n");
}

TEST(ClusterPlanTest, ReplacesTerminatedPod) {
  const ClusterResource cluster = TestCluster();
  LiveObjects live = ConvergedObjects(cluster);
  Store(live, k8s::kPods, *live["pods"].begin()->second->body,
        k8s::ReadJson(R"({"status":{"phase":"Failed"}})"));
  EXPECT_EQ(Plan(cluster, live),
            "ReplacePod Pod/quickstart-broker-0: the Pod has terminated in phase Failed\n");
}

TEST(ClusterPlanTest, LeavesForeignObjectsUntouched) {
  const ClusterResource cluster = TestCluster();
  LiveObjects live = ConvergedObjects(cluster);
  Json service = *live["services"].at({"ns", "quickstart-bootstrap"})->body;
  service["metadata"].erase("ownerReferences");
  service["metadata"]["labels"].erase("app.kubernetes.io/managed-by");
  service["spec"]["type"] = "ExternalName";
  Store(live, k8s::kServices, service);
  EXPECT_EQ(Plan(cluster, live),
            "Create Service/quickstart-bootstrap: the Cluster needs this Service | blocked: a Service "
            "with this name already exists and does not belong to this Cluster; delete or rename it\n");
  // Nor is another Cluster's object pruned.
  service["metadata"]["name"] = "something";
  service["metadata"]["ownerReferences"] = Json::array(
      {{{"apiVersion", "v1"}, {"kind", "X"}, {"name", "x"}, {"uid", "another"}, {"controller", true}}});
  live = ConvergedObjects(cluster);
  Store(live, k8s::kServices, service);
  EXPECT_EQ(Plan(cluster, live), "");
}

TEST(ClusterPlanTest, PrunesServicesOfRemovedListener) {
  const LiveObjects live = ConvergedObjects(TestCluster(kExternal));
  EXPECT_EQ(Plan(TestCluster(), live),
            R"(UpdateConfig ConfigMap/quickstart-config: the brokers' configuration has changed
Create ConfigMap/quickstart-config-DIGEST: the Cluster needs this ConfigMap
Update Service/quickstart-brokers: metadata.annotations.dohle.dev/desired-state is out of date
RestartBroker Pod/quickstart-broker-0: these settings changed after the Pod was created: listeners
Prune Service/quickstart-external-0: the Cluster no longer needs this Service
Prune Service/quickstart-external-bootstrap: the Cluster no longer needs this Service
)");
}

TEST(ClusterPlanTest, NeverLeavesAClaimToTheGarbageCollector) {
  const ClusterResource cluster = TestCluster(R"({"storage":{"deletionPolicy":"Delete"}})");
  EXPECT_TRUE(FindClaim(cluster, ConvergedObjects(cluster), "data", 0)->meta.owners.empty());
}

TEST(ClusterPlanTest, ReusesRetainedClaim) {
  const ClusterResource cluster = TestCluster();
  LiveObjects live;
  live["persistentvolumeclaims"] = ConvergedObjects(cluster)["persistentvolumeclaims"];
  const std::string plan = Plan(cluster, live);
  EXPECT_EQ(plan.find("PersistentVolumeClaim"), std::string::npos) << plan;
}

}  // namespace
}  // namespace dohle::reconcile
