// Combines the sources of a broker's static configuration: the properties file, the environment variables
// and the command line. Later sources override earlier ones.
//
// The function blocks while config providers read files, so an event loop must not call it.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "broker/server/config/broker_config.h"
#include "broker/server/config/kafka_environment.h"
#include "lib/env/file_system.h"

namespace dohle::server {

struct ConfigSources {
  std::string file_name;  // The name that messages use for the properties file.
  std::string file_text;  // Empty if there is no file.
  Environment environment;
  std::vector<std::pair<std::string, std::string>> overrides;  // The keys and values of --override, in order.
  env::FileSystem* file_system = nullptr;  // Config providers read from it. If it is null, placeholders stay.
};

// Returns the configuration, with a warning for each setting that has no effect. If the broker cannot start,
// returns kInvalidArgument with one line for each mistake. That error also lists warnings such as unknown
// keys, because a misspelled key often explains a mistake.
//
// A message begins with the lines of the file, the variables or the options that it is about. It has no such
// prefix if the sources set none of the keys involved.
StatusOr<LoadedConfig> LoadConfigSources(const ConfigSources& sources);

}  // namespace dohle::server
