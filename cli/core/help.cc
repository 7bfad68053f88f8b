#include "cli/core/help.h"

#include <fmt/format.h>

#include <algorithm>

#include "cli/core/parser.h"
#include "lib/base/aligned_text.h"
#include "lib/base/text_list.h"

namespace dohle::cli {
namespace {

constexpr size_t kHelpWidth = 110;
constexpr std::string_view kDailyCommands[] = {
    "status",       "events",        "logs",          "topic list", "topic describe",
    "topic create", "topic produce", "topic consume", "group list", "group describe"};

// Appends the words of `text` to `line`, and aligns the further lines with the first word.
std::string WrapAfter(std::string line, std::string_view text) {
  const size_t indent = line.size();
  std::string out;
  for (const std::string_view word : NonEmptyParts(text, ' ')) {
    if (line.size() > indent && line.size() + word.size() >= kHelpWidth)
      out += std::exchange(line, std::string(indent, ' ')) + '\n';
    line.append(line.size() > indent ? " " : "").append(word);
  }
  return out + line + '\n';
}

// Each row holds a term and its description.
std::string HelpSection(std::string_view heading, const std::vector<TextRow>& rows) {
  if (rows.empty()) return "";
  size_t width = 0;
  for (const TextRow& row : rows) width = std::max(width, row[0].size());
  std::string out = fmt::format("\n{}:\n", heading);
  for (const TextRow& row : rows) out += WrapAfter(fmt::format("  {:<{}}   ", row[0], width), row[1]);
  return out;
}

std::string FlagSection(std::string_view heading, const std::vector<Flag>& flags) {
  std::vector<TextRow> rows;
  for (const Flag& flag : flags) {
    std::string names(flag.names);
    if (const size_t comma = names.find(','); comma != names.npos) names.insert(comma + 1, " ");
    rows.push_back({JoinWords(names, flag.value), std::string(flag.help)});
  }
  return HelpSection(heading, rows);
}

// Fills the paragraphs, keeps the indented lines, and puts an empty line before each block of either kind.
std::string DetailsText(std::string_view details) {
  std::string out, paragraph;
  bool in_example = false;
  while (!details.empty() || !paragraph.empty()) {
    const std::string_view line = details.substr(0, details.find('\n'));
    details.remove_prefix(std::min(line.size() + 1, details.size()));
    const bool is_example = line.starts_with(' ');
    if (!line.empty() && !is_example) {
      paragraph = JoinWords(paragraph, line);
    } else if (!paragraph.empty()) {
      out += '\n' + WrapAfter("", std::exchange(paragraph, ""));
    }
    if (is_example) out += fmt::format("{}{}\n", in_example ? "" : "\n", line);
    in_example = is_example;
  }
  return out;
}

std::string TopLevelHelp(std::string_view program, const std::vector<Subject>& subjects) {
  std::vector<TextRow> daily, nouns, words;
  const auto row = [](const NamedCommand& named) -> TextRow {
    return {JoinWords(named.path, named.command->arguments), std::string(named.command->summary)};
  };
  for (const std::string_view path : kDailyCommands) daily.push_back(row(CommandsAt(subjects, path).at(0)));
  for (const NamedCommand& named : CommandsAt(subjects, "")) {
    if (named.path.find(' ') == std::string::npos) {
      words.push_back(row(named));
    } else if (nouns.empty() || nouns.back()[0] != named.subject->name) {
      nouns.push_back({std::string(named.subject->name), std::string(named.subject->summary)});
    }
  }
  std::vector<Flag> flags = AcceptedFlags(nullptr);
  flags.push_back({"-h,--help", "", "Explains a command."});
  flags.push_back({"--version", "", "Prints the version."});
  flags.push_back(
      {"--list-kafka-scripts", "", "Lists the scripts of Apache Kafka that a link to dohle can replace."});
  return fmt::format("Inspects and operates Dohle and Apache Kafka clusters.\n\nUsage: {} COMMAND [FLAGS]\n",
                     program) +
         HelpSection("Daily commands", daily) +
         DetailsText(
             "A command is a noun followed by an action, such as `topic delete`, except that the commands "
             "that "
             "operate the cluster as a whole are single words, such as `status`.") +
         HelpSection("Commands that start with a noun", nouns) +
         HelpSection("Commands of a single word", words) +
         DetailsText(
             "A command acts on a Cluster on Kubernetes if you run it as `kubectl dohle`, or pass "
             "--kubeconfig or --context. Otherwise it uses the local mode in ./dohle-local if that exists, "
             "unless a flag, a variable or a profile names brokers. Without that directory, --namespace, "
             "--cluster and --as-user also select Kubernetes.") +
         FlagSection("Flags of all commands", flags) +
         HelpSection("Exit codes",
                     {{"0", "The command succeeded."},
                      {"1",
                       "The command failed, found a problem, or was not confirmed. The commands that operate "
                       "a Cluster, such as status, also use it instead of 3 to 5."},
                      {"2", "The command line or a value is invalid."},
                      {"3", "The cluster is unavailable, or did not respond in time."},
                      {"4", "The login failed, or a permission is missing."},
                      {"5", "The topic, group or other object does not exist."}});
}

}  // namespace

std::string HelpText(std::string_view program, const std::vector<Subject>& subjects, std::string_view path) {
  if (path.empty()) return TopLevelHelp(program, subjects);
  const std::vector<NamedCommand> commands = CommandsAt(subjects, path);
  CommandSpec own{.arguments = "COMMAND", .summary = commands.front().subject->summary};
  std::vector<TextRow> below;
  for (const NamedCommand& named : commands) {
    if (named.path == path) {
      own = *named.command;
    } else {
      below.push_back({JoinWords(named.path.substr(path.size() + 1), named.command->arguments),
                       std::string(named.command->summary)});
    }
  }
  return fmt::format(
      "{}\nUsage: {} {} [FLAGS]\n{}{}{}\n`{} --help` lists the flags that all commands accept.\n",
      WrapAfter("", own.summary), program, JoinWords(path, own.arguments), DetailsText(own.details),
      HelpSection("Commands", below), FlagSection("Flags", own.flags), program);
}

}  // namespace dohle::cli
