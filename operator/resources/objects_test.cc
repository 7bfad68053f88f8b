// Golden tests for the objects of complete Clusters. The objects of the case NAME must match
// testdata/NAME.yaml. After an intended change, run DOHLE_UPDATE_GOLDEN=1 operator_resources_test to rewrite
// the files, and review the diff.
#include "operator/resources/objects.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <fstream>
#include <iterator>
#include <utility>

#include "operator/api/decode.h"
#include "operator/api/yaml.h"
#include "operator/resources/broker_config.h"
#include "operator/resources/names.h"
#include "operator/resources/pod.h"
#include "operator/resources/pod_parts.h"

namespace dohle::resources {
namespace {

using k8s::Json;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;

struct Case {
  std::string name;
  std::string spec;
  Addressing addressing = Addressing::kDns;
  ServiceAddressesByName services;
  Quorum quorum = {"AAAAAAAAQACAAAAAAAAAAQ", {0}};
  std::vector<Member> members = {};
};

const std::vector<Case>& Cases() {
  static const std::vector<Case> kCases = {
      {.name = "defaults", .spec = "{}"},
      {.name = "without_kubernetes",
       .spec = R"({"listeners":[{"name":"internal"},{"name":"outside","port":9095,"type":"NodePort"}]})",
       .addressing = Addressing::kPodIp},
      {.name = "node_port",
       .spec = R"({"listeners":[{"name":"internal"},
                    {"name":"outside","port":9094,"type":"NodePort","nodePort":31000}],
                   "storage":{"deletionPolicy":"Delete"}})",
       .services = {{"demo-outside-0", {.node_port = 31234}}}},
      {.name = "load_balancer",
       .spec = R"({"listeners":[{"name":"internal"},{"name":"public","port":9094,"type":"LoadBalancer"},
                    {"name":"named","port":9095,"type":"LoadBalancer","advertisedHost":"b{id}.{cluster}.example",
                     "advertisedPort":"443"}]})",
       .services = {{"demo-public-0", {.node_port = 30001, .load_balancer = "198.51.100.7"}}}},
      {.name = "everything", .spec = R"({"image":"registry.example/dohle:1","imagePullPolicy":"Always",
                   "storage":{"volumes":[{"name":"data","size":"1Gi","storageClassName":"fast"},
                                         {"name":"config","size":"2Gi"}]},
                   "config":{"num.partitions":3,"log.retention.hours":"24","group.initial.rebalance.delay.ms":0,
                             "default.replication.factor":1},
                   "resources":{"limits":{"memory":"1Gi"}},
                   "rack":{"topologyKey":"example.com/rack"},
                   "serviceMetadata":{"labels":{"l":"m"},"annotations":{"n":"o"}},
                   "podTemplate":{"metadata":{"labels":{"team":"x"},"annotations":{"a/b":"c"}},
                   "livenessProbe":{"periodSeconds":11},"readinessProbe":{"failureThreshold":2},"spec":{
                   "affinity":{"nodeAffinity":{"requiredDuringSchedulingIgnoredDuringExecution":{"nodeSelectorTerms":[
                      {"matchExpressions":[{"key":"disk","operator":"Exists"}]}]}}},"tolerations":[{"operator":"Exists"}],
                   "nodeSelector":{"disk":"ssd"},"priorityClassName":"high",
                   "terminationGracePeriodSeconds":30}}})"},
      // The last broker was added later and has no node port yet.
      {.name = "four_brokers",
       .spec =
           R"({"brokers":4,"listeners":[{"name":"internal"},{"name":"outside","port":9094,"type":"NodePort"}]})",
       .services = {{"demo-outside-0", {.node_port = 30000}},
                    {"demo-outside-1", {.node_port = 30001}},
                    {"demo-outside-2", {.node_port = 30002}}},
       .quorum = {"AAAAAAAAQACAAAAAAAAAAQ", {0, 1, 2}, true}},
      {.name = "three_without_kubernetes",
       .spec = R"({"brokers":3})",
       .addressing = Addressing::kPodIp,
       .quorum = {"AAAAAAAAQACAAAAAAAAAAQ", {0, 1, 2}, true}},
      // A dynamic quorum with an initial voter, a later broker that is being drained, and a stopped broker.
      {.name = "dynamic_quorum",
       .spec = R"({"brokers":3})",
       .quorum = {"AAAAAAAAQACAAAAAAAAAAQ", {0, 1, 2}, true},
       .members = {{.id = 0, .initial_voter = true},
                   {.id = 3, .removal = Removal::kDraining},
                   {.id = 5, .runs = false, .marked = true}}},
      // Dedicated controllers: an initial voter, one that was added later, and one that has been removed.
      {.name = "dedicated_controllers",
       .spec =
           R"({"controllers":{"mode":"Dedicated","replicas":3,"storage":{"size":"2Gi","storageClassName":"fast"},
                   "resources":{"limits":{"memory":"256Mi"}}},"serviceMetadata":{"annotations":{"n":"o"}},
                   "podTemplate":{"metadata":{"labels":{"team":"x"}},"spec":{"tolerations":[{"operator":"Exists"}]}}})",
       .quorum = {"AAAAAAAAQACAAAAAAAAAAQ", {1000, 1001, 1002}, true, true, true},
       .members = {{.id = 0},
                   {.id = 1000, .initial_voter = true},
                   {.id = 1002},
                   {.id = 1003, .runs = false, .removal = Removal::kDone}}},
      // A migration to dedicated controllers, during which the brokers are still voters.
      {.name = "dedicated_without_kubernetes",
       .spec = R"({"controllers":{"mode":"Dedicated","replicas":1}})",
       .addressing = Addressing::kPodIp,
       .quorum = {"AAAAAAAAQACAAAAAAAAAAQ", {0}, true}},
      {.name = "dynamic_without_kubernetes",
       .spec = R"({})",
       .addressing = Addressing::kPodIp,
       .quorum = {"AAAAAAAAQACAAAAAAAAAAQ", {0}, false}}};
  return kCases;
}

