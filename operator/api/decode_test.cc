#include "operator/api/decode.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "operator/api/encode.h"

namespace dohle::api {
namespace {

using Json = nlohmann::json;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Pair;

std::vector<std::string> ErrorTexts(const std::vector<FieldError>& errors) {
  std::vector<std::string> texts;
  for (const FieldError& error : errors) texts.push_back(error.path + ": " + error.message);
  return texts;
}
std::vector<std::string> ClusterFaults(std::string_view spec,
                                       UnknownFields unknown = UnknownFields::kIgnored) {
  const Json object = {{"metadata", {{"name", "c"}}}, {"spec", Json::parse(spec)}};
  return ErrorTexts(DecodeClusterSpec(object, unknown).errors);
}
std::vector<std::string> TopicFaults(std::string_view spec) {
  const Json object = {{"metadata", {{"name", "t"}}}, {"spec", Json::parse(spec)}};
  return ErrorTexts(DecodeTopicSpec(object).errors);
}

TEST(DecodeTest, AnInternalListenerMayBeSpelledInLowerCase) {
  const auto decoded = DecodeClusterSpec(
      Json::parse(R"({"spec":{"listeners":[{"name":"a","port":9092,"type":"internal"}]}})"));
  EXPECT_EQ(decoded.value.listeners.at(0).type, ListenerType::kInternal);
}

TEST(DecodeTest, AnEmptyClusterHasDefaults) {
  for (const char* text : {R"({})", R"({"spec":null})", R"({"spec":{}})", R"({"spec":{"storage":{}}})"}) {
    const auto decoded = DecodeClusterSpec(Json::parse(text));
    EXPECT_THAT(ErrorTexts(decoded.errors), IsEmpty()) << text;
    EXPECT_EQ(decoded.value.brokers, 1);
    ASSERT_EQ(decoded.value.storage.volumes.size(), 1u);
    EXPECT_EQ(decoded.value.storage.volumes[0].name, "data");
    EXPECT_EQ(decoded.value.storage.volumes[0].size, "10Gi");
    EXPECT_EQ(decoded.value.storage.deletion_policy, DeletionPolicy::kRetain);
    ASSERT_EQ(decoded.value.listeners.size(), 1u);
    EXPECT_EQ(decoded.value.listeners[0].port, 9092);
    EXPECT_EQ(Json::parse(decoded.value.resources)["requests"]["memory"], "128Mi");
  }
}

TEST(DecodeTest, ReadsEveryFieldOfACluster) {
  const Json object = Json::parse(R"({"metadata":{"name":"c"},"spec":{
    "brokers":1,"image":"i:1","imagePullPolicy":"Always",
    "storage":{"volumes":[{"name":"a","size":"1Gi","storageClassName":"fast","autoGrow":{"maxSize":"4Gi"}},
                          {"name":"b"}],
               "deletionPolicy":"Delete"},
    "listeners":[{"name":"internal"},
                 {"name":"outside","port":9094,"type":"NodePort","advertisedHost":"b{id}.example",
                  "advertisedPort":"{nodePort}","nodePort":31000}],
    "config":{"num.partitions":3,"auto.create.topics.enable":false,"log.cleaner.io.buffer.load.factor":0.5,
              "compression.type":"zstd"},
    "resources":{"limits":{"cpu":"1"}},
    "rack":{"topologyKey":"zone","zones":["a","b"]},
    "podTemplate":{
      "livenessProbe":{"periodSeconds":7},"readinessProbe":{"failureThreshold":9,"timeoutSeconds":1},
      "metadata":{"labels":{"team":"x"},"annotations":{"a/b":"c"}},
      "spec":{"affinity":{"nodeAffinity":{}},"tolerations":[{"operator":"Exists"}],
              "topologySpreadConstraints":[{"maxSkew":1}],"nodeSelector":{"disk":"ssd"},
              "priorityClassName":"high","terminationGracePeriodSeconds":30}},
    "serviceMetadata":{"labels":{"l":"m"},"annotations":{"n":"o"}},"paused":true}})");
  const auto decoded = DecodeClusterSpec(object, UnknownFields::kRejected);
  EXPECT_THAT(ErrorTexts(decoded.errors), IsEmpty());
  const ClusterSpec& spec = decoded.value;
  EXPECT_EQ(spec.image, "i:1");
  EXPECT_EQ(spec.image_pull_policy, "Always");
  EXPECT_EQ(spec.storage.volumes[0].storage_class_name, "fast");
  ASSERT_TRUE(spec.storage.volumes[0].auto_grow);
  EXPECT_EQ(spec.storage.volumes[0].auto_grow->max_size, "4Gi");
  EXPECT_EQ(spec.storage.volumes[0].auto_grow->when_used_percent, 80);
  EXPECT_FALSE(spec.storage.auto_grow);
  EXPECT_EQ(spec.storage.volumes[1].size, "10Gi");
  EXPECT_EQ(spec.storage.deletion_policy, DeletionPolicy::kDelete);
  EXPECT_EQ(spec.listeners[1].type, ListenerType::kNodePort);
  EXPECT_EQ(spec.listeners[1].node_port, 31000);
  EXPECT_EQ(spec.listeners[1].advertised_host, "b{id}.example");
  EXPECT_THAT(spec.config,
              ElementsAre(Pair("auto.create.topics.enable", "false"), Pair("compression.type", "zstd"),
                          Pair("log.cleaner.io.buffer.load.factor", "0.5"), Pair("num.partitions", "3")));
  EXPECT_EQ(spec.resources, R"({"limits":{"cpu":"1"}})");
  EXPECT_EQ(spec.pod_template.liveness.period_seconds, 7);
  EXPECT_EQ(spec.pod_template.readiness.failure_threshold, 9);
  EXPECT_EQ(spec.rack_topology_key, "zone");
  EXPECT_EQ(spec.pod_template.tolerations, R"([{"operator":"Exists"}])");
  EXPECT_THAT(spec.pod_template.metadata.labels, ElementsAre(Pair("team", "x")));
  EXPECT_THAT(spec.service_metadata.annotations, ElementsAre(Pair("n", "o")));
  EXPECT_EQ(spec.pod_template.termination_grace_period_seconds, 30);
  EXPECT_TRUE(spec.paused);

