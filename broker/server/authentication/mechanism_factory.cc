#include "broker/server/authentication/mechanism_factory.h"

#include <algorithm>
#include <map>
#include <string>

#include "absl/strings/ascii.h"
#include "broker/server/authentication/gssapi_factory.h"
#include "broker/server/authentication/oauth_factory.h"
#include "lib/base/log.h"
#include "lib/oauth/bearer_message.h"
#include "lib/sasl/plain.h"

namespace dohle::server {
namespace {

// The classes that Apache Kafka uses for PLAIN and SCRAM by default. A configuration may also name them.
constexpr std::string_view kDefaultPasswordClasses[] = {
    "org.apache.kafka.common.security.authenticator.AbstractLogin$DefaultLoginCallbackHandler",
    "org.apache.kafka.common.security.authenticator.DefaultLogin",
    "org.apache.kafka.common.security.authenticator.SaslClientCallbackHandler",
    "org.apache.kafka.common.security.plain.internals.PlainServerCallbackHandler",
    "org.apache.kafka.common.security.scram.internals.ScramServerCallbackHandler"};

Status CheckPasswordClasses(const SaslMechanismConfig& config) {
  for (const auto& [key, name] : config.classes) {
    if (std::ranges::count(kDefaultPasswordClasses, name) > 0) continue;
    return InvalidArgumentError(
        "{}={} cannot be honoured for the mechanism {} of listener {}, because Java classes cannot "
        "be loaded. Remove the key to use the built-in mechanism.",
        key, name, config.mechanism, config.listener);
  }
  return OkStatus();
}

bool HasLogin(const SaslMechanismConfig& config) {
  return !config.jaas.Option("username").empty() && !config.jaas.Option("password").empty();
}

std::map<std::string, std::string> PlainPasswords(const SaslMechanismConfig& config) {
  constexpr std::string_view kUserPrefix = "user_";
  std::map<std::string, std::string> passwords;
  for (const auto& [option, value] : config.jaas.options) {
    if (config.jaas.login_module == kPlainLoginModule && option.starts_with(kUserPrefix))
      passwords[option.substr(kUserPrefix.size())] = value;
  }
  if (passwords.empty()) {
    log::Warning("sasl", "{} defines no user for PLAIN. Add an option such as user_alice=\"password\".",
                 config.jaas_origin);
  }
  return passwords;
}

}  // namespace

StatusOr<std::unique_ptr<sasl::ServerMechanism>> MakeServerMechanism(
    const SaslMechanismConfig& config, const MechanismDependencies& dependencies) {
  if (config.mechanism == oauth::kOauthBearer) return MakeOauthServer(config, dependencies.env);
  if (config.mechanism == kerberos::kGssapi) return MakeGssapiServer(config, dependencies);
  DOHLE_RETURN_IF_ERROR(CheckPasswordClasses(config));
  if (const auto scram = kafka::ScramMechanismNamed(config.mechanism))
    return sasl::MakeScramServer(*scram, dependencies.accounts);
  DOHLE_CHECK(config.mechanism == sasl::kPlain);
  return sasl::MakePlainServer(PlainPasswords(config));
}

StatusOr<std::unique_ptr<sasl::ClientMechanism>> MakeClientMechanism(
    const SaslMechanismConfig& config, const MechanismDependencies& dependencies) {
  if (config.mechanism == oauth::kOauthBearer) return MakeOauthClient(config, dependencies.env);
  if (config.mechanism == kerberos::kGssapi) return MakeGssapiClient(config, dependencies);
  DOHLE_RETURN_IF_ERROR(CheckPasswordClasses(config));
  if (!HasLogin(config)) {
    log::Warning("sasl",
                 "{} lacks the option username or password, so this node cannot log in to the listener {} of "
                 "other nodes.",
                 config.jaas_origin, config.listener);
  }
  if (const auto scram = kafka::ScramMechanismNamed(config.mechanism)) {
    return sasl::MakeScramClient(ScramLoginOf(config).value_or(sasl::ScramLogin{*scram, "", ""}),
                                 dependencies.env.blocking_pool);
  }
  DOHLE_CHECK(config.mechanism == sasl::kPlain);
  return sasl::MakePlainClient(config.jaas.Option("username"), config.jaas.Option("password"));
}

bool IsBuiltInSaslClass(std::string_view name) {
  return std::ranges::count(kDefaultPasswordClasses, name) > 0 || IsBuiltInOauthClass(name) ||
         IsBuiltInKerberosClass(name);
}

std::optional<sasl::ScramLogin> ScramLoginOf(const SaslMechanismConfig& config) {
  const std::optional<kafka::ScramMechanism> scram = kafka::ScramMechanismNamed(config.mechanism);
  if (!scram || !HasLogin(config)) return std::nullopt;
  return sasl::ScramLogin{*scram, config.jaas.Option("username"), config.jaas.Option("password"),
                          absl::AsciiStrToLower(config.jaas.Option("tokenauth")) == "true"};
}

}  // namespace dohle::server
