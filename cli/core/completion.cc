#include "cli/core/completion.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "cli/core/session.h"
#include "lib/base/text_list.h"
#include "lib/kafka/client/group_admin.h"
#include "lib/kafka/client/topic_admin.h"

namespace dohle::cli {
namespace {

// COMP_WORDS is of no use here, because bash also splits it at the colon of HOST:PORT.
constexpr std::string_view kBashCompletion = R"sh(# Bash completion for dohle.
_dohle() {
  local line=${COMP_LINE:0:COMP_POINT} words
  read -ra words <<<"$line"
  [[ $line == *' ' ]] && words+=('')
  mapfile -t COMPREPLY < <("${words[0]/#\~/$HOME}" __complete "${words[@]:1}" 2>/dev/null)
}
complete -o default -F _dohle dohle
)sh";

constexpr std::string_view kZshCompletion = R"sh(#compdef dohle
_dohle() {
  compadd -- $(${~words[1]} __complete "${(@)words[2,CURRENT]}" 2>/dev/null) || _files
}
# The file is either loaded from fpath during a completion, or sourced when the shell starts.
if (( ${+CURRENT} )); then _dohle; else compdef _dohle dohle; fi
)sh";

constexpr std::string_view kFishCompletion = R"sh(# Fish completion for dohle.
function _dohle
    set -l words (commandline -opc)
    set -l current (commandline -ct)
    $words[1] __complete $words[2..] "$current" 2>/dev/null | string match '*'
end
complete -c dohle -n '_dohle >/dev/null' -f -a '(_dohle)'
)sh";

Status PrintCompletionScript(const Invocation& invocation, Session& session) {
  const std::string& shell = invocation.arguments[0];
  if (shell == "bash") return session.terminal().Write(kBashCompletion);
  if (shell == "zsh") return session.terminal().Write(kZshCompletion);
  if (shell == "fish") return session.terminal().Write(kFishCompletion);
  return InvalidArgumentError("The shell must be bash, zsh or fish, but it is '{}'.", shell);
}

Status PrintTopicNames(const Invocation&, Session& session) {
  DOHLE_ASSIGN_OR_RETURN(auto* client, session.Connect());
  DOHLE_ASSIGN_OR_RETURN(const auto topics, session.Wait(kafka::client::TopicAdmin(*client).ListTopics()));
  Table table{{"topic"}};
  for (const auto& topic : topics) {
    if (!topic.internal) table.rows.push_back({topic.name});
  }
  return session.Print(table);
}

Status PrintGroupNames(const Invocation&, Session& session) {
  DOHLE_ASSIGN_OR_RETURN(auto* client, session.Connect());
  const kafka::client::GroupListings listings = session.Wait(kafka::client::GroupAdmin(*client).ListGroups());
  Table table{{"group"}};
  for (const auto& group : listings.groups) table.rows.push_back({group.id});
  return session.Print(table);
}

// Returns the placeholder in the declarations, such as "TOPIC", for the word after `words`.
std::string_view NextPlaceholder(const SortedWords& sorted, const std::vector<std::string>& words) {
  if (sorted.awaits_value) {
    for (const Flag& flag : AcceptedFlags(sorted.command)) {
      for (const std::string_view name : NonEmptyParts(flag.names)) {
        if (name == words.back()) return flag.value;
      }
    }
    return "";
  }
  if (sorted.command == nullptr || sorted.command->name == "create") return "";
  const std::vector<std::string_view> usage = NonEmptyParts(sorted.command->arguments, ' ');
  if (usage.empty() ||
      (sorted.arguments.size() >= usage.size() && usage.back().find("...") == std::string_view::npos))
    return "";
  std::string_view placeholder = usage[std::min(sorted.arguments.size(), usage.size() - 1)];
  if (placeholder.starts_with('[')) placeholder.remove_prefix(1);
  return placeholder.substr(0, placeholder.find_first_of(".]"));
}

// Any client can choose the name of a group, and bash inserts a completion without quoting it.
bool IsPlainWord(std::string_view name) {
  return !name.empty() && name[0] != '-' && std::all_of(name.begin(), name.end(), [](unsigned char c) {
    return absl::ascii_isalnum(c) || c == '.' || c == '_' || c == '-' || c == '/';
  });
}

// `words` selects the cluster.
std::vector<std::string> NamesFor(std::string_view placeholder, std::string_view program,
                                  const std::vector<Subject>& subjects, std::vector<std::string> words,
                                  const std::function<Status(const CommandLine&)>& run) {
  const CommandSpec lister{.run = placeholder == "TOPIC" ? PrintTopicNames : PrintGroupNames};
  if (placeholder == "PROFILE") {
    words = {"profile", "list"};
  } else if (placeholder != "TOPIC" && placeholder != "GROUP") {
    return {};
  }
  StatusOr<CommandLine> line =
      ParseCommandLine(program, subjects, std::move(words), /*count_arguments=*/false);
  if (!line.ok() || line->command == nullptr) return {};
  if (placeholder != "PROFILE") line->command = &lister;
  std::vector<std::string> names;
  line->options.timeout = absl::Seconds(1);
  line->options.await_broker = false;
  line->options.format = [&](const Report& report) {
    for (const std::vector<Cell>& row : report.tables.front().second.rows) {
      if (IsPlainWord(row[0].text)) names.push_back(row[0].text);
    }
    return std::string();
  };
  run(*line).IgnoreError();
  std::sort(names.begin(), names.end());
  return names;
}

}  // namespace

Subject CompletionCommands() {
  constexpr std::string_view kSummary = "Prints the completion script for bash, zsh or fish.";
  return {"completion",
          kSummary,
          {{"",
            "SHELL",
            kSummary,
            PrintCompletionScript,
            {},
            "The packages install these scripts. Otherwise, add one of these lines to your shell's "
            "configuration:\n"
            "  source <(dohle completion bash)\n"
            "  source <(dohle completion zsh)\n"
            "  dohle completion fish | source\n"
            "kubectl completes `kubectl dohle` if the PATH has a link to dohle that is named "
            "kubectl_complete-dohle."}}};
}

std::string Completions(std::string_view program, const std::vector<Subject>& subjects,
                        std::vector<std::string> words,
                        const std::function<Status(const CommandLine&)>& run) {
  if (words.empty()) words.emplace_back();
  const std::string current = words.back();
  words.pop_back();
  const SortedWords sorted = SortWords(subjects, words);
  std::vector<std::string> candidates;
  if (sorted.awaits_value) {
    if (words.back() == "-o" || words.back() == "--output") candidates = {"table", "json"};
  } else if (current.starts_with('-')) {
    for (const Flag& flag : AcceptedFlags(sorted.command)) candidates.emplace_back(LongName(flag));
    candidates.emplace_back("--help");
  } else if (sorted.arguments.empty()) {
    candidates = NextWords(subjects, sorted.path);
  }
  if (candidates.empty()) {
    const std::string_view placeholder = NextPlaceholder(sorted, words);
    if (sorted.awaits_value) words.pop_back();
    candidates = NamesFor(placeholder, program, subjects, words, run);
  }
  std::string lines;
  for (const std::string& candidate : candidates) {
    if (candidate.starts_with(current)) lines += candidate + '\n';
  }
  return lines;
}

}  // namespace dohle::cli