  // The spec survives a round trip through encoding and decoding.
  const Json again = {{"spec", EncodeSpec(spec)}};
  EXPECT_EQ(EncodeSpec(DecodeClusterSpec(again, UnknownFields::kRejected).value), again["spec"]);
}

TEST(DecodeTest, ReportsTypeAndFormatErrorsWithPaths) {
  EXPECT_THAT(
      ClusterFaults(R"({"brokers":"three","image":7,"paused":"yes","storage":[],
                                "imagePullPolicy":"Sometimes",
                                "podTemplate":{"spec":{"terminationGracePeriodSeconds":0}}})"),
      ElementsAre("spec.brokers: must be an integer, not a string",
                  "spec.image: must be a string, not an integer",
                  "spec.imagePullPolicy: must be one of Always, IfNotPresent, Never, not \"Sometimes\"",
                  "spec.storage: must be an object, not a list",
                  "spec.podTemplate.spec.terminationGracePeriodSeconds: must be at least 1, not 0",
                  "spec.paused: must be true or false, not a string"));
  EXPECT_THAT(
      ClusterFaults(R"({"storage":{"volumes":[{"name":"A"},{"size":"big","name":"b"},{"name":"b"},{}, 7]}})"),
      ElementsAre(HasSubstr("spec.storage.volumes[0].name: must consist of lower case letters"),
                  "spec.storage.volumes[1].size: must be a size such as 10Gi or 500M, not \"big\"",
                  "spec.storage.volumes[3].name: is required",
                  "spec.storage.volumes[4]: must be an object, not an integer",
                  HasSubstr("spec.storage.volumes[2].name: is already used by another item")));
  EXPECT_THAT(ClusterFaults(R"({"storage":{"volumes":[]}})"),
              ElementsAre("spec.storage.volumes: must have at least 1 items"));
  EXPECT_THAT(
      ClusterFaults(R"({"config":{"a":{},"b":"c"},"podTemplate":{"metadata":{"labels":{"x":[]}}}})"),
      ElementsAre(
          "spec.config[\"a\"]: must be a string, a number or a boolean, not an object",
          "spec.podTemplate.metadata.labels[\"x\"]: must be a string, a number or a boolean, not a list"));
  EXPECT_THAT(ClusterFaults(R"({"brokers":99999999999999999999})"),
              ElementsAre(HasSubstr("must be an integer, not a number")));
  EXPECT_THAT(ClusterFaults(R"({"brokers":18446744073709551615})"),
              ElementsAre(HasSubstr("must be an integer")));
}

