// Parses the command lines of all programs. The implementation uses CLI11, which throws exceptions and is
// slow to compile, so only command_line.cc includes it.
//
//   std::string file;
//   bool follow = false;
//   const auto parsed = cli::Parse("tail", arguments, {{"--file", &file}, {"-f,--follow", &follow}});
//
// Each program writes its own help text, because the man pages and the shell completions are generated from
// its layout (packaging/help_text.py). The functions keep no state. All errors are kInvalidArgument, with a
// message for the user. `program` is the name by which the user runs the program, such as "kubectl dohle".
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "lib/base/status.h"

namespace dohle::cli {

struct Option {
  std::string names;  // A comma-separated list, such as "-n,--namespace".
  // An option with a bool takes no value and sets the bool to true. The other options take a value, either as
  // the next argument or after '='. Each value is appended to a vector, which keeps its earlier elements. A
  // string gets the last value.
  std::variant<bool*, std::string*, std::optional<std::string>*, std::vector<std::string>*> target;
};

struct Arguments {
  // At most one of these is true. The first -h, --help or --version takes precedence over all other
  // arguments, even over invalid ones.
  bool help = false;
  bool version = false;
  std::vector<std::string> words;  // The arguments that are neither options nor their values, in order.
};

// Stores the values of `options` in their targets, and returns the other arguments. `arguments` excludes the
// program's name. Options may appear anywhere, and the target of an absent option keeps its value. Fails if
// an option is unknown or lacks its value, in which case some targets may already have changed.
//
// A value is taken literally, even if it is empty, starts with a dash or equals "--help". Every other
// argument that starts with a dash must be an option, so "--" is an error and does not end the options.
StatusOr<Arguments> Parse(std::string_view program, std::span<const char* const> arguments,
                          const std::vector<Option>& options);

// Returns an error that states `problem` and refers the user to the program's --help.
Status UsageError(std::string_view program, std::string_view problem);

// Describes a command of a program, such as `get` in "get KIND [NAME]".
template <typename Action>
struct Command {
  std::string_view name;
  Action action;
  size_t min_arguments;  // The limits for the number of words after the name.
  size_t max_arguments;
  std::string_view usage;  // The form of those words, such as "KIND [NAME]".
};

// Returns the action of the command that the first word names. Fails if the command is unknown or has the
// wrong number of arguments. `words` must not be empty.
template <typename Action, size_t N>
StatusOr<Action> FindCommand(std::string_view program, const Command<Action> (&commands)[N],
                             const std::vector<std::string>& words) {
  const size_t count = words.size() - 1;
  for (const Command<Action>& command : commands) {
    if (command.name != words[0]) continue;
    if (count >= command.min_arguments && count <= command.max_arguments) return command.action;
    return InvalidArgumentError("usage: {} {} {}", program, command.name, command.usage);
  }
  return UsageError(program, "unknown command " + words[0]);
}

}  // namespace dohle::cli
