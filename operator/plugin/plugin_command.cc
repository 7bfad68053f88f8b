#include "operator/plugin/plugin_command.h"

#include <algorithm>
#include <cctype>
#include <cstdint>

#include "lib/base/command_line.h"

namespace dohle::plugin {
namespace {

using Action = PluginCommand::Action;

constexpr std::string_view kProgram = "kubectl dohle";
constexpr cli::Command<Action> kCommands[] = {
    {"status", Action::kStatus, 1, 1, "CLUSTER [--watch]"},
    {"plan", Action::kPlan, 1, 1, "CLUSTER"},
    {"approve", Action::kApprove, 2, 2, "CLUSTER PLAN-ID"},
    {"roll", Action::kRoll, 1, 1, "CLUSTER"},
    {"restart", Action::kRestart, 2, 2, "CLUSTER BROKER"},
    {"replace-volumes", Action::kReplaceVolumes, 2, 2, "CLUSTER BROKER"},
    {"open-window", Action::kOpenWindow, 1, 2, "CLUSTER [TIME]"},
    {"fence", Action::kFence, 2, SIZE_MAX, "CLUSTER BROKER... (or all)"},
    {"unfence", Action::kUnfence, 2, SIZE_MAX, "CLUSTER BROKER... (or all)"},
    {"hibernate", Action::kHibernate, 1, 1, "CLUSTER"},
    {"wake", Action::kWake, 1, 1, "CLUSTER"},
    {"recover-quorum", Action::kRecoverQuorum, 1, 1, "CLUSTER [--yes]"},
    {"logs", Action::kLogs, 1, 2, "CLUSTER [BROKER] [--follow]"},
    {"report", Action::kReport, 1, 1, "CLUSTER"},
    {"import", Action::kImport, 0, 1, "[KAFKA] [-f FILE]... [--name NAME] [--allow-plaintext]"},
};

bool IsBrokerId(std::string_view text) {
  constexpr size_t kMaxBrokerIdDigits = 9;
  return !text.empty() && text.size() <= kMaxBrokerIdDigits &&
         std::all_of(text.begin(), text.end(), [](unsigned char c) { return std::isdigit(c) != 0; });
}

bool LooksLikeFileName(std::string_view text) {
  return text.find('/') != std::string_view::npos || text.ends_with(".yaml") || text.ends_with(".yml") ||
         text.ends_with(".json");
}

StatusOr<std::vector<std::string>> ParseBrokers(Action action, std::vector<std::string> words) {
  const bool accepts_all = action == Action::kFence || action == Action::kUnfence;
  if (accepts_all && words.size() == 1 && words[0] == "all") return std::vector<std::string>{"*"};
  for (const std::string& word : words) {
    if (IsBrokerId(word)) continue;
    return MakeStatus(StatusCode::kInvalidArgument, "expected a broker id such as 0 or 1, not \"{}\"", word);
  }
  return words;
}

std::vector<cli::Option> OptionsOf(std::string_view verb, PluginCommand& command) {
  std::vector<cli::Option> options = {{"-n,--namespace", &command.ns},
                                      {"--kubeconfig", &command.kubeconfig},
                                      {"--context", &command.context}};
  if (verb == "status") options.push_back({"-w,--watch", &command.watch});
  if (verb == "logs") options.push_back({"-f,--follow", &command.follow});
  if (verb == "recover-quorum") options.push_back({"--yes", &command.yes});
  if (verb == "import") {
    options.push_back({"-f,--filename", &command.files});
    options.push_back({"--name", &command.new_name});
    options.push_back({"--allow-plaintext", &command.allow_plaintext});
  }
  return options;
}

// Returns the first word that is neither an option nor the value of a common option. The command must be
// known before parsing, because -f takes a value for import but not for logs.
std::string_view VerbOf(std::span<const char* const> arguments) {
  for (size_t i = 0; i < arguments.size(); ++i) {
    const std::string_view word = arguments[i];
    if (!word.starts_with('-')) return word;
    if (word == "-n" || word == "--namespace" || word == "--kubeconfig" || word == "--context") ++i;
  }
  return {};
}

StatusOr<absl::Duration> ParseWindowLength(const std::string& text) {
  absl::Duration length;
  if (absl::ParseDuration(text, &length) && length >= absl::ZeroDuration() && length <= absl::Hours(7 * 24))
    return length;
  return MakeStatus(StatusCode::kInvalidArgument,
                    "expected a duration of at most 168h, such as 30m or 2h, not \"{}\"", text);
}

}  // namespace

StatusOr<PluginCommand> ParsePluginCommand(std::span<const char* const> arguments) {
  PluginCommand command;
  DOHLE_ASSIGN_OR_RETURN(const cli::Arguments parsed,
                         cli::Parse(kProgram, arguments, OptionsOf(VerbOf(arguments), command)));
  const std::vector<std::string>& words = parsed.words;
  if (parsed.version) return PluginCommand{.action = Action::kVersion};
  if (parsed.help || words.empty()) return PluginCommand{.action = Action::kHelp};
  DOHLE_ASSIGN_OR_RETURN(command.action, cli::FindCommand(kProgram, kCommands, words));
  if (words.size() == 1) return command;
  command.cluster = words[1];
  if (command.action == Action::kImport && LooksLikeFileName(command.cluster)) {
    return MakeStatus(StatusCode::kInvalidArgument,
                      "expected the name of a Kafka resource, but \"{}\" looks like a file name. To read the "
                      "file, use -f {}",
                      command.cluster, command.cluster);
  }
  if (command.action == Action::kApprove) {
    command.plan_id = words[2];
  } else if (command.action == Action::kOpenWindow && words.size() > 2) {
    DOHLE_ASSIGN_OR_RETURN(command.window_length, ParseWindowLength(words[2]));
  } else {
    DOHLE_ASSIGN_OR_RETURN(command.brokers, ParseBrokers(command.action, {words.begin() + 2, words.end()}));
  }
  return command;
}

std::string_view PluginHelpText() {
  return R"(kubectl dohle: inspects and operates Dohle Clusters.

  kubectl dohle status CLUSTER               Shows the brokers, the conditions and the pending steps.
        -w, --watch   Keeps showing the status, with progress bars for restarts and reassignments.
  kubectl dohle plan CLUSTER                 Shows the operator's next steps and what blocks them.
  kubectl dohle approve CLUSTER PLAN-ID      Approves a plan that is waiting for approval.
  kubectl dohle roll CLUSTER                 Starts a rolling restart of all brokers.
  kubectl dohle restart CLUSTER BROKER       Restarts one broker or controller as soon as that is safe.
  kubectl dohle replace-volumes CLUSTER BROKER
                                             Gives one broker or controller empty volumes if no data is lost.
  kubectl dohle open-window CLUSTER [TIME]   Opens the maintenance windows once, for 1h or a time such as 30m.
  kubectl dohle fence CLUSTER BROKER...      Stops brokers and keeps them stopped. "all" means every broker.
  kubectl dohle unfence CLUSTER BROKER...    Starts fenced brokers again.
  kubectl dohle hibernate CLUSTER            Stops all brokers and keeps their volumes and configuration.
  kubectl dohle wake CLUSTER                 Starts a hibernated cluster again.
  kubectl dohle recover-quorum CLUSTER       Rebuilds a metadata quorum that has lost its majority.
        --yes         Shows what may be lost, but does not ask for confirmation.
  kubectl dohle logs CLUSTER [BROKER] [-f]   Prints the logs of one broker or of all brokers.
  kubectl dohle report CLUSTER               Prints a JSON report for support requests, with secrets redacted.
  kubectl dohle import [KAFKA]               Converts Strimzi's resources and prints them. It changes nothing.
        -f, --filename FILE   Reads a file instead of the namespace. Repeat it for more. "-" is standard input.
        --name NAME           Gives the Cluster another name than the Kafka resource has.
        --allow-plaintext     Drops the protections that cannot be converted, instead of refusing to lose them.

Flags: -n, --namespace NAMESPACE; --context CONTEXT; --kubeconfig FILE; --version; --help
)";
}

}  // namespace dohle::plugin
