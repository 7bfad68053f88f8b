// Translates environment variables into broker settings by the rules of the official apache/kafka image
// (KIP-975).
//
// The function is pure and may be called on any thread.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "broker/server/config/config_def.h"

namespace dohle::server {

// The official image uses this id if CLUSTER_ID is not set, and many Compose files rely on that.
inline constexpr std::string_view kDefaultImageClusterId = "5L6g3nShT-eMCtK--X86sw";

// Maps the name of each environment variable to its value.
using Environment = std::map<std::string, std::string, std::less<>>;

struct EnvironmentSetting {
  std::string key;
  std::string value;
  std::string variable;  // The variable that the setting comes from.
};

// Returns the settings that override `file`, which holds the settings of the properties file.
//
// KAFKA_A_B__C___D sets the key a.b_c-d. The variables that configure Java, and those that Kubernetes injects
// for a Service, are skipped. A value follows the rules of a properties file for escapes and continued lines.
//
// If KAFKA_ADVERTISED_LISTENERS is set and KAFKA_LISTENERS is not, the result also sets `listeners` to the
// advertised ports on all interfaces. The exception is a controller whose `file` sets `listeners`. A node
// counts as a controller if controller.listener.names is set, and process.roles is either not set or contains
// "controller".
//
// If neither `file` nor a KAFKA_ variable sets dohle.cluster.id, CLUSTER_ID sets it. Without CLUSTER_ID,
// kDefaultImageClusterId is used, but only if KAFKA_PROCESS_ROLES is set.
//
// An empty KAFKA_LISTENERS, KAFKA_ADVERTISED_LISTENERS or CLUSTER_ID counts as not set. Any other empty
// variable sets its key to the empty string.
std::vector<EnvironmentSetting> SettingsFromEnvironment(const Environment& environment,
                                                        const ConfigMap& file);

// Returns the value of the last option -D<property> in `java_options`, or nullopt if there is none.
std::optional<std::string> JavaSystemProperty(std::string java_options, std::string_view property);

// Returns the file that the option -D<property> names in `java_options`, or an empty string. As in Java, the
// last such option counts.
std::string FileInJavaOptions(std::string java_options, std::string_view property);

}  // namespace dohle::server
