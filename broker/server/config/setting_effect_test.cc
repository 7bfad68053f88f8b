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

TEST(SettingEffect, ReportsIgnoredSettings) {
  constexpr auto kBroker = ConfigResource::kBroker;
  EXPECT_FALSE(IgnoredStaticSettingReason("listeners"));
  EXPECT_TRUE(IgnoredStoredSettingReason(kBroker, "listeners"));
  EXPECT_FALSE(IgnoredStoredSettingReason(kBroker, "num.replica.fetchers"));
  EXPECT_FALSE(IgnoredStoredSettingReason(kBroker, "listener.name.a.max.connections"));
  EXPECT_TRUE(IgnoredStoredSettingReason(kBroker, "listener.name.a.max.connections.per.ip"));
  EXPECT_TRUE(IgnoredStoredSettingReason(kBroker, "no.such.key"));
  EXPECT_TRUE(IgnoredStoredSettingReason(ConfigResource::kTopic, "preallocate"));
  EXPECT_FALSE(IgnoredStoredSettingReason(ConfigResource::kTopic, "retention.ms"));
}

}  // namespace
}  // namespace dohle::server
