#include "operator/resources/pod_overrides.h"

#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "operator/api/decode.h"
#include "operator/api/user.h"
#include "operator/resources/pod.h"
#include "operator/resources/pod_settings.h"

namespace dohle::resources {
namespace {

using k8s::Json;

Json PodWithOverrides(const std::string& spec, int32_t id = 0, const Options& options = {}) {
  k8s::ObjectMeta meta;
  meta.name = {"kafka", "demo"};
  const auto decoded = api::DecodeClusterSpec({{"spec", k8s::ReadJson(spec)}}, api::UnknownFields::kRejected);
  EXPECT_EQ(api::ToString(decoded.errors), "");
  return BuildPod({meta, decoded.value, options}, {.id = id}, {}).body;
}

std::string RestartReasonBetween(const Json& before, const Json& after) {
  const auto record = [](const Json& pod) {
    return pod["metadata"]["annotations"][std::string(kPodSettingsAnnotation)].get<std::string>();
  };
  return ChangesSince(record(before), k8s::ReadJson(record(after))).value_or("unknown");
}

constexpr char kWithSidecar[] = R"({"rack":{"topologyKey":"zone"},"podTemplate":{"spec":{
    "securityContext":{"runAsUser":7},"volumes":[{"name":"keys"}],"initContainers":[{"name":"prepare","image":"i"}],
    "containers":[{"name":"agent","image":"i","securityContext":{"capabilities":{"add":["NET_BIND_SERVICE"]}}},
                  {"name":"broker","env":[{"name":"A"}],"securityContext":{"runAsGroup":8}}]}}})";

TEST(PodOverridesTest, MergesTheTemplate) {
  Json spec = PodWithOverrides(kWithSidecar)["spec"];
  EXPECT_EQ(spec["securityContext"]["fsGroup"], 7);
  EXPECT_EQ(spec["securityContext"]["runAsNonRoot"], true);
  EXPECT_EQ(spec["volumes"].back()["name"], "keys");
  EXPECT_EQ(spec["containers"][0]["env"].back()["name"], "A");
  EXPECT_EQ(spec["containers"][0]["securityContext"]["readOnlyRootFilesystem"], true);
  EXPECT_EQ(spec["containers"][1]["securityContext"], k8s::ReadJson(R"({"allowPrivilegeEscalation":false,
      "capabilities":{"add":["NET_BIND_SERVICE"],"drop":["ALL"]}})"));
  EXPECT_EQ(spec["initContainers"][0]["securityContext"]["runAsGroup"], 8);
  EXPECT_EQ(spec["initContainers"][1]["name"], "prepare");
}

TEST(PodOverridesTest, TheClusterOrTheOperatorCanOmitTheUserIds) {
  const auto has_ids = [](const char* spec, api::UserIds by_default) {
    return k8s::WriteJson(PodWithOverrides(spec, 0, {.user_ids = by_default})).find("65532") !=
           std::string::npos;
  };
  EXPECT_TRUE(has_ids("{}", api::UserIds::kFixed));
  EXPECT_FALSE(has_ids("{}", api::UserIds::kPlatform));
  EXPECT_FALSE(has_ids(R"({"podTemplate":{"userIds":"Platform"}})", api::UserIds::kFixed));
  EXPECT_TRUE(has_ids(R"({"podTemplate":{"userIds":"Fixed"}})", api::UserIds::kPlatform));
}

TEST(PodOverridesTest, ControllersInheritTheTemplateUnlessTheyHaveTheirOwn) {
  const auto user = [](const std::string& controllers) {
    const std::string spec = R"({"podTemplate":{"spec":{"securityContext":{"runAsUser":7}}},"controllers":)";
    return k8s::FindInt(PodWithOverrides(spec + controllers + "}", 1000), "spec.securityContext.runAsUser",
                        0);
  };
  EXPECT_EQ(user(R"({"mode":"Dedicated"})"), 7);
  EXPECT_EQ(user(R"({"mode":"Dedicated","podTemplate":{}})"), 65532);
}

