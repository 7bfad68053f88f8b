#include "cli/core/completion.h"

#include "cli/core/parser.h"
#include "cli/core/session.h"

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

std::string Completions(const std::vector<Subject>& subjects, std::vector<std::string> words) {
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
  std::string lines;
  for (const std::string& candidate : candidates) {
    if (candidate.starts_with(current)) lines += candidate + '\n';
  }
  return lines;
}

}  // namespace dohle::cli
