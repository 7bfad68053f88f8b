#include "broker/server/config/ssl_config.h"

#include <fmt/format.h>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"

namespace dohle::server {
namespace {

constexpr std::string_view kDefaultEngineFactory =
    "org.apache.kafka.common.security.ssl.DefaultSslEngineFactory";

// Looks up the canonical values of the keys for one listener.
class SslValues {
 public:
  SslValues(const EffectiveValues& values, std::string_view listener)
      : values_(values), prefix_(SslPrefixOf(listener)) {}

  std::optional<std::string> Prefixed(std::string_view key) const {
    const std::string* text = values_.Set(prefix_ + std::string(key));
    if (text == nullptr) return std::nullopt;
    // EffectiveValues::Parse() has validated the value.
    return *ParseConfigValue(*FindKey(ConfigResource::kBroker, key), *text);
  }
  std::optional<std::string> Optional(std::string_view key) const {
    std::optional<std::string> own = Prefixed(key);
    return own ? own : values_.OptionalString(key);
  }
  std::string Text(std::string_view key) const { return Optional(key).value_or(""); }

 private:
  const EffectiveValues& values_;
  const std::string prefix_;
};

Status CheckStoreType(const SslValues& values, std::string_view type_key, const StoreConfig& store) {
  if (!store.configured()) return OkStatus();
  const std::string type = absl::AsciiStrToUpper(values.Text(type_key));
  if (type != "JKS" && type != "PKCS12" && type != "PEM") {
    return InvalidArgumentError("{} is {}, but it must be JKS, PKCS12 or PEM", type_key, type);
  }
  if (!store.pem.empty() && type != "PEM") {
    return InvalidArgumentError("{} must be PEM, because the configuration itself contains the store",
                                type_key);
  }
  return OkStatus();
}

StatusOr<StoreConfig> ReadKeyStoreConfig(const SslValues& values) {
  const std::string key = values.Text("ssl.keystore.key");
  const std::string chain = values.Text("ssl.keystore.certificate.chain");
  if (key.empty() != chain.empty())
    return InvalidArgumentError("ssl.keystore.key and ssl.keystore.certificate.chain must both be set");
  StoreConfig store{values.Text("ssl.keystore.location"), key.empty() ? "" : key + "\n" + chain,
                    values.Optional("ssl.keystore.password"), values.Optional("ssl.key.password")};
  if (!store.pem.empty() && !store.location.empty())
    return InvalidArgumentError("only one of ssl.keystore.key and ssl.keystore.location may be set");
  DOHLE_RETURN_IF_ERROR(CheckStoreType(values, "ssl.keystore.type", store));
  return store;
}

StatusOr<StoreConfig> ReadTrustStoreConfig(const SslValues& values) {
  StoreConfig store{values.Text("ssl.truststore.location"), values.Text("ssl.truststore.certificates"),
                    values.Optional("ssl.truststore.password"), std::nullopt};
  if (!store.pem.empty() && !store.location.empty()) {
    return InvalidArgumentError(
        "only one of ssl.truststore.certificates and ssl.truststore.location may be set");
  }
  DOHLE_RETURN_IF_ERROR(CheckStoreType(values, "ssl.truststore.type", store));
  return store;
}

Status ReadEnabledProtocols(const SslValues& values, SslConfig& config) {
  const std::vector<std::string> protocols = SplitList(values.Text("ssl.enabled.protocols"));
  config.tls12 = config.tls13 = protocols.empty();
  for (const std::string& protocol : protocols) {
    if (protocol == "TLSv1.2") {
      config.tls12 = true;
    } else if (protocol == "TLSv1.3") {
      config.tls13 = true;
    } else {
      config.warnings.push_back(fmt::format(
          "{} in ssl.enabled.protocols is ignored, because only TLSv1.2 and TLSv1.3 are supported.",
          protocol));
    }
  }
  if (config.tls12 || config.tls13) return OkStatus();
  return InvalidArgumentError("ssl.enabled.protocols must include TLSv1.2 or TLSv1.3");
}

}  // namespace

TlsMode ReadTlsMode(const EffectiveValues& values, std::string_view listener) {
  const std::string mode = SslValues(values, listener).Text("dohle.ssl.mode");
  return mode == "allow" ? TlsMode::kAllow : mode == "prefer" ? TlsMode::kPrefer : TlsMode::kRequire;
}

std::string SslPrefixOf(std::string_view listener) {
  return fmt::format("listener.name.{}.", absl::AsciiStrToLower(std::string(listener)));
}

StatusOr<SslConfig> ReadSslConfig(const EffectiveValues& values, std::string_view listener,
                                  kafka::SecurityProtocol protocol) {
  const SslValues own(values, listener);
  // A custom engine may check more than Dohle would, for example revocation lists.
  if (const std::string factory = own.Text("ssl.engine.factory.class");
      !factory.empty() && factory != kDefaultEngineFactory) {
    return InvalidArgumentError(
        "ssl.engine.factory.class={} cannot be honoured, because Java classes cannot be loaded", factory);
  }
  SslConfig config;
  DOHLE_ASSIGN_OR_RETURN(config.key_store, ReadKeyStoreConfig(own));
  DOHLE_ASSIGN_OR_RETURN(config.trust_store, ReadTrustStoreConfig(own));
  DOHLE_RETURN_IF_ERROR(ReadEnabledProtocols(own, config));
  config.cipher_suites = SplitList(own.Text("ssl.cipher.suites"));
  config.client_auth = own.Text("ssl.client.auth");
  if (kafka::UsesSasl(protocol) && config.client_auth != "none" && !own.Prefixed("ssl.client.auth")) {
    // KIP-684 keeps this rule for compatibility.
    config.client_auth = "none";
    config.warnings.push_back(
        fmt::format("ssl.client.auth is ignored on a SASL_SSL listener. Set {}ssl.client.auth instead.",
                    SslPrefixOf(listener)));
  }
  config.principal_mapping_rules = own.Text("ssl.principal.mapping.rules");
  const std::string algorithm = own.Text("ssl.endpoint.identification.algorithm");
  // Java reads the value only when it connects, so any value works on a node that only accepts TLS.
  if (!algorithm.empty() && !absl::EqualsIgnoreCase(algorithm, "https")) {
    config.warnings.push_back(
        "The value of ssl.endpoint.identification.algorithm is treated as https, so outgoing connections "
        "check the host "
        "name. Only an empty value turns that check off.");
  }
  config.verify_host_name = !algorithm.empty();
  config.allow_dn_changes = own.Text("ssl.allow.dn.changes") == "true";
  config.allow_san_changes = own.Text("ssl.allow.san.changes") == "true";
  config.allow_authority_changes = values.Bool("dohle.ssl.allow.authority.changes");
  return config;
}

}  // namespace dohle::server
