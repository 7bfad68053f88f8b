#include "broker/server/config/broker_config.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "lib/env/address_bytes.h"

namespace dohle::server {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Pair;
using ::testing::UnorderedElementsAre;

std::string Refusal(ConfigMap properties) {
  const auto loaded = LoadBrokerConfig(std::move(properties));
  return loaded.ok() ? "accepted" : std::string(Message(loaded.status()));
}

TEST(BrokerConfig, StartsWithoutAnyFile) {
  const auto loaded = LoadBrokerConfig({});
  ASSERT_TRUE(loaded.ok()) << loaded.status();
  const BrokerConfig& config = loaded->config;
  EXPECT_TRUE(loaded->warnings.empty());
  EXPECT_EQ(config.node_id, NodeId(1));
  EXPECT_TRUE(config.controller_role);
  EXPECT_TRUE(config.quorum.standalone);
  EXPECT_THAT(config.log_dirs, ElementsAre("./dohle-data"));
  EXPECT_EQ(config.metadata_log_dir, "./dohle-data");
  ASSERT_EQ(config.listeners.broker.size(), 1u);
  EXPECT_EQ(config.listeners.broker[0].name, "PLAINTEXT");
  EXPECT_EQ(ToString(config.listeners.broker[0].endpoint), "localhost:9092");
  EXPECT_TRUE(config.listeners.controller.empty());
  EXPECT_EQ(config.listeners.inter_broker_listener, "PLAINTEXT");
  EXPECT_EQ(config.offsets_topic_replication_factor, 1);
  EXPECT_EQ(config.offsets_topic_num_partitions, 50);
  EXPECT_EQ(loaded->config.transaction_state_log_min_isr, 1);
  EXPECT_EQ(config.topic_defaults, kafka::TopicSettings());
  EXPECT_EQ(config.metrics_port, 9404);
  EXPECT_EQ(loaded->static_values.at("broker.id"), "1");
}

ConfigMap Combined() {
  return {{"process.roles", "broker,controller"},
          {"node.id", "3"},
          {"controller.quorum.bootstrap.servers", "a:9093,[::1]:9093"},
          {"listeners", "PLAINTEXT://:9092,internal://10.0.0.1:9094,CONTROLLER://[::1]:9093"},
          {"listener.security.protocol.map", "PLAINTEXT:PLAINTEXT,INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT"},
          {"advertised.listeners", "PLAINTEXT://kafka-3.example:31092,INTERNAL://10.0.0.1:9094"},
          {"inter.broker.listener.name", "INTERNAL"},
          {"controller.listener.names", "CONTROLLER"},
          {"listener.name.internal.max.connections", "7"},
          {"log.dirs", "/a, /b"}};
}

TEST(BrokerConfig, EmptyRackMeansNoRack) {
  EXPECT_EQ(LoadBrokerConfig({{"broker.rack", "a"}})->config.rack, "a");
  EXPECT_EQ(LoadBrokerConfig({{"broker.rack", ""}})->config.rack, std::nullopt);
}

TEST(BrokerConfig, Listeners) {
  const auto loaded = LoadBrokerConfig(Combined());
  ASSERT_TRUE(loaded.ok()) << loaded.status();
  EXPECT_THAT(loaded->warnings, ElementsAre());
  const ListenersConfig& listeners = loaded->config.listeners;
  ASSERT_EQ(listeners.broker.size(), 2u);
  EXPECT_EQ(listeners.broker[0].endpoint.host, "");
  EXPECT_EQ(listeners.broker[1].name, "INTERNAL");
  EXPECT_EQ(listeners.broker[1].max_connections, 7);
  EXPECT_EQ(listeners.broker[0].max_connections, INT32_MAX);
  ASSERT_EQ(listeners.controller.size(), 1u);
  EXPECT_EQ(ToString(listeners.controller[0].endpoint), "[::1]:9093");
  ASSERT_EQ(listeners.advertised.size(), 2u);
  EXPECT_EQ(ToString(listeners.advertised[0].endpoint), "kafka-3.example:31092");
  EXPECT_EQ(listeners.advertised_controller.size(), 1u);
  EXPECT_EQ(listeners.inter_broker_listener, "INTERNAL");
  EXPECT_FALSE(loaded->config.quorum.standalone);
  EXPECT_EQ(ToString(loaded->config.quorum.bootstrap_servers[1]), "[::1]:9093");
  EXPECT_EQ(loaded->config.offsets_topic_replication_factor, 3);
  EXPECT_THAT(loaded->config.log_dirs, ElementsAre("/a", "/b"));
}

TEST(BrokerConfig, ControllerOnly) {
  ConfigMap properties = {{"process.roles", "controller"},
                          {"node.id", "1"},
                          {"controller.quorum.voters", "1@a:9093,2@b:9093"},
                          {"controller.listener.names", "CONTROLLER"},
                          {"listeners", "CONTROLLER://:9093"},
                          {"advertised.listeners", "CONTROLLER://a.example:9093"}};
  const auto loaded = LoadBrokerConfig(properties);
  ASSERT_TRUE(loaded.ok()) << loaded.status();
  EXPECT_FALSE(loaded->config.broker_role);
  EXPECT_TRUE(loaded->config.controller_role);
  EXPECT_TRUE(loaded->config.listeners.broker.empty());
  ASSERT_EQ(loaded->config.listeners.advertised_controller.size(), 1u);
  EXPECT_EQ(ToString(loaded->config.listeners.advertised_controller[0].endpoint), "a.example:9093");
  properties["inter.broker.listener.name"] = "INTERNAL";
  EXPECT_EQ(LoadBrokerConfig(properties)->config.listeners.inter_broker_listener, "INTERNAL");
  properties["listeners"] = "CONTROLLER://:9093,PLAINTEXT://:9092";
  EXPECT_THAT(Refusal(properties), HasSubstr("must only contain KRaft controller listeners"));
  EXPECT_THAT(Refusal({{"process.roles", "controller"}}), HasSubstr("controller.listener.names"));
}

TEST(BrokerConfig, AutoJoinRequiresControllerRole) {
  ConfigMap properties = {{"process.roles", "broker"},
                          {"node.id", "1"},
                          {"controller.quorum.bootstrap.servers", "a:9093"},
                          {"controller.quorum.auto.join.enable", "true"},
                          {"controller.listener.names", "CONTROLLER"}};
  EXPECT_EQ(Refusal(properties),
            "controller.quorum.auto.join.enable is only supported when process.roles contains the "
            "'controller' role.");
  properties["process.roles"] = "broker,controller";
  properties["listeners"] = "PLAINTEXT://:9092,CONTROLLER://:9093";
  const auto loaded = LoadBrokerConfig(properties);
  ASSERT_TRUE(loaded.ok()) << loaded.status();
  EXPECT_TRUE(loaded->config.controller_quorum_auto_join_enable);
}

TEST(BrokerConfig, RejectsInconsistentListeners) {
  const auto with = [](std::string key, std::string value) {
    ConfigMap properties = Combined();
    properties[std::move(key)] = std::move(value);
    return Refusal(std::move(properties));
  };
  EXPECT_EQ(Refusal(Combined()), "accepted");
  EXPECT_THAT(with("inter.broker.listener.name", "CONTROLLER"), HasSubstr("must be a listener name defined"));
  EXPECT_THAT(with("listeners", "PLAINTEXT://:9092"), HasSubstr("controller.listener.names must contain"));
  EXPECT_THAT(with("listeners", "PLAINTEXT://:port"), HasSubstr("the port must be between 0 and 65535"));
  EXPECT_THAT(with("listeners", "PLAINTEXT://:70000"), HasSubstr("the port must be between 0 and 65535"));
  EXPECT_THAT(with("listeners", "OTHER://:1"),
              HasSubstr("no security protocol is defined for listener OTHER"));
  EXPECT_THAT(with("controller.quorum.voters", "3@0.0.0.0:9093"), HasSubstr("cannot use the address"));
  EXPECT_THAT(with("advertised.listeners", "PLAINTEXT://0.0.0.0:9092"), HasSubstr("cannot use the address"));
  EXPECT_THAT(with("listener.name.internal.max.connections", "x"),
              HasSubstr("listener.name.internal.max.connections: Invalid value x"));
}

TEST(BrokerConfig, ValidatesTheAuthorizer) {
  const auto with = [](std::string key, std::string value) {
    return Refusal({{"authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"},
                    {std::move(key), std::move(value)}});
  };
  EXPECT_EQ(with("super.users", "User:a; User:CN=b,O=c;"), "accepted");
  EXPECT_THAT(with("super.users", "User:a;admin"), HasSubstr("Write it as User:admin"));
  EXPECT_THAT(with("early.start.listeners", "nowhere"), HasSubstr("contains listener NOWHERE"));
}

TEST(BrokerConfig, RejectsUnsupportedSettings) {
  EXPECT_THAT(Refusal({{"authorizer.class.name", "kafka.security.authorizer.AclAuthorizer"}}),
              HasSubstr("cannot be honoured"));
  EXPECT_THAT(Refusal({{"remote.log.storage.system.enable", "true"}}),
              HasSubstr("requires dohle.object.storage.url"));
  EXPECT_EQ(Refusal({{"remote.log.storage.system.enable", " FALSE"}}), "accepted");
  EXPECT_THAT(Refusal({{"replica.selector.class", "a.b.C"}}), HasSubstr("replica.selector.class=a.b.C"));
  EXPECT_EQ(Refusal({{"replica.selector.class", "org.apache.kafka.common.replica.RackAwareReplicaSelector"}}),
            "accepted");
  EXPECT_EQ(Refusal({{"num.io.threads", "16"}}), "accepted");
}

TEST(BrokerConfig, RefusesValuesThatAreNotAllowed) {
  EXPECT_EQ(Refusal({{"num.partitions", "0"}}),
            "Invalid value 0 for configuration num.partitions: Value must be at least 1");
  EXPECT_EQ(Refusal({{"log.retention.ms", "0"}}),
            "requirement failed: log.retention.ms must be unlimited (-1) or, greater than or equal to 1");
  EXPECT_EQ(Refusal({{"log.roll.ms", "0"}}),
            "requirement failed: log.roll.ms must be greater than or equal to 1");
  EXPECT_EQ(Refusal({{"log.flush.interval.ms", "-5"}}),
            "Invalid value -5 for configuration flush.ms: Value must be at least 0");
  EXPECT_EQ(Refusal({{"node.id", "2"}, {"broker.id", "3"}}),
            "You must set `node.id` to the same value as `broker.id`.");
  EXPECT_THAT(Refusal({{"process.roles", "broker"}}), HasSubstr("needs a quorum to join"));
  EXPECT_THAT(Refusal({{"group.consumer.session.timeout.ms", "70000"}}),
              HasSubstr("group.consumer.session.timeout.ms must be at most group.consumer.max.session"));
  EXPECT_THAT(Refusal({{"max.connections.per.ip.overrides", "a:x"}}), HasSubstr("host:count"));
  EXPECT_THAT(Refusal({{"max.connections.per.ip", "0"}}), HasSubstr("can be set to zero only if"));
}

TEST(BrokerConfig, ParsesPerIpConnectionOverrides) {
  const auto loaded =
      LoadBrokerConfig({{"max.connections.per.ip", "0"},
                        {"max.connections.per.ip.overrides", "10.0.0.1:5, ::1:6,[::2]:7,proxy.example:8"}});
  ASSERT_TRUE(loaded.ok()) << loaded.status();
  EXPECT_THAT(loaded->config.max_connections_per_ip_overrides,
              UnorderedElementsAre(Pair(env::AddressBytes("10.0.0.1"), 5), Pair(env::AddressBytes("::1"), 6),
                                   Pair(env::AddressBytes("::2"), 7)));
  EXPECT_THAT(loaded->warnings, ElementsAre(HasSubstr("proxy.example:8")));
}

TEST(BrokerConfig, WarnsOfUnknownKeys) {
  const auto loaded =
      LoadBrokerConfig({{"num.partition", "3"}, {"my.plugin.setting", "x"}, {"retention.ms", "-1"}});
  ASSERT_TRUE(loaded.ok());
  EXPECT_THAT(
      loaded->warnings,
      ElementsAre("my.plugin.setting is ignored, because it is not a configuration key of a broker.",
                  HasSubstr("Did you mean num.partitions?"), HasSubstr("Did you mean log.retention.ms?")));
}

TEST(BrokerConfig, OnlyTheMostPreciseRetentionKeyCounts) {
  EXPECT_EQ(LoadBrokerConfig({{"log.retention.hours", "-5"}})->config.topic_defaults.retention_ms, -1);
  EXPECT_EQ(Refusal({{"log.retention.hours", "0"}, {"log.retention.ms", "5"}}), "accepted");
}

TEST(BrokerConfig, AControllerDoesNotAdvertiseTheWildcardAddress) {
  ConfigMap properties = Combined();
  properties["listeners"] = "PLAINTEXT://:9092,INTERNAL://:9094,CONTROLLER://0.0.0.0:9093";
  properties["controller.quorum.voters"] = "3@CONTROLLER://kafka-3:19093";
  const auto loaded = LoadBrokerConfig(properties);
  ASSERT_TRUE(loaded.ok()) << loaded.status();
  EXPECT_EQ(ToString(loaded->config.listeners.advertised_controller.at(0).endpoint), "kafka-3:19093");
}

TEST(BrokerConfig, RecognisesALogDirectoryInAnotherSpelling) {
  EXPECT_EQ(LoadBrokerConfig({{"log.dirs", "/a,/b"}, {"metadata.log.dir", "/./b/"}})->config.metadata_log_dir,
            "/b");
  EXPECT_EQ(LoadBrokerConfig({{"log.dirs", "/a,/b"}, {"metadata.log.dir", "b"}})->config.metadata_log_dir,
            "b");
}

TEST(TopicConfig, DefaultsComeFromTheBroker) {
  const auto loaded = LoadBrokerConfig({{"log.retention.hours", "1"},
                                        {"log.retention.minutes", "2"},
                                        {"log.roll.ms", "77"},
                                        {"log.cleanup.policy", "compact,delete"},
                                        {"message.max.bytes", "1000"},
                                        {"log.flush.scheduler.interval.ms", "9"}});
  ASSERT_TRUE(loaded.ok()) << loaded.status();
  const kafka::TopicSettings& config = loaded->config.topic_defaults;
  EXPECT_EQ(config.retention_ms, 120000);
  EXPECT_EQ(config.segment_ms, 77);
  EXPECT_TRUE(config.cleanup_compact);
  EXPECT_TRUE(config.cleanup_delete);
  EXPECT_EQ(config.max_message_bytes, 1000);
  EXPECT_EQ(config.flush_ms, 9);
  const kafka::TopicSettings own = WithOverrides(config, {{"retention.ms", "-1"},
                                                          {"cleanup.policy", ""},
                                                          {"internal.segment.bytes", "500"},
                                                          {"message.timestamp.type", "LogAppendTime"},
                                                          {"segment.bytes", "2000000"},
                                                          {"flush.ms", "not a number"}});
  EXPECT_EQ(own.retention_ms, -1);
  EXPECT_FALSE(own.cleanup_compact);
  EXPECT_FALSE(own.cleanup_delete);
  EXPECT_EQ(own.segment_bytes, 500);
  EXPECT_EQ(own.timestamp_type, kafka::TimestampType::kLogAppendTime);
  EXPECT_EQ(own.flush_ms, 9);
}

TEST(TopicConfig, ValidatesAsKafkaDoes) {
  const auto loaded = LoadBrokerConfig({});
  ASSERT_TRUE(loaded.ok());
  const auto said = [&](const ConfigMap& overrides) {
    const Status status = ValidateTopicOverrides(overrides, loaded->config.topic_defaults);
    return status.ok() ? "OK" : std::string(Message(status));
  };
  EXPECT_EQ(said({{"retention.ms", "5"}}), "OK");
  EXPECT_EQ(said({{"foo", "5"}}), "Unknown topic config name: foo");
  EXPECT_EQ(said({{"min.compaction.lag.ms", "50"}, {"max.compaction.lag.ms", "5"}}),
            "conflict topic config setting min.compaction.lag.ms (50) > max.compaction.lag.ms (5)");
}

TEST(BrokerConfig, ChecksObjectStorage) {
  const std::string url = "dohle.object.storage.url", endpoint = "dohle.object.storage.endpoint";
  EXPECT_TRUE(LoadBrokerConfig({{url, "s3://acme/shop"}}).value().config.remote_log_storage_system_enable);
  EXPECT_THAT(Refusal({{url, "acme"}}), HasSubstr("Invalid value for configuration " + url));
  EXPECT_THAT(Refusal({{url, "s3://acme"}, {endpoint, "localhost:9000"}}), HasSubstr(endpoint));
  EXPECT_THAT(Refusal({{url, "s3://acme"}, {"remote.log.storage.system.enable", "false"}}),
              HasSubstr("contradicts"));
  EXPECT_THAT(Refusal({{"dohle.object.storage.tier.by.default", "true"}}), HasSubstr("requires " + url));
  EXPECT_THAT(Refusal({{url, "file:///a"}, {"dohle.object.storage.kms.key", "k"}}),
              HasSubstr("cannot be used"));
  EXPECT_THAT(Refusal({{url, "file:///a/b"}, {"log.dirs", "/a"}}), HasSubstr("inside the log directory"));
  EXPECT_EQ(Refusal({{url, "file:///ab"}, {"log.dirs", "/a"}}), "accepted");
}

// Guides for share groups and streams groups in early versions of Kafka 4 ask for these settings.
TEST(PreviewSettingsTest, DoNotPreventTheStart) {
  const auto loaded =
      LoadBrokerConfig({{"unstable.api.versions.enable", "true"},
                        {"unstable.feature.versions.enable", "true"},
                        {"group.coordinator.rebalance.protocols", "classic,consumer,share,streams"},
                        {"group.coordinator.new.enable", "true"},
                        {"group.share.enable", "true"}});
  ASSERT_TRUE(loaded.ok()) << loaded.status();
  EXPECT_GE(loaded->warnings.size(), 2U);
}

}  // namespace
}  // namespace dohle::server
