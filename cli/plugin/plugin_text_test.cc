#include "cli/plugin/plugin_text.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

namespace dohle::plugin {
namespace {

using k8s::Json;
using ::testing::HasSubstr;
using ::testing::Not;

constexpr char kCluster[] = R"({
  "kind": "Cluster", "metadata": {"name": "main", "namespace": "kafka", "annotations": {"dohle.dev/stop": "2"},
    "managedFields": [{"manager": "x"}]},
  "spec": {"brokers": 3, "config": {"log.retention.hours": "1", "ssl.keystore.password": "hush"}},
  "status": {
    "progress": {"operation": "RollingRestart", "unit": "restart", "total": 3, "remaining": 2},
    "observedGeneration": 1, "phase": "Updating", "clusterId": "abc", "replicas": 3, "readyReplicas": 2, "underReplicatedPartitions": 4,
    "offlinePartitions": 0,
    "upgrade": {"image": "dohle-broker:2", "version": "0.2.0", "since": "2026-11-21T12:00:00Z",
      "levels": {"kraft.version": "1", "metadata.version": "30"}, "availableImage": "dohle-broker:3"},
    "listeners": [{"name": "internal", "bootstrap": "main-bootstrap.kafka.svc:9092"}],
    "conditions": [{"type": "Ready", "status": "False", "reason": "Pending", "message": "2 steps to take"}],
    "brokers": [{"id": 0, "pod": "main-broker-0", "node": "n1", "ready": true, "leaders": 5, "replicas": 9, "bytes": 1610612736}],
    "plan": [
      {"action": "RestartBroker", "object": "Pod/main-broker-1", "reason": "its configuration has changed"},
      {"action": "RestartBroker", "object": "Pod/main-broker-2", "reason": "likewise", "blockedBy": "broker 1 restarts"}]}})";

TEST(PluginTextTest, ObjectStorage) {
  Json cluster = k8s::ReadJson(kCluster);
  cluster["status"]["objectStorage"] = {{"url", "s3://acme/main"}, {"remoteBytes", 1610612736}};
  EXPECT_THAT(StatusText(cluster, 0),
              HasSubstr("s3://acme/main, 1.5 GiB remote, Unknown waiting for upload\n"));
}

TEST(PluginTextTest, Autoscaling) {
  Json cluster = k8s::ReadJson(kCluster);
  cluster["status"]["autoscaling"] = {{"reason", "AtMaxBrokers"}, {"message", "Raise the limit."}};
  EXPECT_THAT(StatusText(cluster, 0), HasSubstr("Autoscaling        (AtMaxBrokers) Raise the limit.\n"));
}

TEST(PluginTextTest, Zones) {
  Json cluster = k8s::ReadJson(kCluster);
  cluster["status"]["lastHeartbeatTime"] = "1970-01-01T00:00:01Z";
  cluster["status"]["faultTolerance"] =
      k8s::ReadJson(R"({"zones": [{"name": "a", "nodes": [{"id": 0}, {"id": 3}],
      "brokers": 2, "readyBrokers": 1, "partitionsSurvive": true, "quorumSurvives": false}]})");
  EXPECT_THAT(StatusText(cluster, 2000), ::testing::ContainsRegex("a +0,3 +1/2 +yes +no"));
  EXPECT_THAT(StatusText(cluster, 86'400'000),
              ::testing::ContainsRegex("a +0,3 +Unknown/2 +Unknown +Unknown"));
}

TEST(PluginTextTest, Status) {
  EXPECT_EQ(
      StatusText(k8s::ReadJson(kCluster), 0),
      "Cluster            kafka/main\n"
      "Phase              Updating\n"
      "Rolling restart    [######--------------] 33%, 1 of 3 restarts\n"
      "Cluster id         abc\n"
      "Brokers            2 of 3 ready, 3 desired\n"
      "Stopped            node 2\n"
      "Partitions         0 offline, 4 under-replicated\n"
      "Version            0.2.0, image dohle-broker:2, since 2026-11-21T12:00:00Z\n"
      "Feature levels     kraft.version 1, metadata.version 30\n"
      "Available          dohle-broker:3 is the operator's default image. Set spec.image to upgrade to it.\n"
      "Listener internal  main-bootstrap.kafka.svc:9092\n"
      "Ready              False (Pending) 2 steps to take\n"
      "\n"
      "BROKER  POD            NODE  READY    LEADERS  REPLICAS  SIZE     VERSION\n"
      "0       main-broker-0  n1    yes      5        9         1.5 GiB  -\n"
      "2       -              -     stopped  -        -         -        -\n"
      "\n"
      "Plan: 2 steps\n"
      "  1. RestartBroker Pod/main-broker-1: its configuration has changed\n"
      "  2. RestartBroker Pod/main-broker-2: likewise\n"
      "     Blocked: broker 1 restarts\n");
  EXPECT_THAT(PlanText(k8s::ReadJson(R"({"status":{"phase":"Degraded"}})")), HasSubstr("cannot observe"));
  EXPECT_EQ(PlanText(k8s::ReadJson(R"({"status":{"phase":"Ready","offlinePartitions":0}})")),
            "Plan: nothing to do\n");
  EXPECT_EQ(PlanText(k8s::ReadJson(R"({"status":{"plan":[{"action":"A","object":"B","reason":"c"}]}})")),
            "Plan: 1 step\n  1. A B: c\n");
}

