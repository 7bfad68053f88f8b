// Gives command-line programs access to their terminal and to input that may be a pipe.
#pragma once

#include <cstddef>
#include <optional>
#include <string>

#include "lib/base/status.h"

namespace dohle::env {

struct TerminalSize {
  size_t columns = 80;
  size_t rows = 24;
};

// Returns the current size of the terminal on standard output. Returns nothing if standard output is not a
// terminal, or if $TERM names a terminal that cannot move the cursor. May be called on any thread.
std::optional<TerminalSize> StandardOutputTerminal();

// Reads a file or a pipe to its end. The path "-" means standard input. Returns kOutOfRange if there are more
// than `max_bytes`. The function blocks, so call it from main() before a PosixEnv is started.
StatusOr<std::string> ReadStream(const std::string& path, size_t max_bytes);

// Prints `question` and reads one line of standard input. Returns kCancelled unless the answer is "yes" or "y",
// also if the input has ended. The function blocks, so call it on the main thread.
Status Confirm(const std::string& question);

}  // namespace dohle::env