TEST(DecodeTest, ReportsValidationErrors) {
  EXPECT_THAT(ClusterFaults(R"({"brokers":101})"),
              ElementsAre(HasSubstr("spec.brokers: must be at most 100")));
  EXPECT_THAT(
      ClusterFaults(R"({"config":{"log.dirs":"/x","node.id":1,"controller.quorum.election.timeout.ms":1}})"),
      ElementsAre("spec.config[\"log.dirs\"]: must not be set. Use spec.storage.volumes instead.",
                  HasSubstr("spec.config[\"node.id\"]: must not be set. The operator assigns")));
  EXPECT_THAT(ClusterFaults(R"({"listeners":[{"name":"a","type":"NodePort","port":9404},
                                     {"name":"controller","type":"NodePort","port":9404,"nodePort":1}]})"),
              ElementsAre(HasSubstr("spec.listeners[0].port: must not be 9404"),
                          HasSubstr("spec.listeners[1].name: must not be controller"),
                          HasSubstr("spec.listeners[1].port: must not be 9404"),
                          HasSubstr("spec.listeners: must include a listener of type Internal")));
  EXPECT_THAT(ClusterFaults(R"({"listeners":[{"name":"a"},{"name":"a","port":2}]})"),
              ElementsAre(HasSubstr("spec.listeners[1].name: is already used by another item")));
  EXPECT_THAT(ClusterFaults(R"({"listeners":[{"name":"a"},{"name":"b","nodePort":4}]})"),
              ElementsAre(HasSubstr("spec.listeners[1].nodePort: applies only to listeners of type NodePort"),
                          HasSubstr("spec.listeners[1].port: is already used by another listener")));
  EXPECT_THAT(
      ClusterFaults(R"({"listeners":[{"name":"a","advertisedHost":"{pod}.{nope}"}]})"),
      ElementsAre(HasSubstr(
          "spec.listeners[0].advertisedHost: contains the unknown placeholder {nope}. Use one of {id}")));
  EXPECT_THAT(
      ClusterFaults(R"({"listeners":[{"name":"a","advertisedHost":"a,b","advertisedPort":"70000"}]})"),
      ElementsAre(HasSubstr("advertisedHost: must be a host name"),
                  HasSubstr("advertisedPort: must be a port")));
  EXPECT_THAT(
      ClusterFaults(R"({"listeners":[{"name":"a","advertisedHost":"{pod","advertisedPort":"{nodePort}"}]})"),
      ElementsAre(HasSubstr("unknown placeholder {pod."), HasSubstr("contains {nodePort}, but")));
  EXPECT_THAT(
      ClusterFaults(R"({"storage":{"volumes":[{"name":"a","size":"2Gi"}],"autoGrow":{"maxSize":"1Gi"}}})"),
      ElementsAre("spec.storage.autoGrow.maxSize: is 1Gi, which is less than the size of volume a (2Gi). "
                  "Raise maxSize"));
  EXPECT_THAT(
      ClusterFaults(
          R"({"storage":{"volumes":[{"name":"a","autoGrow":{"maxSize":"1Gi"}}],"autoGrow":{"maxSize":"1Ti"}}})"),
      ElementsAre(HasSubstr("spec.storage.volumes[0].autoGrow.maxSize: is 1Gi, which is less than")));
  EXPECT_THAT(ClusterFaults(R"({"podTemplate":{"metadata":{"labels":{"dohle.dev/cluster":"x"}}}})"),
              ElementsAre(HasSubstr("spec.podTemplate.metadata.labels: must not contain dohle.dev/cluster")));
  const Json long_name = {{"metadata", {{"name", std::string(41, 'a')}}}, {"spec", Json::object()}};
  EXPECT_THAT(ErrorTexts(DecodeClusterSpec(long_name).errors),
              ElementsAre(HasSubstr("metadata.name: must be at most 40")));
}

