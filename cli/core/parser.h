// Finds the command that a command line names, and parses its flags. The functions are pure, and their results
// point into the subjects. A path is the words that name a command or a group of commands, such as "cluster
// config". The path of the top level is empty.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "cli/core/command_spec.h"
#include "cli/core/session.h"

namespace dohle::cli {

inline constexpr std::string_view kPluginProgram = "kubectl dohle";

struct NamedCommand {
  std::string path;
  const Subject* subject;
  const CommandSpec* command;
};

// Returns the commands whose path is `path` or starts with its words.
std::vector<NamedCommand> CommandsAt(const std::vector<Subject>& subjects, std::string_view path);
// Returns the words that can follow `path`.
std::vector<std::string> NextWords(const std::vector<Subject>& subjects, std::string_view path);
// Returns a remark such as " (did you mean 'list'?)", or an empty string if none of `names` resembles `typed`.
std::string Suggestion(std::string_view typed, const std::vector<std::string>& names);
// Joins two texts with a space, unless one of them is empty.
std::string JoinWords(std::string_view first, std::string_view second);

// Returns the flags of `command`, which may be null, followed by those that all commands accept. If both have a
// flag of the same name, the command's own flag takes that name.
std::vector<Flag> AcceptedFlags(const CommandSpec* command);
std::string_view LongName(const Flag& flag);

// The words of a command line that may be incomplete or invalid, sorted by their roles.
struct SortedWords {
  std::string path;
  const CommandSpec* command = nullptr;  // It is null if `path` only names a group of commands.
  std::vector<std::string> arguments;    // These include "-" and all words after "--".
  std::vector<std::string> flags;        // The flags and their values.
  std::string unknown_flag;              // The first flag that AcceptedFlags() lacks, even --help.
  bool awaits_value = false;             // True if the last word is a flag that needs a value.
};
SortedWords SortWords(const std::vector<Subject>& subjects, const std::vector<std::string>& words);

struct CommandLine {
  std::string path;
  const CommandSpec* command = nullptr;  // It is null if the user asks for the version or the help of `path`.
  bool version = false;
  bool on_kubernetes = false;  // True if the target is a Cluster, on Kubernetes or in local mode.
  bool for_operator = false;  // True for a command such as `status`, which uses resources instead of brokers.
  Invocation invocation;
  SessionOptions options;
};

// `program` is "dohle" or kPluginProgram, and `words` excludes it. All errors are kInvalidArgument. Without
// `count_arguments`, it accepts any number of arguments, so the caller must not run the command with them.
StatusOr<CommandLine> ParseCommandLine(std::string_view program, const std::vector<Subject>& subjects,
                                       std::vector<std::string> words, bool count_arguments = true);

}  // namespace dohle::cli
