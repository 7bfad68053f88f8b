// Quotes the arguments of commands that are printed for the user to run.
#pragma once

#include <string>
#include <string_view>

namespace dohle {

// Returns `text` as one word for bash. The result has only printable ASCII characters.
std::string ShellWord(std::string_view text);

}  // namespace dohle
