// Tests that a broker understands the configuration that the operator generates. The tests pass
// server.properties and the Pod's arguments through the broker's own configuration loader.
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "broker/server/config/broker_config.h"
#include "broker/server/config/properties.h"
#include "broker/server/config/ssl_config.h"
#include "operator/api/decode.h"
#include "operator/api/owned_config.h"
#include "operator/resources/broker_config.h"
#include "operator/resources/pod.h"

namespace dohle {
namespace {

using nlohmann::json;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

// Expands the $(VARIABLE) references in a container argument, as the kubelet does.
std::string Expanded(std::string text) {
  const std::pair<std::string, std::string> variables[] = {{"$(BROKER_ID)", "0"},
                                                           {"$(POD_NAME)", "demo-broker-0"},
                                                           {"$(POD_IP)", "127.0.1.7"},
                                                           {"$(NODE_IP)", "192.0.2.1"}};
  for (const auto& [name, value] : variables) {
    while (text.find(name) != std::string::npos) text.replace(text.find(name), name.size(), value);
  }
  return text;
}

StatusOr<server::LoadedConfig> Load(const char* spec, resources::Addressing addressing,
                                    const resources::Quorum& quorum = resources::NewQuorum("uid", 1),
                                    int32_t id = 0,
                                    api::InternalTlsStage stage = api::InternalTlsStage::kDisabled) {
  const auto decoded = api::DecodeClusterSpec({{"spec", json::parse(spec)}}, api::UnknownFields::kRejected);
  EXPECT_EQ(api::ToString(decoded.errors), "");
  const k8s::ObjectMeta meta{.name = {"kafka", "demo"}};
  const resources::Options options{.addressing = addressing};
  const resources::ClusterContext subject{meta, decoded.value, options, quorum, {}, {.stage = stage}};
  DOHLE_ASSIGN_OR_RETURN(server::ConfigMap properties,
                         server::ParseProperties(resources::ServerProperties(subject)));
  const resources::Member member{.id = id, .initial_voter = quorum.IsInitialVoter(id)};
  const auto pod = resources::BuildPod(subject, member, {{"demo-outside-0", {.node_port = 31000}}});
  EXPECT_EQ(pod.blocked_by, std::nullopt);
  const json& arguments = pod.body["spec"]["containers"][0]["args"];
  for (size_t i = 1; i + 1 < arguments.size(); i += 2) {
    EXPECT_EQ(arguments[i], "--override");
    const std::string setting = Expanded(arguments[i + 1].get<std::string>());
    const size_t equals = setting.find('=');
    EXPECT_NE(equals, std::string::npos) << setting;
    const std::string key = setting.substr(0, equals);
    properties[key] = key == "node.id" ? std::to_string(id) : setting.substr(equals + 1);
  }
  return server::LoadBrokerConfig(std::move(properties));
}

std::vector<std::string> Texts(const std::vector<server::ListenerConfig>& listeners) {
  std::vector<std::string> texts;
  for (const auto& listener : listeners) {
    texts.push_back(listener.name + " " + listener.endpoint.host + " " +
                    std::to_string(listener.endpoint.port));
  }
  return texts;
}

TEST(ServerPropertiesTest, BrokerLoadsGeneratedConfiguration) {
  const char* spec = R"({"listeners":[{"name":"internal"},{"name":"outside","port":9094,"type":"NodePort"}],
                         "storage":{"volumes":[{"name":"a"},{"name":"b"}]},
                         "config":{"num.partitions":3,"auto.create.topics.enable":false,"log.retention.hours":"24"}})";
  const auto loaded = Load(spec, resources::Addressing::kDns);
  ASSERT_TRUE(loaded.ok()) << loaded.status();
  EXPECT_THAT(loaded->warnings, IsEmpty());
  const server::BrokerConfig& config = loaded->config;
  EXPECT_EQ(config.node_id, NodeId(0));
  EXPECT_FALSE(config.quorum.standalone);
  EXPECT_EQ(config.num_partitions, 3);
  EXPECT_FALSE(config.auto_create_topics_enable);
  EXPECT_EQ(config.default_replication_factor, 1);
  EXPECT_EQ(config.offsets_topic_replication_factor, 1);
  EXPECT_EQ(loaded->static_values.at("transaction.state.log.replication.factor"), "1");
  EXPECT_THAT(config.log_dirs, ElementsAre("/var/lib/dohle/a/log", "/var/lib/dohle/b/log"));
  EXPECT_THAT(Texts(config.listeners.broker), ElementsAre("INTERNAL  9092", "OUTSIDE  9094"));
  EXPECT_THAT(Texts(config.listeners.advertised),
              ElementsAre("INTERNAL demo-broker-0.kafka.svc 9092", "OUTSIDE 192.0.2.1 31000"));
  EXPECT_EQ(config.listeners.inter_broker_listener, "INTERNAL");
  EXPECT_EQ(config.metrics_port, 9404);
}

