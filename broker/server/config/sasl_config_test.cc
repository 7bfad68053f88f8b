#include "broker/server/config/sasl_config.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "broker/server/config/setting_effect.h"

namespace dohle::server {
namespace {

std::string PlainEntry(std::string_view options) {
  return fmt::format("{} required {};", kPlainLoginModule, options);
}

StatusOr<SaslListenerConfig> ReadInner(ConfigMap settings, const std::string& file = "") {
  settings.emplace("sasl.enabled.mechanisms", "PLAIN");
  return ReadSaslListener(*EffectiveValues::Parse(settings), *sasl::ParseJaasFile(file), "INNER");
}

TEST(SaslConfig, PrefersTheMostSpecificSetting) {
  const std::string general = "KafkaServer {" + PlainEntry("from=general") + "};";
  const std::string both = general + "inner.KafkaServer {" + PlainEntry("from=listener") + "};";
  const auto origin = [](const auto& config) { return config->mechanisms.at(0).jaas.Option("from"); };
  EXPECT_EQ(origin(ReadInner({}, general)), "general");
  EXPECT_EQ(origin(ReadInner({}, both)), "listener");
  EXPECT_EQ(origin(ReadInner({{"listener.name.inner.plain.sasl.jaas.config", PlainEntry("from=key")}}, both)),
            "key");

  const auto config = ReadInner({{"listener.name.inner.sasl.enabled.mechanisms", "PLAIN,SCRAM-SHA-256"},
                                 {"connections.max.reauth.ms", "1"},
                                 {"listener.name.inner.connections.max.reauth.ms", "2"},
                                 {"listener.name.inner.scram-sha-256.connections.max.reauth.ms", "3"}},
                                general);
  EXPECT_EQ(config->mechanisms.at(0).max_reauth_ms, 2);
  EXPECT_EQ(config->mechanisms.at(1).max_reauth_ms, 3);
}

TEST(SaslConfig, CombinesAllEntriesOfAModule) {
  const auto config =
      ReadInner({}, "KafkaServer {" + PlainEntry("user_shop=first") +
                        PlainEntry("username=node password=own user_shop=second user_audit=third") +
                        PlainEntry("username=other password=later") + "};");
  using ::testing::Pair;
  EXPECT_THAT(config->mechanisms.at(0).jaas.options,
              ::testing::ElementsAre(Pair("password", "own"), Pair("user_audit", "third"),
                                     Pair("user_shop", "first"), Pair("username", "node")));
}

TEST(SaslConfig, RefusesWhatItCannotHonour) {
  using ::testing::HasSubstr;
  const auto error = [](const auto& config) { return std::string(Message(config.status())); };
  EXPECT_THAT(error(ReadInner({})), HasSubstr("Set listener.name.inner.plain.sasl.jaas.config"));
  EXPECT_THAT(error(ReadInner({{"sasl.enabled.mechanisms", "plain"}})),
              HasSubstr("only these are supported"));
  EXPECT_THAT(error(ReadInner({}, "KafkaServer { com.example.Ldap required; " + PlainEntry("") + "};")),
              HasSubstr("Java classes cannot be loaded"));
  EXPECT_THAT(error(ReadInner({}, "KafkaServer {" + PlainEntry("user_a=\"${password}\"") + "};")),
              HasSubstr("Java system property"));
  EXPECT_THAT(error(ReadInner({{"listener.name.inner.plain.connections.max.reauth.ms", "soon"}},
                              "KafkaServer {" + PlainEntry("") + "};")),
              HasSubstr("listener.name.inner.plain.connections.max.reauth.ms"));
}

TEST(SaslConfig, ReportsSettingsWithoutEffect) {
  const std::string key = "listener.name.inner.scram-sha-512.sasl.jaas.config";
  EXPECT_FALSE(IgnoredStaticSettingReason(key));
  EXPECT_FALSE(IgnoredStoredSettingReason(ConfigResource::kBroker, key));
  EXPECT_TRUE(
      IgnoredStoredSettingReason(ConfigResource::kBroker, "listener.name.inner.connections.max.reauth.ms"));
  EXPECT_TRUE(IgnoredStaticSettingReason("sasl.jaas.config"));
  EXPECT_TRUE(IgnoredStaticSettingReason("listener.name.inner.sasl.jaas.config"));
}

}  // namespace
}  // namespace dohle::server