// Owns the objects that a Subject refers to.
struct Built {
  explicit Built(const Case& from) {
    meta.name = {"kafka", "demo"};
    meta.uid = "00000000-0000-0000-0000-000000000001";
    options.addressing = from.addressing;
    quorum = from.quorum;
    members = from.members;

    auto decoded =
        api::DecodeClusterSpec({{"spec", k8s::ReadJson(from.spec)}}, api::UnknownFields::kRejected);
    EXPECT_EQ(api::ToString(decoded.errors), "");
    spec = std::move(decoded.value);
  }
  ClusterContext subject() const { return {meta, spec, options, quorum, members}; }
  std::string Revision(int32_t id = 0, const ServiceAddressesByName& services = {}) const {
    return BuildPod(subject(), {.id = id}, services)
        .body["metadata"]["annotations"][std::string(kRevisionAnnotation)];
  }

  k8s::ObjectMeta meta;
  api::ClusterSpec spec;
  Options options;
  Quorum quorum;
  std::vector<Member> members;
};

std::string AsText(const std::vector<DesiredObject>& objects) {
  std::string text;
  for (const DesiredObject& object : objects) {
    if (!text.empty()) text += "---\n";
    if (object.blocked_by) text += "# blocked: " + *object.blocked_by + "\n";
    text += api::ToYaml(object.body);
  }
  return text;
}

std::string ReadFile(const std::string& path) {
  std::ifstream in(path, std::ios::binary);
  return {std::istreambuf_iterator<char>(in), {}};
}

TEST(ObjectsTest, MatchGoldenFiles) {
  for (const Case& from : Cases()) {
    const Built built(from);
    const std::string path = "operator/resources/testdata/" + from.name + ".yaml";
    const std::string text = AsText(BuildObjects(built.subject(), from.services));
    if (std::getenv("DOHLE_UPDATE_GOLDEN") != nullptr) std::ofstream(path, std::ios::binary) << text;
    EXPECT_EQ(text, ReadFile(path)) << path;
  }
}

