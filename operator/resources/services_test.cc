#include "operator/resources/services.h"

#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "operator/api/decode.h"
#include "operator/resources/pod_settings.h"

namespace dohle::resources {
namespace {

class ExternalServicesTest : public testing::Test {
 protected:
  // Gives the Cluster two brokers and a listener "ext" that has the given JSON members.
  ClusterContext With(const std::string& members) {
    const std::string text = R"({"spec":{"brokers":2,"serviceMetadata":{"annotations":{"dns":"shared"}},
        "listeners":[{"name":"a"},{"name":"ext","port":9094,)" +
                             members + "}]}}";
    const auto decoded = api::DecodeClusterSpec(k8s::ReadJson(text), api::UnknownFields::kRejected);
    EXPECT_EQ(api::ToString(decoded.errors), "");
    spec_ = decoded.value;
    meta_.name = {"kafka", "demo"};
    return {meta_, spec_, options_};
  }

  k8s::ObjectMeta meta_;
  api::ClusterSpec spec_;
  Options options_;
};

TEST_F(ExternalServicesTest, EachBrokerGetsItsOwnPortAndMetadata) {
  std::vector<DesiredObject> services = BuildServices(With(R"("type":"NodePort","firstBrokerNodePort":30100,
      "externalTrafficPolicy":"Cluster","brokerServices":{"annotations":{"dns":"b{id}.{cluster}.{namespace}"}})"));
  ASSERT_EQ(services.size(), 5u);
  EXPECT_EQ(services[2].body["metadata"]["annotations"]["dns"], "shared");
  EXPECT_EQ(services[4].body["metadata"]["annotations"]["dns"], "b1.demo.kafka");
  EXPECT_EQ(services[4].body["spec"]["ports"][0]["nodePort"], 30101);
  EXPECT_EQ(services[4].body["spec"]["externalTrafficPolicy"], "Cluster");
}

TEST_F(ExternalServicesTest, BrokersAdvertiseTheGatewayAndRestartIfTheirAddressChanges) {
  const auto gateway = [&](const std::string& ports) {
    return With(R"("type":"Gateway","gateway":{"name":"g","host":"h","tcpRoutes":)" + ports + "}");
  };
  const ClusterContext subject = gateway(R"({"bootstrapPort":10,"firstBrokerPort":20})");
  std::optional<std::string> blocked_by;
  EXPECT_TRUE(AdvertisedListeners(subject, 1, {}, &blocked_by).ends_with(",EXT://h:21"));
  EXPECT_EQ(blocked_by, std::nullopt);
  EXPECT_EQ(ListenerAddresses(subject, {}, "").back().bootstrap, "h:10");
  EXPECT_EQ(BuildServices(subject).back().body["spec"]["type"], "ClusterIP");
  const std::string record = k8s::WriteJson(PodSettings(subject, {}, {}));
  EXPECT_EQ(
      ChangesSince(record, PodSettings(gateway(R"({"bootstrapPort":11,"firstBrokerPort":20})"), {}, {})), "");
  EXPECT_EQ(
      ChangesSince(record, PodSettings(gateway(R"({"bootstrapPort":10,"firstBrokerPort":30})"), {}, {})),
      "listeners");
}

}  // namespace
}  // namespace dohle::resources