TEST(PodOverridesTest, EachRoleHasItsOwnScheduling) {
  const auto pod = [](const std::string& pool, int32_t id) {
    Json spec = k8s::ReadJson(R"({"podTemplate":{"spec":{"nodeSelector":{"pool":"large"}}}})");
    spec["controllers"]["mode"] = "Dedicated";
    spec["controllers"]["podTemplate"]["spec"]["nodeSelector"]["pool"] = pool;
    return PodWithOverrides(k8s::WriteJson(spec), id);
  };
  EXPECT_EQ(k8s::FindString(pod("small", 0), "spec.nodeSelector.pool"), "large");
  EXPECT_EQ(k8s::FindString(pod("small", 1000), "spec.nodeSelector.pool"), "small");
  EXPECT_EQ(RestartReasonBetween(pod("small", 0), pod("tiny", 0)), "");
  EXPECT_EQ(RestartReasonBetween(pod("small", 1000), pod("tiny", 1000)), "podTemplate.spec.nodeSelector");
}

TEST(PodOverridesTest, OnlyAChangedTemplateRestartsPods) {
  const Json plain = PodWithOverrides("{}");
  const Json changed = PodWithOverrides(R"({"podTemplate":{"spec":{"volumes":[{"name":"a"}]}}})");
  EXPECT_EQ(RestartReasonBetween(plain, changed), "podTemplate");
  EXPECT_EQ(RestartReasonBetween(changed, plain), "podTemplate");
  EXPECT_EQ(PodWithOverrides(R"({"podTemplate":{"trialSeconds":5,"spec":{"volumes":[]}}})"), plain);
  EXPECT_EQ(RestartReasonBetween(plain, PodWithOverrides("{}", 0, {.user_ids = api::UserIds::kPlatform})),
            "");
  // If this digest changed, an upgrade of the operator would restart every Pod that has a template.
  EXPECT_EQ(RecordedPodTemplate(
                changed["metadata"]["annotations"][std::string(kPodSettingsAnnotation)].get<std::string>()),
            "869a8177016c53d4");
}

TEST(PodOverridesTest, LocalModeIgnoresTheTemplate) {
  const Options local{.addressing = Addressing::kPodIp};
  EXPECT_EQ(PodWithOverrides(kWithSidecar, 0, local),
            PodWithOverrides(R"({"rack":{"topologyKey":"zone"}})", 0, local));
}

TEST(PodOverridesTest, ValidationProtectsEverythingThatTheOperatorDefines) {
  const auto is_rejected = [](const Json& spec) {
    return !api::DecodeClusterSpec({{"spec", {{"podTemplate", {{"spec", spec}}}}}}).errors.empty();
  };
  const auto with = [](const char* key, const Json& item, Json parent = Json::object()) {
    parent[key] = Json::array({item});
    return parent;
  };
  const Json node = {{"name", "broker"}};
  const Json sidecar = {{"name", "agent"}, {"image", "i"}};
  ASSERT_FALSE(is_rejected(with("containers", node)) || is_rejected(with("containers", sidecar)));
  for (const int32_t id : {0, 1000}) {
    Json spec =
        PodWithOverrides(R"({"rack":{"topologyKey":"zone"},"controllers":{"mode":"Dedicated"}})", id)["spec"];
    for (const Json& volume : spec["volumes"]) EXPECT_TRUE(is_rejected(with("volumes", volume))) << volume;
    for (const Json& init : spec["initContainers"]) EXPECT_TRUE(is_rejected(with("initContainers", init)));
    const Json& own = spec["containers"][0];
    for (const char* key : {"env", "volumeMounts"}) {
      for (const Json& item : own[key])
        EXPECT_TRUE(is_rejected(with("containers", with(key, item, node)))) << item;
    }
    for (const Json& port : own["ports"])
      EXPECT_TRUE(is_rejected(with("containers", with("ports", port, sidecar)))) << port;
  }
}

}  // namespace
}  // namespace dohle::resources
