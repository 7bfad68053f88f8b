#include "operator/command_line.h"

#include <charconv>
#include <vector>

namespace dohle {
namespace {

using Action = OperatorCommand::Action;

StatusOr<uint16_t> ParsePort(std::string_view text) {
  uint16_t port = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), port);
  if (error != std::errc() || end != text.data() + text.size()) {
    return MakeStatus(StatusCode::kInvalidArgument, "the port must be a number from 0 to 65535, not \"{}\"",
                      text);
  }
  return port;
}

StatusOr<bool> ParseSwitch(std::string_view flag, std::string_view text) {
  if (text == "true") return true;
  if (text == "false") return false;
  return MakeStatus(StatusCode::kInvalidArgument, "{} must be true or false, not \"{}\"", flag, text);
}

// Iterates over the arguments. The value of a flag is the text after '=', or else the next argument.
class Flags {
 public:
  explicit Flags(std::span<const char* const> arguments) : arguments_(arguments) {}

  bool done() const { return next_ == arguments_.size(); }
  std::string_view Take() { return arguments_[next_++]; }
  StatusOr<std::string> Value(std::string_view flag, std::string_view name) {
    if (flag.size() > name.size()) return std::string(flag.substr(name.size() + 1));
    if (done()) return MakeStatus(StatusCode::kInvalidArgument, "{} needs a value; see --help", name);
    return std::string(Take());
  }

 private:
  std::span<const char* const> arguments_;
  size_t next_ = 0;
};

struct TextFlag {
  std::string_view name;
  std::string OperatorCommand::* field;
};
constexpr TextFlag kTextFlags[] = {
    {"--data", &OperatorCommand::data_directory},
    {"--kubeconfig", &OperatorCommand::kubeconfig},
    {"--watch-namespace", &OperatorCommand::watch_namespace},
    {"--lease-namespace", &OperatorCommand::lease_namespace},
    {"--broker-image", &OperatorCommand::broker_image},
    {"--metrics-host", &OperatorCommand::metrics_host},
    {"--ready", &OperatorCommand::check_ready},
    {"--bootstrap", &OperatorCommand::check_bootstrap},
    {"--topics", &OperatorCommand::check_topics},
    {"--log-level", &OperatorCommand::log_level},
    {"--log-format", &OperatorCommand::log_format},
};

bool Names(std::string_view argument, std::string_view flag) {
  return argument == flag ||
         (argument.size() > flag.size() && argument.starts_with(flag) && argument[flag.size()] == '=');
}

Status TakeFlag(std::string_view argument, Flags& flags, OperatorCommand& command) {
  for (const TextFlag& flag : kTextFlags) {
    if (!Names(argument, flag.name)) continue;
    DOHLE_ASSIGN_OR_RETURN(command.*flag.field, flags.Value(argument, flag.name));
    return OkStatus();
  }
  if (Names(argument, "--local")) {
    DOHLE_ASSIGN_OR_RETURN(command.local_directory, flags.Value(argument, "--local"));
  } else if (Names(argument, "--metrics-port")) {
    DOHLE_ASSIGN_OR_RETURN(const std::string text, flags.Value(argument, "--metrics-port"));
    DOHLE_ASSIGN_OR_RETURN(command.metrics_port, ParsePort(text));
  } else if (Names(argument, "--partition-metrics")) {
    DOHLE_ASSIGN_OR_RETURN(const std::string text, flags.Value(argument, "--partition-metrics"));
    DOHLE_ASSIGN_OR_RETURN(command.partition_metrics, ParseSwitch("--partition-metrics", text));
  } else if (argument == "--no-leader-election") {
    command.leader_election = false;
  } else if (argument == "--plain") {
    command.plain = true;
  } else if (argument == "--help" || argument == "-h") {
    command.action = Action::kHelp;
  } else if (argument == "--version") {
    command.action = Action::kVersion;
  } else {
    return MakeStatus(StatusCode::kInvalidArgument, "unknown flag {}; see --help", argument);
  }
  return OkStatus();
}

