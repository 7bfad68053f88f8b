// Completes commands and flags in shells. The scripts call `dohle __complete WORD...`, so they never go stale.
#pragma once

#include <string>
#include <vector>

#include "cli/core/command_spec.h"

namespace dohle::cli {

// Returns the command `completion`, which prints the script for a shell.
Subject CompletionCommands();

// Returns one line for each word that can replace the last of `words`, which is the word at the cursor. If the
// result is empty, the shell offers file names. The function is pure.
std::string Completions(const std::vector<Subject>& subjects, std::vector<std::string> words);

}  // namespace dohle::cli