TEST(PluginTextTest, StatusGivesEachPieceOfAdviceOnce) {
  const std::string text = StatusText(k8s::ReadJson(R"({"status": {"conditions": [
      {"type": "Ready", "status": "False", "reason": "A", "message": "It is full. Add a disk."},
      {"type": "Degraded", "status": "True", "reason": "B", "message": "Blocked: no room. Add a disk."},
      {"type": "Reconciling", "status": "True", "reason": "A", "message": "It is full. Add a disk."}],
    "plan": [{"action": "A", "object": "a", "blockedBy": "no room"}, {"action": "B", "object": "b", "blockedBy": "x"},
             {"action": "C", "object": "c", "blockedBy": "x"}]}})"),
                                      0);
  EXPECT_EQ(text.find("Add a disk."), text.rfind("Add a disk."));
  EXPECT_THAT(text, HasSubstr("(B) Blocked: no room. See the condition Ready.\n\n"));
  EXPECT_THAT(text,
              HasSubstr("  1. A a\n     Blocked: see the condition Degraded\n  2. B b\n     Blocked: x\n"
                        "  3. C c\n     Blocked: see the step for b\n"));
}

TEST(PluginTextTest, OnlyThePlanListsEachSupportingObject) {
  const Json cluster = k8s::ReadJson(R"({"status": {"plan": [
      {"action": "Create", "object": "Service/a", "reason": "the Cluster needs this Service"},
      {"action": "StartBroker", "object": "Pod/b", "reason": "the broker needs a Pod"},
      {"action": "Update", "object": "Pod/c", "reason": "metadata.labels is out of date"}]}})");
  EXPECT_THAT(StatusText(cluster, 0),
              testing::EndsWith(
                  "  1. Prepare 2 supporting objects\n  2. StartBroker Pod/b: the broker needs a Pod\n"));
  EXPECT_THAT(PlanText(cluster), HasSubstr("3. Update Pod/c: metadata.labels is out of date"));

  const Json scaling = k8s::ReadJson(R"({"status": {"plan": [
      {"action": "Update", "object": "PodDisruptionBudget/a", "reason": "spec.minAvailable is out of date"},
      {"action": "Throttle", "object": "Cluster/a", "reason": "the replication throttle is applied"}]}})");
  EXPECT_THAT(StatusText(scaling, 0), testing::EndsWith("Plan: 1 step\n  1. Prepare 1 supporting object\n"));
}

