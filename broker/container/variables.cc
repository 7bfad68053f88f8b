// Translates environment variables. KAFKA_A_B__C___D and Bitnami's KAFKA_CFG_A_B__C___D set the key a.b_c-d,
// unless kVariableRules has a row for the variable.

#include <fmt/format.h>

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/str_replace.h"
#include "broker/container/draft.h"
#include "broker/server/config/properties.h"

namespace dohle::container {
namespace {

enum class Action {
  kSkip,        // The variable is meant for another program, or another step reads it.
  kSet,         // The variable sets the key `text`.
  kFallback,    // The variable sets the key `text` unless something else does. Earlier rows win.
  kSecretPath,  // The variable names a file in kSecretsDirectory, whose path is the value of the key `text`.
  kSecretText,  // The variable names a file in kSecretsDirectory, whose content is the value of the key `text`.
  kClientAuth,  // The variable sets ssl.client.auth for the listener in its name.
  kLogLevel,    // The variable holds a level of Log4j for the key `text`.
  kReplaced,    // The variable is refused unless its successor, the key `text`, is set.
  kWarn,        // The variable cannot affect clients or records. `text` is the warning.
  kRefuse,      // `text` is the error.
};

struct VariableRule {
  std::string_view pattern;  // The name, in which one asterisk may stand for any text.
  Action action = Action::kSkip;
  const char* text = "";
};

constexpr char kNoCommands[] =
    "The broker does not run commands. Set the result in the variable without _COMMAND.";

// The first matching row applies.
constexpr VariableRule kVariableRules[] = {
    // apache/kafka and confluentinc/cp-kafka
    {"CLUSTER_ID", Action::kFallback, "dohle.cluster.id"},
    {"KAFKA_SSL_KEYSTORE_FILENAME", Action::kSecretPath, "ssl.keystore.location"},
    {"KAFKA_SSL_TRUSTSTORE_FILENAME", Action::kSecretPath, "ssl.truststore.location"},
    {"KAFKA_SSL_KEY_CREDENTIALS", Action::kSecretText, "ssl.key.password"},
    {"KAFKA_SSL_KEYSTORE_CREDENTIALS", Action::kSecretText, "ssl.keystore.password"},
    {"KAFKA_SSL_TRUSTSTORE_CREDENTIALS", Action::kSecretText, "ssl.truststore.password"},
    {"KAFKA_DATA_DIRS", Action::kFallback, "log.dir"},
    {"KAFKA_LOG4J_ROOT_LOGLEVEL", Action::kLogLevel, "dohle.log.level"},
    {"KAFKA_JMX_PORT", Action::kWarn, "Dohle has no JMX. It serves Prometheus metrics on metrics.port."},
    {"KAFKA_*OPTS"},
    {"KAFKA_JMX_*"},
    {"KAFKA_LOG4J_*"},
    {"KAFKA_TOOLS_*"},
    {"KAFKA_REST_*"},
    {"KAFKA_VERSION"},
    {"KAFKA_HOME"},
    // bitnami/kafka
    {"KAFKA_KRAFT_CLUSTER_ID", Action::kFallback, "dohle.cluster.id"},
    {"KAFKA_CLUSTER_ID", Action::kFallback, "dohle.cluster.id"},
    {"KAFKA_DATA_DIR", Action::kFallback, "log.dir"},
    {"KAFKA_INITIAL_CONTROLLERS", Action::kFallback, "dohle.initial.controllers"},
    {"KAFKA_SEGMENT_BYTES", Action::kFallback, "log.segment.bytes"},
    {"KAFKA_TLS_CLIENT_AUTH", Action::kSet, "ssl.client.auth"},
    {"KAFKA_TLS_*_CLIENT_AUTH", Action::kClientAuth},
    {"KAFKA_TLS_TRUSTSTORE_FILE", Action::kSet, "ssl.truststore.location"},
    {"KAFKA_TLS_TYPE"},
    {"KAFKA_CERTIFICATE_PASSWORD"},
    {"KAFKA_CLIENT_USERS"},
    {"KAFKA_CLIENT_PASSWORDS"},
    {"KAFKA_CLIENT_LISTENER_NAME"},
    {"KAFKA_CLIENT_SASL_*"},
    {"KAFKA_CONTROLLER_USER"},
    {"KAFKA_CONTROLLER_PASSWORD"},
    {"KAFKA_INTER_BROKER_USER"},
    {"KAFKA_INTER_BROKER_PASSWORD"},
    {"KAFKA_MOUNTED_CONF_DIR"},
    {"KAFKA_ENABLE_KRAFT"},
    {"KAFKA_BROKER_USER", Action::kRefuse, "Use KAFKA_CLIENT_USERS and KAFKA_CLIENT_PASSWORDS instead."},
    {"KAFKA_VOLUME_DIR", Action::kReplaced, "log.dirs"},
    {"KAFKA_*_COMMAND", Action::kRefuse, kNoCommands},
    {"BROKER_ID_COMMAND", Action::kRefuse, "The broker does not run commands. Set KAFKA_NODE_ID instead."},
    // Older images
    {"KAFKA_*ADVERTISED_HOST_NAME", Action::kReplaced, "advertised.listeners"},
    {"KAFKA_*ADVERTISED_HOST", Action::kReplaced, "advertised.listeners"},
    {"KAFKA_*ADVERTISED_PORT", Action::kReplaced, "advertised.listeners"},
    {"KAFKA_CREATE_TOPICS", Action::kRefuse,
     "The broker does not create these topics. Remove the variable, and run `dohle topic create` or "
     "kafka-topics.sh in a second container."},
    // Docker copies the variables of a linked container that is called kafka.
    {"KAFKA_ENV_*"},
};

// Templates leave these keys empty to ask for the default. Any other empty variable sets an empty value.
constexpr std::string_view kKeysWithoutEmptyValue[] = {"listeners", "advertised.listeners", "log.dirs",
                                                       "log.dir"};

const VariableRule* RuleOf(std::string_view name) {
  for (const VariableRule& rule : kVariableRules) {
    const size_t star = rule.pattern.find('*');
    if (star == std::string_view::npos ? name == rule.pattern
                                       : name.starts_with(rule.pattern.substr(0, star)) &&
                                             name.substr(star).ends_with(rule.pattern.substr(star + 1))) {
      return &rule;
    }
  }
  return nullptr;
}

// Kubernetes describes a Service called NAME with the variables NAME_SERVICE_HOST, NAME_SERVICE_PORT*,
// NAME_PORT and NAME_PORT_<number>_<protocol>*. Only the value distinguishes the KAFKA_METRICS_PORT of a
// Service called kafka-metrics from the setting metrics.port.
bool IsServiceVariable(std::string_view name, std::string_view value) {
  if (name.ends_with("_SERVICE_HOST") || name.find("_SERVICE_PORT") != std::string_view::npos) return true;
  if (name.ends_with("_PORT") &&
      (value.starts_with("tcp://") || value.starts_with("udp://") || value.starts_with("sctp://"))) {
    return true;
  }
  for (const std::string_view protocol : {"_TCP", "_UDP", "_SCTP"}) {
    const size_t at = name.rfind(protocol);
    if (at == std::string_view::npos) continue;
    const std::string_view before = name.substr(0, at);
    if (before.substr(0, before.find_last_not_of("0123456789") + 1).ends_with("_PORT_")) return true;
  }
  return false;
}

std::string KeyOfVariable(std::string_view name) {
  const std::string_view prefix = name.starts_with("KAFKA_CFG_") ? "KAFKA_CFG_" : "KAFKA_";
  const std::string lower = absl::AsciiStrToLower(std::string(name.substr(prefix.size())));
  return absl::StrReplaceAll(lower, {{"___", "-"}, {"__", "_"}, {"_", "."}});
}

// The image copies each value into a properties file, so escapes and continued lines apply. A value that would
// not be one valid entry there, such as a PEM text with real line breaks, is used as it is.
std::string ValueOfVariable(const std::string& text) {
  const auto entries = server::ParsePropertyLines("key=" + text);
  return entries.ok() && entries->size() == 1 && entries->front().error.empty() ? entries->front().value
                                                                                : text;
}

// Users write SASL_SSL and SCRAM_SHA_256 with single underscores, which KeyOfVariable() turns into dots.
std::string WithListenerName(const Draft& draft, std::string key) {
  absl::StrReplaceAll({{".scram.sha.", ".scram-sha-"}, {".scram_sha_", ".scram-sha-"}}, &key);
  for (const auto& [listener, protocol] : ListenerProtocols(draft)) {
    const std::string prefix = fmt::format("listener.name.{}.", listener);
    if (!key.starts_with(absl::StrReplaceAll(prefix, {{"_", "."}, {"-", "."}}))) continue;
    if (std::string repaired = prefix + key.substr(prefix.size()); IsKnownKey(repaired)) return repaired;
  }
  return key;
}

// Bitnami's image reads the variable NAME from the file that NAME_FILE names.
void ReadFileVariables(Draft& draft) {
  constexpr std::string_view kSuffix = "_FILE";
  const auto is_known = [](const std::string& name) {
    return RuleOf(name) != nullptr || (name.starts_with("KAFKA_") && IsKnownKey(KeyOfVariable(name)));
  };
  for (const auto& [name, path] : draft.given.environment) {
    if (!name.ends_with(kSuffix) || path.empty() || is_known(name)) continue;
    const std::string stem = name.substr(0, name.size() - kSuffix.size());
    if (!is_known(stem)) continue;
    draft.variables[stem] = draft.Read(path, OriginOfVariable(name));
    draft.variables.erase(name);
  }
}

void ApplyRule(Draft& draft, const VariableRule& rule, const std::string& name, const std::string& value) {
  const std::string origin = OriginOfVariable(name);
  switch (rule.action) {
    case Action::kSkip:
      return;
    case Action::kSet:
      return draft.Set(rule.text, value, origin);
    case Action::kFallback:
      return draft.SetDefault(rule.text, value, origin);
    case Action::kSecretPath:
      return draft.Set(rule.text, kSecretsDirectory + value, origin);
    case Action::kSecretText:
      // Users mistake the variable for the password itself, so the message must not quote the path.
      if (!draft.given.files.read(kSecretsDirectory + value).ok()) {
        return draft.Refuse(origin, fmt::format("This must be the name of a file in {} that holds the "
                                                "password, and that the broker's user may read.",
                                                kSecretsDirectory));
      }
      return draft.Set(rule.text, draft.Read(kSecretsDirectory + value, origin), origin);
    case Action::kClientAuth: {
      const std::string key = KeyOfVariable(absl::StrReplaceAll(
          name, {{"KAFKA_TLS_", "KAFKA_LISTENER_NAME_"}, {"_CLIENT_AUTH", "_SSL_CLIENT_AUTH"}}));
      return draft.Set(WithListenerName(draft, key), value, origin);
    }
    case Action::kLogLevel:
      return draft.SetDefault(
          rule.text,
          absl::StrReplaceAll(absl::AsciiStrToLower(value.substr(0, value.find(','))),
                              {{"all", "debug"}, {"trace", "debug"}, {"fatal", "error"}, {"off", "error"}}),
          origin);
    case Action::kReplaced:
      if (draft.values.contains(rule.text)) return;
      return draft.Refuse(origin,
                          fmt::format("This variable is not supported. Set KAFKA_{} instead.",
                                      absl::AsciiStrToUpper(absl::StrReplaceAll(rule.text, {{".", "_"}}))));
    case Action::kWarn:
      return draft.Warn(origin, rule.text);
    case Action::kRefuse:
      return draft.Refuse(origin, rule.text);
  }
}

}  // namespace

void TranslateVariables(Draft& draft) {
  ReadFileVariables(draft);
  std::erase_if(draft.variables,
                [](const auto& entry) { return IsServiceVariable(entry.first, entry.second); });
  // The settings of single listeners come second, because they need the names of the listeners.
  for (const bool per_listener : {false, true}) {
    for (const auto& [name, value] : draft.variables) {
      if (!name.starts_with("KAFKA_") || RuleOf(name) != nullptr) continue;
      const std::string key = KeyOfVariable(name);
      if (key.starts_with("listener.name.") != per_listener) continue;
      if (value.empty() && std::ranges::count(kKeysWithoutEmptyValue, key) > 0) continue;
      draft.Set(per_listener ? WithListenerName(draft, key) : key, ValueOfVariable(value),
                OriginOfVariable(name));
    }
  }
  for (const VariableRule& rule : kVariableRules) {
    for (const auto& [name, value] : draft.variables) {
      if (!value.empty() && RuleOf(name) == &rule) ApplyRule(draft, rule, name, value);
    }
  }
}

}  // namespace dohle::container
