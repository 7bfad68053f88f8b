// Combines the sources of a broker's static configuration: the properties file, the environment variables
// and the command line. Later sources override earlier ones.
//
// The function blocks while config providers read files, so an event loop must not call it.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "broker/server/config/broker_config.h"
#include "broker/server/config/environment.h"
#include "lib/env/file_system.h"

namespace dohle::server {

// A setting that broker/container has derived from a variable, a mounted file or a volume.
struct AddedSetting {
  std::string key;
  std::string value;
  std::string origin;  // The place that messages name, such as "environment variable KAFKA_NODE_ID".
};

struct ConfigSources {
  std::string file_name;  // The name that messages use for the properties file.
  std::string file_text;  // Empty if there is no file.
  std::vector<AddedSetting> settings;
  std::vector<std::pair<std::string, std::string>> overrides;  // The keys and values of --override, in order.
  env::FileSystem* file_system = nullptr;  // Config providers read from it. If it is null, placeholders stay.
  Environment environment;                 // Only config providers read it.
  // The problems that were found while the sources were collected. They are reported with all others.
  std::vector<std::string> errors;
  std::vector<std::string> warnings;
};

// Returns the configuration, with a warning for each setting that has no effect. If the broker cannot start,
// returns kInvalidArgument with one line for each mistake. That error also lists warnings such as unknown
// keys, because a misspelled key often explains a mistake.
//
// A message begins with the lines of the file, the variables or the options that it is about. It has no such
// prefix if the sources set none of the keys involved.
StatusOr<LoadedConfig> LoadConfigSources(const ConfigSources& sources);

}  // namespace dohle::server
