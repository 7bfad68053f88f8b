#include "operator/resources/pod_settings.h"

#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "operator/api/decode.h"
#include "operator/resources/broker_config.h"
#include "operator/resources/pod_parts.h"

namespace dohle::resources {
namespace {

using k8s::Json;

constexpr char kRich[] = R"({"brokers":5,"image":"registry.example/dohle:1","imagePullPolicy":"Always",
  "storage":{"volumes":[{"name":"data"},{"name":"more"}]},
  "config":{"num.partitions":"3","log.retention.ms":"5"},
  "listeners":[{"name":"internal"},{"name":"outside","port":9094,"type":"NodePort"},
               {"name":"public","port":9095,"type":"LoadBalancer","advertisedPort":"443"}],
  "resources":{"limits":{"memory":"1Gi"}},"rack":{"topologyKey":"zone"},
  "podTemplate":{"livenessProbe":{"periodSeconds":11},
                 "spec":{"tolerations":[{"operator":"Exists"}],"nodeSelector":{"disk":"ssd"},
                         "priorityClassName":"high","terminationGracePeriodSeconds":30}}})";

const ServiceAddressesByName kServices = {
    {"demo-outside-0", {.node_port = 31000}},
    {"demo-public-0", {.node_port = 1, .load_balancer = "198.51.100.7"}}};

Json Made(const std::string& spec, const Options& options = {}, const Quorum& quorum = {},
          const ServiceAddressesByName& services = kServices) {
  k8s::ObjectMeta meta;
  meta.name = {"kafka", "demo"};
  const auto decoded = api::DecodeClusterSpec({{"spec", k8s::ReadJson(spec)}}, api::UnknownFields::kRejected);
  EXPECT_EQ(api::ToString(decoded.errors), "");
  Member member;
  member.initial_voter = quorum.IsInitialVoter(0);
  return PodSettings({meta, decoded.value, options, quorum}, member, services);
}

std::string Changes(const Json& before, const Json& wanted) {
  return ChangesSince(k8s::WriteJson(before), wanted).value_or("unknown");
}

TEST(ReplicaSelectorTest, IsTheDefaultWithRacksUnlessTheSpecSetsOne) {
  const k8s::ObjectMeta meta;
  const Options options;
  api::ClusterSpec spec;
  const auto has = [&](std::string_view text) {
    return ServerProperties({meta, spec, options}).find(text) != std::string::npos;
  };
  EXPECT_FALSE(has("replica.selector.class"));
  spec.rack_topology_key = "zone";
  EXPECT_TRUE(has("RackAwareReplicaSelector"));
  spec.config.emplace_back("replica.selector.class", "org.apache.kafka.common.replica.LeaderSelector");
  EXPECT_TRUE(has("LeaderSelector") && !has("RackAwareReplicaSelector"));
}

// The records of the first release. Add the records of each later format, and
// never remove any. If one of them is reported as changed, upgrading the operator would restart every broker.
constexpr char kFirstDefault[] = R"(
  {"authorization":null,"config":{},"defaultReplicas":1,"image":"dohle-broker:latest",
  "imagePullPolicy":"IfNotPresent","imagePullSecrets":null,"internalTls":"Disabled",
  "listeners":[{"name":"internal","port":9092,"type":"Internal"}],"podTemplate":"",
  "podTemplate.livenessProbe":{"failureThreshold":6,"periodSeconds":5,"timeoutSeconds":3},
  "podTemplate.readinessProbe":{"failureThreshold":6,"periodSeconds":5,"timeoutSeconds":3},
  "podTemplate.spec.affinity":null,"podTemplate.spec.nodeSelector":null,
  "podTemplate.spec.priorityClassName":null,"podTemplate.spec.terminationGracePeriodSeconds":60,
  "podTemplate.spec.tolerations":null,"podTemplate.spec.topologySpreadConstraints":null,
  "quorum":{"initialVoters":"0","id":"AAAAAAAAQACAAAAAAAAAAQ"},"rack.topologyKey":null,
  "resources":{"requests":{"cpu":"100m","memory":"128Mi"}},"roll":"",
  "storage.volumes":[{"name":"data"}]})";
