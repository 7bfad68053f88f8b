// Derives the help texts from the declarations of the commands. packaging/help_text.py turns them into the
// manual page and docs/reference/dohle.md, so it depends on their layout.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "cli/core/command_spec.h"

namespace dohle::cli {

// Returns the help for `path`, which must come from the parser. The function is pure.
std::string HelpText(std::string_view program, const std::vector<Subject>& subjects, std::string_view path);

}  // namespace dohle::cli