TEST(PluginTextTest, AStaleStatusIsUnknown) {
  Json cluster = k8s::ReadJson(kCluster);
  cluster["status"]["lastHeartbeatTime"] = "1970-01-01T00:00:01Z";
  for (const char* part :
       {"Phase              Unknown", "Unknown of 3 ready", "Unknown offline", "Unknown (StatusStale)",
        "n1    Unknown  Unknown  Unknown   Unknown", "Plan: Unknown"})
    EXPECT_THAT(StatusText(cluster, 600'000), HasSubstr(part));
}

TEST(PluginTextTest, StatusShowsProtocolsAndCertificates) {
  Json cluster = k8s::ReadJson(kCluster);
  cluster["status"].update(k8s::ReadJson(R"({"internalTls": "Required",
      "listeners": [{"name": "internal", "bootstrap": "main:9092", "protocol": "SASL_SSL"}],
      "certificates": [{"name": "nodes", "phase": "Valid", "notAfter": "2027-01-01T00:00:00Z"}]})"));
  const std::string text = StatusText(cluster, 0);
  for (const char* line : {"Listener internal  main:9092 (SASL_SSL)\n", "Internal TLS       Required\n",
                           "Certificate nodes  Valid, expires 2027-01-01T00:00:00Z\n"})
    EXPECT_NE(text.find(line), std::string::npos) << text;
}

TEST(PluginTextTest, ABrokerIsStoppedWhileItsPodTerminates) {
  const Json cluster = k8s::ReadJson(R"({"metadata":{"name":"main","annotations":{"dohle.dev/stop":"2"}},
    "status":{"brokers":[{"id":2,"pod":"main-broker-2","node":"n2","ready":false}]}})");
  EXPECT_THAT(StatusText(cluster, 0), HasSubstr("main-broker-2  n2    stopped"));
}

TEST(PluginTextTest, DedicatedControllersHaveATable) {
  const Json cluster = k8s::ReadJson(R"({"status":{"controllers":[
    {"id":1000,"pod":"main-controller-1000","node":"n1","ready":true,"voter":true,"active":true,"version":"0.2.0"},
    {"id":1001,"pod":"main-controller-1001","ready":false}]}})");
  EXPECT_THAT(StatusText(cluster, 0),
              HasSubstr("CONTROLLER  POD                   NODE  READY  VOTES    ACTIVE   VERSION\n"
                        "1000        main-controller-1000  n1    yes    yes      yes      0.2.0\n"
                        "1001        main-controller-1001  -     no     Unknown  Unknown  -\n"
                        "\n"
                        "Plan: Unknown"));
}

// No object from the API server may cause an exception.
TEST(PluginTextTest, HandlesMalformedObjects) {
  for (
      const char* text :
      {"{}", "[]", "7",
       R"({"status":{"plan":[1,"x",null],"brokers":{},"conditions":[[]],"upgrade":{"image":"x","levels":{"a":7}}}})"}) {
    EXPECT_THAT(StatusText(k8s::ReadJson(text), 0), HasSubstr("Cluster")) << text;
    EXPECT_THAT(ReportText({k8s::ReadJson(text)}), HasSubstr("List")) << text;
  }
}

TEST(PluginTextTest, AReportHasNoSecrets) {
  const std::string report = ReportText(
      {k8s::ReadJson(kCluster),
       k8s::ReadJson(
           R"({"kind":"ConfigMap","data":{"server.properties":"log.dirs=/x\nsasl.jaas.config=hush\n"}})"),
       k8s::ReadJson(
           R"({"kind":"Pod","spec":{"env":[{"name":"KEY_PASSWORD","value":"hush"},{"name":"A","value":"shown"}]}})")});
  EXPECT_THAT(report, Not(HasSubstr("hush")));
  EXPECT_THAT(report, Not(HasSubstr("managedFields")));
  EXPECT_THAT(report, HasSubstr("log.dirs=/x\\nsasl.jaas.config=(redacted)"));
  EXPECT_THAT(report, HasSubstr("shown"));
  EXPECT_THAT(report, HasSubstr("log.retention.hours"));
}

TEST(PluginTextTest, RedactsNumbersAndJsonInsideStrings) {
  Json cluster = k8s::ReadJson(R"({"spec":{"config":{"ssl.key.password":314159}}})");
  cluster["metadata"]["annotations"]["kubectl.kubernetes.io/last-applied-configuration"] =
      R"({"spec":{"config":{"ssl.keystore.password":"hush","compression.type":"zstd"}}})";
  const std::string report = ReportText({cluster});
  EXPECT_THAT(report, Not(HasSubstr("hush")));
  EXPECT_THAT(report, Not(HasSubstr("314159")));
  EXPECT_THAT(report, HasSubstr("zstd"));
}

TEST(PluginTextTest, RedactsDigestsThatCoverSecrets) {
  Json pod = k8s::ReadJson(R"({"spec":{"volumes":[{"configMap":{"name":"main-config-0123456789abcdef"}}]}})");
  Json& annotations = pod["metadata"]["annotations"];
  annotations["dohle.dev/revision"] = "0123456789abcdef";
  annotations["dohle.dev/pod-settings"] = R"({"config":{"ssl.key.password":"0123456789abcdef"}})";
  const std::string report = ReportText({pod});
  EXPECT_THAT(report, Not(HasSubstr("0123456789abcdef")));
  EXPECT_THAT(report, HasSubstr("main-config-(redacted)"));
}

}  // namespace
}  // namespace dohle::plugin
