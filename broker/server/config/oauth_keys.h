// The keys that the mechanism OAUTHBEARER reads. Each may have the prefix of a listener and of the mechanism.
#pragma once

#include <string_view>

namespace dohle::server {

inline constexpr std::string_view kOauthLoginModule =
    "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule";

inline constexpr std::string_view kOauthKeys[] = {"sasl.login.retry.backoff.max.ms",
                                                  "sasl.login.retry.backoff.ms",
                                                  "sasl.oauthbearer.client.credentials.client.id",
                                                  "sasl.oauthbearer.client.credentials.client.secret",
                                                  "sasl.oauthbearer.clock.skew.seconds",
                                                  "sasl.oauthbearer.expected.audience",
                                                  "sasl.oauthbearer.expected.issuer",
                                                  "sasl.oauthbearer.jwks.endpoint.refresh.ms",
                                                  "sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms",
                                                  "sasl.oauthbearer.jwks.endpoint.retry.backoff.ms",
                                                  "sasl.oauthbearer.jwks.endpoint.url",
                                                  "sasl.oauthbearer.jwt.retriever.class",
                                                  "sasl.oauthbearer.jwt.validator.class",
                                                  "sasl.oauthbearer.scope",
                                                  "sasl.oauthbearer.scope.claim.name",
                                                  "sasl.oauthbearer.sub.claim.name",
                                                  "sasl.oauthbearer.token.endpoint.url"};

}  // namespace dohle::server
