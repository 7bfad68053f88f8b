#include "operator/resources/security_config.h"

#include <fmt/format.h>

#include <nlohmann/json.hpp>
#include <set>
#include <utility>

#include "lib/base/check.h"
#include "operator/resources/pod_parts.h"
#include "operator/resources/secrets.h"

namespace dohle::resources {
namespace {

using api::AuthenticationType;
using api::InternalTlsStage;

constexpr std::string_view kKafkaSecurityPackage = "org.apache.kafka.common.security";

std::string NamedSecretPath(std::string_view secret) { return fmt::format("/etc/dohle-secrets/{}", secret); }

// The operator changes the names in a certificate when the cluster is scaled or gets another address.
ConfigValues KeyStoreProperties(std::string location) {
  return {{"ssl.keystore.type", "PEM"},
          {"ssl.keystore.location", std::move(location)},
          {"ssl.allow.dn.changes", "true"},
          {"ssl.allow.san.changes", "true"}};
}

ConfigValues ClientCertificateProperties(std::string_view trust_store) {
  return {{"ssl.truststore.type", "PEM"},
          {"ssl.truststore.location", NodeSecretPath(trust_store)},
          {"ssl.client.auth", "required"}};
}

ConfigValues OAuthProperties(const api::OAuthAuthentication& oauth) {
  const std::string trust_store =
      oauth.ca_secret_name
          ? fmt::format(" ssl.truststore.location=\"{}/{}\"", NamedSecretPath(*oauth.ca_secret_name), kCaKey)
          : "";
  return {{"sasl.enabled.mechanisms", "OAUTHBEARER"},
          {"oauthbearer.sasl.jaas.config", fmt::format("{}.oauthbearer.OAuthBearerLoginModule required{};",
                                                       kKafkaSecurityPackage, trust_store)},
          {"sasl.oauthbearer.jwks.endpoint.url", oauth.jwks_url},
          {"sasl.oauthbearer.expected.issuer", oauth.issuer},
          {"sasl.oauthbearer.expected.audience", oauth.audience},
          {"sasl.oauthbearer.sub.claim.name", oauth.user_name_claim}};
}

ConfigValues CustomProperties(const api::Listener& listener, const api::CustomAuthentication& custom) {
  ConfigValues properties(custom.config.begin(), custom.config.end());
  // Without a trust store, the listener would accept client certificates from every public authority.
  if (listener.tls && !properties.contains("ssl.truststore.certificates"))
    properties.emplace("ssl.truststore.location", NodeSecretPath(kClientsTrustStore));
  if (listener.tls) properties.emplace("ssl.truststore.type", "PEM");
  if (!custom.sasl) properties.emplace("ssl.client.auth", "required");
  return properties;
}

ConfigValues AuthenticationProperties(const api::Listener& listener) {
  if (!listener.authentication) return {};
  const api::ListenerAuthentication& authentication = *listener.authentication;
  switch (authentication.type) {
    case AuthenticationType::kTls:
      return ClientCertificateProperties(kClientsTrustStore);
    case AuthenticationType::kScram:
      return {{"sasl.enabled.mechanisms", "SCRAM-SHA-512"},
              {"scram-sha-512.sasl.jaas.config",
               fmt::format("{}.scram.ScramLoginModule required;", kKafkaSecurityPackage)}};
    case AuthenticationType::kOAuth:
      return OAuthProperties(authentication.oauth.value_or(api::OAuthAuthentication{}));
    case AuthenticationType::kCustom:
      return CustomProperties(listener, authentication.custom.value_or(api::CustomAuthentication{}));
  }
  return {};
}

// std::map::merge() keeps existing keys, so the properties of the authentication take precedence.
ConfigValues ClientListenerProperties(const api::Listener& listener) {
  ConfigValues properties = AuthenticationProperties(listener);
  if (!listener.tls) return properties;
  const std::optional<std::string>& secret = listener.tls->secret_name;
  properties.merge(KeyStoreProperties(secret ? NamedSecretPath(*secret) : NodeSecretPath(kListenerKeyStore)));
  // The broker refuses to start with both an inline key and a file.
  if (properties.contains("ssl.keystore.key")) properties.erase("ssl.keystore.location");
  properties.emplace("ssl.client.auth", "none");
  // An authority that the user manages could sign the subject of a node, which is a super user. The rule that
  // renames such a client therefore precedes the rules of a custom listener.
  std::string& rules = properties["ssl.principal.mapping.rules"];
  if (rules.empty()) rules = "DEFAULT";
  rules = fmt::format("RULE:^(.*,O={})$/client:$1/,{}", kInternalOrganization, rules);
  return properties;
}

ConfigValues InternalListenerProperties() {
  ConfigValues properties = KeyStoreProperties(NodeSecretPath(kNodeKeyStore));
  properties.merge(ClientCertificateProperties(kClusterTrustStore));
  // All nodes share one certificate, so a host name would not distinguish them.
  properties["ssl.endpoint.identification.algorithm"] = "";
  // Rules in spec.config must not change the names of the super users.
  properties["ssl.principal.mapping.rules"] = "DEFAULT";
  return properties;
}

void AddListenerProperties(std::string_view listener, const ConfigValues& own, ConfigValues& all) {
  for (const auto& [key, value] : own) all[fmt::format("listener.name.{}.{}", listener, key)] = value;
}

void AddAuthorizerProperties(const ClusterContext& subject, ConfigValues& properties) {
  // Without internal TLS, the authorizer would refuse the nodes' own requests.
  DOHLE_CHECK(subject.internal_tls.stage == InternalTlsStage::kRequired);
  std::vector<std::string> users = {NodePrincipal(subject.name(), subject.ns()),
                                    OperatorPrincipal(subject.name(), subject.ns())};
  // An identity provider could issue a token for one of these names.
  std::string refused = fmt::format("{}", fmt::join(users, ";"));
  // The argument takes precedence over the properties file, so it must repeat the names in spec.config.
  for (const auto& [key, value] : subject.spec.config) {
    if (key == "dohle.sasl.refused.users" && !value.empty()) refused += ";" + value;
  }
  properties["dohle.sasl.refused.users"] = std::move(refused);
  const std::vector<std::string>& stated = subject.spec.authorization->super_users;
  users.insert(users.end(), stated.begin(), stated.end());
  properties["authorizer.class.name"] = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";
  properties["super.users"] = fmt::format("User:{}", fmt::join(users, ";User:"));
}

// The providers may read only the Secrets of custom listeners, and never the key of the nodes.
void AddProviderProperties(const api::ClusterSpec& spec, ConfigValues& properties) {
  std::set<std::string> paths;
  for (const api::Listener& listener : spec.listeners) {
    if (!listener.authentication || !listener.authentication->custom) continue;
    for (const std::string& secret : listener.authentication->custom->secret_names)
      paths.insert(NamedSecretPath(secret));
  }
  if (paths.empty()) return;
  properties["config.providers"] = "dir,file";
  for (const auto& [name, type] : {std::pair("dir", "Directory"), std::pair("file", "File")}) {
    properties[fmt::format("config.providers.{}.class", name)] =
        fmt::format("org.apache.kafka.common.config.provider.{}ConfigProvider", type);
    properties[fmt::format("config.providers.{}.param.allowed.paths", name)] =
        fmt::format("{}", fmt::join(paths, ","));
  }
}

void AddNamedSecrets(const api::Listener& listener, std::set<std::string>& secrets) {
  if (listener.tls && listener.tls->secret_name) secrets.insert(*listener.tls->secret_name);
  if (!listener.authentication) return;
  if (const auto& oauth = listener.authentication->oauth; oauth && oauth->ca_secret_name)
    secrets.insert(*oauth->ca_secret_name);
  if (const auto& custom = listener.authentication->custom)
    secrets.insert(custom->secret_names.begin(), custom->secret_names.end());
}

}  // namespace

std::string_view SecurityProtocolOf(const api::Listener& listener) {
  const auto& authentication = listener.authentication;
  const bool sasl = authentication && authentication->type != AuthenticationType::kTls &&
                    (!authentication->custom || authentication->custom->sasl);
  if (sasl) return listener.tls ? "SASL_SSL" : "SASL_PLAINTEXT";
  return listener.tls ? "SSL" : "PLAINTEXT";
}

ConfigValues SecurityProperties(const ClusterContext& subject, Role role) {
  const InternalTlsStage stage = subject.internal_tls.stage;
  ConfigValues properties = {{"dohle.listeners.locked", "true"}};
  if (stage != InternalTlsStage::kDisabled) {
    ConfigValues controller = InternalListenerProperties();
    // The controller port must serve both protocols for a while, because the quorum's endpoints cannot change.
    if (stage != InternalTlsStage::kRequired)
      controller["dohle.ssl.mode"] = stage == InternalTlsStage::kAllowed ? "allow" : "prefer";
    AddListenerProperties("controller", controller, properties);
  }
  if (subject.spec.authorization) AddAuthorizerProperties(subject, properties);
  if (!SecretMounts(subject, role).empty()) {
    // A node that was cut off during the replacement of an authority must still accept its new files.
    properties["dohle.ssl.allow.authority.changes"] = "true";
  }
  // In the other stages, the operator may connect through a listener for clients.
  if (stage == InternalTlsStage::kRequired) properties["dohle.operator.listener"] = kInterBrokerListenerName;
  if (role == Role::kController) return properties;
  if (stage != InternalTlsStage::kDisabled)
    AddListenerProperties("inter_broker", InternalListenerProperties(), properties);
  for (const api::Listener& listener : subject.spec.listeners)
    AddListenerProperties(listener.name, ClientListenerProperties(listener), properties);
  AddProviderProperties(subject.spec, properties);
  return properties;
}

std::vector<SecretMount> SecretMounts(const ClusterContext& subject, Role role) {
  bool needs_certificates = subject.internal_tls.stage != InternalTlsStage::kDisabled;
  std::set<std::string> named;
  if (role == Role::kBroker) {
    for (const api::Listener& listener : subject.spec.listeners) {
      needs_certificates = needs_certificates || listener.tls.has_value();
      AddNamedSecrets(listener, named);
    }
  }
  std::vector<SecretMount> mounts;
  if (needs_certificates) {
    mounts.push_back({fmt::format("{}node", kSecretVolumePrefix), NodeSecretName(subject.name()),
                      std::string(kNodeSecretMountPath)});
  }
  // The name of a Secret may be too long for a volume, and it may contain dots.
  for (const std::string& secret : named)
    mounts.push_back(
        {fmt::format("{}{}", kSecretVolumePrefix, Digest(secret)), secret, NamedSecretPath(secret)});
  return mounts;
}

}  // namespace dohle::resources