constexpr char kFirstRich[] = R"(
  {"authorization":null,"config":{"num.partitions":"af63ae4c86019e62"},"defaultReplicas":3,
  "image":"registry.example/dohle:1","imagePullPolicy":"Always","imagePullSecrets":null,
  "internalTls":"Disabled","listeners":[{"name":"internal","port":9092,"type":"Internal"},
  {"name":"outside","nodePort":31000,"port":9094,"type":"NodePort"},{"advertisedPort":"443",
  "balancer":"198.51.100.7","name":"public","port":9095,"type":"LoadBalancer"}],"podTemplate":"",
  "podTemplate.livenessProbe":{"failureThreshold":6,"periodSeconds":11,"timeoutSeconds":3},
  "podTemplate.readinessProbe":{"failureThreshold":6,"periodSeconds":5,"timeoutSeconds":3},
  "podTemplate.spec.affinity":null,"podTemplate.spec.nodeSelector":{"disk":"ssd"},
  "podTemplate.spec.priorityClassName":"high","podTemplate.spec.terminationGracePeriodSeconds":30,
  "podTemplate.spec.tolerations":[{"operator":"Exists"}],
  "podTemplate.spec.topologySpreadConstraints":null,"quorum":{"id":"AAAAAAAAQACAAAAAAAAAAQ"},
  "rack.topologyKey":"zone","resources":{"limits":{"memory":"1Gi"}},
  "roll":"","storage.volumes":[{"name":"data"},{"name":"more"}]})";

TEST(PodSettingsTest, RecordsOfOldestFormatCauseNoRestart) {
  const Json plain = Made("{}", {}, {"AAAAAAAAQACAAAAAAAAAAQ", {0}, true});
  EXPECT_EQ(ChangesSince(kFirstDefault, plain), "") << k8s::WriteJson(plain);
  const Json rich = Made(kRich, {}, {"AAAAAAAAQACAAAAAAAAAAQ"});
  EXPECT_EQ(ChangesSince(kFirstRich, rich), "") << k8s::WriteJson(rich);
  EXPECT_NE(ChangesSince(kFirstDefault, rich), "");
}

TEST(PodSettingsTest, ReportsChangedSettings) {
  const Json before = Made(kRich);
  const auto with = [&](const std::string& patch) {
    Json spec = k8s::ReadJson(kRich);
    spec.merge_patch(k8s::ReadJson(patch));
    return Changes(before, Made(k8s::WriteJson(spec)));
  };
  EXPECT_EQ(with("{}"), "");
  EXPECT_EQ(with(R"({"image":"registry.example/dohle:2"})"),
            "image registry.example/dohle:1 to registry.example/dohle:2");
  EXPECT_EQ(
      with(
          R"({"config":{"num.partitions":"4","log.retention.ms":"6","auto.create.topics.enable":"false"},"brokers":2})"),
      "config auto.create.topics.enable, config num.partitions, the default replication factor");
  EXPECT_EQ(with(R"({"rack":null,"resources":{"limits":{"memory":"2Gi"}}})"), "rack.topologyKey, resources");
  EXPECT_EQ(with(R"({"brokers":4,"paused":true,"podTemplate":{"metadata":{"labels":{"a":"b"}}}})"), "");
  EXPECT_EQ(Changes(before, Made(kRich, {}, {}, {{"demo-outside-0", {.node_port = 2}}})), "listeners");
}

// The record of a dedicated controller in the first release. The rules above apply to it too.
constexpr char kFirstController[] = R"(
  {"authorization":null,"config":{},"defaultReplicas":1,"image":"dohle-broker:latest",
  "imagePullPolicy":"IfNotPresent","imagePullSecrets":null,"internalTls":"Disabled",
  "listeners":"internal","podTemplate":"","podTemplate.livenessProbe":{"failureThreshold":6,
  "periodSeconds":5,"timeoutSeconds":3},"podTemplate.readinessProbe":{"failureThreshold":6,
  "periodSeconds":5,"timeoutSeconds":3},"podTemplate.spec.affinity":null,
  "podTemplate.spec.nodeSelector":null,"podTemplate.spec.priorityClassName":null,
  "podTemplate.spec.terminationGracePeriodSeconds":60,"podTemplate.spec.tolerations":null,
  "podTemplate.spec.topologySpreadConstraints":null,"quorum":{"initialVoters":"1000",
  "id":"AAAAAAAAQACAAAAAAAAAAQ","roles":"controller"},
  "resources":{"limits":{"memory":"256Mi"}},"roll":""})";