TEST(DecodeTest, ReportsUnknownFieldsOnRequest) {
  const char* spec = R"({"brokerz":1,"storage":{"volumes":[{"name":"a","Size":"1Gi"}]},"zzz":1})";
  EXPECT_THAT(ClusterFaults(spec), IsEmpty());
  EXPECT_THAT(ClusterFaults(spec, UnknownFields::kRejected),
              ElementsAre("spec.storage.volumes[0].Size: is not a known field. Did you mean size?",
                          "spec.brokerz: is not a known field. Did you mean brokers?",
                          "spec.zzz: is not a known field"));
}

TEST(DecodeTest, ReadsUnquotedYamlScalars) {
  const auto decoded = DecodeClusterSpec(Json::parse(R"({"spec":{
    "config":{"a":false,"b":0.1,"c":6.048e8,"d":9223372036854775808,"e":null,"f":9223372036854775806},
    "roll":{"maxUnavailable":1},"listeners":[{"name":"a","advertisedPort":443}],
    "balance":{"throttle":50000000},"storage":{"volumes":[{"name":"a","size":1e9}]},
    "podTemplate":{"metadata":{"annotations":{"scrape":true}}}}})"));
  EXPECT_THAT(ErrorTexts(decoded.errors), IsEmpty());
  const ClusterSpec& spec = decoded.value;
  EXPECT_THAT(spec.config, ElementsAre(Pair("a", "false"), Pair("b", "0.1"), Pair("c", "604800000"),
                                       Pair("d", "9223372036854775807"), Pair("f", "9223372036854775806")));
  EXPECT_EQ(spec.roll.max_unavailable, "1");
  EXPECT_EQ(spec.listeners[0].advertised_port, "443");
  EXPECT_EQ(spec.balance.throttle, "50000000");
  EXPECT_EQ(spec.storage.volumes[0].size, "1000000000");
  EXPECT_THAT(spec.pod_template.metadata.annotations, ElementsAre(Pair("scrape", "true")));
}

TEST(DecodeTest, OnlyDisabledTurnsBalancingOff) {
  EXPECT_THAT(ClusterFaults(R"({"balance":{"mode":"Disabled","throttle":"Disabled"}})"), IsEmpty());
  EXPECT_EQ(
      ClusterFaults(R"({"balance":{"mode":true,"throttle":true},"roll":{"maxUnavailable":0.5}})").size(), 3u);
}

TEST(DecodeTest, ValidatesTopics) {
  EXPECT_THAT(TopicFaults(R"({"cluster":"c"})"), IsEmpty());
  EXPECT_THAT(TopicFaults(R"({"bootstrapServers":"a:9092,[::1]:1"})"), IsEmpty());
  EXPECT_THAT(TopicFaults(R"({})"), ElementsAre(HasSubstr("spec: must have either cluster")));
  EXPECT_THAT(TopicFaults(R"({"cluster":"c","bootstrapServers":"a:1"})"),
              ElementsAre(HasSubstr("spec: must have either cluster")));
  EXPECT_THAT(TopicFaults(R"({"cluster":"C"})"),
              ElementsAre(HasSubstr("spec.cluster: must consist of lower case")));
  EXPECT_THAT(TopicFaults(R"({"bootstrapServers":"a"})"),
              ElementsAre(HasSubstr("spec.bootstrapServers: must be a comma-separated list of addresses")));
  EXPECT_THAT(TopicFaults(R"({"bootstrapServers":"a:1,b:65536"})"), ElementsAre(HasSubstr("has a port")));
  EXPECT_THAT(
      TopicFaults(R"({"cluster":"c","partitions":0,"replicas":0})"),
      ElementsAre("spec.partitions: must be at least 1, not 0", "spec.replicas: must be at least 1, not 0"));
  EXPECT_THAT(TopicFaults(R"({"cluster":"c","topicName":".."})"),
              ElementsAre(HasSubstr("must not be '.' or '..'")));
  EXPECT_THAT(TopicFaults(R"({"cluster":"c","topicName":"__consumer.offsets"})"),
              ElementsAre(HasSubstr("is reserved")));
  EXPECT_THAT(TopicFaults(R"({"cluster":"c","topicName":"a b"})"),
              ElementsAre(HasSubstr("must consist of letters")));
  EXPECT_THAT(ErrorTexts(DecodeTopicSpec(Json::object()).errors), ElementsAre("spec: is required"));
}