// Parses the positional arguments.
Status TakeWords(const std::vector<std::string>& words, OperatorCommand& command) {
  if (words.empty()) return OkStatus();
  const std::string& verb = words[0];
  const auto need = [&](size_t min_arguments, size_t max_arguments, std::string_view form) {
    if (words.size() - 1 >= min_arguments && words.size() - 1 <= max_arguments) return OkStatus();
    return MakeStatus(StatusCode::kInvalidArgument, "usage: dohle-operator {}", form);
  };
  if (verb == "get") {
    DOHLE_RETURN_IF_ERROR(need(1, 2, "get KIND [NAME] --local DIR"));
    command.action = Action::kGet;
  } else if (verb == "describe") {
    DOHLE_RETURN_IF_ERROR(need(2, 2, "describe KIND NAME --local DIR"));
    command.action = Action::kDescribe;
  } else if (verb == "delete") {
    command.action = Action::kDelete;
    // A file name has an extension, and a kind has none.
    if (words.size() == 2 && words[1].find('.') != std::string::npos) {
      command.file = words[1];
      return OkStatus();
    }
    DOHLE_RETURN_IF_ERROR(need(2, 2, "delete KIND NAME --local DIR, or delete FILE --local DIR"));
  } else if (verb == "check") {
    command.action = Action::kCheck;
    if (command.check_ready.empty() == command.check_bootstrap.empty()) {
      return MakeStatus(StatusCode::kInvalidArgument,
                        "usage: dohle-operator check --ready HOST:PORT, or check --bootstrap HOST:PORT "
                        "[--topics A,B]");
    }
    return need(0, 0, "check --ready HOST:PORT | check --bootstrap HOST:PORT [--topics A,B]");
  } else if (verb == "remove-finalizers") {
    command.action = Action::kRemoveFinalizers;
    if (!command.local_directory) return need(0, 0, "remove-finalizers [--watch-namespace NAME]");
    return MakeStatus(StatusCode::kInvalidArgument,
                      "remove-finalizers works only on Kubernetes, so it does not accept --local");
  } else if (verb == "apply") {
    DOHLE_RETURN_IF_ERROR(need(1, 1, "apply FILE --local DIR"));
    command.action = Action::kApply;
    command.file = words[1];
    return OkStatus();
  } else {
    return MakeStatus(StatusCode::kInvalidArgument, "unknown command {}; see --help", verb);
  }
  command.kind = words[1];
  if (words.size() > 2) command.name = words[2];
  return OkStatus();
}

}  // namespace

StatusOr<OperatorCommand> ParseOperatorCommand(std::span<const char* const> arguments) {
  OperatorCommand command;
  std::vector<std::string> words;
  Flags flags(arguments);
  while (!flags.done()) {
    const std::string_view argument = flags.Take();
    if (!argument.starts_with("-")) {
      words.emplace_back(argument);
      continue;
    }
    DOHLE_RETURN_IF_ERROR(TakeFlag(argument, flags, command));
  }
  if (command.action == Action::kHelp || command.action == Action::kVersion) return command;
  DOHLE_RETURN_IF_ERROR(TakeWords(words, command));
  if (command.action == Action::kRemoveFinalizers) return command;
  if (command.action != Action::kServe && command.action != Action::kCheck && !command.local_directory) {
    return MakeStatus(StatusCode::kInvalidArgument,
                      "this command works only in local mode. Specify the directory with --local DIR, or use "
                      "kubectl on Kubernetes");
  }
  return command;
}

std::string LeaseName(std::string_view watched, std::string_view lease_namespace) {
  std::string name = "dohle-operator";
  if (!watched.empty() && watched != lease_namespace) name.append("-").append(watched);
  return name;
}

std::string_view OperatorHelpText() {
  return R"(dohle-operator: manages Dohle clusters and their topics, on Kubernetes or on a single machine.

  dohle-operator [flags]                          Manages Cluster and Topic resources on Kubernetes.
  dohle-operator --local DIR [flags]              Runs the resources that DIR describes on this machine.
  dohle-operator get KIND [NAME] --local DIR      Lists resources, such as clusters, topics, pods or events.
  dohle-operator describe KIND NAME --local DIR   Shows a resource with its status and events.
  dohle-operator apply FILE --local DIR           Validates a manifest and copies it into DIR.
  dohle-operator delete KIND NAME --local DIR     Deletes a resource and removes its document from DIR.
  dohle-operator delete FILE --local DIR          Deletes all resources that the file describes.
  dohle-operator check --ready HOST:PORT          Waits up to 30 seconds for /readyz to report success.
  dohle-operator check --bootstrap HOST:PORT [--topics A,B]
      Waits up to 30 seconds until the cluster responds and all partitions of the given topics have leaders.
  dohle-operator remove-finalizers [flags]        Lets Topics be deleted after the operator was uninstalled.

  --local DIR             Selects local mode, and watches the manifests in DIR for changes.
  --data DIR              Stores local state and broker data in DIR (default: .dohle beside the manifests).
  --plain                 Prints log lines instead of the live status table.
  --kubeconfig FILE       Uses this file instead of the Pod's service account, $KUBECONFIG or ~/.kube/config.
  --watch-namespace NAME  Manages only this namespace (default: all namespaces).
  --lease-namespace NAME  Keeps the leader election Lease in this namespace (default: the operator's own).
  --no-leader-election    Disables leader election. Use it only if a single operator runs.
  --broker-image IMAGE    Sets the default image for Clusters without spec.image.
  --metrics-host HOST     Serves metrics and health checks on this address (default: 0.0.0.0).
  --metrics-port PORT     Serves metrics and health checks on this port (default: 9404; 0 picks a free port).
  --partition-metrics=false  Omits the kafka_* metrics, such as the consumer lag of external clusters.
  --log-level LEVEL       Sets the log level to debug, info, warn or error (default: info).
  --log-format FORMAT     Sets the log format to text or json (default: text).
  --help, --version       Prints this help or the version.
)";
}

}  // namespace dohle
