#include "operator/api/crd.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "operator/api/decode.h"
#include "operator/api/encode.h"
#include "operator/api/kinds.h"
#include "operator/api/owned_config.h"

namespace dohle::api {
namespace {

using Json = nlohmann::json;
using ::testing::HasSubstr;

const Json& Schema(const Json& crd) { return crd["spec"]["versions"][0]["schema"]["openAPIV3Schema"]; }

// Applies the schema's defaults as the API server does: from the top down, and only within objects and list
// items that exist.
void FillDefaults(const Json& schema, Json& value) {
  if (value.is_object() && schema.contains("properties")) {
    for (const auto& [name, property] : schema["properties"].items()) {
      if (!value.contains(name) && property.contains("default")) value[name] = property["default"];
      if (value.contains(name)) FillDefaults(property, value[name]);
    }
  } else if (value.is_array()) {
    for (Json& item : value) FillDefaults(schema["items"], item);
  }
}

TEST(CrdTest, SchemaDefaultsMatchDecodingDefaults) {
  const Json cluster_crd = CrdOf(k8s::kClusters);
  for (const char* text :
       {"{}", R"({"spec":{"storage":{"volumes":[{"name":"a"}]},"listeners":[{"name":"x"}]}})",
        R"({"spec":{"podTemplate":{"livenessProbe":{"periodSeconds":9}}}})"}) {
    Json object = Json::parse(text);
    const Json decoded = EncodeSpec(DecodeClusterSpec(object).value);
    FillDefaults(Schema(cluster_crd), object);
    object["spec"].erase("config");
    EXPECT_EQ(EncodeSpec(DecodeClusterSpec(object).value), decoded) << text;
    // The schema fills in the same values as decoding, except in lists and in fields that are kept if omitted.
    const Json filled = object["spec"].flatten(), leaves = decoded.flatten();
    for (const auto& [path, value] : leaves.items()) {
      if (path == "/brokers" || path.starts_with("/controllers") || path.find("/0/") != std::string::npos)
        continue;
      EXPECT_EQ(filled.value(path, Json()), value) << path;
    }
  }
  Json topic = Json::parse(R"({"spec":{"cluster":"c"}})");
  const Json decoded = EncodeSpec(DecodeTopicSpec(topic).value);
  FillDefaults(Schema(CrdOf(k8s::kTopics)), topic);
  EXPECT_EQ(topic["spec"], decoded);
}

void ExpectNoDefaultInLists(const Json& schema, const std::string& path, bool in_list) {
  EXPECT_FALSE(in_list && schema.contains("default")) << path;
  if (schema.contains("items")) ExpectNoDefaultInLists(schema["items"], path + "[]", true);
  if (!schema.contains("properties")) return;
  for (const auto& [name, property] : schema["properties"].items())
    ExpectNoDefaultInLists(property, path + "." + name, in_list);
}

// Otherwise a second `kubectl apply` prints "configured", and two managers of the same manifest conflict.
TEST(CrdTest, NoItemOfAListHasADefault) {
  for (const Kind& kind : Kinds())
    ExpectNoDefaultInLists(Schema(CrdOf(kind.resource)), std::string(kind.resource.kind), false);
  EXPECT_EQ(Listener{}.port, 9092) << "Update kListenersRules.";
}

// Checks the API server's requirements for structural schemas that our generator could violate.
void CheckStructural(const Json& schema, const std::string& path) {
  const bool int_or_string = schema.contains("x-kubernetes-int-or-string");
  if (!schema.contains("x-kubernetes-preserve-unknown-fields")) {
    EXPECT_NE(schema.contains("type"), int_or_string) << path;
  } else if (!schema.contains("type")) {
    EXPECT_FALSE(schema.contains("x-kubernetes-validations")) << "CEL cannot read the untyped field " << path;
  }
  if (path != ".metadata") {
    EXPECT_FALSE(schema.contains("properties") && schema.contains("additionalProperties")) << path;
  }
  if (schema.contains("x-kubernetes-list-map-keys")) {
    for (const Json& key : schema["x-kubernetes-list-map-keys"]) {
      const Json& required = schema["items"].value("required", Json::array());
      EXPECT_NE(std::find(required.begin(), required.end(), key), required.end()) << path;
    }
  }
  EXPECT_EQ(schema.value("type", "") == "array", schema.contains("items")) << path;
  for (const Json& rule : schema.value("x-kubernetes-validations", Json::array())) {
    const auto message = rule["message"].get<std::string>();
    EXPECT_LE(message.size(), 2048u) << path;
    EXPECT_EQ(message.find('\n'), std::string::npos) << path;
    EXPECT_FALSE(rule["rule"].get<std::string>().empty()) << path;
  }
  const Json properties = schema.value("properties", Json::object());
  for (const auto& [name, property] : properties.items()) {
    // The fields of Kubernetes' own types have no description at all.
    EXPECT_NE(property.value("description", "none"), "") << path << "." << name;
    CheckStructural(property, path + "." + name);
  }
  if (schema.contains("items")) CheckStructural(schema["items"], path + "[]");
  if (schema.contains("additionalProperties")) CheckStructural(schema["additionalProperties"], path + "{}");
}

TEST(CrdTest, TheSchemasAreStructural) {
  for (const Kind& kind : Kinds()) CheckStructural(Schema(CrdOf(kind.resource)), "");
}

TEST(CrdTest, CrdsStayWithinSizeLimit) {
  for (const Kind& kind : Kinds()) EXPECT_LE(CrdOf(kind.resource).dump().size(), kMaxCrdBytes);
}

TEST(CrdTest, NoDefaultCanReduceACluster) {
  Json object = Json::parse(R"({"spec":{"controllers":{"storage":{}},"autoscaling":{}}})");
  FillDefaults(Schema(CrdOf(k8s::kClusters)), object);
  for (const char* path : {"/brokers", "/controllers/mode", "/storage/volumes", "/autoscaling/minBrokers",
                           "/controllers/replicas", "/controllers/storage/size"}) {
    EXPECT_FALSE(object["spec"].contains(Json::json_pointer(path))) << path;
  }
  object = Json::parse(R"({"spec":{"storage":{"volumes":[{"name":"a"}]}}})");
  FillDefaults(Schema(CrdOf(k8s::kClusters)), object);
  EXPECT_EQ(object["spec"]["storage"]["volumes"][0].size(), 1u);
}

TEST(CrdTest, ScalesBrokers) {
  EXPECT_EQ(CrdOf(k8s::kClusters)["spec"]["versions"][0]["subresources"]["scale"]["specReplicasPath"],
            ".spec.brokers");
}

TEST(CrdTest, RefusesEveryOwnedConfigKey) {
  const Json crd = CrdOf(k8s::kClusters);
  const Json& forbidden = Schema(crd)["properties"]["spec"]["properties"]["config"]["properties"];
  size_t keys = 0;
  for (const OwnedConfig& owned : OwnedBrokerConfig()) {
    if (!owned.in_crd) continue;
    for (const std::string_view key : owned.keys) {
      EXPECT_THAT(forbidden.value(std::string(key), Json()).dump(), HasSubstr(std::string(owned.advice)));
      EXPECT_EQ(FindOwnedBrokerConfig(key), &owned);
      ++keys;
    }
  }
  EXPECT_GT(keys, 15u);
  EXPECT_NE(FindOwnedBrokerConfig("config.providers"), nullptr);
  EXPECT_EQ(FindOwnedBrokerConfig("num.partitions"), nullptr);
}

}  // namespace
}  // namespace dohle::api
