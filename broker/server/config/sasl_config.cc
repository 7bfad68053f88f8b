#include "broker/server/config/sasl_config.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/ascii.h"
#include "broker/server/config/environment.h"
#include "lib/base/java_text.h"

namespace dohle::server {
namespace {

// The login modules of each supported mechanism. An earlier row is preferred. PLAIN and SCRAM read the same
// options, so Apache Kafka works with the module of either.
constexpr std::pair<std::string_view, std::string_view> kLoginModules[] = {
    {"PLAIN", kPlainLoginModule},         {"PLAIN", kScramLoginModule},
    {"SCRAM-SHA-256", kScramLoginModule}, {"SCRAM-SHA-256", kPlainLoginModule},
    {"SCRAM-SHA-512", kScramLoginModule}, {"SCRAM-SHA-512", kPlainLoginModule},
    {"OAUTHBEARER", kOauthLoginModule},   {"GSSAPI", kKrb5LoginModule}};

// These are all login modules of Apache Kafka. Any other module could enforce rules that Dohle does not know.
constexpr std::string_view kStandardLoginModules[] = {kPlainLoginModule, kScramLoginModule, kOauthLoginModule,
                                                      kKrb5LoginModule};

std::string SaslPrefix(std::string_view listener, std::string_view mechanism = "") {
  return absl::AsciiStrToLower(
      fmt::format("listener.name.{}.{}{}", listener, mechanism, mechanism.empty() ? "" : "."));
}

// Returns the canonical value of the most specific form of `key`, or an empty string if it is null.
StatusOr<std::string> SaslValue(const EffectiveValues& values, std::string_view key,
                                std::string_view listener, std::string_view mechanism = "") {
  for (const std::string& prefix : {SaslPrefix(listener, mechanism), SaslPrefix(listener)}) {
    const std::string* text = values.Set(prefix + std::string(key));
    if (text == nullptr) continue;
    StatusOr<std::string> parsed = ParseConfigValue(*FindBrokerKey(key), *text);
    if (parsed.ok()) return parsed;
    return InvalidArgumentError("{}{}: {}", prefix, key, Message(parsed.status()));
  }
  return values.OptionalString(key).value_or("");
}

StatusOr<int64_t> SaslNumber(const EffectiveValues& values, std::string_view key, std::string_view listener,
                             std::string_view mechanism = "") {
  DOHLE_ASSIGN_OR_RETURN(const std::string text, SaslValue(values, key, listener, mechanism));
  return ParseJavaLong(text).value_or(0);
}

// Replaces each ${name} in `value`, as Java does in a JAAS file. Returns false if a property is not set, or if
// the value becomes empty.
bool ExpandSystemProperties(const std::string& java_options, std::string& value) {
  for (size_t at = value.find("${"); at != std::string::npos; at = value.find("${", at)) {
    const size_t end = value.find('}', at);
    if (end == std::string::npos) break;
    const std::string name = value.substr(at + 2, end - at - 2);
    if (name.starts_with('{')) {  // Java leaves ${{name}} unchanged.
      at = end;
      continue;
    }
    const std::optional<std::string> text = name == "/" ? name : JavaSystemProperty(java_options, name);
    if (!text || value.replace(at, end + 1 - at, *text).empty()) return false;
    at += text->size();
  }
  return true;
}

// Returns the JAAS entries for the mechanism of `config`, and sets its `jaas_origin`.
StatusOr<std::vector<sasl::JaasEntry>> FindJaasEntries(const EffectiveValues& values,
                                                       const sasl::JaasFile& file,
                                                       SaslMechanismConfig& config) {
  const std::string key = SaslPrefix(config.listener, config.mechanism) + "sasl.jaas.config";
  if (const std::string* text = values.Set(key)) {
    config.jaas_origin = key;
    StatusOr<sasl::JaasEntry> entry = sasl::ParseJaasEntry(*text);
    if (entry.ok()) return std::vector<sasl::JaasEntry>{*std::move(entry)};
    return InvalidArgumentError("{} is invalid: {}.", key, Message(entry.status()));
  }
  auto section = file.find(absl::AsciiStrToLower(config.listener) + ".KafkaServer");
  if (section == file.end()) section = file.find("KafkaServer");
  if (section == file.end()) {
    return InvalidArgumentError(
        "Listener {} uses the mechanism {}, but has no JAAS configuration for it. Set {}, or name "
        "a JAAS file with a section KafkaServer in dohle.sasl.jaas.file or KAFKA_OPTS.",
        config.listener, config.mechanism, key);
  }
  config.jaas_origin = fmt::format("The section {} of the JAAS file", section->first);
  const std::string java_options = values.OptionalString("dohle.sasl.jaas.properties").value_or("");
  std::vector<sasl::JaasEntry> entries = section->second;
  for (sasl::JaasEntry& entry : entries) {
    for (auto& [option, value] : entry.options) {
      if (ExpandSystemProperties(java_options, value)) continue;
      // Taking the reference literally would make its text the password.
      return InvalidArgumentError(
          "{} refers to a Java system property in the option {}, but that property is not set. "
          "Add it to KAFKA_OPTS, or write the value itself.",
          config.jaas_origin, option);
    }
  }
  return entries;
}

// Apache Kafka looks for a user in all entries of the module, and the first one that has the user decides. It logs in
// with the first entry that has a username.
void AddLaterPasswordEntries(const std::vector<sasl::JaasEntry>& entries, sasl::JaasEntry& chosen) {
  if (chosen.login_module != kPlainLoginModule && chosen.login_module != kScramLoginModule) return;
  for (const sasl::JaasEntry& entry : entries) {
    if (entry.login_module != chosen.login_module) continue;
    const bool has_first_login = !chosen.options.contains("username") && entry.options.contains("username");
    for (const auto& [option, value] : entry.options) {
      if (has_first_login || option.starts_with("user_")) chosen.options.emplace(option, value);
    }
  }
}

Status ChooseJaasEntry(const std::vector<sasl::JaasEntry>& entries, SaslMechanismConfig& config) {
  for (const sasl::JaasEntry& entry : entries) {
    if (std::ranges::count(kStandardLoginModules, entry.login_module) > 0) continue;
    return InvalidArgumentError(
        "{} names the login module {}, but Java classes cannot be loaded. Use one of Apache "
        "Kafka's own login modules.",
        config.jaas_origin, entry.login_module);
  }
  std::string_view preferred;
  for (const auto& [mechanism, module] : kLoginModules) {
    if (mechanism != config.mechanism) continue;
    if (preferred.empty()) preferred = module;
    const auto entry = std::ranges::find(entries, module, &sasl::JaasEntry::login_module);
    if (entry == entries.end()) continue;
    config.jaas = *entry;
    AddLaterPasswordEntries(entries, config.jaas);
    return OkStatus();
  }
  return InvalidArgumentError("{} has no login module for the mechanism {}. Add {}.", config.jaas_origin,
                              config.mechanism, preferred);
}

// `origin_key` is the key that names the mechanism.
StatusOr<SaslMechanismConfig> ReadSaslMechanism(const EffectiveValues& values, const sasl::JaasFile& file,
                                                std::string_view listener, const std::string& mechanism,
                                                std::string_view origin_key) {
  std::vector<std::string_view> supported;
  for (const auto& row : kLoginModules) {
    if (std::ranges::count(supported, row.first) == 0) supported.push_back(row.first);
  }
  if (std::ranges::count(supported, mechanism) == 0) {
    return InvalidArgumentError(
        "{} selects the SASL mechanism {} for listener {}, but only these are supported: {}.", origin_key,
        mechanism, listener, fmt::join(supported, ", "));
  }
  SaslMechanismConfig config;
  config.listener = listener;
  config.mechanism = mechanism;
  DOHLE_ASSIGN_OR_RETURN(const std::vector<sasl::JaasEntry> entries, FindJaasEntries(values, file, config));
  DOHLE_RETURN_IF_ERROR(ChooseJaasEntry(entries, config));
  DOHLE_ASSIGN_OR_RETURN(config.max_reauth_ms,
                         SaslNumber(values, "connections.max.reauth.ms", listener, mechanism));
  for (const ConfigKey& key : KeysOf(ConfigResource::kBroker)) {
    const bool oauth = key.Has(ConfigKey::kOauth) && mechanism == "OAUTHBEARER";
    const bool kerberos = key.Has(ConfigKey::kKerberos) && mechanism == "GSSAPI";
    if (!oauth && !kerberos && !key.Has(ConfigKey::kSaslClass)) continue;
    DOHLE_ASSIGN_OR_RETURN(const std::string value, SaslValue(values, key.name, listener, mechanism));
    if (oauth) config.oauth.emplace(key.name, value);
    if (kerberos) config.kerberos.emplace(key.name, value);
    if (key.Has(ConfigKey::kSaslClass) && !value.empty()) config.classes.emplace(key.name, value);
  }
  return config;
}

}  // namespace

const ConfigKey* FindSaslKey(std::string_view name) {
  using enum ConfigKey::Trait;
  const std::optional<std::string_view> base = ListenerOverrideOf(name);
  if (const ConfigKey* key = FindKey(ConfigResource::kBroker, base.value_or(name)))
    return key->Has(kSaslListener) || key->Has(kOauth) || key->Has(kKerberos) ? key : nullptr;
  const ConfigKey* key = base ? FindKey(ConfigResource::kBroker, base->substr(base->find('.') + 1)) : nullptr;
  const bool of_mechanism =
      key != nullptr && (key->Has(kKerberos) || key->Has(kSaslClass) ||
                         (key->Has(kOauth) && base->starts_with("oauthbearer.")) ||
                         key->name == "sasl.jaas.config" || key->name == "connections.max.reauth.ms");
  return of_mechanism ? key : nullptr;
}

bool IsSaslKey(std::string_view name) { return FindSaslKey(name) != nullptr; }

StatusOr<SaslListenerConfig> ReadSaslListener(const EffectiveValues& values, const sasl::JaasFile& file,
                                              std::string_view listener) {
  constexpr std::string_view kKey = "sasl.enabled.mechanisms";
  SaslListenerConfig config;
  DOHLE_ASSIGN_OR_RETURN(const std::string enabled, SaslValue(values, kKey, listener));
  for (const std::string& mechanism : SplitList(enabled)) {
    if (mechanism.empty()) continue;
    DOHLE_ASSIGN_OR_RETURN(config.mechanisms.emplace_back(),
                           ReadSaslMechanism(values, file, listener, mechanism, kKey));
  }
  if (config.mechanisms.empty()) {
    return InvalidArgumentError("Listener {} uses SASL, so {} must name a mechanism.", listener, kKey);
  }
  DOHLE_ASSIGN_OR_RETURN(const int64_t max_bytes,
                         SaslNumber(values, "sasl.server.max.receive.size", listener));
  DOHLE_ASSIGN_OR_RETURN(const int64_t delay_ms,
                         SaslNumber(values, "connection.failed.authentication.delay.ms", listener));
  config.max_receive_bytes = static_cast<int32_t>(max_bytes);
  config.failed_authentication_delay_ms = static_cast<int32_t>(delay_ms);
  return config;
}

StatusOr<SaslMechanismConfig> ReadSaslLogin(const EffectiveValues& values, const sasl::JaasFile& file,
                                            std::string_view listener, std::string_view mechanism_key) {
  DOHLE_ASSIGN_OR_RETURN(const std::string mechanism, SaslValue(values, mechanism_key, listener));
  return ReadSaslMechanism(values, file, listener, mechanism, mechanism_key);
}

}  // namespace dohle::server
