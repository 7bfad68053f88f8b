// Gives command-line programs access to their terminal and to input that may be a pipe.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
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
// than `max_bytes`. The function blocks, so call it on the main thread.
StatusOr<std::string> ReadStream(const std::string& path, size_t max_bytes);

// The following functions also block, and belong on the main thread.

// Writes all of `text` without buffering. Returns kCancelled if the reader has closed the pipe.
Status WriteStandardOutput(std::string_view text);

// Waits for data, and returns the number of bytes read, which is 0 at the end of the input. It bypasses the
// buffer that the other functions read through.
StatusOr<size_t> ReadStandardInput(std::span<char> buffer);

// Reads one line of standard input, and drops its line break. On a terminal, it shows `prompt` and does not
// echo the input.
StatusOr<std::string> ReadSecret(const std::string& prompt);

// Prints `question` to standard error, and reads one line of standard input. Returns kCancelled unless the
// answer is "yes" or "y", also if the input has ended.
Status Confirm(const std::string& question);

}  // namespace dohle::env
