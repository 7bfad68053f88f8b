#include "broker/command_line.h"

#include <charconv>
#include <utility>

#include "lib/base/command_line.h"

namespace dohle {
namespace {

using Command = CommandLine::Command;

constexpr std::string_view kProgram = "dohle-broker";
constexpr std::string_view kHelp =
    R"(dohle-broker: a message broker that speaks Apache Kafka's protocol

  dohle-broker [SERVER.PROPERTIES] [--override KEY=VALUE]...
      Runs the broker. By default, it serves clients on localhost:9092, serves metrics and health probes on
      port 9404, and stores its data in ./dohle-data.
      It accepts Apache Kafka's configuration keys, as well as metrics.port, metrics.host and dohle.*.
      As in the apache/kafka image, an environment variable such as KAFKA_NUM_PARTITIONS overrides the key
      num.partitions of the file, and CLUSTER_ID formats empty log directories. --override takes precedence.

  dohle-broker storage format -t CLUSTER_ID [-c SERVER.PROPERTIES] [--override KEY=VALUE]...
      Formats the log directories. A standalone node formats them automatically when it first starts.
      If controller.quorum.voters is not set, choose the initial voters (a standalone node needs no option):
        --standalone                  Make this node the only initial voter of the metadata quorum.
        --initial-controllers LIST    Use these voters, a comma-separated list of ID@HOST:PORT:DIRECTORY_ID.
        --no-initial-controllers      Join a quorum whose initial voters are other nodes.
      Other options:
        --ignore-formatted            Skip directories that are already formatted.
        --release-version VERSION     Set the initial metadata.version, such as 4.3 or 4.3-IV0.
        --feature NAME=LEVEL          Set the initial level of a feature. This option can be repeated.
        --add-scram CREDENTIAL        Create a user, such as 'SCRAM-SHA-512=[name=admin,password=secret]'.
                                      This option can be repeated.

  dohle-broker storage info [-c SERVER.PROPERTIES]
      Prints how the log directories are formatted.

  dohle-broker storage forget-directory --directory PATH [-c SERVER.PROPERTIES]
      Gives up a log directory that was removed from log.dirs. Its replicas then start empty, so the records
      that no other broker has are lost. Run it while the broker is stopped.

  dohle-broker storage random-uuid
      Prints a new random id, which can be used as a cluster id or a directory id.

  dohle-broker migrate check --bootstrap-server HOST:PORT [--command-config FILE] [-c SERVER.PROPERTIES]
      Lists what Dohle cannot take over from a running Apache Kafka cluster, with the commands that resolve
      it. It changes nothing, and it exits with code 0 only if it finds no problem.
        --command-config FILE         Connect with the TLS and SASL settings in these client properties.
        -c, --config FILE             Also check the properties, stores and logs of the node on this machine.

  dohle-broker recover-quorum -c SERVER.PROPERTIES --nodes HOST:PORT,... [--yes]
      Rebuilds a metadata quorum that has lost its majority from the node with the newest metadata. Run it on
      that node while all remaining nodes run. It shows what may be lost and asks for confirmation.
        --nodes LIST                  The metrics addresses of all brokers and controllers (port 9404).
        --yes                         Do not ask for confirmation.

  dohle-broker backup plan [SERVER.PROPERTIES] [--override KEY=VALUE]... [--listen HOST:PORT]
      Selects the restore point that dohle.restore.* asks for, checks that its objects exist, and prints the
      plan as JSON. It changes nothing.
        --listen HOST:PORT            Serve the plan and the operator's attachments at /plan instead.

  dohle-broker await-file FILE
      Waits until FILE exists and is not empty. Use it in an init container to delay the start of a broker.

