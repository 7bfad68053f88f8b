// Completes commands, flags and names in shells. The scripts call `dohle __complete WORD...`, so they never go
// stale.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "cli/core/command_spec.h"
#include "cli/core/parser.h"

namespace dohle::cli {

// Returns the command `completion`, which prints the script for a shell.
Subject CompletionCommands();

// Returns one line for each word that can replace the last of `words`, which is the word at the cursor. If the
// result is empty, the shell offers file names. For the name of a topic, a group or a profile, it passes a command
// that lists them to `run`, whose errors it ignores.
std::string Completions(std::string_view program, const std::vector<Subject>& subjects,
                        std::vector<std::string> words, const std::function<Status(const CommandLine&)>& run);

}  // namespace dohle::cli
