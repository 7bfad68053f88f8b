#include "cli/kubernetes/broker_access.h"

#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

namespace dohle::cli {
namespace {

TEST(BrokerAccessTest, ChoosesTheListenerForALogin) {
  k8s::Json cluster = k8s::ReadJson(R"({"metadata": {"name": "main"}, "spec": {"listeners": [
      {"name": "weak", "port": 9094, "authentication": {"type": "SCRAM"}},
      {"name": "strong", "port": 9095, "authentication": {"type": "SCRAM"}, "tls": {}},
      {"name": "open", "port": 9092}]}, "status": {"internalTls": "Required"}})");
  EXPECT_EQ(ChooseListener(cluster, std::nullopt)->name, "INTER_BROKER");
  EXPECT_EQ(ChooseListener(cluster, api::AuthenticationType::kScram)->name, "STRONG");
  EXPECT_FALSE(ChooseListener(cluster, api::AuthenticationType::kTls).ok());
  cluster["status"]["internalTls"] = "Disabled";
  EXPECT_EQ(ChooseListener(cluster, std::nullopt)->name, "OPEN");
}

TEST(BrokerAccessTest, ExpandsTheAddressesOfRunningPodsAndPrefersReadyOnes) {
  std::vector<k8s::Json> pods(3, k8s::ReadJson(R"({"metadata": {"name": "starting"}, "spec": {"containers": [
      {"name": "broker", "args": [1, "advertised.listeners=AB://$(NODE_IP):30001,A://$(POD_NAME).svc:9092"]}]},
      "status": {"phase": "Running", "hostIP": "10.0.0.1"}})"));
  pods[1]["status"]["phase"] = "Pending";
  pods[2]["metadata"]["name"] = "ready";
  pods[2]["status"]["conditions"] = k8s::ReadJson(R"([{"type": "Ready", "status": "True"}])");
  const std::vector<BrokerPod> found = BrokerPodsOf(pods, "A");
  ASSERT_EQ(found.size(), 2u);
  EXPECT_EQ(ToString(found[0].advertised), "ready.svc:9092");
  EXPECT_EQ(found[1].name, "starting");
  EXPECT_EQ(ToString(BrokerPodsOf(pods, "AB").at(0).advertised), "10.0.0.1:30001");
  EXPECT_TRUE(BrokerPodsOf(pods, "B").empty());
}

}  // namespace
}  // namespace dohle::cli