Json ControllerMade(const std::string& spec) {
  k8s::ObjectMeta meta;
  meta.name = {"kafka", "demo"};
  const auto decoded = api::DecodeClusterSpec({{"spec", k8s::ReadJson(spec)}}, api::UnknownFields::kRejected);
  const Options options;
  Member member;
  member.id = 1000;
  member.initial_voter = true;
  return PodSettings({meta, decoded.value, options, {"AAAAAAAAQACAAAAAAAAAAQ", {1000}, true, true}}, member,
                     {});
}

TEST(PodSettingsTest, ControllerRestartsOnlyForItsOwnSettings) {
  const std::string own =
      R"("controllers":{"mode":"Dedicated","replicas":1,"resources":{"limits":{"memory":"256Mi"}}})";
  EXPECT_EQ(ChangesSince(kFirstController, ControllerMade("{" + own + "}")), "");
  EXPECT_EQ(
      ChangesSince(kFirstController,
                   ControllerMade(R"({"resources":{"limits":{"memory":"9Gi"}},"rack":{"topologyKey":"z"},
      "storage":{"volumes":[{"name":"data"},{"name":"more"}]},
      "listeners":[{"name":"internal"},{"name":"outside","port":9094,"type":"NodePort"}],)" +
                                  own + "}")),
      "")
      << "These settings apply only to brokers.";
  EXPECT_EQ(
      ChangesSince(kFirstController, ControllerMade(R"({"controllers":{"mode":"Dedicated","replicas":5}})")),
      "resources");
  EXPECT_EQ(ChangesSince(kFirstController,
                         ControllerMade(R"({"image":"x","config":{"num.partitions":"3"},)" + own + "}")),
            "config num.partitions, image dohle-broker:latest to x");
}

TEST(PodSettingsTest, ChangeOfBrokerRolesRequiresRestart) {
  const Quorum both{"AAAAAAAAQACAAAAAAAAAAQ", {0}, true};
  Quorum brokers_only = both;
  brokers_only.dedicated = true;
  EXPECT_EQ(Changes(Made("{}", {}, both), Made("{}", {}, brokers_only)), "quorum");
  EXPECT_EQ(Changes(Made("{}", {}, brokers_only), Made("{}", {}, both)), "quorum");
}

TEST(PodSettingsTest, OperatorOptionsCauseNoRestart) {
  Options other;
  other.addressing = Addressing::kPodIp;
  EXPECT_EQ(Changes(Made(kRich), Made(kRich, other)), "");
}

TEST(PodSettingsTest, MissingKeyMeansDefaultAndUnknownKeyIsIgnored) {
  const Json whole = Made("{}");
  Json older = whole;
  older.erase("rack.topologyKey");
  older.erase("podTemplate.livenessProbe");
  EXPECT_EQ(Changes(older, whole), "");
  EXPECT_EQ(Changes(older, Made(R"({"rack":{"topologyKey":"zone"}})")), "rack.topologyKey");
  Json newer = whole;
  newer["tomorrows"] = {{"a", 1}};
  EXPECT_EQ(Changes(newer, whole), "");
}

TEST(PodSettingsTest, PropertyThatBecameDynamicCausesNoRestart) {
  Json before = Made("{}");
  before["config"]["log.retention.ms"] = "0";
  EXPECT_EQ(Changes(before, Made("{}")), "");
}

TEST(PodSettingsTest, ReturnsNothingForInvalidRecord) {
  for (const char* text : {"", "null", "[]", "{", "7"})
    EXPECT_EQ(ChangesSince(text, Made("{}")), std::nullopt);
  EXPECT_EQ(Changes(k8s::ReadJson(R"({"config":7,"image":8})"), Made("{}")), "image");
}

TEST(PodSettingsTest, UnknownKeysRestartNoBroker) {
  const Json plain = Made("{}");
  const Json misspelt =
      Made(R"({"config":{"log.retention.hourz":1,"listener.name.other.max.connections":1}})");
  EXPECT_EQ(Changes(plain, misspelt), "");
  EXPECT_EQ(Changes(misspelt, plain), "");
  EXPECT_EQ(Changes(plain, Made(R"({"config":{"listener.name.internal.max.connections":1}})")),
            "config listener.name.internal.max.connections");
}

