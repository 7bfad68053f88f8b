// Checks that SchemaValidator can evaluate the operator's own CRDs, and that their rules report the expected
// errors.
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "operator/api/crd.h"
#include "operator/k8s/object.h"
#include "operator/local/schema_validator.h"

namespace dohle::local {
namespace {

using k8s::Json;
using ::testing::HasSubstr;

class CrdAdmissionTest : public testing::Test {
 protected:
  static std::string Refusal(const SchemaValidator& validator, Json& object, const Json* before = nullptr) {
    return std::string(Message(StatusOf(validator.Admit(object, before))));
  }
  static Json Object(const k8s::Resource& resource, const std::string& name, const std::string& spec) {
    Json object = k8s::NewObject(resource, {"default", name});
    object["spec"] = k8s::ReadJson(spec);
    return object;
  }

  const SchemaValidator clusters_ = SchemaValidator::For(k8s::kClusters);
  const SchemaValidator topics_ = SchemaValidator::For(k8s::kTopics);
};

TEST_F(CrdAdmissionTest, EmptyClusterGetsDefaults) {
  Json cluster = Object(k8s::kClusters, "quickstart", "{}");
  EXPECT_EQ(Refusal(clusters_, cluster), "");
  EXPECT_EQ(k8s::FindString(cluster, "spec.balance.mode"), "Auto");
  const Json before = cluster;
  EXPECT_EQ(Refusal(clusters_, cluster, &before), "");
  EXPECT_EQ(cluster, before) << "Defaulting must not change a complete object.";
}

TEST_F(CrdAdmissionTest, EnforcesClusterRules) {
  const std::pair<const char*, const char*> cases[] = {
      {R"({"borkers": 1})", "spec.borkers: unknown field, did you mean brokers?"},
      {R"({"brokers": "1"})", "spec.brokers: Invalid value: \"1\": must be of type integer"},
      {R"({"listeners": [{"name": "a", "type": "NodePort"}]})", "Add a listener of type Internal"},
      {R"({"config": {"log.dirs": "/x"}})", "Use spec.storage.volumes instead."},
      {R"({"balance": {"mode": "Off"}})", "spec.balance.mode: Unsupported value"},
      {R"({"resources": {"limts": {}}})", "spec.resources.limts: unknown field, did you mean limits?"},
      {R"({"resources": {"limits": {"memory": "lots"}}})", "spec.resources.limits.memory: Invalid value"},
      {R"({"podTemplate": {"spec": {"tolerations": [{"effect": "NoSchedul"}]}}})", "Unsupported value"},
      {R"({"podTemplate": {"spec": {"affinity": {"nodeAfinity": {}}}}})", "did you mean nodeAffinity?"},
      {R"({"podTemplate": {"spec": {"containers": [{"name": "a", "env": [{}]}]}}})", "env[0].name: Required"},
      {R"({"listeners": [{"name": "a"}, {"name": "a", "port": 1}]})", "spec.listeners[1]: Duplicate value"},
      {R"({"controllers": {"resources": {}}})", "set mode to Dedicated"},
      {R"({"balance": {"throttle": true}})", "spec.balance.throttle: Invalid value: true"},
      {R"({"roll": {"maxUnavailable": 0}})", "spec.roll.maxUnavailable: Invalid value: 0"},
      {R"({"storage": {"volumes": [{"name": "a", "size": "10GB"}]}})", "must be a size such as 10Gi"},
  };
  for (const auto& [spec, expected] : cases) {
    Json cluster = Object(k8s::kClusters, "c", spec);
    EXPECT_THAT(Refusal(clusters_, cluster), HasSubstr(expected)) << spec;
  }
  const std::pair<const char*, const char*> scaling[] = {
      {R"({"maxBrokers": 6, "targetDiskPercent": 95})", "targetDiskPercent"},
      {R"({"maxBrokers": 6, "minBrokers": 7, "targetCpuPercent": 50})", "minBrokers is more than maxBrokers"},
      {R"({"targetCpuPercent": 50})", "spec.autoscaling.maxBrokers: Required value"},
      {R"({"maxBrokers": 6, "targetBytesPerSecondPerBroker": "fast"})", "must be a size such as"},
  };
  for (const auto& [autoscaling, expected] : scaling) {
    Json cluster = Object(k8s::kClusters, "c", fmt::format(R"({{"autoscaling": {}}})", autoscaling));
    EXPECT_THAT(Refusal(clusters_, cluster), HasSubstr(expected)) << autoscaling;
  }
  Json named = Object(k8s::kClusters, "9lives", "{}");
  EXPECT_THAT(Refusal(clusters_, named), HasSubstr("A Cluster's name must be at most 40"));
}

TEST_F(CrdAdmissionTest, UnquotedScalarsAreAccepted) {
  Json cluster = Object(k8s::kClusters, "c", R"({
    "config": {"auto.create.topics.enable": false, "log.cleaner.min.cleanable.ratio": 0.1},
    "roll": {"maxUnavailable": 1}, "listeners": [{"name": "a", "advertisedPort": 443}],
    "resources": {"limits": {"cpu": 0.5}}, "balance": {"throttle": 1000, "networkBytesPerSecond": 125000000},
    "storage": {"volumes": [{"name": "a", "size": 1000000000}]}})");
  EXPECT_EQ(Refusal(clusters_, cluster), "");
  Json topic = Object(k8s::kTopics, "t", R"({
    "cluster": "c", "config": {"preallocate": true, "min.cleanable.dirty.ratio": 0.1},
    "autoscaling": {"maxPartitions": 6, "targetBytesPerSecondPerPartition": 1000000}})");
  EXPECT_EQ(Refusal(topics_, topic), "");
}

