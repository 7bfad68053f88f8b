#include "broker/server/config/kafka_environment.h"

#include <fmt/format.h>

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/str_replace.h"
#include "broker/server/config/properties.h"
#include "lib/base/text_list.h"

namespace dohle::server {
namespace {

constexpr std::string_view kVariablePrefix = "KAFKA_";

// The official image passes these variables to Java and does not treat them as settings.
constexpr std::string_view kJavaVariables[] = {"KAFKA_GC_LOG_OPTS",
                                               "KAFKA_HEAP_OPTS",
                                               "KAFKA_JMX_HOSTNAME",
                                               "KAFKA_JMX_OPTS",
                                               "KAFKA_JVM_PERFORMANCE_OPTS",
                                               "KAFKA_LOG4J_LOGGERS",
                                               "KAFKA_LOG4J_OPTS",
                                               "KAFKA_LOG4J_ROOT_LOGLEVEL",
                                               "KAFKA_OPTS",
                                               "KAFKA_TOOLS_LOG4J_LOGLEVEL",
                                               "KAFKA_VERSION"};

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
  std::string key(name.substr(kVariablePrefix.size()));
  absl::AsciiStrToLower(&key);
  std::replace(key.begin(), key.end(), '_', '.');
  return absl::StrReplaceAll(absl::StrReplaceAll(key, {{"...", "-"}}), {{"..", "_"}});
}

// The image copies each value into a properties file, so escapes and continued lines apply. A value that would
// not be one valid entry there, such as a PEM text with real line breaks, is used as it is.
std::string ValueOfVariable(const std::string& text) {
  const auto entries = ParsePropertyLines("key=" + text);
  return entries.ok() && entries->size() == 1 && entries->front().error.empty() ? entries->front().value
                                                                                : text;
}

// Replaces the host of each listener with the address that stands for all interfaces.
std::string OnAllInterfaces(std::string_view listeners) {
  std::vector<std::string> items = SplitList(listeners);
  for (std::string& item : items) {
    const size_t scheme = item.find("://");
    const size_t colon = item.rfind(':');
    if (scheme != std::string::npos && colon > scheme) item.replace(scheme, colon - scheme, "://0.0.0.0");
  }
  return fmt::format("{}", fmt::join(items, ","));
}

}  // namespace

std::vector<EnvironmentSetting> SettingsFromEnvironment(const Environment& environment,
                                                        const ConfigMap& file) {
  std::vector<EnvironmentSetting> settings;
  ConfigMap merged = file;
  const auto add = [&](std::string key, std::string value, std::string variable) {
    merged[key] = value;
    settings.push_back({std::move(key), std::move(value), std::move(variable)});
  };
  const auto variable = [&](std::string_view name) {
    const auto found = environment.find(name);
    return found == environment.end() ? std::string() : found->second;
  };
  for (const auto& [name, value] : environment) {
    if (!name.starts_with(kVariablePrefix) || IsServiceVariable(name, value)) continue;
    if (std::ranges::count(kJavaVariables, name) > 0) continue;
    if (value.empty() && (name == "KAFKA_LISTENERS" || name == "KAFKA_ADVERTISED_LISTENERS")) continue;
    add(KeyOfVariable(name), ValueOfVariable(value), name);
  }
  // The image derives the listeners from the advertised ones. A controller keeps the listeners of its file,
  // because the derived list would lack the controller listener.
  const bool needs_own_listeners = file.contains("listeners") &&
                                   merged.contains("controller.listener.names") &&
                                   (!merged.contains("process.roles") ||
                                    merged.at("process.roles").find("controller") != std::string::npos);
  const std::string advertised = ValueOfVariable(variable("KAFKA_ADVERTISED_LISTENERS"));
  if (!advertised.empty() && variable("KAFKA_LISTENERS").empty() && !needs_own_listeners) {
    add("listeners", OnAllInterfaces(advertised), "KAFKA_ADVERTISED_LISTENERS");
  }
  const std::string jaas_file = FileInJavaOptions(variable("KAFKA_OPTS"), "java.security.auth.login.config");
  if (!jaas_file.empty() && !merged.contains("dohle.sasl.jaas.file"))
    add("dohle.sasl.jaas.file", jaas_file, "KAFKA_OPTS");
  if (!jaas_file.empty() && !merged.contains("dohle.sasl.jaas.properties"))
    add("dohle.sasl.jaas.properties", variable("KAFKA_OPTS"), "KAFKA_OPTS");
  if (merged.contains("dohle.cluster.id")) return settings;
  if (!variable("CLUSTER_ID").empty()) {
    add("dohle.cluster.id", variable("CLUSTER_ID"), "CLUSTER_ID");
  } else if (!variable("KAFKA_PROCESS_ROLES").empty()) {
    add("dohle.cluster.id", std::string(kDefaultImageClusterId), "CLUSTER_ID");
  }
  return settings;
}

std::optional<std::string> JavaSystemProperty(std::string java_options, std::string_view property) {
  const std::string option = "-D" + std::string(property) + "=";
  std::ranges::replace_if(
      java_options, [](char c) { return absl::ascii_isspace(static_cast<unsigned char>(c)); }, ' ');
  std::optional<std::string> value;
  for (const std::string_view word : NonEmptyParts(java_options, ' ')) {
    if (word.starts_with(option)) value = word.substr(option.size());
  }
  return value;
}

std::string FileInJavaOptions(std::string java_options, std::string_view property) {
  const std::string value = JavaSystemProperty(std::move(java_options), property).value_or("");
  std::string_view path = value;
  // Java also accepts a second equals sign and a file URL.
  if (path.starts_with('=')) path.remove_prefix(1);
  if (path.starts_with("file:")) path.remove_prefix(path.starts_with("file:///") ? 7 : 5);
  return std::string(path);
}

}  // namespace dohle::server