TEST(PodSettingsTest, AnotherSpellingRestartsNoBroker) {
  const Json quoted = Made(R"({"resources":{"limits":{"cpu":"0.5"}},
    "config":{"auto.create.topics.enable":"False","sasl.login.refresh.window.factor":"1.0"}})");
  const Json unquoted = Made(R"({"resources":{"limits":{"cpu":0.5}},
    "config":{"auto.create.topics.enable":false,"sasl.login.refresh.window.factor":1.0}})");
  EXPECT_EQ(Changes(quoted, unquoted), "");
  EXPECT_EQ(Changes(unquoted, quoted), "");
  EXPECT_EQ(Changes(Made(R"({"config":{"auto.create.topics.enable":"False"}})"),
                    Made(R"({"config":{"auto.create.topics.enable":"True"}})")),
            "config auto.create.topics.enable");
}

TEST(PodSettingsTest, AListWithSpacesRestartsNoBrokerWhenTheOperatorChanges) {
  const Json spaced = Made(R"({"config":{"group.consumer.assignors":"uniform, range"}})");
  Json earlier = Made("{}");
  earlier["config"]["group.consumer.assignors"] = Digest("uniform, range");
  EXPECT_EQ(Changes(earlier, spaced), "");
  // This part must not depend on the parser.
  EXPECT_EQ(k8s::WriteJson(spaced["config"]), k8s::WriteJson(earlier["config"]));

  const Json compact = Made(R"({"config":{"group.consumer.assignors":"uniform,range"}})");
  EXPECT_EQ(Changes(spaced, compact), "");
  EXPECT_EQ(Changes(compact, spaced), "");
  EXPECT_EQ(Changes(spaced, Made(R"({"config":{"group.consumer.assignors":"range, uniform"}})")),
            "config group.consumer.assignors");
}

std::string InPodSpec(const std::string& fields) { return R"("podTemplate":{"spec":{)" + fields + "}}"; }

// Each pair consists of the content of two specs.
using SpecPairs = std::vector<std::pair<std::string, std::string>>;

TEST(PodSettingsTest, EquivalentSpecsRestartNoBroker) {
  const SpecPairs pairs = {
      {R"("resources":{"requests":{"cpu":"1","memory":"1Gi"}})",
       R"("resources":{"requests":{"cpu":"1000m","memory":"1024Mi"}})"},
      {R"("resources":{"limits":{"cpu":0.5,"memory":1073741824}})",
       R"("resources":{"limits":{"cpu":"+500m","memory":"1Gi"}})"},
      {R"("resources":{"limits":{"memory":"1e9"}})",
       R"("resources":{"limits":{"memory":"1G"},"requests":{"memory":"1000M"},"claims":[]})"},
      {"", R"("resources":{"requests":{"cpu":0.1,"memory":"0.125Gi"},"limits":{}})"},
      {"", R"("imagePullSecrets":[],"config":{},"podTemplate":{"livenessProbe":{}})"},
      {"", InPodSpec(R"("tolerations":[],"nodeSelector":{})")},
      {InPodSpec(R"("tolerations":[{"key":"a","value":"b"},{"key":"c","operator":"Exists"}])"),
       InPodSpec(R"("tolerations":[{"key":"c","operator":"Exists","value":"","effect":""},
                         {"key":"a","operator":"Equal","value":"b"},{"key":"a","value":"b"}])")},
      {"",
       InPodSpec(
           R"("tolerations":[{"key":"node.kubernetes.io/not-ready","operator":"Exists","effect":"NoExecute",
                              "tolerationSeconds":300}])")},
      {InPodSpec(R"("affinity":{"podAffinity":{},"x":{"values":["a","b"],"namespaces":[]}})"),
       InPodSpec(R"("affinity":{"x":{"values":["b","a"]}})")},
      {InPodSpec(R"("topologySpreadConstraints":[{"maxSkew":1}])"),
       InPodSpec(
           R"("topologySpreadConstraints":[{"maxSkew":1,"nodeAffinityPolicy":"Honor","nodeTaintsPolicy":"Ignore"}])")},
      {R"("config":{"num.partitions":1000,"delete.topic.enable":true})",
       R"("config":{"num.partitions":"1e3","delete.topic.enable":"TRUE"})"},
      {R"("config":{"num.partitions":1e3})", R"("config":{"num.partitions":" +01000"})"}};
  for (const auto& [one, other] : pairs) {
    EXPECT_EQ(Changes(Made("{" + one + "}"), Made("{" + other + "}")), "") << other;
    EXPECT_EQ(Changes(Made("{" + other + "}"), Made("{" + one + "}")), "") << other;
  }
  EXPECT_EQ(ChangesSince(kFirstController, ControllerMade(R"({"podTemplate":{"spec":{"tolerations":[]}},
      "controllers":{"mode":"Dedicated","resources":{"limits":{"memory":"0.25Gi"}}}})")),
            "");
}

