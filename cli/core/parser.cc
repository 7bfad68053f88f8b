#include "cli/core/parser.h"

#include <algorithm>

#include "cli/core/flag_hints.h"
#include "lib/base/command_line.h"
#include "lib/base/java_text.h"
#include "lib/base/shell_word.h"
#include "lib/base/text_list.h"
#include "lib/kafka/settings/config_def.h"

namespace dohle::cli {
namespace {

constexpr Flag kCommonFlags[] = {
    {"-b,--bootstrap-server", "HOST:PORT",
     "Connects to these brokers, which are separated by commas. The default is bootstrap.servers in the "
     "properties, $DOHLE_BOOTSTRAP_SERVER or localhost:9092."},
    {"--controllers", "",
     "Treats those addresses as controllers. Only a few commands, such as `cluster quorum`, then work."},
    {"--command-config", "FILE",
     "Reads bootstrap.servers, security.protocol, ssl.*, sasl.* and schema.registry.* from the properties of "
     "a Java client. The "
     "default is $DOHLE_COMMAND_CONFIG."},
    {"-X", "KEY=VALUE", "Sets one of those properties. Repeat it for more."},
    {"--profile", "PROFILE",
     "Uses this saved connection. Unless another flag or variable selects a cluster, the default is "
     "$DOHLE_PROFILE or the choice of `profile use`."},
    {"-o,--output", "FORMAT", "Selects table, which is the default, or json."},
    {"-y,--yes", "", "Makes a destructive change without asking."},
    {"--ignore-operator", "", "Makes a change even if the operator would undo it."},
    {"--timeout", "DURATION",
     "Limits each request and its retries. The default is 30s. With this flag, the command also waits that "
     "long "
     "for a cluster that is still starting."},
    {"--local", "DIR",
     "Selects the local mode that runs the manifests in DIR. The default is ./dohle-local."},
    {"--data", "DIR", "Names the data directory of that local mode, if its operator has the same flag."},
    {"-n,--namespace", "NAMESPACE",
     "Selects the namespace. On Kubernetes, the default is that of the context."},
    {"--context", "CONTEXT", "Selects the context of the kubeconfig."},
    {"--kubeconfig", "FILE", "Reads this kubeconfig instead of $KUBECONFIG or ~/.kube/config."},
    {"--cluster", "NAME", "Selects the Cluster. The default is the only one in the namespace."},
    {"--as-user", "NAME", "Logs in with the credentials of this User of the Cluster."},
};
constexpr std::string_view kClusterFlags[] = {"--local",      "--data",    "--namespace", "--context",
                                              "--kubeconfig", "--cluster", "--as-user"};

const Flag* FindFlag(const std::vector<Flag>& flags, std::string_view name) {
  for (const Flag& flag : flags) {
    if (name == LongName(flag) || name == flag.names.substr(0, flag.names.find(','))) return &flag;
  }
  return nullptr;
}

// Returns whether the word after `word` is a value. `word` may combine short flags, as "-yp" and "-p3" do.
bool TakesNextWord(const std::vector<Flag>& flags, const std::string& word) {
  if (const Flag* flag = FindFlag(flags, word)) return !flag->value.empty();
  const Flag* first = FindFlag(flags, word.substr(0, 2));
  return first != nullptr && first->value.empty() && TakesNextWord(flags, "-" + word.substr(2));
}

std::string UnknownCommand(const std::vector<Subject>& subjects, const SortedWords& sorted) {
  const std::string& typed = sorted.arguments.front();
  std::string remark = Suggestion(typed, NextWords(subjects, sorted.path));
  // The user may have left out the subject, as in `dohle consume`.
  for (const NamedCommand& named : CommandsAt(subjects, sorted.path)) {
    if (remark.empty() && named.path.ends_with(" " + typed))
      remark = fmt::format(" (did you mean '{}'?)", named.path);
  }
  return fmt::format("unknown command '{}'{}", typed, remark);
}

bool AllowsArgumentCount(std::string_view usage, size_t count) {
  // Only the first argument can be optional while a later one is required.
  const std::string_view rest = usage.starts_with("[CLUSTER]") ? usage.substr(usage.find(']') + 1) : usage;
  const size_t required = NonEmptyParts(rest.substr(0, rest.find('[')), ' ').size();
  return count >= required && (usage.find("...") != usage.npos || count <= NonEmptyParts(usage, ' ').size());
}

StatusOr<Arguments> ParseFlags(std::string_view name, const SortedWords& sorted, Invocation& invocation) {
  struct Parsed {
    bool present = false;
    std::vector<std::string> values;
  };
  const std::vector<Flag> flags = AcceptedFlags(sorted.command);
  std::vector<Parsed> parsed(flags.size());
  std::vector<Option> options;
  std::vector<std::string> names;
  for (size_t i = 0; i < flags.size(); ++i) {
    names.emplace_back(LongName(flags[i]));
    options.push_back({std::string(flags[i].names), &parsed[i].values});
    if (flags[i].value.empty()) options.back().target = &parsed[i].present;
  }
  std::vector<const char*> words;
  for (const std::string& word : sorted.flags) words.push_back(word.c_str());
  StatusOr<Arguments> result = Parse(name, words, options);
  if (const std::string& unknown = sorted.unknown_flag; !result.ok() && !unknown.empty()) {
    const std::string hint = FlagHint(sorted.path, unknown);
    return UsageError(name, "unknown flag " + unknown + (hint.empty() ? Suggestion(unknown, names) : hint));
  }
  for (size_t i = 0; i < flags.size(); ++i) {
    if (parsed[i].present || !parsed[i].values.empty())
      invocation.flags[names[i]] = std::move(parsed[i].values);
  }
  return result;
}

Status ApplyCommonFlags(std::string_view program, CommandLine& line) {
  Invocation common = line.invocation;
  for (const Flag& own : line.command->flags) common.flags.erase(std::string(LongName(own)));
  SessionOptions& options = line.options;
  const std::string output = common.Value("--output", "table");
  if (output != "table" && output != "json")
    return InvalidArgumentError("--output must be table or json, but it is '{}'{}.", output,
                                FlagHint(line.path, "-o"));
  // rpk limits the number of records with -n, which would otherwise end in an error about Kubernetes.
  if (const std::string hint = FlagHint(line.path, "-n"); !hint.empty() && program != kPluginProgram &&
                                                          !common.Has("--cluster") &&
                                                          ParseJavaInt(common.Value("--namespace")))
    return InvalidArgumentError("-n selects a namespace, and one that is a number also needs --cluster{}.",
                                hint);
  options.json = output == "json";
  options.yes = common.Has("--yes");
  options.ignore_operator = common.Has("--ignore-operator");
  options.await_broker = common.Has("--timeout");
  DOHLE_ASSIGN_OR_RETURN(options.timeout, common.Duration("--timeout", options.timeout));
  // Requests carry their timeout in milliseconds of 32 bits.
  if (options.timeout < absl::Milliseconds(1) || options.timeout > absl::Hours(7 * 24))
    return absl::InvalidArgumentError("--timeout must be between 1ms and 7d.");

  // The advice never repeats -X, whose values may be passwords.
  options.program = program;
  const auto repeat = [&](std::string_view flag) {
    if (common.Has(flag)) options.program += fmt::format(" {} {}", flag, ShellWord(common.Value(flag)));
    return common.Has(flag);
  };
  line.on_kubernetes = program == kPluginProgram;
  for (const std::string_view flag : kClusterFlags) line.on_kubernetes |= repeat(flag);
  if (common.Has("--local") &&
      (common.Value("--local").empty() || common.Has("--kubeconfig") || common.Has("--context")))
    return absl::InvalidArgumentError(
        "--local needs a directory, and cannot be combined with --kubeconfig or --context.");
  if (repeat("--bootstrap-server")) line.on_kubernetes = false;
  repeat("--command-config");
  return OkStatus();
}

}  // namespace

std::string Suggestion(std::string_view typed, const std::vector<std::string>& names) {
  std::string remark;
  size_t best = 3;
  for (const std::string& name : names) {
    const size_t distance =
        typed.size() > 2 && name.starts_with(typed) ? 1 : kafka::EditDistance(typed, name);
    if (distance >= best) continue;
    best = distance;
    remark = fmt::format(" (did you mean '{}'?)", name);
  }
  return remark;
}

std::string JoinWords(std::string_view first, std::string_view second) {
  return fmt::format("{}{}{}", first, first.empty() || second.empty() ? "" : " ", second);
}

std::vector<NamedCommand> CommandsAt(const std::vector<Subject>& subjects, std::string_view path) {
  std::vector<NamedCommand> found;
  for (const Subject& subject : subjects) {
    for (const CommandSpec& command : subject.commands) {
      std::string name = JoinWords(subject.name, command.name);
      if (path.empty() || name == path || (name.starts_with(path) && name[path.size()] == ' '))
        found.push_back({std::move(name), &subject, &command});
    }
  }
  return found;
}

std::vector<std::string> NextWords(const std::vector<Subject>& subjects, std::string_view path) {
  std::vector<std::string> words;
  for (const NamedCommand& named : CommandsAt(subjects, path)) {
    const auto rest = NonEmptyParts(std::string_view(named.path).substr(path.size()), ' ');
    if (!rest.empty() && std::find(words.begin(), words.end(), rest[0]) == words.end())
      words.emplace_back(rest[0]);
  }
  return words;
}

std::string_view LongName(const Flag& flag) { return NonEmptyParts(flag.names).back(); }

std::vector<Flag> AcceptedFlags(const CommandSpec* command) {
  std::vector<Flag> flags;
  if (command != nullptr) flags = command->flags;
  for (Flag common : kCommonFlags) {
    if (FindFlag(flags, common.names.substr(0, 2)) != nullptr) common.names = LongName(common);
    if (FindFlag(flags, LongName(common)) == nullptr) flags.push_back(common);
  }
  return flags;
}

SortedWords SortWords(const std::vector<Subject>& subjects, const std::vector<std::string>& words) {
  SortedWords sorted;
  bool flags_ended = false;
  for (const std::string& word : words) {
    if (std::exchange(sorted.awaits_value, false)) {
      sorted.flags.push_back(word);
    } else if (flags_ended || word.size() < 2) {
      sorted.arguments.push_back(word);
    } else if (word == "--") {
      flags_ended = true;
    } else if (word[0] == '-') {
      const std::vector<Flag> flags = AcceptedFlags(sorted.command);
      const std::string name = word.substr(0, word[1] == '-' ? word.find('=') : 2);
      if (sorted.unknown_flag.empty() && FindFlag(flags, name) == nullptr) sorted.unknown_flag = name;
      sorted.flags.push_back(word);
      sorted.awaits_value = TakesNextWord(flags, word);
    } else if (sorted.arguments.empty() && !CommandsAt(subjects, JoinWords(sorted.path, word)).empty()) {
      sorted.path = JoinWords(sorted.path, word);
      sorted.command = nullptr;
      for (const NamedCommand& named : CommandsAt(subjects, sorted.path)) {
        if (named.path == sorted.path) sorted.command = named.command;
      }
    } else {
      sorted.arguments.push_back(word);
    }
  }
  return sorted;
}

StatusOr<CommandLine> ParseCommandLine(std::string_view program, const std::vector<Subject>& subjects,
                                       std::vector<std::string> words, bool count_arguments) {
  if (!words.empty() && (words[0] == "help" || words[0] == "version")) words[0].insert(0, "--");
  const SortedWords sorted = SortWords(subjects, words);
  const std::string name = JoinWords(program, sorted.path);
  CommandLine line{.path = sorted.path};
  // The value of another tool's flag looks like a command, but the hint for the flag helps more.
  if (sorted.command == nullptr && !sorted.arguments.empty() &&
      FlagHint(sorted.path, sorted.unknown_flag).empty())
    return UsageError(name, UnknownCommand(subjects, sorted));
  DOHLE_ASSIGN_OR_RETURN(const Arguments parsed, ParseFlags(name, sorted, line.invocation));
  line.version = parsed.version;
  if (parsed.help || parsed.version || sorted.command == nullptr) return line;
  if (count_arguments && !AllowsArgumentCount(sorted.command->arguments, sorted.arguments.size()))
    return UsageError(name, "usage: " + JoinWords(name, sorted.command->arguments));
  line.command = sorted.command;
  line.for_operator = CommandsAt(subjects, sorted.path).front().subject->for_operator;
  line.invocation.arguments = sorted.arguments;
  if (!line.for_operator && sorted.command->arguments == "[CLUSTER]" && !sorted.arguments.empty())
    line.invocation.flags["--cluster"] = sorted.arguments;
  DOHLE_RETURN_IF_ERROR(ApplyCommonFlags(program, line));
  return line;
}

}  // namespace dohle::cli
