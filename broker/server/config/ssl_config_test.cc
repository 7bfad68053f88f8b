#include "broker/server/config/ssl_config.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "broker/server/config/setting_effect.h"

namespace dohle::server {
namespace {

StatusOr<SslConfig> SslConfigOf(const ConfigMap& settings,
                                kafka::SecurityProtocol protocol = kafka::SecurityProtocol::kSsl) {
  return ReadSslConfig(*EffectiveValues::Parse(settings), "OUTER", protocol);
}

TEST(SslConfigTest, ThePrefixedKeyWins) {
  const SslConfig config = *SslConfigOf({{"ssl.keystore.location", "/all"},
                                         {"listener.name.outer.ssl.keystore.location", " /outer "},
                                         {"listener.name.inner.ssl.client.auth", "required"},
                                         {"listener.name.outer.ssl.endpoint.identification.algorithm", ""},
                                         {"ssl.enabled.protocols", "TLSv1.1, TLSv1.2"}});
  EXPECT_EQ(config.key_store.location, "/outer");
  EXPECT_EQ(config.client_auth, "none");
  EXPECT_FALSE(config.verify_host_name);
  EXPECT_TRUE(config.tls12 && !config.tls13);
  EXPECT_THAT(config.warnings, ::testing::ElementsAre(::testing::HasSubstr("TLSv1.1")));
  EXPECT_FALSE(IgnoredStaticSettingReason("listener.name.outer.ssl.keystore.location"));
  EXPECT_TRUE(IgnoredStaticSettingReason("listener.name.outer.ssl.provider"));
  EXPECT_TRUE(IgnoredStaticSettingReason("listener.name.outer.ssl.misspelled"));
}

TEST(SslConfigTest, SaslListenersOnlyHonourThePrefixedClientAuth) {
  constexpr auto kSaslSsl = kafka::SecurityProtocol::kSaslSsl;
  EXPECT_EQ(SslConfigOf({{"ssl.client.auth", "required"}})->client_auth, "required");
  EXPECT_EQ(SslConfigOf({{"ssl.client.auth", "required"}}, kSaslSsl)->client_auth, "none");
  EXPECT_EQ(SslConfigOf({{"listener.name.outer.ssl.client.auth", "required"}}, kSaslSsl)->client_auth,
            "required");
}

TEST(SslConfigTest, AnUnknownIdentificationAlgorithmStillChecksHostNames) {
  for (const char* algorithm : {"none", "LDAPS"}) {
    const SslConfig config = SslConfigOf({{"ssl.endpoint.identification.algorithm", algorithm}}).value();
    EXPECT_TRUE(config.verify_host_name);
    EXPECT_THAT(config.warnings, ::testing::ElementsAre(::testing::HasSubstr("treated as https")));
  }
}

TEST(SslConfigTest, RejectsContradictions) {
  const std::pair<ConfigMap, std::string> cases[] = {
      {{{"ssl.keystore.key", "k"}}, "must both be set"},
      {{{"ssl.truststore.certificates", "c"}}, "ssl.truststore.type must be PEM"},
      {{{"ssl.truststore.certificates", "c"}, {"ssl.truststore.location", "/t"}}, "only one of"},
      {{{"ssl.keystore.type", "PKCS11"}, {"ssl.keystore.location", "/k"}}, "must be JKS, PKCS12 or PEM"},
      {{{"ssl.enabled.protocols", "TLSv1"}}, "must include"},
      {{{"ssl.engine.factory.class", "a.B"}}, "cannot be honoured"}};
  for (const auto& [settings, message] : cases)
    EXPECT_THAT(Message(SslConfigOf(settings).status()), ::testing::HasSubstr(message));
}

}  // namespace
}  // namespace dohle::server