TEST(PodSettingsTest, SimilarSpecsWithAnotherMeaningRestartBrokers) {
  const SpecPairs pairs = {
      {R"("resources":{"requests":{"cpu":"100m"}})", R"("resources":{"requests":{"cpu":"200m"}})"},
      {R"("resources":{"limits":{"memory":"1G"}})", R"("resources":{"limits":{"memory":"1Gi"}})"},
      {R"("resources":{"limits":{"cpu":1}})", R"("resources":{"requests":{"cpu":1}})"},
      {InPodSpec(R"("tolerations":[{"key":"a"}])"),
       InPodSpec(R"("tolerations":[{"key":"a","operator":"Exists"}])")},
      {InPodSpec(R"("tolerations":[{"key":"a"}])"),
       InPodSpec(R"("tolerations":[{"key":"a","tolerationSeconds":0}])")},
      {InPodSpec(R"("affinity":{"x":{"key":"a"}})"),
       InPodSpec(R"("affinity":{"x":{"key":"a","namespaceSelector":{}}})")},
      {R"("config":{"ssl.key.password":"007"})", R"("config":{"ssl.key.password":"7"})"},
      {"", R"("resources":{})"},
      {"", InPodSpec(R"("affinity":{})")},
      {"", InPodSpec(R"("topologySpreadConstraints":[])")}};
  for (const auto& [one, other] : pairs)
    EXPECT_NE(Changes(Made("{" + one + "}"), Made("{" + other + "}")), "") << other;
}

TEST(PodSettingsTest, OnlyAddingAListenerKeepsTheOthersWorking) {
  const auto record = [](const std::string& listeners) {
    return Made(R"({"listeners":[)" + listeners + "]}");
  };
  const std::string a = R"({"name":"a","port":9092})", b = R"({"name":"b","port":9094})";
  const std::string recorded = k8s::WriteJson(record(a));
  EXPECT_FALSE(BreaksListener(recorded, record(a)));
  EXPECT_FALSE(BreaksListener(recorded, record(a + "," + b)));
  EXPECT_TRUE(BreaksListener(recorded, record(b + "," + a)));
  EXPECT_TRUE(BreaksListener(recorded, record(R"({"name":"renamed","port":9092})")));
  EXPECT_TRUE(BreaksListener(recorded, record(R"({"name":"a","port":9094})")));
  EXPECT_TRUE(BreaksListener(k8s::WriteJson(record(a + "," + b)), record(a)));

  ServiceAddressesByName recreated = kServices;
  recreated["demo-public-0"].load_balancer = "198.51.100.8";
  EXPECT_FALSE(BreaksListener(k8s::WriteJson(Made(kRich)), Made(kRich)));
  EXPECT_TRUE(BreaksListener(k8s::WriteJson(Made(kRich)), Made(kRich, {}, {}, recreated)));
}

TEST(PodSettingsTest, AQuotedExponentReachesTheBrokerAsAnInteger) {
  const Json object = k8s::ReadJson(R"({"spec":{"config":{"a":"6.048e+08","b":"1e-3","c.password":"1e3"}}})");
  EXPECT_EQ(api::DecodeClusterSpec(object, api::UnknownFields::kRejected).value.config,
            (api::StringPairs{{"a", "604800000"}, {"b", "1e-3"}, {"c.password", "1e3"}}));
}

}  // namespace
}  // namespace dohle::resources
