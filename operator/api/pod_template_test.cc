#include "operator/api/pod_template.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "operator/api/decode.h"

namespace dohle::api {
namespace {

std::string PodTemplateErrors(const std::string& spec) {
  nlohmann::json cluster;
  cluster["spec"]["podTemplate"]["spec"] = nlohmann::json::parse(spec);
  return ToString(DecodeClusterSpec(cluster, UnknownFields::kRejected).errors);
}

TEST(PodTemplateTest, AcceptsAdditions) {
  EXPECT_EQ(PodTemplateErrors("{}"), "");
  EXPECT_EQ(PodTemplateErrors(R"({"securityContext":{"runAsUser":7},"volumes":[{"name":"keys"}],
      "initContainers":[{"name":"prepare","image":"i"}],
      "containers":[{"name":"broker","env":[{"name":"KAFKA_NUM_PARTITIONS","value":"3"}],"envFrom":null,
                     "volumeMounts":[{"name":"keys","mountPath":"/etc/dohle-keys"}]},
                    {"name":"agent","image":"i","ports":[{"containerPort":9404,"protocol":"UDP"}],
                     "volumeMounts":[{"name":"volume-data","mountPath":"/var/lib/dohle"}]}]})"),
            "");
}

TEST(PodTemplateTest, RejectsOverridesThatBreakTheNode) {
  const std::pair<const char*, const char*> cases[] = {
      {R"({"hostNetwork":true})", "spec.podTemplate.spec.hostNetwork is not a known field"},
      {R"({"containers":[{"name":"broker","resources":{}}]})", "Use the Cluster's field resources instead"},
      {R"({"containers":[{"name":"broker","command":["sh"]}]})", "containers[0].command cannot be set"},
      {R"({"containers":[{"name":"broker","ports":[]}]})", "Use spec.listeners instead"},
      {R"({"containers":[{"name":"kafka","env":[]}]})", "with the name broker"},
      {R"({"containers":[{"name":"broker"},{"name":"broker"}]})", "containers[1].name is already used"},
      {R"({"initContainers":[{"name":"broker","image":"i"}]})", "must not be broker"},
      {R"({"containers":[{"name":"a","image":"i","ports":[{"containerPort":9404}]}]})",
       "port metrics (9404)"},
      {R"({"containers":[{"name":"a","image":"i","ports":[{"name":"metrics"}]}]})", "port metrics (9404)"},
      {R"({"containers":[{"name":"broker","env":[{"name":"KAFKA_LOG_DIRS"}]}]})", "spec.storage.volumes"},
      {R"({"containers":[{"name":"broker","volumeMounts":[{"mountPath":"/var"}]}]})", "/var/lib/dohle,"},
      {R"({"containers":[{"name":"broker","volumeMounts":[{"mountPath":"tmp/../etc//dohle/x"}]}]})",
       "/etc/dohle,"},
      {R"({"volumes":[{"name":"volume-x"}]})", "belong to the operator's volumes"},
      {R"({"volumes":{}})", "spec.podTemplate.spec.volumes must be a list"},
      {R"({"containers":[7,{"name":7}]})",
       "containers[0] must be an object; spec.podTemplate.spec.containers[1].name is required"},
      {R"({"securityContext":[]})", "spec.podTemplate.spec.securityContext must be an object"}};
  for (const auto& [spec, error] : cases)
    EXPECT_THAT(PodTemplateErrors(spec), testing::HasSubstr(error)) << spec;
}

}  // namespace
}  // namespace dohle::api
