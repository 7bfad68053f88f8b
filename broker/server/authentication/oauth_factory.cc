#include "broker/server/authentication/oauth_factory.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "lib/base/java_text.h"
#include "lib/base/log.h"
#include "lib/oauth/bearer_client.h"
#include "lib/oauth/bearer_server.h"

namespace dohle::server {
namespace {

constexpr std::string_view kOauthPackage = "org.apache.kafka.common.security.oauthbearer.";
constexpr std::string_view kUnsignedValidator =
    "internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler";
constexpr char kServerHandlerKey[] = "sasl.server.callback.handler.class";
constexpr char kJwksUrlKey[] = "sasl.oauthbearer.jwks.endpoint.url";
constexpr char kTokenUrlKey[] = "sasl.oauthbearer.token.endpoint.url";

// The classes in kOauthPackage whose behaviour Dohle has.
constexpr std::string_view kKnownOauthClasses[] = {
    "BrokerJwtValidator",
    "ClientCredentialsJwtRetriever",
    "DefaultJwtRetriever",
    "DefaultJwtValidator",
    "FileJwtRetriever",
    "OAuthBearerLoginCallbackHandler",
    "OAuthBearerValidatorCallbackHandler",
    "internals.OAuthBearerRefreshingLogin",
    "internals.OAuthBearerSaslClientCallbackHandler",
    "internals.unsecured.OAuthBearerUnsecuredLoginCallbackHandler",
    kUnsignedValidator,
    "secured.OAuthBearerLoginCallbackHandler",
    "secured.OAuthBearerValidatorCallbackHandler"};

// Returns the name of a class within kOauthPackage, or an empty string if it is in another package.
std::string_view NameInOauthPackage(std::string_view name) {
  return name.starts_with(kOauthPackage) ? name.substr(kOauthPackage.size()) : "";
}

Status CheckOauthClasses(const SaslMechanismConfig& config) {
  for (const ConfigMap* settings : {&config.classes, &config.oauth}) {
    for (const auto& [key, name] : *settings) {
      if (!key.ends_with(".class") || IsBuiltInOauthClass(name)) continue;
      return InvalidArgumentError(
          "{}={} cannot be honoured for OAUTHBEARER on listener {}, because Java classes cannot be "
          "loaded. Remove the key, and set {} to use the built-in validation.",
          key, name, config.listener, kJwksUrlKey);
    }
  }
  return OkStatus();
}

// Returns the value of `key`, or else that of the JAAS option `option`.
std::string OauthValue(const SaslMechanismConfig& config, const char* key, std::string_view option = "") {
  const std::string& value = config.oauth.at(key);
  return value.empty() && !option.empty() ? config.jaas.Option(option) : value;
}

absl::Duration OauthDuration(const SaslMechanismConfig& config, const char* key) {
  return absl::Milliseconds(ParseJavaLong(OauthValue(config, key)).value_or(0));
}

StatusOr<oauth::Source> ReadOauthSource(const SaslMechanismConfig& config, const char* key) {
  const std::optional<oauth::Url> url = oauth::ParseUrl(OauthValue(config, key));
  if (!url) {
    return InvalidArgumentError(
        "{} of listener {} must be an absolute file, http or https URL without a user name.", key,
        config.listener);
  }
  if (url->scheme == oauth::Url::Scheme::kHttp)
    log::Warning("sasl", "{} of listener {} is not encrypted. Use https outside of tests.", key,
                 config.listener);
  const auto password = [&](std::string_view option) -> std::optional<std::string> {
    if (!config.jaas.options.contains(option)) return std::nullopt;
    return config.jaas.Option(option);
  };
  // Ignoring these options would trust the authorities of the operating system instead of the named ones.
  for (const char* option : {"ssl.truststore.certificates", "ssl.keystore.key"}) {
    if (!config.jaas.options.contains(option)) continue;
    return InvalidArgumentError("{} has the unsupported option {}. Put the store into a file.",
                                config.jaas_origin, option);
  }
  return oauth::Source{*url,
                       config.jaas.Option("ssl.truststore.location"),
                       password("ssl.truststore.password"),
                       config.jaas.Option("ssl.keystore.location"),
                       {password("ssl.keystore.password"), password("ssl.key.password")}};
}

oauth::TokenRules ReadTokenRules(const SaslMechanismConfig& config) {
  oauth::TokenRules rules;
  const auto handler = config.classes.find(kServerHandlerKey);
  rules.unsigned_tokens =
      handler != config.classes.end() && NameInOauthPackage(handler->second) == kUnsignedValidator;
  rules.audiences = SplitList(OauthValue(config, "sasl.oauthbearer.expected.audience"));
  std::erase(rules.audiences, "");
  rules.issuer = OauthValue(config, "sasl.oauthbearer.expected.issuer");
  rules.clock_skew_ms =
      1000 * ParseJavaLong(OauthValue(config, "sasl.oauthbearer.clock.skew.seconds")).value_or(0);
  rules.subject_claim = OauthValue(config, "sasl.oauthbearer.sub.claim.name");
  rules.scope_claim = OauthValue(config, "sasl.oauthbearer.scope.claim.name");
  return rules;
}

Status CheckUnsignedListener(const SaslMechanismConfig& config) {
  for (const auto& [option, value] : config.jaas.options) {
    if (!option.starts_with("unsecuredValidator")) continue;
    return InvalidArgumentError("{} has the unsupported option {}. Remove it.", config.jaas_origin, option);
  }
  log::Warning("sasl", "Listener {} accepts unsigned OAuth tokens, so anyone can log in as any user.",
               config.listener);
  return OkStatus();
}

// Returns an error unless the listener may do without the expected "audience" or "issuer" that `claim` names.
Status CheckUnverifiedClaim(const SaslMechanismConfig& config, std::string_view claim) {
  const std::string key = fmt::format("sasl.oauthbearer.allow.unverified.{}", claim);
  const std::string risk =
      fmt::format("accept tokens of every {0}. Set sasl.oauthbearer.expected.{0}", claim);
  if (config.oauth.at(key) != "true")
    return InvalidArgumentError("Listener {} would {}, or set {} to true.", config.listener, risk, key);
  log::Warning("sasl", "Listener {} will {}.", config.listener, risk);
  return OkStatus();
}

}  // namespace

bool IsBuiltInOauthClass(std::string_view name) {
  return std::ranges::count(kKnownOauthClasses, NameInOauthPackage(name)) > 0;
}

StatusOr<std::unique_ptr<sasl::ServerMechanism>> MakeOauthServer(const SaslMechanismConfig& config,
                                                                 env::Env& env) {
  DOHLE_RETURN_IF_ERROR(CheckOauthClasses(config));
  oauth::BearerServerOptions options;
  options.rules = ReadTokenRules(config);
  if (options.rules.unsigned_tokens) {
    DOHLE_RETURN_IF_ERROR(CheckUnsignedListener(config));
    return oauth::MakeBearerServer(env, std::move(options));
  }
  if (OauthValue(config, kJwksUrlKey).empty()) {
    return InvalidArgumentError(
        "Listener {} uses OAUTHBEARER, so {} must name the keys of the issuer. To accept unsigned "
        "tokens in a test, set {}={}{} instead.",
        config.listener, kJwksUrlKey, kServerHandlerKey, kOauthPackage, kUnsignedValidator);
  }
  DOHLE_ASSIGN_OR_RETURN(options.keys, ReadOauthSource(config, kJwksUrlKey));
  if (options.rules.audiences.empty()) DOHLE_RETURN_IF_ERROR(CheckUnverifiedClaim(config, "audience"));
  if (options.rules.issuer.empty()) DOHLE_RETURN_IF_ERROR(CheckUnverifiedClaim(config, "issuer"));
  options.rules.any_audience = options.rules.audiences.empty();
  options.refresh_interval =
      std::max(OauthDuration(config, "sasl.oauthbearer.jwks.endpoint.refresh.ms"), absl::Seconds(1));
  options.backoff = {OauthDuration(config, "sasl.oauthbearer.jwks.endpoint.retry.backoff.ms"),
                     OauthDuration(config, "sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms")};
  return oauth::MakeBearerServer(env, std::move(options));
}

StatusOr<std::unique_ptr<sasl::ClientMechanism>> MakeOauthClient(const SaslMechanismConfig& config,
                                                                 env::Env& env) {
  DOHLE_RETURN_IF_ERROR(CheckOauthClasses(config));
  oauth::BearerClientOptions options;
  options.backoff = {OauthDuration(config, "sasl.login.retry.backoff.ms"),
                     OauthDuration(config, "sasl.login.retry.backoff.max.ms")};
  if (OauthValue(config, kTokenUrlKey).empty()) {
    options.unsigned_subject = config.jaas.Option("unsecuredLoginStringClaim_sub");
    if (options.unsigned_subject.empty()) {
      log::Warning("sasl", "{} is not set, so this node cannot log in to the listener {} of other nodes.",
                   kTokenUrlKey, config.listener);
    }
    return oauth::MakeBearerClient(env, std::move(options));
  }
  DOHLE_ASSIGN_OR_RETURN(options.source, ReadOauthSource(config, kTokenUrlKey));
  options.client_id = OauthValue(config, "sasl.oauthbearer.client.credentials.client.id", "clientId");
  options.client_secret =
      OauthValue(config, "sasl.oauthbearer.client.credentials.client.secret", "clientSecret");
  options.scope = OauthValue(config, "sasl.oauthbearer.scope", "scope");
  if (options.source->url.scheme != oauth::Url::Scheme::kFile &&
      (options.client_id.empty() || options.client_secret.empty())) {
    return InvalidArgumentError(
        "Listener {} has a token endpoint, so sasl.oauthbearer.client.credentials.client.id and "
        "sasl.oauthbearer.client.credentials.client.secret must be set.",
        config.listener);
  }
  return oauth::MakeBearerClient(env, std::move(options));
}

}  // namespace dohle::server
