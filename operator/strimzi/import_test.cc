#include "operator/strimzi/import.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <fstream>
#include <nlohmann/json.hpp>
#include <sstream>

#include "operator/api/yaml.h"
#include "operator/local/yaml_document.h"

namespace dohle::strimzi {
namespace {

using k8s::Json;
using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;

std::string ReadTestData(const std::string& name) {
  std::ostringstream text;
  text << std::ifstream("operator/strimzi/testdata/" + name).rdbuf();
  return text.str();
}

std::vector<Json> Documents(const std::string& yaml) {
  std::vector<Json> objects;
  std::vector<local::YamlError> errors;
  local::ParseYaml(yaml, [&](local::YamlDocument document) { objects.push_back(*document.value); }, &errors);
  EXPECT_TRUE(errors.empty()) << yaml;
  return objects;
}

Json Value(const std::string& yaml) { return Documents("value: " + yaml).at(0)["value"]; }

// Returns a Kafka resource without node pools, whose `spec.kafka` has been patched with `kafka`.
Json OldKafka(const std::string& kafka = "{}") {
  Json object = Value(
      "{apiVersion: kafka.strimzi.io/v1beta2, kind: Kafka, metadata: {name: old}, spec: {kafka: {replicas: "
      "3, "
      "listeners: [{name: plain, port: 9092, type: internal, tls: false}]}}}");
  object["spec"]["kafka"].merge_patch(Value(kafka));
  return object;
}

Json Child(const std::string& kind, const std::string& name, const std::string& spec) {
  return Value("{apiVersion: kafka.strimzi.io/v1, kind: " + kind + ", metadata: {name: " + name +
               ", labels: {strimzi.io/cluster: old}}, spec: " + spec + "}");
}

std::vector<std::string> Paths(const Imported& imported, Outcome outcome) {
  std::vector<std::string> paths;
  for (const Finding& finding : imported.findings) {
    if (finding.outcome == outcome) paths.push_back(finding.path);
  }
  return paths;
}

Json SpecOf(const Imported& imported) {
  EXPECT_THAT(imported.manifests, Not(IsEmpty())) << FindingsText(imported.findings);
  return imported.manifests.empty() ? Json() : imported.manifests[0]["spec"];
}

// Calls `visit` for `value` and everything in it, with the path that a finding would have.
void Walk(Json& value, const std::string& path, const std::function<void(Json&, const std::string&)>& visit) {
  visit(value, path);
  for (size_t i = 0; value.is_array() && i < value.size(); ++i)
    Walk(value[i], path + "[" + std::to_string(i) + "]", visit);
  if (!value.is_object()) return;
  for (auto it = value.begin(); it != value.end(); ++it) {
    const bool plain = it.key().find_first_of("./") == std::string::npos;
    Walk(*it, plain ? path + (path.empty() ? "" : ".") + it.key() : path + "[\"" + it.key() + "\"]", visit);
  }
}

// Returns true if a finding names the field at `path` in `object`, or a field that contains it.
bool IsReported(const Imported& imported, const Json& object, const std::string& path) {
  return std::ranges::any_of(imported.findings, [&](const Finding& finding) {
    return finding.object.starts_with(object["kind"].get<std::string>() + " ") &&
           finding.object.ends_with(object["metadata"]["name"].get<std::string>()) &&
           path.starts_with(finding.path);
  });
}

TEST(ImportTest, ConvertsAWholeCluster) {
  const Imported imported = Import(Documents(ReadTestData("shop.yaml")), {.new_name = "main"});
  std::string text;
  for (const Json& manifest : imported.manifests) text += "---\n" + api::ToYaml(manifest);
  text += "\n" + FindingsText(imported.findings);
  EXPECT_EQ(text, ReadTestData("shop_imported.txt"));
  EXPECT_THAT(text, Not(HasSubstr("hush")));
}

TEST(ImportTest, EveryValueAffectsTheManifestsOrIsReported) {
  std::vector<Json> objects = Documents(ReadTestData("shop.yaml"));
  const Imported original = Import(objects, {});
  int values = 0;
  for (Json& object : objects) {
    Walk(object, "", [&](Json& value, const std::string& path) {
      if (value.is_structured() || IsReported(original, object, path)) return;
      ++values;
      const Json before = value;
      value = before.is_string()    ? Json(before.get<std::string>() + "0")
              : before.is_boolean() ? Json(!before.get<bool>())
                                    : Json(before.get<int64_t>() + 2);
      const Imported changed = Import(objects, {});
      value = before;
      EXPECT_TRUE(changed.manifests != original.manifests || IsReported(changed, object, path)) << path;
    });
  }
  EXPECT_GT(values, 50);
}

TEST(ImportTest, AnUnknownFieldIsCopiedOrReportedWhereverItIs) {
  std::vector<Json> objects = Documents(ReadTestData("shop.yaml"));
  for (Json& object : objects) {
    Walk(object, "", [&](Json& value, const std::string& path) {
      if (!value.is_object()) return;
      value["novelty"] = "surprise";
      const Imported imported = Import(objects, {});
      value.erase("novelty");
      EXPECT_TRUE(k8s::WriteJson(imported.manifests).find("surprise") != std::string::npos ||
                  IsReported(imported, object, path.empty() ? "novelty" : path + ".novelty"))
          << path;
    });
  }
}

TEST(ImportTest, SurvivesAnyTypeInAnyField) {
  std::vector<Json> objects = Documents(ReadTestData("shop.yaml"));
  const Json wrong = Value("[null, -7, text, [[]], {a: {}}]");
  size_t next = 0;
  for (Json& object : objects) {
    Walk(object, "", [&](Json& value, const std::string& path) {
      const Json before = value;
      for (size_t i = 0; i < (before.is_structured() ? wrong.size() : 1); ++i) {
        value = wrong[next++ % wrong.size()];
        const Imported imported = Import(objects, {});
        EXPECT_EQ(imported.manifests.empty(), !Paths(imported, Outcome::kError).empty()) << path;
      }
      value = before;
    });
  }
}

TEST(ImportTest, ConvertsTheProtectionsOfListeners) {
  const Json kafka = OldKafka(
      "{authorization: {type: simple, superUsers: [CN=admin]}, listeners: ["
      "{name: a, port: 9092, type: internal, tls: true, authentication: {type: scram-sha-512}, "
      "networkPolicyPeers: [{podSelector: {}}], configuration: {brokerCertChainAndKey: "
      "{secretName: own, certificate: tls.crt, key: tls.key}}}, "
      "{name: b, port: 9094, type: internal, authentication: {type: oauth, validIssuerUri: i, "
      "jwksEndpointUri: 'https://idp/keys', clientId: kafka, checkAudience: true}}]}");
  const Imported imported = Import({kafka}, {});
  EXPECT_EQ(SpecOf(imported)["authorization"], Value("{superUsers: [CN=admin]}"));
  EXPECT_EQ(
      SpecOf(imported)["listeners"],
      Value("[{name: a, port: 9092, type: Internal, tls: {secretName: own}, authentication: {type: SCRAM}, "
            "networkPolicyPeers: [{podSelector: {}}]}, {name: b, port: 9094, type: Internal, authentication: "
            "{type: OAuth, oauth: {issuer: i, jwksUrl: 'https://idp/keys', audience: kafka}}}]"));
  EXPECT_THAT(Paths(imported, Outcome::kNotConverted), IsEmpty());
}

TEST(ImportTest, ConvertsUsersAndNeverDropsADenial) {
  const Json user =
      Child("KafkaUser", "u",
            "{authorization: {type: simple, acls: [{type: deny, operation: Read, resource: "
            "{type: topic, name: a, patternType: prefix}}]}, quotas: {producerByteRate: 1024}}");
  EXPECT_EQ(
      SpecOf(Import({user}, {})),
      Value("{cluster: old, authentication: {type: OAuth}, quotas: {producerByteRate: 1024}, authorization: "
            "{acls: [{type: Deny, operations: [Read], resource: {type: Topic, name: a, patternType: "
            "Prefix}}]}}"));
  Json unknown = user;
  unknown["spec"]["authorization"]["acls"][0]["operation"] = "Peek";
  EXPECT_THAT(Import({unknown}, {}).manifests, IsEmpty());
}

TEST(ImportTest, NeverOpensASecuredListenerWithoutPermission) {
  for (const std::string protection :
       {"tls: 'yes'", "authentication: {type: tls}", "authentication: {type: custom}", "authentication: {}",
        "networkPolicyPeers: all",
        "authentication: {type: oauth, validIssuerUri: i, jwksEndpointUri: 'https://idp', clientId: k, "
        "checkAudience: true, customClaimCheck: x}"}) {
    SCOPED_TRACE(protection);
    const std::string secured = "{name: safe, port: 9093, type: internal, " + protection + "}";
    const Json mixed = OldKafka("{listeners: [{name: plain, port: 9092, type: internal}, " + secured + "]}");
    EXPECT_EQ(SpecOf(Import({mixed}, {}))["listeners"], Value("[{name: plain, port: 9092, type: Internal}]"));

    const Json closed = OldKafka("{listeners: [" + secured + "]}");
    EXPECT_THAT(Import({closed}, {}).manifests, IsEmpty());
    const Imported opened = Import({closed}, {.allow_plaintext = true});
    EXPECT_EQ(SpecOf(opened)["listeners"], Value("[{name: safe, port: 9092, type: Internal}]"));
    EXPECT_THAT(Paths(opened, Outcome::kUnprotected), ElementsAre(HasSubstr("spec.kafka.listeners[0].")));
  }
}

TEST(ImportTest, AnotherAuthorizerStopsTheImport) {
  const std::vector<Json> objects = {OldKafka("{authorization: {type: custom}}"),
                                     Child("KafkaTopic", "a", "{}")};
  const Imported refused = Import(objects, {});
  EXPECT_THAT(refused.manifests, IsEmpty());
  EXPECT_THAT(Paths(refused, Outcome::kError), ElementsAre("spec.kafka.authorization"));
  EXPECT_THAT(Paths(Import(objects, {.allow_plaintext = true}), Outcome::kUnprotected),
              ElementsAre("spec.kafka.authorization"));
}

TEST(ImportTest, AddsAnInternalListenerToAnOpenCluster) {
  const Json kafka = OldKafka("{listeners: [{name: 1st, port: 9092, type: nodeport}]}");
  EXPECT_EQ(
      SpecOf(Import({kafka}, {}))["listeners"],
      Value("[{name: l1st, port: 9092, type: NodePort}, {name: internal, port: 9094, type: Internal}]"));
}

TEST(ImportTest, TurnsValuesForSingleBrokersIntoPatterns) {
  const Imported imported = Import(
      {OldKafka(
          "{replicas: 2, listeners: [{name: out, port: 9094, type: nodeport, configuration: {brokers: ["
          "{broker: 1, advertisedHost: k1-1.example, advertisedPort: 7001, nodePort: 30005, labels: {a: x}}, "
          "{broker: 0, advertisedHost: k1-0.example, advertisedPort: 7000, nodePort: 30000, labels: {a: "
          "z}}]}}]}")},
      {});
  EXPECT_EQ(SpecOf(imported)["listeners"][0], Value("{name: out, port: 9094, type: NodePort, advertisedHost: "
                                                    "'k1-{id}.example', advertisedPort: '700{id}'}"));
  EXPECT_THAT(Paths(imported, Outcome::kNotConverted),
              ElementsAre(HasSubstr("[1].nodePort"), HasSubstr("[0].nodePort"), HasSubstr("[1].labels.a"),
                          HasSubstr("[0].labels.a")));
}

TEST(ImportTest, ThePartsOfAPoolTemplateReplaceThoseOfTheKafka) {
  const Imported imported =
      Import({OldKafka("{template: {pod: {securityContext: {runAsUser: 7}}}}"),
              Child("KafkaNodePool", "c", "{replicas: 1, roles: [controller]}"),
              Child("KafkaNodePool", "b",
                    "{replicas: 1, roles: [broker], template: {pod: {topologySpreadConstraints: ["
                    "{labelSelector: {matchLabels: {strimzi.io/cluster: old}}}, "
                    "{labelSelector: {matchLabels: {strimzi.io/pool-name: b}}}]}}}")},
             {.new_name = "new"});
  Json spec = SpecOf(imported);
  EXPECT_FALSE(spec["podTemplate"]["spec"].contains("securityContext"));
  EXPECT_EQ(spec["controllers"]["podTemplate"], Value("{spec: {securityContext: {runAsUser: 7}}}"));
  EXPECT_EQ(spec["podTemplate"]["spec"]["topologySpreadConstraints"],
            Value("[{labelSelector: {matchLabels: {dohle.dev/cluster: new}}}]"));
  EXPECT_THAT(Paths(imported, Outcome::kNotConverted),
              ElementsAre("spec.template.pod.topologySpreadConstraints[1]"));
}

TEST(ImportTest, KeepsTheSettingsOfConsumerGroupsExceptForCustomAssignors) {
  const auto config_of = [](const std::string& config) {
    return SpecOf(Import({OldKafka("{config: " + config + "}")}, {}))["config"];
  };
  Json config = config_of("{group.consumer.max.size: 5, group.consumer.assignors: [range, uniform]}");
  EXPECT_TRUE(config.contains("group.consumer.max.size"));
  EXPECT_EQ(config["group.consumer.assignors"], "range,uniform");
  config = config_of(
      "{group.share.max.size: 5, group.share.assignors: com.example.Mine, "
      "group.consumer.assignors: 'range,com.example.Mine'}");
  EXPECT_TRUE(config.contains("group.share.max.size"));
  EXPECT_FALSE(config.contains("group.share.assignors"));
  EXPECT_FALSE(config.contains("group.consumer.assignors"));
}

TEST(ImportTest, ConvertsAClusterWithoutNodePools) {
  const Json kafka = OldKafka("{storage: {type: ephemeral, sizeLimit: 2Gi}, resources: {limits: {cpu: 1}}}");
  Json spec = SpecOf(Import({kafka}, {}));
  spec.erase("listeners");
  EXPECT_EQ(spec, Value("{brokers: 3, resources: {limits: {cpu: 1}}, storage: {deletionPolicy: Delete, "
                        "scaleDownPolicy: Delete, volumes: [{name: data, size: 2Gi}]}}"));
}

TEST(ImportTest, MergesPoolsAndReportsTheirDifferences) {
  const Imported imported = Import(
      {OldKafka(), Child("KafkaNodePool", "broker", "{replicas: 1, roles: [broker], storage: {size: 9Gi}}"),
       Child("KafkaNodePool", "mixed", "{replicas: 4, roles: [broker, controller], storage: {size: 1Gi}}")},
      {});
  Json spec = SpecOf(imported);
  EXPECT_EQ(spec["brokers"], 5);
  EXPECT_EQ(spec["controllers"]["replicas"], 5);
  EXPECT_EQ(spec["storage"]["volumes"][0]["size"], "1Gi");
  EXPECT_THAT(Paths(imported, Outcome::kNotConverted), ElementsAre("spec.storage"));
  EXPECT_THAT(FindingsText(imported.findings), HasSubstr("Use --name"));
}

TEST(ImportTest, RetainsTheClaimsIfAnyPoolDoes) {
  Json spec = SpecOf(
      Import({OldKafka(), Child("KafkaNodePool", "a", "{replicas: 1, roles: [broker], storage: {size: 1Gi}}"),
              Child("KafkaNodePool", "b", "{replicas: 2, roles: [broker], storage: {type: ephemeral}}")},
             {}));
  EXPECT_FALSE(spec["storage"].contains("deletionPolicy"));
}

TEST(ImportTest, KeepsLoadBalancersPrivate) {
  const Json kafka = OldKafka(
      "{replicas: 1, listeners: [{name: plain, port: 9092, type: internal}, "
      "{name: a, port: 9094, type: loadbalancer, configuration: {brokers: ["
      "{broker: 0, annotations: {private: always}}, {broker: 1, annotations: {private: always}}]}}, "
      "{name: b, port: 9095, type: loadbalancer, configuration: {class: private}}]}");
  Json spec = SpecOf(Import({kafka}, {}));
  EXPECT_EQ(spec["listeners"].size(), 2u);
  EXPECT_EQ(spec["listeners"][1]["brokerServices"], Value("{annotations: {private: always}}"));
  EXPECT_THAT(Paths(Import({kafka}, {.allow_plaintext = true}), Outcome::kUnprotected),
              ElementsAre("spec.kafka.listeners[2].configuration.class"));
}

TEST(ImportTest, RefusesAnUncertainRetention) {
  EXPECT_THAT(Import({OldKafka("{config: {log.retention.ms: '${env:KEEP}'}}")}, {}).manifests, IsEmpty());
  const Imported twice =
      Import({Child("KafkaTopic", "a", "{}"), Child("KafkaTopic", "b", "{topicName: a}")}, {});
  EXPECT_THAT(twice.manifests, IsEmpty());
}

TEST(ImportTest, ConvertsMaintenanceWindows) {
  Json kafka = OldKafka();
  kafka["spec"]["maintenanceTimeWindows"] = {"* 30-59 4 ? * 1,7 *", "* * * * * ?", "0 0 3 ? * MON",
                                             "* 0 * ? * *"};
  const Imported imported = Import({kafka}, {});
  EXPECT_EQ(
      SpecOf(imported)["maintenance"]["windows"],
      Value("[{days: 'Sun,Sat', start: '04:30', end: '05:00', appliesTo: Restarts}, "
            "{days: 'Sun,Mon,Tue,Wed,Thu,Fri,Sat', start: '00:00', end: '00:00', appliesTo: Restarts}]"));
  EXPECT_THAT(Paths(imported, Outcome::kNotConverted),
              ElementsAre("spec.maintenanceTimeWindows[2]", "spec.maintenanceTimeWindows[3]"));
}

TEST(ImportTest, ExplainsIncompleteInput) {
  const auto report = [](const std::vector<Json>& objects, const ImportOptions& options = {}) {
    const Imported imported = Import(objects, options);
    EXPECT_THAT(imported.manifests, IsEmpty());
    return FindingsText(imported.findings);
  };
  EXPECT_THAT(report({}), HasSubstr("There is no Kafka"));
  EXPECT_THAT(report({OldKafka()}, {.kafka = "other"}), HasSubstr("for the cluster other"));
  EXPECT_THAT(report({OldKafka("{replicas: null}")}), HasSubstr("describes no brokers"));
  EXPECT_THAT(report({Child("KafkaNodePool", "a", "{}")}), HasSubstr("lacks the Kafka resource"));
  EXPECT_THAT(report({OldKafka(), OldKafka()}), HasSubstr("twice"));
  EXPECT_THAT(report({OldKafka()}, {.new_name = "Big"}), HasSubstr("metadata.name must be"));
  EXPECT_THAT(report({Child("KafkaConnect", "a", "{}")}), HasSubstr("converts only"));
}

TEST(ImportTest, ConvertsTopicsWithoutTheirCluster) {
  const Imported imported =
      Import({Child("KafkaTopic", "a", "{partitions: 4}"), Child("KafkaBridge", "u", "{}"),
              Child("KafkaTopic", "b", "{topicName: __consumer_offsets}")},
             {.ns = "shop"});
  EXPECT_THAT(
      imported.manifests,
      ElementsAre(Value("{apiVersion: dohle.dev/v1alpha1, kind: Topic, metadata: {name: a, namespace: "
                        "shop}, spec: {cluster: old, partitions: 4}}")));
  EXPECT_THAT(Paths(imported, Outcome::kNotConverted), Contains(""));
}

TEST(ImportTest, ConvertsOlderVersionsAndNamesWithTwoUnderscores) {
  Json topic = Child("KafkaTopic", "a", "{topicName: __debezium-heartbeat.shop}");
  topic["apiVersion"] = "kafka.strimzi.io/v1beta1";
  Json user = Child("KafkaUser", "b", "{authentication: {type: tls}}");
  user["apiVersion"] = "kafka.strimzi.io/v1alpha1";
  const Json store = Child("KafkaTopic", "c", "{topicName: __strimzi_store_topic}");
  const Imported imported = Import({topic, user, store}, {});
  ASSERT_EQ(imported.manifests.size(), 2u);
  EXPECT_EQ(SpecOf(imported)["topicName"], "__debezium-heartbeat.shop");
  EXPECT_THAT(Paths(imported, Outcome::kChanged), Contains("metadata.namespace")) << "the Kafka is missing";
}

TEST(ImportTest, MovesResourcesOfWatchedNamespacesToTheCluster) {
  const auto in = [](const char* ns, Json object) {
    object["metadata"]["namespace"] = ns;
    return object;
  };
  Json kafka = in("kafka", OldKafka());
  kafka["spec"]["entityOperator"] =
      Value("{topicOperator: {watchedNamespace: shop}, userOperator: {watchedNamespace: people}}");
  const Imported imported =
      Import({in("shop", Child("KafkaTopic", "a", "{}")), in("people", Child("KafkaUser", "b", "{}")),
              in("kafka", Child("KafkaUser", "ignored", "{}")), kafka},
             {.new_name = "main"});
  ASSERT_EQ(imported.manifests.size(), 3u) << FindingsText(imported.findings);
  for (const Json& manifest : imported.manifests) EXPECT_EQ(manifest["metadata"]["namespace"], "kafka");
  EXPECT_THAT(FindingsText(imported.findings), HasSubstr("kafka/ignored"));
}

TEST(ImportTest, AcceptsAQuotaOfZeroAndThePrefixStar) {
  const Json user = Child("KafkaUser", "a",
                          "{quotas: {producerByteRate: 0}, authorization: {type: simple, acls: [{operations: "
                          "[Read], resource: {type: topic, name: '*', patternType: prefix}}]}}");
  Json spec = SpecOf(Import(std::vector<Json>(1, user), {}));
  EXPECT_EQ(spec["quotas"]["producerByteRate"], 1);
  EXPECT_FALSE(spec.contains("authorization"));
}

}  // namespace
}  // namespace dohle::strimzi
