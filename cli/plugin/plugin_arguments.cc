#include "cli/plugin/plugin_arguments.h"

#include <algorithm>
#include <cctype>

#include "operator/resources/names.h"

namespace dohle::plugin {
namespace {

using Action = PluginCommand::Action;

bool IsBrokerId(std::string_view text) {
  constexpr size_t kMaxBrokerIdDigits = 9;
  return !text.empty() && text.size() <= kMaxBrokerIdDigits &&
         std::all_of(text.begin(), text.end(), [](unsigned char c) { return std::isdigit(c) != 0; });
}

bool LooksLikeFileName(std::string_view text) {
  return text.find('/') != std::string_view::npos || text.ends_with(".yaml") || text.ends_with(".yml") ||
         text.ends_with(".json");
}

StatusOr<std::vector<std::string>> ParseBrokers(std::vector<std::string> words) {
  for (const std::string& word : words) {
    if (IsBrokerId(word)) continue;
    return InvalidArgumentError("expected a broker id such as 0 or 1, not \"{}\"", word);
  }
  return words;
}

bool AcceptsAll(Action action) {
  return action == Action::kRestart || action == Action::kStop || action == Action::kStart;
}

bool NeedsNodes(Action action) { return AcceptsAll(action) || action == Action::kReplaceVolumes; }

// Returns true if the first of `words` is the name of a Cluster. Such a name starts with a letter, so it is no id.
bool StartsWithCluster(Action action, const std::vector<std::string>& words) {
  if (words.empty()) return false;
  if (NeedsNodes(action) && words.size() == 1) return false;
  return !IsBrokerId(words[0]) || !(NeedsNodes(action) || action == Action::kLogs);
}

Status RejectUnusedFlags(Action action, const cli::Invocation& invocation) {
  DOHLE_RETURN_IF_ERROR(RejectFlagsForBrokers(
      invocation, !StartsWithCluster(action, invocation.arguments) && action != Action::kImport));
  if (action == Action::kReport || invocation.Value("--output") != "json") return OkStatus();
  return absl::InvalidArgumentError(
      "this command has no JSON output. Use the command `resource get clusters -o json`");
}

StatusOr<absl::Duration> ParseWindowLength(const std::string& text) {
  absl::Duration length;
  if (absl::ParseDuration(text, &length) && length >= absl::ZeroDuration() && length <= absl::Hours(7 * 24))
    return length;
  return InvalidArgumentError("expected a duration of at most 168h, such as 30m or 2h, not \"{}\"", text);
}

}  // namespace

Status RejectFlagsForBrokers(const cli::Invocation& invocation, bool accepts_cluster) {
  for (const std::string_view flag : {"--bootstrap-server", "--command-config", "--cluster", "--as-user"}) {
    if (!invocation.Has(flag) || (flag == "--cluster" && accepts_cluster)) continue;
    return InvalidArgumentError("{} applies only to commands that connect to brokers", flag);
  }
  return OkStatus();
}

std::optional<std::pair<std::string, std::string>> SplitPodName(std::string_view pod) {
  for (const std::string_view role : {"-broker-", "-controller-"}) {
    const size_t at = pod.rfind(role);
    if (at == std::string_view::npos || !IsBrokerId(pod.substr(at + role.size()))) continue;
    return std::pair(std::string(pod.substr(0, at)), std::string(pod.substr(at + role.size())));
  }
  return std::nullopt;
}

StatusOr<PluginCommand> ReadPluginCommand(Action action, const cli::Invocation& invocation) {
  DOHLE_RETURN_IF_ERROR(RejectUnusedFlags(action, invocation));
  PluginCommand command{.action = action,
                        .cluster = invocation.Value("--cluster"),
                        .follow = invocation.Has("--follow"),
                        .previous = invocation.Has("--previous"),
                        .container = invocation.Value("--container", resources::kBrokerContainer),
                        .watch = invocation.Has("--watch"),
                        .files = invocation.Values("--filename"),
                        .new_name = invocation.Value("--name"),
                        .allow_plaintext = invocation.Has("--allow-plaintext"),
                        .ns = invocation.Value("--namespace"),
                        .kubeconfig = invocation.Value("--kubeconfig"),
                        .context = invocation.Value("--context")};
  std::vector<std::string> words = invocation.arguments;
  if (StartsWithCluster(action, words)) {
    command.cluster = words.front();
    words.erase(words.begin());
  }
  if (action == Action::kImport && LooksLikeFileName(command.cluster)) {
    return InvalidArgumentError(
        "expected the name of a Kafka resource, but \"{}\" looks like a file name. To read the "
        "file, use -f {}",
        command.cluster, command.cluster);
  }
  if (const auto pod = SplitPodName(command.cluster);
      pod && action == Action::kLogs && invocation.arguments.size() == 1) {
    command.cluster = pod->first;
    command.brokers = {pod->second};
  } else if (action == Action::kApprove) {
    command.plan_id = words.front();
  } else if (action == Action::kOpenWindow && !words.empty()) {
    DOHLE_ASSIGN_OR_RETURN(command.window_length, ParseWindowLength(words.front()));
  } else if (AcceptsAll(action) && words.size() == 1 && words.front() == "all") {
    if (action == Action::kStop && command.cluster.empty()) {
      return absl::InvalidArgumentError(
          "stopping all nodes ends the service for every client, so this command needs the name of the "
          "Cluster. Use `stop CLUSTER all`");
    }
    command.all = true;
  } else if (words.size() > 1 && action != Action::kStop && action != Action::kStart) {
    return absl::InvalidArgumentError("this command accepts only one broker id. Run it once for each broker");
  } else {
    DOHLE_ASSIGN_OR_RETURN(command.brokers, ParseBrokers(std::move(words)));
  }
  return command;
}

}  // namespace dohle::plugin
