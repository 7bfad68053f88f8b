#include "broker/client_security/client_security.h"

#include <utility>

#include "absl/strings/ascii.h"
#include "broker/server/authentication/mechanism_factory.h"
#include "broker/server/config/config_providers.h"
#include "broker/server/config/listener_config.h"
#include "broker/server/config/properties.h"
#include "broker/server/config/sasl_config.h"
#include "broker/server/tls/credentials.h"
#include "lib/base/java_text.h"
#include "lib/sasl/sasl_transport.h"
#include "lib/tls/tls_transport.h"

namespace dohle::server {
namespace {

// The settings are read like those with which a node logs in to a listener of this name.
constexpr char kClientListener[] = "CLIENT";
constexpr char kLoginMechanismKey[] = "sasl.mechanism.inter.broker.protocol";

StatusOr<kafka::SecurityProtocol> ParseSecurityProtocol(const std::string& text) {
  using kafka::SecurityProtocol;
  const std::string name = absl::AsciiStrToUpper(std::string(JavaTrim(text)));
  for (const SecurityProtocol protocol : {SecurityProtocol::kPlaintext, SecurityProtocol::kSsl,
                                          SecurityProtocol::kSaslPlaintext, SecurityProtocol::kSaslSsl}) {
    if (name == Name(protocol)) return protocol;
  }
  return absl::InvalidArgumentError("security.protocol must be PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL.");
}

}  // namespace

Status ClientSecurity::Load(std::string_view properties_text, const Environment& environment) {
  DOHLE_ASSIGN_OR_RETURN(ConfigMap properties, ParseProperties(properties_text));
  return Load(std::move(properties), environment);
}

Status ClientSecurity::Load(ConfigMap properties, const Environment& environment) {
  DOHLE_ASSIGN_OR_RETURN(const auto providers, ConfigProviders::Create(properties, environment));
  properties.emplace("security.protocol", "PLAINTEXT");
  properties.emplace("sasl.mechanism", "GSSAPI");
  ConfigMap settings;
  for (const auto& [key, value] : properties) {
    if (!key.starts_with("ssl.") && !key.starts_with("sasl.") && key != "security.protocol") continue;
    std::vector<std::string> secrets;
    DOHLE_ASSIGN_OR_RETURN(settings[key], providers.ResolveStatic(env_.file_system, value, &secrets));
  }
  settings[kLoginMechanismKey] = settings["sasl.mechanism"];
  DOHLE_ASSIGN_OR_RETURN(const auto protocol, ParseSecurityProtocol(settings["security.protocol"]));
  DOHLE_ASSIGN_OR_RETURN(values_, EffectiveValues::Parse(settings));
  if (kafka::UsesTls(protocol)) DOHLE_RETURN_IF_ERROR(AddTls(protocol));
  if (!kafka::UsesSasl(protocol)) return OkStatus();
  sasl_mechanism_ = JavaTrim(settings["sasl.mechanism"]);
  return AddSasl();
}

Status ClientSecurity::AddTls(kafka::SecurityProtocol protocol) {
  DOHLE_ASSIGN_OR_RETURN(SslConfig config, ReadSslConfig(values_, kClientListener, protocol));
  const TlsUse use{.listener = kClientListener, .protocol = protocol, .connects = true};
  DOHLE_ASSIGN_OR_RETURN(const auto credentials,
                         MakeCredentials(ReadCredentialSource(env_.file_system, std::move(config)), use));
  tls_ = std::make_unique<tls::TlsTransport>(*transport_, env_.blocking_pool,
                                             [credentials] { return credentials->context; });
  transport_ = tls_.get();
  return OkStatus();
}

Status ClientSecurity::AddSasl() {
  const std::string* text = values_.Set("sasl.jaas.config");
  const std::string* username = values_.Set("sasl.username");
  const std::string* password = values_.Set("sasl.password");
  if (text == nullptr && (username == nullptr || password == nullptr))
    return absl::InvalidArgumentError("security.protocol selects SASL, so sasl.jaas.config must be set.");
  StatusOr<sasl::JaasEntry> entry = sasl::JaasEntry{std::string(kPlainLoginModule), {}};
  if (text != nullptr) entry = sasl::ParseJaasEntry(*text);
  if (!entry.ok()) {
    return InvalidArgumentError("sasl.jaas.config is invalid: {}.", Message(entry.status()));
  }
  sasl::JaasFile file;
  file["KafkaServer"].push_back(*std::move(entry));
  StatusOr<SaslMechanismConfig> login = ReadSaslLogin(values_, file, kClientListener, kLoginMechanismKey);
  if (!login.ok()) {
    // The original message names the keys of a node, which the client's file does not have.
    return absl::InvalidArgumentError(
        "sasl.mechanism must be PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER or GSSAPI, and "
        "sasl.jaas.config must name Apache Kafka's login module for that mechanism.");
  }
  if (text == nullptr) login->jaas.options = {{"username", *username}, {"password", *password}};
  login->jaas_origin = "sasl.jaas.config";
  DOHLE_ASSIGN_OR_RETURN(mechanism_, MakeClientMechanism(*login, {env_, values_, accounts_, acceptor_}));
  sasl_ = std::make_unique<sasl::SaslTransport>(*transport_, mechanism_, "dohle");
  transport_ = sasl_.get();
  return OkStatus();
}

env::Task<Status> ClientSecurity::Start() {
  if (mechanism_ == nullptr) co_return OkStatus();
  co_return co_await mechanism_->Start(*env_.executors.front());
}

env::Task<void> ClientSecurity::Stop() {
  if (mechanism_ != nullptr) co_await mechanism_->Stop();
}

}  // namespace dohle::server