TEST(ServerPropertiesTest, BrokerBindsToPodIpWithoutKubernetes) {
  const auto loaded = Load("{}", resources::Addressing::kPodIp);
  ASSERT_TRUE(loaded.ok()) << loaded.status();
  EXPECT_THAT(loaded->warnings, IsEmpty());
  EXPECT_THAT(Texts(loaded->config.listeners.broker), ElementsAre("INTERNAL 127.0.1.7 9092"));
  EXPECT_THAT(Texts(loaded->config.listeners.advertised), ElementsAre("INTERNAL 127.0.1.7 9092"));
  EXPECT_EQ(loaded->config.metrics_host, "127.0.1.7");
}

TEST(ServerPropertiesTest, SeveralBrokersHaveOneQuorum) {
  const resources::Quorum quorum = resources::NewQuorum("uid", 3);
  for (const int32_t id : {0, 2, 3}) {
    const auto loaded = Load(R"({"brokers":4})", resources::Addressing::kDns, quorum, id);
    ASSERT_TRUE(loaded.ok()) << loaded.status();
    EXPECT_THAT(loaded->warnings, IsEmpty());
    const server::BrokerConfig& config = loaded->config;
    EXPECT_TRUE(config.broker_role);
    EXPECT_TRUE(config.controller_role);
    EXPECT_EQ(loaded->config.dohle_cluster_id, quorum.cluster_id);
    EXPECT_TRUE(config.quorum.voters.empty());
    EXPECT_EQ(config.default_replication_factor, 3);
    EXPECT_THAT(Texts(config.listeners.broker), ElementsAre("INTERNAL  9092"));
    EXPECT_THAT(Texts(config.listeners.advertised_controller),
                ElementsAre(fmt::format("CONTROLLER demo-broker-{}.kafka.svc 9093", id)));
  }
}

TEST(ServerPropertiesTest, EveryKindOfNodeLoadsEveryStageOfInternalTls) {
  using enum api::InternalTlsStage;
  const resources::Quorum dedicated = resources::NewQuorum("uid", 3, api::kFirstControllerId);
  const std::pair<resources::Quorum, int32_t> nodes[] = {{resources::NewQuorum("uid", 3), 3},
                                                         {resources::NewQuorum("uid", 3), 0},
                                                         {dedicated, 0},
                                                         {dedicated, api::kFirstControllerId}};
  for (const auto& [quorum, id] : nodes) {
    for (const api::InternalTlsStage stage : {kAllowed, kPreferred, kRequired}) {
      SCOPED_TRACE(fmt::format("node {} in stage {}", id, static_cast<int>(stage)));
      const char* spec = quorum.dedicated ? R"({"controllers":{"mode":"Dedicated"}})" : "{}";
      const auto loaded = Load(spec, resources::Addressing::kDns, quorum, id, stage);
      ASSERT_TRUE(loaded.ok()) << loaded.status();
      EXPECT_THAT(loaded->warnings, IsEmpty());
      EXPECT_EQ(loaded->config.listeners.inter_broker_listener,
                stage == kAllowed ? "INTERNAL" : "INTER_BROKER");
      EXPECT_EQ(server::ReadTlsMode(loaded->values, "INTER_BROKER"), server::TlsMode::kRequire);
      EXPECT_EQ(loaded->config.listeners.controller_protocol, kafka::SecurityProtocol::kSsl);
      EXPECT_EQ(static_cast<int>(server::ReadTlsMode(loaded->values, "CONTROLLER")),
                static_cast<int>(stage) - 1);
    }
  }
}

TEST(ServerPropertiesTest, EscapedKeysAndValuesRoundTrip) {
  for (const char* text :
       {"", " ", "a b", "a=b:c#d!e", "\\", "\\u0041", "line\nline\r\n\ttab\f", " x ", "ä€", "#", "a\\\nb"}) {
    const auto value = server::ParseProperties(resources::PropertiesLine("key", text));
    ASSERT_TRUE(value.ok()) << value.status();
    EXPECT_THAT(*value, ElementsAre(testing::Pair("key", text)));
    if (*text == '\0') continue;
    const auto key = server::ParseProperties(resources::PropertiesLine(text, "value"));
    ASSERT_TRUE(key.ok()) << key.status();
    EXPECT_THAT(*key, ElementsAre(testing::Pair(text, "value")));
  }
}

TEST(ServerPropertiesTest, OperatorOwnedKeysAreKnownBrokerKeys) {
  for (const api::OwnedConfig& owned : api::OwnedBrokerConfig()) {
    for (const std::string_view key : owned.keys) EXPECT_NE(server::FindBrokerKey(key), nullptr) << key;
  }
}

}  // namespace
}  // namespace dohle
