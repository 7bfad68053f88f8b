#include "broker/startup/component_options.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace dohle {
namespace {

using ::testing::ElementsAre;

TEST(PartOptions, ConnectionLimitsFollowCurrentConfig) {
  server::ConfigMap properties = {
      {"listeners", "PLAINTEXT://:9092,INTERNAL://:9094,CONTROLLER://:9093"},
      {"controller.listener.names", "CONTROLLER"},
      {"listener.security.protocol.map", "PLAINTEXT:PLAINTEXT,INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT"},
      {"max.connections", "10"},
      {"max.connections.per.ip", "4"},
      {"listener.name.internal.max.connections", "7"},
      {"max.connection.creation.rate", "100"},
      {"quota.window.num", "5"},
      {"quota.window.size.seconds", "2"}};
  const auto started = server::LoadBrokerConfig(properties);
  ASSERT_TRUE(started.ok()) << started.status();
  properties["max.connections"] = "20";
  properties["listener.name.plaintext.max.connections"] = "8";
  properties["listener.name.plaintext.max.connection.creation.rate"] = "30";
  const auto now = server::LoadBrokerConfig(properties);
  ASSERT_TRUE(now.ok()) << now.status();
  const server::ConnectionLimits limits = ToConnectionLimits(now->config, started->config.listeners.broker);
  EXPECT_EQ(limits.all, 20);
  EXPECT_EQ(limits.per_address, 4);
  EXPECT_THAT(limits.by_listener, ElementsAre(8, 7));
  EXPECT_EQ(limits.creation_rate, 100);
  EXPECT_THAT(limits.creation_rate_by_listener, ElementsAre(30, 100));
  EXPECT_EQ(limits.windows.count, 5);
  EXPECT_EQ(limits.windows.length, absl::Seconds(2));
  EXPECT_THAT(ToConnectionLimits(now->config, started->config.listeners.controller).by_listener,
              ElementsAre(20));
}

TEST(PartOptions, GroupConfigHasTheSettingsOfConsumerGroups) {
  using enum coordinator::MigrationPolicy;
  for (const auto& [text, policy] :
       {std::pair("bidirectional", kBidirectional), std::pair("upgrade", kUpgrade),
        std::pair("DOWNGRADE", kDowngrade), std::pair("disabled", kDisabled)}) {
    const auto loaded = server::LoadBrokerConfig({{"group.consumer.migration.policy", text},
                                                  {"group.consumer.assignors", "range"},
                                                  {"group.consumer.max.size", "7"}});
    ASSERT_TRUE(loaded.ok()) << loaded.status();
    const coordinator::GroupConfig config = ToGroupConfig(loaded->config);
    EXPECT_EQ(config.consumer_migration_policy, policy) << text;
    EXPECT_THAT(config.consumer_assignors, ElementsAre("range"));
    EXPECT_EQ(config.group_consumer_max_size, 7);
  }
}

}  // namespace
}  // namespace dohle