TEST(PodTest, WaitsForAddresses) {
  const Built node_port(Cases()[2]);
  EXPECT_EQ(BuildPod(node_port.subject(), {.id = 0}, {}).blocked_by,
            "Service demo-outside-0 has no node port yet");
  EXPECT_EQ(BuildPod(node_port.subject(), {.id = 0}, Cases()[2].services).blocked_by, std::nullopt);
  const Built balancer(Cases()[3]);
  EXPECT_EQ(BuildPod(balancer.subject(), {.id = 0}, {}).blocked_by,
            "Service demo-public-0 has no load balancer yet");
}

TEST(PodTest, RevisionChangesOnlyIfRestartIsNeeded) {
  const Built base(Cases()[0]);
  // If this value changes, Pods without a settings record (see pod_settings.h) are restarted.
  EXPECT_EQ(base.Revision(), "84f537a1c48ecedf");
  const auto with = [](const std::string& spec) { return Built({.name = "", .spec = spec}).Revision(); };
  EXPECT_EQ(with("{}"), base.Revision());
  for (const char* spec : {R"({"image":"x"})", R"({"config":{"num.partitions":2}})", R"({"resources":{}})",
                           R"({"podTemplate":{"spec":{"nodeSelector":{"a":"b"}}}})",
                           R"({"listeners":[{"name":"internal","port":9099}]})"}) {
    EXPECT_NE(with(spec), base.Revision()) << spec;
  }
  for (const char* spec :
       {R"({"podTemplate":{"metadata":{"labels":{"a":"b"},"annotations":{"c":"d"}}}})",
        R"({"serviceMetadata":{"labels":{"a":"b"}}})", R"({"paused":true})",
        R"({"storage":{"volumes":[{"name":"data","size":"20Gi"}],"deletionPolicy":"Delete"}})"}) {
    EXPECT_EQ(with(spec), base.Revision()) << spec;
  }
  const Built node_port(Cases()[2]);
  EXPECT_NE(node_port.Revision(0, {{"demo-outside-0", {.node_port = 1}}}),
            node_port.Revision(0, {{"demo-outside-0", {.node_port = 2}}}));
}

TEST(PodTest, UserCannotOverrideOperatorLabels) {
  Built built(Cases()[0]);
  built.spec.pod_template.metadata.labels = {{std::string(kClusterLabel), "other"}};
  built.spec.pod_template.metadata.annotations = {{std::string(kRevisionAnnotation), "mine"}};
  const Json pod = BuildPod(built.subject(), {.id = 0}, {}).body;
  EXPECT_EQ(pod["metadata"]["labels"][std::string(kClusterLabel)], "demo");
  EXPECT_EQ(pod["metadata"]["annotations"][std::string(kRevisionAnnotation)], built.Revision());
}

TEST(DigestTest, IsFnv1a) {
  EXPECT_EQ(Digest(""), "cbf29ce484222325");
  EXPECT_EQ(Digest("foobar"), "85944171f73967e8");  // A published test vector of FNV-1a.
}

TEST(ServicesTest, ReadsAssignedAddressesFromAnyJson) {
  const ServiceAddresses facts = ReadServiceAddresses(k8s::ReadJson(
      R"({"spec":{"ports":[{"nodePort":31000}]},"status":{"loadBalancer":{"ingress":[{"ip":"1.2.3.4"}]}}})"));
  EXPECT_EQ(facts.node_port, 31000);
  EXPECT_EQ(facts.load_balancer, "1.2.3.4");
  for (const char* text :
       {"null", "[]", R"({"spec":{"ports":[7]}})", R"({"spec":{"ports":[{"nodePort":-1}]}})",
        R"({"status":{"loadBalancer":{"ingress":[{}]}}})"}) {
    EXPECT_EQ(ReadServiceAddresses(k8s::ReadJson(text)).node_port, 0) << text;
    EXPECT_EQ(ReadServiceAddresses(k8s::ReadJson(text)).load_balancer, "") << text;
  }
}