TEST_F(CrdAdmissionTest, AProtectionNeedsItsFieldsOnlyWhileItIsEnabled) {
  Json disabled =
      Object(k8s::kClusters, "c", R"({"maintenance": {"enabled": false}, "link": {"enabled": false},
    "listeners": [{"name": "a", "authentication": {"enabled": false}, "networkPolicyPeers": [{}]}]})");
  EXPECT_EQ(Refusal(clusters_, disabled), "");
  Json enabled = Object(k8s::kClusters, "c", R"({"maintenance": {"enabled": true}})");
  EXPECT_THAT(Refusal(clusters_, enabled),
              testing::HasSubstr("windows is required, unless enabled is false"));
}

TEST_F(CrdAdmissionTest, EnforcesTopicRules) {
  Json topic = Object(k8s::kTopics, "orders", R"({"cluster": "quickstart", "partitions": 3})");
  ASSERT_EQ(Refusal(topics_, topic), "");
  const Json before = topic;
  const std::pair<const char*, const char*> changes[] = {
      {R"({"spec": {"cluster": "other"}})", "cluster cannot be changed"},
      {R"({"spec": {"topicName": "x"}})", "topicName cannot be changed"},
      {R"({"spec": {"cluster": null}})", "Set either cluster"},
      {R"({"spec": {"partitions": 0}})",
       "spec.partitions: Invalid value: 0: should be greater than or equal to"},
  };
  for (const auto& [patch, expected] : changes) {
    Json changed = before;
    changed.merge_patch(k8s::ReadJson(patch));
    EXPECT_THAT(Refusal(topics_, changed, &before), HasSubstr(expected)) << patch;
  }
  Json grown = before;
  grown["spec"]["partitions"] = 6;
  EXPECT_EQ(Refusal(topics_, grown, &before), "");
  Json withdrawn = before;
  withdrawn["spec"]["preserveKeyOrder"] = Json::object();
  EXPECT_EQ(Refusal(topics_, withdrawn, &grown), "") << "the brokers may have refused the growth";
}

TEST_F(CrdAdmissionTest, AutoscalingIsAbsentUnlessConfigured) {
  Json cluster = Object(k8s::kClusters, "c", "{}");
  EXPECT_EQ(Refusal(clusters_, cluster), "");
  EXPECT_FALSE(cluster["spec"].contains("autoscaling"));
  Json scaled = Object(k8s::kClusters, "c", R"({"autoscaling": {"maxBrokers": 6}})");
  EXPECT_EQ(Refusal(clusters_, scaled), "");
  EXPECT_EQ(k8s::FindInt(scaled, "spec.autoscaling.targetDiskPercent", 0), 80);
  Json topic = Object(k8s::kTopics, "t",
                      R"({"cluster": "c", "autoscaling": {"maxPartitions": 6, "targetLagSeconds": 5}})");
  EXPECT_EQ(Refusal(topics_, topic), "");
  EXPECT_EQ(k8s::FindString(topic, "spec.autoscaling.keyOrder"), "Strict");
  Json few = topic;
  few["spec"]["partitions"] = 7;
  EXPECT_THAT(Refusal(topics_, few), HasSubstr("autoscaling.maxPartitions is less than partitions"));
  Json plain = Object(k8s::kTopics, "t", R"({"cluster": "c", "autoscaling": {"maxPartitions": 6}})");
  EXPECT_EQ(Refusal(topics_, plain), "");
}

}  // namespace
}  // namespace dohle::local
