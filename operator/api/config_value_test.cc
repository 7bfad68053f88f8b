#include "operator/api/config_value.h"

#include <gtest/gtest.h>

namespace dohle::api {
namespace {

TEST(ConfigValueTest, SpellingsOfOneValueHaveOneCanonicalForm) {
  EXPECT_EQ(CanonicalConfigValue("False"), "false");
  EXPECT_EQ(CanonicalConfigValue("0.50"), "0.5");
  EXPECT_EQ(CanonicalConfigValue("1.0"), "1");
  EXPECT_EQ(CanonicalConfigValue("1.0E-5"), CanonicalConfigValue("0.00001"));
}

TEST(ConfigValueTest, OtherValuesStayAsTheyAre) {
  for (const char* value : {"", "CreateTime", "9223372036854775806", "10.0.0.1", "e", "1e999"}) {
    EXPECT_EQ(CanonicalConfigValue(value), value);
  }
}

TEST(ConfigValueTest, SettingsAreComparedAsTheBrokersParseThem) {
  const auto topic = [](const char* key, const char* value) {
    return CanonicalSetting(kafka::ConfigResource::kTopic, key, value);
  };
  const auto broker = [](const char* key, const char* value) {
    return CanonicalSetting(kafka::ConfigResource::kBroker, key, value);
  };
  EXPECT_EQ(topic("cleanup.policy", "compact,compact"), "compact");
  EXPECT_EQ(topic("compression.type", " zstd\n"), "zstd");
  EXPECT_EQ(topic("retention.ms", "+0100"), "100");
  EXPECT_EQ(topic("vendor.list", "a, b"), "a,b");
  EXPECT_EQ(broker("log.cleanup.policy", "delete, compact,delete"), "compact,delete");
  EXPECT_EQ(broker("log.cleaner.min.cleanable.ratio", ".50"), "0.5");
  EXPECT_EQ(broker("listener.name.a.ssl.enabled.protocols", "TLSv1.3, TLSv1.2"), "TLSv1.3,TLSv1.2");
  EXPECT_EQ(broker("ssl.key.password", "007"), "007");
  EXPECT_NE(topic("cleanup.policy", "nonsense"), topic("cleanup.policy", "delete"));
}

}  // namespace
}  // namespace dohle::api
