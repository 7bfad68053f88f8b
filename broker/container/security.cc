// Adds the credentials that take more than one variable, and refuses security settings without an effect.

#include <fmt/format.h>

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_replace.h"
#include "broker/container/draft.h"
#include "broker/server/config/authorizer_config.h"
#include "broker/server/config/config_providers.h"
#include "broker/server/config/sasl_config.h"
#include "broker/server/config/ssl_config.h"

namespace dohle::container {
namespace {

constexpr std::string_view kSecurityWords[] = {
    "acl",      "acls", "auth",      "authentication", "authorization", "authorizer", "jaas",     "kerberos",
    "keystore", "mtls", "oauth",     "principal",      "sasl",          "scram",      "security", "ssl",
    "super",    "tls",  "truststore"};
// These keys secure the connections of components that Dohle does not have.
constexpr std::string_view kForeignPrefixes[] = {"zookeeper.", "confluent.metrics.", "confluent.license.",
                                                 "confluent.security.event."};
// Brokers often share their variables with clients, and the last key comes from a widely copied example. These
// keys are harmless if the broker is secured.
constexpr std::string_view kClientKeys[] = {
    "security.protocol", "sasl.mechanism",        "sasl.mechanisms", "sasl.jaas.config",
    "sasl.username",     "sasl.password",         "ssl.ca.location", "ssl.certificate.location",
    "ssl.key.location",  "ssl.enabled.mechanisms"};

constexpr const char* kBitnamiConfigDirectories[] = {"/bitnami/kafka/config", "/opt/bitnami/kafka/config"};

// Returns the path of a file in Bitnami's configuration directories, or an empty string.
std::string FindBitnamiFile(const Draft& draft, std::string_view name) {
  for (const char* directory : kBitnamiConfigDirectories) {
    std::string path = env::JoinPath(directory, name);
    if (draft.in_image && !absl::IsNotFound(draft.given.files.read(path).status())) return path;
  }
  return "";
}

// Returns the lower-case names in a list of listeners, which may have addresses.
std::vector<std::string> ListenerNames(const std::string& list) {
  std::vector<std::string> names = kafka::SplitList(absl::AsciiStrToLower(list));
  for (std::string& name : names) name = name.substr(0, name.find(':'));
  return names;
}

// Returns the listeners that the node serves or connects to, and whose protocol contains `layer`.
std::vector<std::string> ListenersWith(const Draft& draft, const char* layer) {
  const auto used = ListenerNames(draft.Value("listeners") + "," + draft.Value("controller.listener.names"));
  std::vector<std::string> names;
  for (const auto& [name, protocol] : ListenerProtocols(draft)) {
    if (absl::StrContains(protocol, layer) && std::ranges::count(used, name) > 0) names.push_back(name);
  }
  return names;
}

// Refuses `origin` if it asks for `layer`, which is SASL or SSL, and no listener of a broker uses that.
void RequireListenerWith(Draft& draft, const char* layer, const std::string& origin,
                         std::string_view subject = "This") {
  if (!draft.HasRole("broker") || !ListenersWith(draft, layer).empty()) return;
  draft.Refuse(origin,
               fmt::format("{1} has no effect, because no listener uses {0}. Give a listener a protocol "
                           "with {0} in listener.security.protocol.map, or remove this setting.",
                           layer, subject));
}

void AddBitnamiStores(Draft& draft) {
  const std::string type = absl::AsciiStrToUpper(draft.Variable("KAFKA_TLS_TYPE"));
  const bool pem = type == "PEM";
  for (const char* key : {"ssl.keystore.type", "ssl.truststore.type"})
    draft.SetDefault(key, type, OriginOfVariable("KAFKA_TLS_TYPE"));
  const std::string password = draft.Variable("KAFKA_CERTIFICATE_PASSWORD");
  for (const std::string key : {"ssl.key.password", "ssl.keystore.password", "ssl.truststore.password"}) {
    if (!pem || key == "ssl.key.password")
      draft.SetDefault(key, password, OriginOfVariable("KAFKA_CERTIFICATE_PASSWORD"));
  }
  const std::string store =
      FindBitnamiFile(draft, pem ? "certs/kafka.keystore.pem" : "certs/kafka.keystore.jks");
  if (store.empty()) return;
  RequireListenerWith(draft, "SSL", store);
  if (!pem) {
    draft.SetDefault("ssl.keystore.location", store, store);
  } else if (!draft.values.contains("ssl.keystore.location")) {
    draft.SetDefault("ssl.keystore.certificate.chain", draft.Read(store, store), store);
    draft.SetDefault("ssl.keystore.key", draft.Read(env::ParentPath(store) + "/kafka.keystore.key", store),
                     store);
  }
  const std::string trusted =
      FindBitnamiFile(draft, pem ? "certs/kafka.truststore.pem" : "certs/kafka.truststore.jks");
  draft.SetDefault("ssl.truststore.location", trusted, trusted);
  // Unlike Kafka itself, Bitnami's image requires client certificates by default.
  draft.SetDefault("ssl.client.auth", "required");
}

using Passwords = std::map<std::string, std::string>;  // The key is the name of the user.

Passwords ClientPasswords(Draft& draft) {
  const auto with_commas = [&](const char* name) {
    return absl::StrReplaceAll(draft.Variable(name), {{";", ","}, {" ", ","}});
  };
  const std::string user_list = with_commas("KAFKA_CLIENT_USERS");
  const std::string password_list = with_commas("KAFKA_CLIENT_PASSWORDS");
  const std::vector<std::string_view> users = NonEmptyParts(user_list);
  const std::vector<std::string_view> passwords = NonEmptyParts(password_list);
  Passwords result;
  if (users.size() != passwords.size()) {
    draft.Refuse(OriginOfVariable("KAFKA_CLIENT_PASSWORDS"),
                 "List one password for each user in KAFKA_CLIENT_USERS.");
    return result;
  }
  for (size_t i = 0; i < users.size(); ++i) result.emplace(users[i], passwords[i]);
  return result;
}

std::string JaasOption(const std::string& name, const std::string& value) {
  return fmt::format(" {}=\"{}\"", name, absl::StrReplaceAll(value, {{"\\", "\\\\"}, {"\"", "\\\""}}));
}

// Lets `users` log in to a listener. If nodes connect to it, `node_prefix` begins their two variables.
void AddLogins(Draft& draft, const std::string& listener, const std::string& mechanism, Passwords users,
               const std::string& node_prefix) {
  const bool scram = mechanism.starts_with("SCRAM-");
  if (!scram && mechanism != "PLAIN") return;
  const std::string key =
      server::SslPrefixOf(listener) + absl::AsciiStrToLower(mechanism) + ".sasl.jaas.config";
  const bool has_own_entry = draft.values.contains(key) || draft.values.contains("dohle.sasl.jaas.file");
  std::string entry =
      fmt::format("{} required", scram ? server::kScramLoginModule : server::kPlainLoginModule);
  if (!node_prefix.empty()) {
    const std::string user = draft.Variable(node_prefix + "_USER");
    const std::string password = draft.Variable(node_prefix + "_PASSWORD");
    if (!user.empty() && !password.empty()) {
      entry += JaasOption("username", user) + JaasOption("password", password);
      users[user] = password;
    } else if (!has_own_entry) {
      draft.Refuse("listener " + absl::AsciiStrToUpper(listener),
                   fmt::format("The nodes log in to this listener, and there is no default password. Set "
                               "{0}_USER and {0}_PASSWORD.",
                               node_prefix));
    }
  }
  std::vector<std::string>& stored = draft.result.scram_users;
  for (const auto& [user, password] : users) {
    const std::string credential = fmt::format("{}=[name=\"{}\",password=\"{}\"]", mechanism, user, password);
    if (scram && std::ranges::count(stored, credential) == 0) stored.push_back(credential);
    if (!scram) entry += JaasOption("user_" + user, password);
  }
  if (!has_own_entry) draft.Set(key, entry + ";", OriginOfVariable("KAFKA_CLIENT_USERS"));
}

void AddBitnamiUsers(Draft& draft) {
  const Passwords clients = ClientPasswords(draft);
  bool has_users = false;
  for (const char* name :
       {"KAFKA_CLIENT_USERS", "KAFKA_INTER_BROKER_PASSWORD", "KAFKA_CONTROLLER_PASSWORD"}) {
    if (draft.Variable(name).empty()) continue;
    has_users = true;
    RequireListenerWith(draft, "SASL", OriginOfVariable(name));
  }
  if (!has_users) return;
  draft.SetDefault("sasl.enabled.mechanisms", "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512");
  const std::vector<std::string> controllers = ListenerNames(draft.Value("controller.listener.names"));
  std::string inter_broker = draft.Value("inter.broker.listener.name");
  if (inter_broker.empty()) inter_broker = draft.Value("security.inter.broker.protocol");
  for (const std::string& listener : ListenersWith(draft, "SASL")) {
    const bool controller = std::ranges::count(controllers, listener) > 0;
    const std::string own_key = server::SslPrefixOf(listener) + "sasl.enabled.mechanisms";
    if (controller) draft.SetDefault(own_key, draft.Value("sasl.mechanism.controller.protocol"));
    const std::string mechanisms =
        draft.Value(draft.values.contains(own_key) ? own_key : "sasl.enabled.mechanisms");
    for (const std::string& mechanism : kafka::SplitList(mechanisms)) {
      if (controller) {
        AddLogins(draft, listener, mechanism, {}, "KAFKA_CONTROLLER");
      } else {
        AddLogins(draft, listener, mechanism, clients,
                  absl::EqualsIgnoreCase(listener, inter_broker) ? "KAFKA_INTER_BROKER" : "");
      }
    }
  }
}

// Returns whether a placeholder of a config provider, such as ${env:NAME}, reads the variable of `origin`.
bool IsReadByProvider(const Draft& draft, const std::string& origin) {
  return draft.Mentions(fmt::format(":{}}}", origin.substr(origin.rfind(' ') + 1)));
}

// A user who lists logins or requires certificates believes that anonymous clients are locked out.
void CheckProtocolOfSetting(Draft& draft, const std::string& key, const std::string& origin) {
  const bool authenticates =
      key.ends_with(".sasl.jaas.config") ||
      (key.ends_with("ssl.client.auth") && absl::EqualsIgnoreCase(draft.Value(key), "required"));
  if (!authenticates && key != "sasl.enabled.mechanisms" && !key.ends_with("ssl.keystore.location")) return;
  const char* layer = key.starts_with("sasl.") || key.ends_with(".jaas.config") ? "SASL" : "SSL";
  const std::vector<std::string> secured = ListenersWith(draft, layer);
  if (authenticates && secured.empty()) return RequireListenerWith(draft, layer, origin, key);
  const auto applies = [&](const std::string& listener) {
    return !key.starts_with("listener.name.") || key.starts_with(server::SslPrefixOf(listener));
  };
  if (std::ranges::none_of(secured, applies))
    draft.Warn(origin, fmt::format("{} is ignored, because it applies to no listener that uses {}. Check "
                                   "listener.security.protocol.map.",
                                   key, layer));
}

void CheckSecuritySetting(Draft& draft, const std::string& key, const std::string& origin) {
  const std::string value = absl::AsciiStrToUpper(draft.Value(key));
  if (value.empty() || IsReadByProvider(draft, origin)) return;
  if (std::ranges::count(kClientKeys, key) > 0) {
    if (draft.uses_image_conventions && value != "PLAINTEXT")
      RequireListenerWith(draft, key.starts_with("sasl.") || value.starts_with("SASL") ? "SASL" : "SSL",
                          origin, key);
    return;
  }
  if (draft.uses_image_conventions) CheckProtocolOfSetting(draft, key, origin);
  if (!IsKnownKey(key)) {
    constexpr size_t kMaxTypingErrors = 2;
    const std::string_view nearest = kafka::NearestKey(kafka::ConfigResource::kBroker, key);
    const bool misspelled = IsSecurityKey(nearest) && kafka::EditDistance(key, nearest) <= kMaxTypingErrors;
    if (!misspelled && (!IsSecurityKey(key) || value == "FALSE")) return;
    draft.Refuse(
        origin,
        fmt::format(
            "{} looks like a security setting, but the broker does not know it. Correct or remove it.", key));
  } else if (kafka::ListenerOverrideOf(key) && IsSecurityKey(key) && draft.HasRole("broker")) {
    const std::string listener(NonEmptyParts(key, '.')[2]);
    if (ListenerProtocols(draft).contains(listener)) return;
    draft.Refuse(origin,
                 fmt::format("{} has no effect, because there is no listener {}. Correct or remove it.", key,
                             listener));
  }
}

}  // namespace

bool IsKnownKey(std::string_view key) {
  return kafka::FindBrokerKey(key) != nullptr || server::IsSaslKey(key) || server::IsAuthorizerKey(key) ||
         server::IsProviderKey(key);
}

bool IsSecurityKey(std::string_view key) {
  if (std::ranges::any_of(kForeignPrefixes, [&](std::string_view prefix) { return key.starts_with(prefix); }))
    return false;
  return std::ranges::any_of(NonEmptyParts(key, '.'), [](std::string_view word) {
    return std::ranges::count(kSecurityWords, word) > 0;
  });
}

std::map<std::string, std::string> ListenerProtocols(const Draft& draft) {
  std::map<std::string, std::string> protocols;
  for (const char* key : {"listeners", "advertised.listeners", "controller.listener.names"}) {
    for (const std::string& name : ListenerNames(draft.Value(key)))
      protocols[name] = absl::AsciiStrToUpper(name);
  }
  for (const std::string& entry :
       kafka::SplitList(absl::AsciiStrToLower(draft.Value("listener.security.protocol.map")))) {
    const size_t colon = entry.rfind(':');
    protocols[std::string(Trimmed(entry.substr(0, colon)))] = absl::AsciiStrToUpper(entry.substr(colon + 1));
  }
  return protocols;
}

void AddCredentials(Draft& draft) {
  const std::string options = JavaOptions(draft.variables);
  const std::string origin = OriginOfVariable("KAFKA_OPTS");
  const std::string named = server::FileInJavaOptions(options, "java.security.auth.login.config");
  draft.SetDefault("dohle.sasl.jaas.file", named, origin);
  const std::string mounted = FindBitnamiFile(draft, "kafka_jaas.conf");
  draft.SetDefault("dohle.sasl.jaas.file", mounted, mounted);
  if (!named.empty() || !mounted.empty()) {
    draft.SetDefault("dohle.sasl.jaas.properties", options, origin);
    if (draft.uses_image_conventions) RequireListenerWith(draft, "SASL", named.empty() ? mounted : origin);
  }
  if (absl::StrContains(options, "-javaagent:"))
    draft.Warn(origin, "Dohle cannot load Java agents. It serves Prometheus metrics on metrics.port.");
  AddBitnamiStores(draft);
  AddBitnamiUsers(draft);
}

void CheckSecuritySettings(Draft& draft) {
  std::map<std::string, std::string> origins;
  if (draft.uses_image_conventions) {
    for (const auto& [key, value] : draft.values) origins[key] = draft.result.sources.file_name;
    for (const auto& [key, value] : draft.given.overrides) origins[key] = "--override " + key;
  }
  for (const server::AddedSetting& setting : draft.result.sources.settings)
    origins[setting.key] = setting.origin;
  for (const auto& [key, origin] : origins) CheckSecuritySetting(draft, key, origin);
  const std::string plaintext = absl::AsciiStrToLower(draft.Variable("ALLOW_PLAINTEXT_LISTENER"));
  if ((plaintext == "no" || plaintext == "false") && ListenersWith(draft, "SASL").empty())
    RequireListenerWith(draft, "SSL", OriginOfVariable("ALLOW_PLAINTEXT_LISTENER"));
}

}  // namespace dohle::container