TEST(ServicesTest, ReturnsBootstrapAddresses) {
  const auto bootstraps = [](const Built& built, const ServiceAddressesByName& services,
                             const std::string& node) {
    std::vector<std::string> texts;
    for (const auto& listener : ListenerAddresses(built.subject(), services, node))
      texts.push_back(listener.bootstrap);
    return texts;
  };
  const Built node_port(Cases()[2]);
  EXPECT_THAT(bootstraps(node_port, {}, ""), ElementsAre("demo-bootstrap.kafka.svc:9092", ""));
  EXPECT_THAT(bootstraps(node_port, {{"demo-outside-bootstrap", {.node_port = 31000}}}, "10.0.0.1"),
              ElementsAre("demo-bootstrap.kafka.svc:9092", "10.0.0.1:31000"));
  const Built balancer(Cases()[3]);
  EXPECT_THAT(bootstraps(balancer, {{"demo-public-bootstrap", {.load_balancer = "::1"}}}, ""),
              ElementsAre("demo-bootstrap.kafka.svc:9092", "[::1]:9094", ""));
  const ServiceAddresses proxied = ReadServiceAddresses(
      k8s::ReadJson(R"({"status":{"loadBalancer":{"ingress":[{"ports":[{"port":9095}]}]}}})"));
  EXPECT_THAT(bootstraps(Built(Cases()[1]), {{"demo-bootstrap", proxied}}, ""),
              ElementsAre("", "localhost:9095"));
}

TEST(BrokerConfigTest, EscapesForJavaProperties) {
  EXPECT_EQ(PropertiesLine("a.b", "c"), "a.b=c\n");
  EXPECT_EQ(PropertiesLine("a b=c:#!", " x = y "), "a\\ b\\=c\\:\\#\\!=\\ x = y \n");
  EXPECT_EQ(PropertiesLine("k", "a\\b\nc\td\re\ff"), "k=a\\\\b\\nc\\td\\re\\ff\n");
  EXPECT_EQ(PropertiesLine("k", ""), "k=\n");
  EXPECT_EQ(PropertiesLine("k", "ä"), "k=ä\n");
}

TEST(BrokerConfigTest, UserValuesOverrideDefaultsButNotOperatorOwnedKeys) {
  Built built(Cases()[0]);
  built.spec.config = {
      {"default.replication.factor", "7"}, {"log.retention.ms", "5"}, {"process.roles", "broker"}};
  const std::string text = ServerProperties(built.subject());
  EXPECT_THAT(text, HasSubstr("default.replication.factor=7\n"));
  EXPECT_THAT(text, Not(HasSubstr("log.retention.ms"))) << "This property is set dynamically.";
  EXPECT_THAT(text, HasSubstr("process.roles=broker,controller\n"));
  // Paths are passed as arguments of the container.
  EXPECT_THAT(text, Not(HasSubstr(std::string(kDataMountPath))));
}

TEST(BrokerConfigTest, LocalModeFindsTheQuorumAfterTheFirstBrokersWereReplaced) {
  const k8s::ObjectMeta meta;
  const api::ClusterSpec spec;
  Options options;
  options.addressing = Addressing::kPodIp;
  ClusterContext subject{meta, spec, options};
  subject.members.push_back({.id = 7});
  EXPECT_THAT(QuorumBootstrap(subject), HasSubstr("-broker-7."));
}

TEST(ObjectsTest, OneBrokerCanCreateTheTransactionLog) {
  const Built defaults(Cases()[0]);
  EXPECT_THAT(ServerProperties(defaults.subject()),
              HasSubstr("transaction.state.log.min.isr=1\ntransaction.state.log.replication.factor=1\n"));
}

TEST(ObjectCacheTest, FollowsChangesOfItsInput) {
  Built built(Cases()[2]);
  ServiceAddressesByName services;
  ObjectCache cache;
  std::string previous;
  const auto expect_change = [&](const char* input) {
    const std::string text = AsText(BuildObjects(built.subject(), services));
    EXPECT_NE(std::exchange(previous, text), text) << input;
    EXPECT_EQ(AsText(cache.Build(built.subject(), services)), text) << input;
  };
  expect_change("first");
  built.meta.resource_version = "2";
  EXPECT_EQ(AsText(cache.Build(built.subject(), services)), previous);
  services = Cases()[2].services;
  expect_change("services");
  built.meta.annotations = {{std::string(kRollAnnotation), "1"}};
  expect_change("metadata");
  ++built.spec.pod_template.readiness.period_seconds;
  expect_change("spec");
  built.members = {Member{.id = 0, .runs = false}};
  expect_change("members");
}

}  // namespace
}  // namespace dohle::resources
