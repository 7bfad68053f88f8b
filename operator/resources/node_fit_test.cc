#include "operator/resources/node_fit.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

namespace dohle::resources {
namespace {

using k8s::Json;
using k8s::ReadJson;

TEST(NodeFitTest, ATolerationMustCoverTheKeyTheValueAndTheEffect) {
  const Json node = ReadJson(R"({"spec":{"taints":[{"key":"pool","value":"db","effect":"NoSchedule"}]}})");
  const auto tolerates = [&](const char* toleration) {
    return ToleratesTaints(ReadJson(fmt::format(R"({{"spec":{{"tolerations":[{}]}}}})", toleration)), node,
                           "NoSchedule");
  };
  EXPECT_TRUE(tolerates(R"({"key":"pool","value":"db"})"));
  EXPECT_TRUE(tolerates(R"({"operator":"Exists"})"));
  EXPECT_FALSE(tolerates(R"({"key":"pool","value":"web"})"));
  EXPECT_FALSE(tolerates(R"({"key":"pool","operator":"Exists","effect":"NoExecute"})"));
  EXPECT_FALSE(tolerates(""));
  EXPECT_TRUE(ToleratesTaints(Json::object(), node, "NoExecute"));
}

TEST(NodeFitTest, OneTermOfAnAffinityMustMatchCompletely) {
  const Json node = ReadJson(R"({"metadata":{"name":"n1","labels":{"a.io/zone":"a","cores":"8"}}})");
  const auto attaches = [&](const char* terms) {
    constexpr const char* kVolume =
        R"({{"spec":{{"nodeAffinity":{{"required":{{"nodeSelectorTerms":[{}]}}}}}}}})";
    return CanAttach(ReadJson(fmt::format(kVolume, terms)), node);
  };
  EXPECT_TRUE(CanAttach(Json::object(), node));
  EXPECT_TRUE(attaches(R"({"matchExpressions":[{"key":"a.io/zone","operator":"In","values":["b"]}]},
                          {"matchFields":[{"key":"metadata.name","operator":"In","values":["n1"]}]})"));
  EXPECT_TRUE(attaches(R"({"matchExpressions":[{"key":"cores","operator":"Gt","values":["4"]},
                                               {"key":"gpu","operator":"NotIn","values":["x"]}]})"));
  EXPECT_FALSE(attaches(R"({"matchExpressions":[{"key":"cores","operator":"Exists"},
                                                {"key":"a.io/zone","operator":"DoesNotExist"}]})"));
  EXPECT_FALSE(attaches("{}"));
}

TEST(NodeFitTest, SidecarsAddUpButOtherInitContainersDoNot) {
  const Json pod = ReadJson(R"({"spec":{
      "initContainers":[{"resources":{"requests":{"cpu":"1"}}},
                        {"restartPolicy":"Always","resources":{"requests":{"cpu":"500m"}}}],
      "containers":[{"resources":{"requests":{"cpu":"1"}}}]}})");
  const Json node = ReadJson(R"({"status":{"allocatable":{"cpu":"3","pods":"110"}}})");
  ResourceRequests requests;
  requests.Add(pod);
  Json finished = pod;
  finished["status"]["phase"] = "Succeeded";
  requests.Add(finished);
  EXPECT_TRUE(requests.LeaveRoomFor(pod, node));
  requests.Add(ReadJson(R"({"spec":{"containers":[{"resources":{"requests":{"cpu":"1m"}}}]}})"));
  EXPECT_FALSE(requests.LeaveRoomFor(pod, node));
}

}  // namespace
}  // namespace dohle::resources
