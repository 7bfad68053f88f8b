#include "operator/api/security_fields.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "operator/api/decode.h"
#include "operator/api/encode.h"

namespace dohle::api {
namespace {

Decoded<ClusterSpec> DecodeSecuredSpec(const std::string& spec) {
  return DecodeClusterSpec({{"spec", nlohmann::json::parse(spec)}}, UnknownFields::kRejected);
}

// Returns a spec with a plaintext listener and a second listener that has `fields`.
std::string WithSecuredListener(const std::string& fields) {
  return R"({"listeners":[{"name":"a"},{"name":"b","port":9094,)" + fields + "}]}";
}

std::string WithCustomListener(const std::string& custom) {
  return WithSecuredListener(R"("tls":{},"authentication":{"type":"Custom","custom":)" + custom + "}");
}

TEST(SecurityFieldsTest, EmptyObjectsEnableTheirFeatureAndSurviveEncoding) {
  const auto decoded = DecodeSecuredSpec(R"({"authorization":{},"listeners":[{"name":"a","tls":{}}]})");
  ASSERT_EQ(ToString(decoded.errors), "");
  const ClusterSpec again = DecodeSecuredSpec(EncodeSpec(decoded.value).dump()).value;
  EXPECT_TRUE(again.authorization && again.listeners[0].tls);
  EXPECT_FALSE(again.internal_tls || again.listeners[0].authentication);
}

TEST(SecurityFieldsTest, AcceptsSecretsThatAreReferences) {
  const auto decoded =
      DecodeSecuredSpec(WithCustomListener(R"({"sasl":true,"secretNames":["logins"],"config":{
      "sasl.enabled.mechanisms":"PLAIN","ssl.key.password":"${dir:/etc/dohle-secrets/logins:key}",
      "plain.sasl.jaas.config":"Module required user_a=\"${dir:/etc/dohle-secrets/logins:a}\";"}})"));
  EXPECT_EQ(ToString(decoded.errors), "");
  EXPECT_THAT(decoded.value.listeners[1].authentication->custom->secret_names,
              testing::ElementsAre("logins"));
}

TEST(SecurityFieldsTest, RequiresBothClaimsOfTokensWhereverTheyAreSet) {
  const auto errors_of = [](const std::string& own, const std::string& shared) {
    std::string spec = WithCustomListener(
        R"({"sasl":true,"config":{"sasl.enabled.mechanisms":"PLAIN, OAUTHBEARER")" + own + "}}");
    return ToString(DecodeSecuredSpec(spec.insert(1, R"("config":{)" + shared + "},")).errors);
  };
  const std::string issuer = R"(,"oauthbearer.sasl.oauthbearer.expected.issuer":"i")";
  const std::string audience = R"("sasl.oauthbearer.expected.audience":"a")";
  EXPECT_THAT(errors_of("", audience), testing::HasSubstr("must set sasl.oauthbearer.expected.issuer"));
  EXPECT_THAT(errors_of(issuer + R"(,"sasl.oauthbearer.expected.audience":" ")", audience),
              testing::HasSubstr("must set sasl.oauthbearer.expected.audience"));
  EXPECT_EQ(errors_of(issuer, audience), "");
  EXPECT_EQ(errors_of(issuer, R"("listener.name.b.sasl.oauthbearer.allow.unverified.audience":true)"), "");
  EXPECT_EQ(errors_of(R"(,"oauthbearer.sasl.server.callback.handler.class":
                          "OAuthBearerUnsecuredValidatorCallbackHandler")",
                      ""),
            "");
}

TEST(SecurityFieldsTest, ExplainsMistakes) {
  const std::pair<std::string, const char*> mistakes[] = {
      {R"({"internalTls":false,"authorization":{}})", "spec.authorization requires internal TLS"},
      {R"({"internalTls":false,"listeners":[{"name":"a","tls":{}}]})", "without tls and authentication"},
      {R"({"internalTls":true,"listeners":[{"name":"a","port":9091}]})", "must not be 9091"},
      {R"({"internalTls":true,"config":{"dohle.ssl.mode":"prefer"}})", "Use spec.internalTls"},
      {R"({"internalTls":true,"config":{"listener.name.controller.ssl.keystore.key":"hunter2"}})",
       "provides the certificates"},
      {WithCustomListener(R"({"config":{"plain.sasl.jaas.config":"M required user_a=\"$hunter2\";"}})"),
       "must not contain a secret"},
      {R"({"authorization":{"superUsers":["a;User:b"]}})", "without a semicolon"},
      {R"({"authorization":{"superUsers":[7]}})", "must be a user name"},
      {R"({"authorization":{"superUsers":["User:a"]}})", "without the prefix"},
      {R"({"authorization":{},"config":{"super.users":"User:a"}})", "Use spec.authorization.superUsers"},
      {WithSecuredListener(R"("authentication":{"type":"TLS"})"), "needs an encrypted listener"},
      {WithSecuredListener(R"("authentication":{"type":"OAuth"})"), "is required for the type OAuth"},
      {WithSecuredListener(R"("authentication":{"type":"OAuth","oauth":{"issuer":" ","audience":"a",
                              "jwksUrl":"https://example.com/keys"}})"),
       "oauth.issuer must not be blank"},
      {WithSecuredListener(R"("tls":{},"authentication":{"type":"SCRAM","custom":{}})"), "applies only to"},
      {WithSecuredListener(R"("authentication":{"type":"Custom","custom":{}})"), "without SASL or TLS"},
      {WithSecuredListener(R"("tls":{"secretName":"../x"})"), "must be the name of a Secret"},
      {WithCustomListener(R"({"sasl":true})"), "must set sasl.enabled.mechanisms"},
      {WithCustomListener(R"({"secretNames":["a,/"]})"), "must be the name of a Secret"},
      {WithCustomListener(R"({"config":{"ssl.clientauth":"none"}})"), "is not a property of a listener"},
      {WithCustomListener(R"({"config":{"ssl.key.password":"hunter2"}})"), "must not contain a secret"},
      {WithCustomListener(R"({"config":{"plain.sasl.jaas.config":"M required user_a=\"hunter2\";"}})"),
       "must not contain a secret"}};
  for (const auto& [spec, expected] : mistakes) {
    const std::string errors = ToString(DecodeSecuredSpec(spec).errors);
    EXPECT_THAT(errors, testing::HasSubstr(expected)) << spec;
    EXPECT_THAT(errors, testing::Not(testing::HasSubstr("hunter2")));
  }
}

}  // namespace
}  // namespace dohle::api
