// Terminal gives commands their standard streams and their environment variables. Its methods block, and
// only the main thread may call them.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "lib/base/status.h"

namespace dohle::cli {

class Terminal {
 public:
  struct Size {
    int columns = 0;
    int rows = 0;
  };

  virtual ~Terminal() = default;

  // Write to standard output and standard error without buffering. Write() returns kCancelled if the reader
  // has closed the pipe. A command that passes this status on ends quietly and successfully.
  virtual Status Write(std::string_view text) = 0;
  virtual void WriteError(std::string_view text) = 0;
  // Waits until standard input has data, and returns the number of bytes read, which is 0 at its end. It
  // misses what ReadSecret() and Confirm() have buffered, so a command must not call it after them.
  virtual StatusOr<size_t> Read(std::span<char> buffer) = 0;
  // Reads a whole file or pipe. The path "-" means standard input.
  virtual StatusOr<std::string> ReadFile(const std::string& path, size_t max_bytes) = 0;
  // Reads one line of standard input. On a terminal, it shows `prompt` and does not echo the input.
  virtual StatusOr<std::string> ReadSecret(std::string_view prompt) = 0;
  // Asks on standard error, and reads a line of standard input, which may be a pipe. Returns kCancelled unless
  // that line is "yes" or "y".
  virtual Status Confirm(std::string_view question) = 0;
  // Return whether standard input and standard output are terminals.
  virtual bool InputIsTerminal() = 0;
  virtual bool OutputIsTerminal() = 0;
  // Returns nothing unless standard output is a terminal that can move its cursor.
  virtual std::optional<Size> OutputSize() = 0;
  // From now on, Ctrl-C and similar signals only make Interrupted() return true. The command then has ten
  // seconds to end. Unlike the other methods, Interrupted() may be called on any thread.
  virtual void CatchInterrupts() {}
  virtual bool Interrupted() { return false; }
  // Returns an environment variable, or an empty string if it is not set.
  virtual std::string Variable(const char* name) = 0;
};

}  // namespace dohle::cli