  dohle-broker --help | --version
)";

Status Usage(std::string_view problem) { return cli::UsageError(kProgram, problem); }

StatusOr<std::pair<std::string, std::string>> KeyAndValue(std::string_view option, const std::string& text) {
  const size_t equals = text.find('=');
  if (equals == std::string::npos || equals == 0) {
    return Usage(fmt::format("{} {}: expected NAME=VALUE", option, text));
  }
  return std::pair(text.substr(0, equals), text.substr(equals + 1));
}

Status AddFeature(const std::string& text, CommandLine* line) {
  DOHLE_ASSIGN_OR_RETURN(auto feature, KeyAndValue("--feature", text));
  int16_t level = 0;
  const char* end = feature.second.data() + feature.second.size();
  const auto [stop, error] = std::from_chars(feature.second.data(), end, level);
  if (error != std::errc() || stop != end || level < 0) {
    return Usage(fmt::format("--feature {}: the level must be a non-negative integer", text));
  }
  line->features[feature.first] = level;
  return OkStatus();
}

// Removes the words that name the command from the front of `arguments`, and returns the command.
StatusOr<Command> TakeCommand(std::span<const char* const>& arguments) {
  const std::string_view first = arguments.empty() ? "" : arguments[0];
  if (first == "await-file") {
    arguments = arguments.subspan(1);
    return Command::kAwaitFile;
  }
  if (first == "recover-quorum") {
    arguments = arguments.subspan(1);
    return Command::kRecoverQuorum;
  }
  if (first == "backup") {
    if (arguments.size() < 2 || std::string_view(arguments[1]) != "plan")
      return Usage("backup requires the subcommand plan");
    arguments = arguments.subspan(2);
    return Command::kBackupPlan;
  }
  if (first == "migrate") {
    if (arguments.size() < 2 || std::string_view(arguments[1]) != "check")
      return Usage("migrate requires the subcommand check");
    arguments = arguments.subspan(2);
    return Command::kMigrateCheck;
  }
  if (first != "storage") return Command::kServe;
  if (arguments.size() < 2)
    return Usage("storage requires a subcommand: format, info, forget-directory or random-uuid");
  const std::string_view second = arguments[1];
  arguments = arguments.subspan(2);
  if (second == "format") return Command::kStorageFormat;
  if (second == "info") return Command::kStorageInfo;
  if (second == "forget-directory") return Command::kStorageForgetDirectory;
  if (second == "random-uuid") return Command::kStorageRandomUuid;
  return Usage(fmt::format("unknown storage subcommand {}", second));
}

// Returns the options that `line.command` accepts. Those of `storage` have the names of kafka-storage.sh.
std::vector<cli::Option> OptionsOf(CommandLine& line, std::vector<std::string>* overrides,
                                   std::vector<std::string>* features) {
  if (line.command == Command::kStorageRandomUuid) return {};
  if (line.command == Command::kServe) return {{"--override", overrides}};
  if (line.command == Command::kBackupPlan)
    return {{"--override", overrides}, {"-c,--config", &line.properties_file}, {"--listen", &line.listen}};
  if (line.command == Command::kMigrateCheck) {
    return {{"--bootstrap-server", &line.bootstrap_servers},
            {"--command-config", &line.command_config},
            {"-c,--config", &line.properties_file}};
  }
  if (line.command == Command::kRecoverQuorum) {
    return {{"--override", overrides},
            {"-c,--config", &line.properties_file},
            {"--nodes", &line.nodes},
            {"--yes", &line.yes}};
  }
  if (line.command == Command::kStorageForgetDirectory)
    return {
        {"--override", overrides}, {"-c,--config", &line.properties_file}, {"--directory", &line.directory}};
  if (line.command == Command::kStorageInfo) {
    return {{"--override", overrides}, {"-c,--config", &line.properties_file}};
  }
  return {{"--override", overrides},
          {"-c,--config", &line.properties_file},
          {"-t,--cluster-id", &line.cluster_id},
          {"-r,--release-version", &line.release_version},
          {"-f,--feature", features},
          {"-S,--add-scram", &line.scram_users},
          {"-g,--ignore-formatted", &line.ignore_formatted},
          {"-s,--standalone", &line.standalone},
          {"-I,--initial-controllers", &line.initial_controllers},
          {"-N,--no-initial-controllers", &line.no_initial_controllers}};
}

Status CheckFormatOptions(const CommandLine& line) {
  if (line.cluster_id.empty()) return Usage("storage format requires -t CLUSTER_ID");
  const int choices =
      int{line.standalone} + int{line.no_initial_controllers} + int{!line.initial_controllers.empty()};
  if (choices <= 1) return OkStatus();
  return Usage("only one of --standalone, --initial-controllers and --no-initial-controllers can be given");
}

}  // namespace

std::string_view HelpText() { return kHelp; }

StatusOr<CommandLine> ParseCommandLine(std::span<const char* const> arguments) {
  CommandLine line;
  DOHLE_ASSIGN_OR_RETURN(line.command, TakeCommand(arguments));
  if (line.command == Command::kAwaitFile) {
    if (arguments.size() != 1) return Usage("await-file requires exactly one file name");
    line.awaited_file = arguments[0];
    return line;
  }
  std::vector<std::string> overrides, features;
  DOHLE_ASSIGN_OR_RETURN(const cli::Arguments parsed,
                         cli::Parse(kProgram, arguments, OptionsOf(line, &overrides, &features)));
  if (parsed.help) return CommandLine{.command = Command::kHelp};
  if (parsed.version) return CommandLine{.command = Command::kVersion};
  for (const std::string& word : parsed.words) {
    if (line.command == Command::kMigrateCheck) return Usage("migrate does not accept the argument " + word);
    if (line.command == Command::kRecoverQuorum)
      return Usage("recover-quorum does not accept the argument " + word);
    if (line.command != Command::kServe && line.command != Command::kBackupPlan)
      return Usage("storage does not accept the argument " + word);
    if (line.properties_file) {
      return Usage(fmt::format("only one properties file can be given, but found {} and {}",
                               *line.properties_file, word));
    }
    line.properties_file = word;
  }
  for (const std::string& text : overrides) {
    DOHLE_ASSIGN_OR_RETURN(line.overrides.emplace_back(), KeyAndValue("--override", text));
  }
  for (const std::string& text : features) DOHLE_RETURN_IF_ERROR(AddFeature(text, &line));
  if (line.command == Command::kStorageFormat) DOHLE_RETURN_IF_ERROR(CheckFormatOptions(line));
  if (line.command == Command::kStorageForgetDirectory && line.directory.empty())
    return Usage("storage forget-directory requires --directory PATH");
  if (line.command == Command::kRecoverQuorum && line.nodes.empty())
    return Usage(
        "recover-quorum requires --nodes with the metrics address of each node, such as a:9404,b:9404");
  if (line.command == Command::kMigrateCheck && line.bootstrap_servers.empty())
    return Usage("migrate check requires --bootstrap-server HOST:PORT");
  return line;
}

}  // namespace dohle
