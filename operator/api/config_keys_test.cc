#include "operator/api/config_keys.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <utility>

namespace dohle::api {
namespace {

const std::string kListenerNames[] = {"internal"};

TEST(ConfigKeysTest, KnowsPropertiesAndListenerOverrides) {
  for (const char* key :
       {"log.retention.hours", "dohle.log.level", "dohle.client.metrics.enable",
        "listener.name.internal.max.connections", "listener.name.controller.max.connections",
        "listener.name.internal.plain.sasl.jaas.config"}) {
    EXPECT_TRUE(IsKnownBrokerKey(key, kListenerNames)) << key;
  }
}

TEST(ConfigKeysTest, SuggestsTheLikelyBrokerKey) {
  const std::pair<const char*, const char*> cases[] = {
      {"log.retention.hourz", "is not a known broker property. Did you mean log.retention.hours?"},
      {"retention.ms", "is a topic property, not a broker property. Did you mean log.retention.ms?"},
      {"min.cleanable.dirty.ratio", "Did you mean log.cleaner.min.cleanable.ratio?"},
      {"max.mesage.bytes", "Did you mean message.max.bytes?"},
      {"KAFKA_NUM_PARTITIONS", "Did you mean num.partitions?"},
      {"listener.name.internal.max.conections", "Did you mean listener.name.internal.max.connections?"},
      {"listener.name.public.max.connections", "but spec.listeners contains only internal."},
      {"listener.name.", "is not a known broker property."},
      {"zzz", "zzz is not a known broker property."}};
  for (const auto& [key, ending] : cases) {
    EXPECT_FALSE(IsKnownBrokerKey(key, kListenerNames)) << key;
    EXPECT_THAT(ExplainUnknownBrokerKey(key, kListenerNames), testing::EndsWith(ending));
  }
}

TEST(ConfigKeysTest, SuggestsTheLikelyTopicKey) {
  const std::pair<std::string, const char*> cases[] = {
      {"retention.mz", "retention.mz. Did you mean retention.ms?"},
      {"log.retention.ms", "It is a broker property, not a topic property. Did you mean retention.ms?"},
      {"retention.hours", "Did you mean retention.ms?"},
      {"message.max.bytes", "Did you mean max.message.bytes?"},
      {"zzz", "Remove it from spec.config."}};
  for (const auto& [key, ending] : cases) {
    EXPECT_THAT(ExplainTopicConfigError("Unknown topic config name: " + key), testing::EndsWith(ending));
  }
  EXPECT_EQ(ExplainTopicConfigError("Invalid value soon"), "Invalid value soon");
  EXPECT_THAT(
      ExplainTopicConfigError("It is invalid to disable remote storage without deleting remote data."),
      testing::HasSubstr("dohle topic recall"));
}

}  // namespace
}  // namespace dohle::api
