#include "operator/resources/security_config.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "operator/api/decode.h"
#include "operator/resources/pod.h"
#include "operator/resources/pod_settings.h"

namespace dohle::resources {
namespace {

class SecurityConfigTest : public testing::Test {
 protected:
  ClusterContext Context(const char* spec, api::InternalTlsStage stage = api::InternalTlsStage::kRequired) {
    const auto decoded =
        api::DecodeClusterSpec({{"spec", k8s::ReadJson(spec)}}, api::UnknownFields::kRejected);
    EXPECT_EQ(api::ToString(decoded.errors), "");
    spec_ = decoded.value;
    return {meta_, spec_, options_, NewQuorum("uid", 1), {}, {.stage = stage}};
  }
  k8s::Json Record(const char* spec, api::InternalTlsStage stage = api::InternalTlsStage::kRequired) {
    return PodSettings(Context(spec, stage), {}, {});
  }

  static constexpr const char* kSecured = R"json({"authorization":{"superUsers":["$(POD_IP)"]},"listeners":[
      {"name":"a","tls":{"secretName":"site"},"authentication":{"type":"TLS"}},
      {"name":"b","port":9094,"tls":{"secretName":"site"},"authentication":{"type":"Custom",
       "custom":{"secretNames":["logins"],"config":{"ssl.client.auth":"requested"}}}}]})json";
  const k8s::ObjectMeta meta_{.name = {"ns", "main"}};
  const Options options_;
  api::ClusterSpec spec_;
};

TEST_F(SecurityConfigTest, ClusterWithoutSecurityGetsOnlyTheLock) {
  const ClusterContext context = Context("{}", api::InternalTlsStage::kDisabled);
  for (const Role role : {Role::kBroker, Role::kController})
    EXPECT_EQ(SecurityProperties(context, role), (ConfigValues{{"dohle.listeners.locked", "true"}}));
  EXPECT_TRUE(SecretMounts(context, Role::kBroker).empty());
}

TEST_F(SecurityConfigTest, ClientsAndNodesHaveSeparateAuthorities) {
  ConfigValues properties = SecurityProperties(Context(kSecured), Role::kBroker);
  EXPECT_EQ(properties["dohle.listeners.locked"], "true");
  EXPECT_EQ(properties["dohle.operator.listener"], kInterBrokerListenerName);
  for (const std::string name : {"a", "b"})
    EXPECT_EQ(properties["listener.name." + name + ".ssl.truststore.location"],
              "/etc/dohle-tls/clients-ca.crt");
  for (const std::string name : {"controller", "inter_broker"}) {
    EXPECT_EQ(properties["listener.name." + name + ".ssl.truststore.location"],
              "/etc/dohle-tls/cluster-ca.crt");
    EXPECT_EQ(properties["listener.name." + name + ".ssl.client.auth"], "required");
  }
  EXPECT_EQ(properties["listener.name.b.ssl.client.auth"], "requested");
  EXPECT_EQ(properties["config.providers.dir.param.allowed.paths"], "/etc/dohle-secrets/logins");
}

TEST_F(SecurityConfigTest, CombinesThePropertiesOfTheUserWithItsOwn) {
  const char* spec = R"json({"authorization":{},"config":{"dohle.sasl.refused.users":"mallory"},"listeners":[
      {"name":"a","tls":{},"authentication":{"type":"Custom","custom":{"config":{
       "ssl.principal.mapping.rules":"RULE:^CN=(.*)$/$1/,DEFAULT","ssl.keystore.key":"${dir:/a:key}"}}}}]})json";
  ConfigValues properties = SecurityProperties(Context(spec), Role::kBroker);
  EXPECT_THAT(properties["dohle.sasl.refused.users"], testing::EndsWith(",O=dohle.dev;mallory"));
  EXPECT_EQ(properties["listener.name.a.ssl.principal.mapping.rules"],
            "RULE:^(.*,O=dohle.dev)$/client:$1/,RULE:^CN=(.*)$/$1/,DEFAULT");
  EXPECT_FALSE(properties.contains("listener.name.a.ssl.keystore.location"));
}

TEST_F(SecurityConfigTest, OnlyBrokersMountTheSecretsOfListeners) {
  const ClusterContext context = Context(kSecured);
  EXPECT_EQ(SecretMounts(context, Role::kBroker).size(), 3u);
  EXPECT_EQ(SecretMounts(context, Role::kController).size(), 1u);
  EXPECT_TRUE(SecurityProperties(context, Role::kController).contains("super.users"));
  EXPECT_THAT(k8s::WriteJson(BuildPod(context, {}, {}).body), testing::HasSubstr(";User:$$(POD_IP)"));
}

TEST_F(SecurityConfigTest, AddingAndRemovingSecurityRestartsButDoesNotSkipAMaintenanceWindow) {
  const k8s::Json plain = Record("{}", api::InternalTlsStage::kDisabled);
  const k8s::Json secured = Record(R"({"authorization":{},"listeners":[{"name":"internal","tls":{}}]})");
  for (const auto& [before, after] : {std::pair(plain, secured), std::pair(secured, plain)}) {
    const std::string changes = ChangesSince(k8s::WriteJson(before), after).value_or("");
    for (const char* change : {"authorization", "internalTls", "listeners"})
      EXPECT_THAT(changes, testing::HasSubstr(change));
    EXPECT_FALSE(BreaksListener(k8s::WriteJson(before), after));
  }
  const std::string ordered = k8s::WriteJson(Record(R"({"authorization":{"superUsers":["a","b"]}})"));
  EXPECT_EQ(ChangesSince(ordered, Record(R"({"authorization":{"superUsers":["b","a"]}})")), "");
}

}  // namespace
}  // namespace dohle::resources
