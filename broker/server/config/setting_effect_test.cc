#include "broker/server/config/setting_effect.h"

#include <gtest/gtest.h>

#include "broker/server/config/topic_config.h"

namespace dohle::server {
namespace {

TEST(SettingEffect, AnInvalidRetentionSettingOfATopicKeepsItsRecords) {
  for (const std::string key :
       {"cleanup.policy", "retention.ms", "retention.bytes", "delete.retention.ms", "min.compaction.lag.ms",
        "max.compaction.lag.ms", "min.cleanable.dirty.ratio"}) {
    ConfigMap overrides = {{"cleanup.policy", "compact,delete"}};
    overrides[key] = "forever";
    const kafka::TopicSettings config = WithOverrides(kafka::TopicSettings(), overrides);
    EXPECT_FALSE(config.cleanup_delete || config.cleanup_compact) << key;
    for (const std::string_view broker_key : BrokerSynonymsOfTopicKey(key)) {
      EXPECT_TRUE(MustKeepAllRecords({}, {}, {{std::string(broker_key), "forever"}})) << broker_key;
      EXPECT_TRUE(HasTrait(ConfigResource::kBroker, broker_key, ConfigKey::kRetention)) << broker_key;
    }
  }
  EXPECT_TRUE(WithOverrides(kafka::TopicSettings(), {{"flush.ms", "never"}}).cleanup_delete);
}

TEST(SettingEffect, OnlyTheSettingThatAppliesCounts) {
  const ConfigMap invalid = {{"log.retention.ms", "7d"}};
  const ConfigMap valid = {{"log.retention.ms", "5"}};
  EXPECT_TRUE(MustKeepAllRecords({{"cleanup.policy", "delete"}}, {}, invalid));
  EXPECT_TRUE(MustKeepAllRecords({}, invalid, valid));
  EXPECT_FALSE(MustKeepAllRecords({}, valid, invalid));
  EXPECT_FALSE(MustKeepAllRecords({{"retention.ms", "5"}}, invalid, invalid));
}

TEST(SettingEffect, AWellFormedRetentionThatCannotBeAppliedKeepsTheRecords) {
  EXPECT_TRUE(MustKeepAllRecords({}, {{"log.retention.ms", "0"}}, {}));
  EXPECT_TRUE(MustKeepAllRecords({}, {{"log.retention.hours", "-1"}}, {}));
  EXPECT_FALSE(MustKeepAllRecords({}, {{"log.retention.ms", "-7"}}, {}));
}

TEST(SettingEffect, StoredListenersCannotCutTheNodeOff) {
  const std::string map = "listener.security.protocol.map";
  const std::string protocols = "IN:SSL,OP:SSL,APP:SSL,SPARE:SSL,NEW:SSL,CTL:SSL,CTL2:SSL";
  const ConfigMap file = {{"node.id", "1"},
                          {"process.roles", "broker,controller"},
                          {"controller.quorum.bootstrap.servers", "h:5"},
                          {"controller.listener.names", "CTL,CTL2"},
                          {"inter.broker.listener.name", "IN"},
                          {"dohle.operator.listener", "OP"},
                          {"listeners", "IN://h:1,OP://h:2,APP://h:3,SPARE://h:4,CTL://h:5"},
                          {"advertised.listeners", "IN://h:1,APP://h:3"},
                          {map, protocols}};
  const auto kept = [&](const std::string& listeners, const std::string& more = "", bool is_default = false) {
    const ConfigMap stored = {{"listeners", listeners}, {map, protocols + more}, {"max.connections", "9"}};
    return WithoutRefusedSettings(file, stored, is_default).size();
  };
  const std::string valid = "IN://h:1,OP://h:2,APP://g:7,NEW://h:8,CTL://h:5";
  EXPECT_EQ(kept(valid), 3U);
  EXPECT_EQ(kept(valid + ",MORE://[::1]:8", ",MORE:PLAINTEXT"), 3U);
  EXPECT_EQ(kept(valid, "", /*is_default=*/true), 1U);
  for (const char* changed : {",IN:PLAINTEXT", ",APP:PLAINTEXT", ",CTL:PLAINTEXT", ",X"})
    EXPECT_EQ(kept(valid, changed), 1U) << changed;
  for (const char* added : {",SPARE://h:5", ",CTL2://h:6", ",MORE://h:6", ",x"})
    EXPECT_EQ(kept(valid + added), 1U) << added;
  for (const char* listeners :
       {"IN://g:1,OP://h:2,APP://h:3,CTL://h:5", "IN://h:1,OP://h:2,APP://h:3,CTL://h:6",
        "IN://h:1,APP://h:3,CTL://h:5", "IN://h:1,OP://h:2,CTL://h:5", ""})
    EXPECT_EQ(kept(listeners), 1U) << listeners;
}

TEST(SettingEffect, ReportsIgnoredSettings) {
  constexpr auto kBroker = ConfigResource::kBroker;
  EXPECT_FALSE(IgnoredStaticSettingReason("listeners"));
  EXPECT_FALSE(IgnoredStoredSettingReason(kBroker, "listeners"));
  EXPECT_FALSE(IgnoredStoredSettingReason(kBroker, "config.providers.own.class"));
  EXPECT_FALSE(IgnoredStoredSettingReason(kBroker, "num.replica.fetchers"));
  EXPECT_FALSE(IgnoredStoredSettingReason(kBroker, "listener.name.a.max.connections"));
  EXPECT_TRUE(IgnoredStoredSettingReason(kBroker, "listener.name.a.max.connections.per.ip"));
  EXPECT_TRUE(IgnoredStoredSettingReason(kBroker, "no.such.key"));
  EXPECT_TRUE(IgnoredStoredSettingReason(ConfigResource::kTopic, "preallocate"));
  EXPECT_FALSE(IgnoredStoredSettingReason(ConfigResource::kTopic, "retention.ms"));
}

}  // namespace
}  // namespace dohle::server
