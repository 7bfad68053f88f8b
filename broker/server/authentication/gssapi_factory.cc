#include "broker/server/authentication/gssapi_factory.h"

#include <algorithm>
#include <string>
#include <utility>

#include "absl/strings/ascii.h"
#include "lib/base/java_text.h"
#include "lib/kerberos/gssapi_client.h"

namespace dohle::server {
namespace {

// The classes that Apache Kafka uses for GSSAPI by default. A configuration may also name them.
constexpr std::string_view kDefaultKerberosClasses[] = {
    "org.apache.kafka.common.security.authenticator.AbstractLogin$DefaultLoginCallbackHandler",
    "org.apache.kafka.common.security.authenticator.SaslServerCallbackHandler",
    "org.apache.kafka.common.security.kerberos.KerberosClientCallbackHandler",
    "org.apache.kafka.common.security.kerberos.KerberosLogin"};

StatusOr<kerberos::Keytab> KeytabOf(const SaslMechanismConfig& config) {
  for (const auto& [key, name] : config.classes) {
    if (IsBuiltInKerberosClass(name)) continue;
    return InvalidArgumentError(
        "{}={} cannot be honoured for GSSAPI on listener {}, because Java classes cannot be loaded. "
        "Remove the key to use the built-in mechanism.",
        key, name, config.listener);
  }
  kerberos::Keytab keytab{config.jaas.Option("keyTab"), config.jaas.Option("principal")};
  if (absl::AsciiStrToLower(config.jaas.Option("useKeyTab")) != "true" || keytab.principal.empty()) {
    return InvalidArgumentError(
        "{} must have the options useKeyTab=true, keyTab and principal, because a node takes its "
        "Kerberos keys only from a keytab.",
        config.jaas_origin);
  }
  // Java also accepts a file URL.
  if (keytab.path.starts_with("file:")) keytab.path.erase(0, keytab.path.starts_with("file:///") ? 7 : 5);
  return keytab;
}

StatusOr<std::string> KerberosServiceOf(const SaslMechanismConfig& config) {
  const std::string& in_key = config.kerberos.at("sasl.kerberos.service.name");
  const std::string in_jaas = config.jaas.Option("serviceName");
  if (in_key.empty() && in_jaas.empty()) {
    return InvalidArgumentError(
        "Nodes log in to listener {} with GSSAPI, so sasl.kerberos.service.name must be set to the "
        "first part of their principals, for example kafka.",
        config.listener);
  }
  if (in_key.empty()) return in_jaas;
  if (in_jaas.empty() || in_jaas == in_key) return in_key;
  return InvalidArgumentError(
      "{} has serviceName={}, but sasl.kerberos.service.name is {}. Remove one of them.", config.jaas_origin,
      in_jaas, in_key);
}

}  // namespace

bool IsBuiltInKerberosClass(std::string_view name) {
  return std::ranges::count(kDefaultKerberosClasses, name) > 0;
}

StatusOr<std::unique_ptr<sasl::ServerMechanism>> MakeGssapiServer(const SaslMechanismConfig& config,
                                                                  const MechanismDependencies& dependencies) {
  constexpr char kKey[] = "sasl.kerberos.principal.to.local.rules";
  DOHLE_ASSIGN_OR_RETURN(kerberos::Keytab keytab, KeytabOf(config));
  StatusOr<kerberos::NameRules> rules = kerberos::NameRules::Parse(SplitList(config.kerberos.at(kKey)));
  if (!rules.ok()) {
    return InvalidArgumentError("In {} of listener {}, {}.", kKey, config.listener, Message(rules.status()));
  }
  return kerberos::MakeServer(std::move(keytab), *std::move(rules), dependencies.kerberos_acceptor);
}

StatusOr<std::unique_ptr<sasl::ClientMechanism>> MakeGssapiClient(const SaslMechanismConfig& config,
                                                                  const MechanismDependencies& dependencies) {
  const auto number = [&](const char* key) { return ParseJavaDouble(config.kerberos.at(key)).value_or(0); };
  kerberos::ClientOptions options;
  DOHLE_ASSIGN_OR_RETURN(options.keytab, KeytabOf(config));
  DOHLE_ASSIGN_OR_RETURN(options.service, KerberosServiceOf(config));
  options.renewal = {number("sasl.kerberos.ticket.renew.window.factor"),
                     number("sasl.kerberos.ticket.renew.jitter"),
                     absl::Milliseconds(number("sasl.kerberos.min.time.before.relogin"))};
  return kerberos::MakeClient(std::move(options), dependencies.env);
}

}  // namespace dohle::server