TEST(DecodeTest, HandlesArbitraryJson) {
  for (const char* text : {"null", "1", "[]", "\"x\"", R"({"spec":7})", R"({"spec":[],"metadata":3})",
                           R"({"status":{"conditions":[7,{"type":1}]},"metadata":{"name":[]}})"}) {
    const Json object = Json::parse(text);
    DecodeClusterSpec(object, UnknownFields::kRejected);
    EXPECT_FALSE(DecodeTopicSpec(object, UnknownFields::kRejected).ok()) << text;
    DecodeClusterStatus(object);
    DecodeTopicStatus(object);
  }
}

TEST(DecodeTest, TheNumberOfFaultsIsBounded) {
  Json volumes = Json::array();
  for (int i = 0; i < 16; ++i) volumes.push_back({{"name", i}, {"size", true}});
  const Json object = {{"spec", {{"storage", {{"volumes", volumes}}}}}};
  EXPECT_EQ(DecodeClusterSpec(object).errors.size(), kMaxFieldErrors);
}

TEST(DecodeTest, ClusterStatusRoundTrips) {
  ClusterStatus status;
  status.observed_generation = 7;
  status.phase = api::ClusterPhase::kUpdating;
  SetCondition(status.conditions, {"Ready", "True", "Serves", "all is well", 7}, 1'700'000'000'000);
  status.replicas = 1;
  status.ready_replicas = Observed<int64_t>(0);
  status.selector = "a=b";
  status.cluster_id = "id";
  status.brokers = {{0, "p", "n", "0.1.0", Observed(true), Observed<int64_t>(0), Observed<int64_t>(4), {}}};
  status.controllers = {{1000, "p", "n", "0.1.0", Observed(true), Observed(true), Observed(false)}};
  status.listeners = {{"internal", "c-bootstrap.ns.svc:9092"}};
  status.plan.resize(60, {"CreatePod", "Pod/p", "there is none", ""});
  const Json json = EncodeStatus(status);
  EXPECT_EQ(json["conditions"][0]["lastTransitionTime"], "2023-11-14T22:13:20Z");
  EXPECT_EQ(json["plan"].size(), kMaxPlanSteps);
  EXPECT_FALSE(json["plan"][0].contains("blockedBy"));
  EXPECT_EQ(json["readyReplicas"], 0);
  EXPECT_FALSE(json.contains("faultTolerance") || json.contains("balance")) << "empty objects are omitted";
  const ClusterStatus again = DecodeClusterStatus({{"status", json}});
  EXPECT_EQ(EncodeStatus(again), json);
  EXPECT_EQ(again.conditions[0].last_transition_time_ms, 1'700'000'000'000);
  EXPECT_EQ(again.brokers[0].ready, Observed(true));
  EXPECT_EQ(again.controllers[0].active, Observed(false));
  EXPECT_EQ(json["brokers"][0]["leaders"], 0);
  EXPECT_FALSE(json["brokers"][0].contains("bytes") || json.contains("offlinePartitions"));
  static_assert(!std::is_convertible_v<Observed<int64_t>, int64_t> &&
                !std::is_convertible_v<int64_t, Observed<int64_t>>);
  EXPECT_TRUE(EncodeStatus(ClusterStatus{}).contains("replicas"));
}

TEST(DecodeTest, TopicStatusRoundTrips) {
  TopicStatus status;
  status.topic_id = "abc";
  status.bytes_in_per_second = Observed(1.5);
  EXPECT_FALSE(EncodeStatus(status).contains("largestLag"));
  status.largest_lag = TopicLag{"g", 12, 0.25, 3};
  const Json json = EncodeStatus(status);
  EXPECT_EQ(json["largestLag"], Json::parse(R"({"group":"g","records":12,"seconds":0.25,"members":3})"));
  EXPECT_EQ(EncodeStatus(DecodeTopicStatus({{"status", json}})), json);
}

