// Parses the command line of dohle-broker. The functions are pure.
#pragma once

#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/status.h"

namespace dohle {

struct CommandLine {
  enum class Command {
    kServe,
    kStorageFormat,
    kStorageInfo,
    kStorageForgetDirectory,
    kStorageRandomUuid,
    kAwaitFile,
    kMigrateCheck,
    kRecoverQuorum,
    kBackupPlan,
    kHelp,
    kVersion
  };
  Command command = Command::kServe;
  std::optional<std::string> properties_file;                  // The path of server.properties.
  std::vector<std::pair<std::string, std::string>> overrides;  // The --override options, in order.
  // The argument of `await-file` (kAwaitFile). That command waits until the file exists and is not empty, so
  // that an init container can delay the start of a broker.
  std::string awaited_file;
  // The options of `migrate check`, which also uses `properties_file`.
  std::string bootstrap_servers;  // --bootstrap-server host:port,...
  std::string command_config;     // The path of the client's properties. It is empty if there are none.
  // The options of `recover-quorum`.
  std::string nodes;  // --nodes host:port,...
  bool yes = false;
  std::string listen;     // The option --listen host:port of `backup plan`.
  std::string directory;  // The option --directory of `storage forget-directory`.
  // The remaining fields are the options of `storage format`.
  std::string cluster_id;
  bool ignore_formatted = false;
  bool standalone = false;                     // --standalone
  bool no_initial_controllers = false;         // --no-initial-controllers
  std::string initial_controllers;             // --initial-controllers id@host:port:directory-id,...
  std::optional<std::string> release_version;  // --release-version 4.3
  std::map<std::string, int16_t> features;     // --feature name=level
  std::vector<std::string> scram_users;        // --add-scram SCRAM-SHA-512=[name=a,password=b]
};

// Parses the arguments, excluding the program name. Returns kInvalidArgument with a message for the user.
StatusOr<CommandLine> ParseCommandLine(std::span<const char* const> arguments);

std::string_view HelpText();

}  // namespace dohle
