#include "operator/resources/link_config.h"

#include <fmt/format.h>

#include "operator/api/link_fields.h"
#include "operator/api/quantity.h"
#include "operator/resources/broker_config.h"
#include "operator/resources/names.h"
#include "operator/resources/pod_parts.h"
#include "operator/resources/secrets.h"

namespace dohle::resources {
namespace {

// The config providers of listeners may read only below /etc/dohle-secrets, so they cannot reach these files.
constexpr const char* kLinkAuthoritiesPath = "/etc/dohle-link/ca";
constexpr const char* kLinkCredentialsPath = "/etc/dohle-link/credentials";

}  // namespace

ConfigValues LinkProperties(const api::ClusterSpec& spec) {
  if (!spec.link) return {};
  return {{"dohle.link.bootstrap.servers", spec.link->bootstrap_servers},
          {"dohle.link.client.config", fmt::format("{}/{}", kConfigMountPath, kLinkClientFile)},
          {"dohle.link.topics", ""},
          {"dohle.link.groups", ""}};
}

ConfigValues LinkLiveConfig(const api::ClusterSpec& spec) {
  if (!spec.link) return {};
  ConfigValues values = {{"dohle.link.topics", api::JoinPatterns(spec.link->topics)},
                         {"dohle.link.exclude.topics", api::JoinPatterns(spec.link->exclude_topics)},
                         {"dohle.link.groups", api::JoinPatterns(spec.link->groups)}};
  std::erase_if(values, [](const auto& value) { return value.second.empty(); });
  if (const auto rate = api::ParseQuantity(spec.link->throttle))
    values["dohle.link.throttled.rate"] = std::to_string(*rate);
  return values;
}

std::string LinkClientProperties(const api::ClusterSpec& spec) {
  if (!spec.link) return "";
  const auto& tls = spec.link->tls;
  const auto& login = spec.link->authentication;
  const bool sasl = login && login->type != api::TopicAuthenticationType::kTls;
  std::string text = PropertiesLine("security.protocol",
                                    fmt::format("{}{}", sasl ? "SASL_" : "", tls ? "SSL" : "PLAINTEXT"));
  const auto add = [&](std::string_view key, std::string_view value) { text += PropertiesLine(key, value); };
  if (tls && tls->ca_secret_name) {
    add("ssl.truststore.type", "PEM");
    add("ssl.truststore.location", fmt::format("{}/{}", kLinkAuthoritiesPath, kCaKey));
  }
  if (sasl) {
    add("config.providers", "dir");
    add("config.providers.dir.class", "org.apache.kafka.common.config.provider.DirectoryConfigProvider");
    add("config.providers.dir.param.allowed.paths", kLinkCredentialsPath);
    add("sasl.mechanism", login->SaslMechanism());
    add("sasl.username", fmt::format("${{dir:{}:username}}", kLinkCredentialsPath));
    add("sasl.password", fmt::format("${{dir:{}:password}}", kLinkCredentialsPath));
  } else if (login) {
    add("ssl.keystore.type", "PEM");
    add("ssl.keystore.location", kLinkCredentialsPath);
  }
  return text;
}

std::vector<SecretMount> LinkMounts(const api::ClusterSpec& spec) {
  std::vector<SecretMount> mounts;
  if (!spec.link) return mounts;
  if (const auto& tls = spec.link->tls; tls && tls->ca_secret_name)
    mounts.push_back(
        {fmt::format("{}link-ca", kSecretVolumePrefix), *tls->ca_secret_name, kLinkAuthoritiesPath});
  if (const auto& login = spec.link->authentication)
    mounts.push_back({fmt::format("{}link", kSecretVolumePrefix), login->secret_name, kLinkCredentialsPath});
  return mounts;
}

}  // namespace dohle::resources