TEST(DecodeTest, DedicatedControllersMustBeOdd) {
  const Json object = Json::parse(R"({"spec":{"controllers":{"mode":"Dedicated",
    "replicas":5,"storage":{"size":"2Gi","storageClassName":"fast"},"resources":{"limits":{"cpu":"1"}}}}})");
  const auto decoded = DecodeClusterSpec(object, UnknownFields::kRejected);
  EXPECT_THAT(ErrorTexts(decoded.errors), IsEmpty());
  const Controllers& controllers = decoded.value.controllers;
  EXPECT_EQ(controllers.replicas, 5);
  EXPECT_EQ(controllers.size, "2Gi");
  EXPECT_EQ(controllers.storage_class_name, "fast");
  EXPECT_EQ(controllers.resources, R"({"limits":{"cpu":"1"}})");
  EXPECT_EQ(EncodeSpec(DecodeClusterSpec({{"spec", EncodeSpec(decoded.value)}}).value),
            EncodeSpec(decoded.value));
  const auto plain = DecodeClusterSpec(Json::parse(R"({"spec":{"controllers":{"mode":"Dedicated"}}})"));
  EXPECT_EQ(plain.value.controllers.dedicated_replicas(), 3);
  EXPECT_FALSE(DecodeClusterSpec(Json::parse(R"({"spec":{}})")).value.controllers.dedicated());
  EXPECT_THAT(ClusterFaults(R"({"controllers":{"mode":"Dedicated","replicas":2}})"),
              ElementsAre(HasSubstr("spec.controllers.replicas: must be odd")));
  EXPECT_THAT(ClusterFaults(R"({"controllers":{"mode":"Dedicated","replicas":11,"storage":{"size":"big"}}})"),
              ElementsAre("spec.controllers.replicas: must be at most 9, not 11",
                          HasSubstr("spec.controllers.storage.size: must be a size")));
}

TEST(DecodeTest, ZonesAreDistinctValuesOfALabel) {
  EXPECT_THAT(ClusterFaults(R"({"rack":{"topologyKey":"zone","zones":["a"]},
                                "podTemplate":{"spec":{"nodeSelector":{"zone":"a"}}}})"),
              ElementsAre(HasSubstr("conflicts with a nodeSelector")));
  EXPECT_THAT(ClusterFaults(R"({"rack":{"topologyKey":"zone","zones":["eu-1a","1"]}})"), IsEmpty());
  EXPECT_THAT(ClusterFaults(R"({"rack":{"zones":["a"]}})"),
              ElementsAre(HasSubstr("Set spec.rack.topologyKey")));
  EXPECT_THAT(ClusterFaults(R"({"rack":{"topologyKey":"zone","zones":["a","a b","a",7]}})"),
              ElementsAre(HasSubstr("spec.rack.zones[1]: must be the value of a node label"),
                          HasSubstr("spec.rack.zones[2]: repeats the zone a"),
                          HasSubstr("spec.rack.zones[3]: must be the value of a node label")));
}

TEST(DecodeTest, ValidatesAutoscalingLikeTheCrd) {
  EXPECT_THAT(ClusterFaults(R"({"autoscaling":{"maxBrokers":6,"targetCpuPercent":50}})"), IsEmpty());
  EXPECT_THAT(ClusterFaults(R"({"autoscaling":{"maxBrokers":6,"minBrokers":7,"targetDiskPercent":50}})"),
              ElementsAre("spec.autoscaling.minBrokers: must be at most maxBrokers, which is 6"));
  EXPECT_THAT(ClusterFaults(R"({"autoscaling":{"maxBrokers":6}})"), IsEmpty());
  EXPECT_THAT(TopicFaults(R"({"cluster":"c","partitions":8,"autoscaling":
                              {"maxPartitions":6,"targetBytesPerSecondPerPartition":"10Mi"}})"),
              ElementsAre("spec.autoscaling.maxPartitions: must be at least spec.partitions, which is 8"));
  EXPECT_THAT(TopicFaults(R"({"cluster":"c","autoscaling":{"maxPartitions":6}})"), ElementsAre());
}

}  // namespace
}  // namespace dohle::api
