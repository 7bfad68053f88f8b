#include "operator/api/external_access.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "operator/api/decode.h"

namespace dohle::api {
namespace {

// Returns the errors of a spec whose second listener has the given JSON members.
std::string ExternalListenerErrors(const std::string& members) {
  const std::string text =
      R"({"spec":{"listeners":[{"name":"a"},{"name":"b","port":9094,)" + members + "}]}}";
  return ToString(DecodeClusterSpec(nlohmann::json::parse(text), UnknownFields::kRejected).errors);
}

TEST(ExternalAccessTest, AcceptsTheFieldsOfEachType) {
  for (
      const char* members :
      {R"("type":"NodePort","nodePort":30099,"firstBrokerNodePort":30100,"externalTrafficPolicy":"Cluster")",
       R"("type":"LoadBalancer","loadBalancerSourceRanges":["10.0.0.0/8"],"brokerServices":{"labels":{"a":"{id}"}})",
       R"("type":"Gateway","gateway":{"name":"g","host":"::1","tcpRoutes":{"bootstrapPort":1,"firstBrokerPort":2}})",
       R"("type":"Gateway","tls":{},"gateway":{"name":"g","host":"k.example","tlsRoutes":{"brokerHost":"{id}.k.example"}})"}) {
    EXPECT_EQ(ExternalListenerErrors(members), "");
  }
}

TEST(ExternalAccessTest, ExplainsMistakes) {
  const std::pair<const char*, const char*> cases[] = {
      {R"("brokerServices":{"labels":{"a":"b"}})",
       "brokerServices does not apply to a listener of type Internal"},
      {R"("type":"NodePort","loadBalancerSourceRanges":["10.0.0.0/8"])",
       "loadBalancerSourceRanges does not apply"},
      {R"("type":"NodePort","nodePort":30105,"firstBrokerNodePort":30100)", "between 30100 and 30199"},
      {R"("type":"NodePort","bootstrapService":{"annotations":{"a":"{id}"}})", "Use brokerServices instead"},
      {R"("type":"NodePort","brokerServices":{"labels":{"dohle.dev/a":"b"}})", "reserved for the operator"},
      {R"("type":"Gateway")", "spec.listeners[1].gateway is required"},
      {R"("type":"Gateway","advertisedPort":"{nodePort}")", "type Gateway has no node port"},
      {R"("type":"Gateway","gateway":{"name":"g","host":"h:1"})", "without a port"},
      {R"("type":"Gateway","gateway":{"name":"g","host":"h"})", "either tcpRoutes or tlsRoutes"},
      {R"("type":"Gateway","gateway":{"name":"g","host":"h","tlsRoutes":{"brokerHost":"b{id}"}})",
       "tls is required"},
      {R"("type":"Gateway","gateway":{"name":"g","host":"h","tlsRoutes":{"brokerHost":"b"}})",
       "contains {id}"},
      {R"("type":"Gateway","gateway":{"name":"g","host":"10.0.0.1","tlsRoutes":{"brokerHost":"b{id}"}})",
       "selects by name"},
      {R"("type":"Gateway","gateway":{"name":"g","host":"b7","tlsRoutes":{"brokerHost":"b{id}"}})",
       "name of broker 7"},
      {R"("type":"Gateway","gateway":{"name":"g","host":"h","tcpRoutes":{"bootstrapPort":5,"firstBrokerPort":5}})",
       "bootstrapPort must not be between 5 and 104"}};
  for (const auto& [members, error] : cases)
    EXPECT_THAT(ExternalListenerErrors(members), testing::HasSubstr(error)) << members;
}

}  // namespace
}  // namespace dohle::api
