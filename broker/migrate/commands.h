// Writes the command lines that resolve findings. Users paste them into bash, and any client can choose the
// name of a group, so every argument is quoted. The functions are pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/shell_word.h"

namespace dohle::migrate {

// Builds command lines. The fields hold the options of `migrate check`, so that each command uses the same
// cluster, credentials and properties file as the check.
struct Commands {
  std::string bootstrap_servers;
  std::string command_config;  // The path of the client's properties, or an empty string.
  std::string properties_file = "server.properties";

  // Returns a call of `program`, which may include a subcommand and is not quoted. `name` is the topic, group
  // or key on which the command acts. It is never taken for a flag, even if it starts with a dash.
  std::string Tool(std::string_view program, const std::vector<std::string>& flags,
                   std::optional<std::string_view> name = std::nullopt) const;
  // Returns a command that removes `key` from the properties file, together with its continuation lines.
  std::string RemoveProperty(std::string_view key) const;
  // Returns a command that appends a setting to the properties file, where it overrides earlier lines.
  std::string SetProperty(std::string_view key, std::string_view value) const;
};

}  // namespace dohle::migrate
