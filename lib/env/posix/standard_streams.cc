#include "lib/env/posix/standard_streams.h"

#include <poll.h>
#include <sys/ioctl.h>
#include <termios.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstdio>
#include <memory>

#include "lib/env/posix/environment_variable.h"
#include "lib/env/posix/errno_status.h"

namespace dohle::env {
namespace {

// Returns whether a failed call should be repeated. The parent may have made the stream non-blocking.
bool AwaitStandardStream(pollfd stream) {
  return (errno == EAGAIN && ::poll(&stream, 1, -1) >= 0) || errno == EINTR;
}

}  // namespace

std::optional<TerminalSize> StandardOutputTerminal() {
  winsize size{};
  if (::ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) != 0 || EnvironmentVariable("TERM") == "dumb")
    return std::nullopt;
  // A serial line or a new pseudo-terminal does not know its size.
  if (size.ws_col == 0 || size.ws_row == 0) return TerminalSize{};
  return TerminalSize{size.ws_col, size.ws_row};
}

StatusOr<std::string> ReadStream(const std::string& path, size_t max_bytes) {
  const auto close = [](std::FILE* file) {
    if (file != stdin) std::fclose(file);
  };
  const std::unique_ptr<std::FILE, decltype(close)> file(path == "-" ? stdin : std::fopen(path.c_str(), "re"),
                                                         close);
  if (file == nullptr) return ErrnoStatus(errno, "open", path);
  std::string text;
  std::array<char, 16'384> buffer;
  while (const size_t size = std::fread(buffer.data(), 1, buffer.size(), file.get())) {
    if (text.size() + size > max_bytes)
      return MakeStatus(StatusCode::kOutOfRange, "{} has more than {} bytes", path, max_bytes);
    text.append(buffer.data(), size);
  }
  if (std::ferror(file.get()) != 0) return ErrnoStatus(errno, "read", path);
  return text;
}

Status WriteStandardOutput(std::string_view text) {
  while (!text.empty()) {
    const ssize_t written = ::write(STDOUT_FILENO, text.data(), text.size());
    if (written >= 0) {
      text.remove_prefix(static_cast<size_t>(written));
    } else if (errno == EPIPE) {
      return absl::CancelledError("standard output was closed");
    } else if (!AwaitStandardStream({STDOUT_FILENO, POLLOUT, 0})) {
      return ErrnoStatus(errno, "write to", "standard output");
    }
  }
  return OkStatus();
}

StatusOr<size_t> ReadStandardInput(std::span<char> buffer) {
  do {
    const ssize_t size = ::read(STDIN_FILENO, buffer.data(), buffer.size());
    if (size >= 0) return static_cast<size_t>(size);
  } while (AwaitStandardStream({STDIN_FILENO, POLLIN, 0}));
  return ErrnoStatus(errno, "read", "standard input");
}

StatusOr<std::string> ReadSecret(const std::string& prompt) {
  constexpr size_t kMaxSecretBytes = 65'536;
  termios before{};
  const bool is_terminal = ::tcgetattr(STDIN_FILENO, &before) == 0;
  if (is_terminal) {
    // Ctrl-C ends the line instead of the process, which could not turn the echo on again.
    termios silent = before;
    silent.c_lflag &= ~static_cast<tcflag_t>(ECHO | ISIG);
    silent.c_cc[VEOL] = before.c_cc[VINTR];
    if (::tcsetattr(STDIN_FILENO, TCSANOW, &silent) != 0) return ErrnoStatus(errno, "turn off", "the echo");
    std::fputs(prompt.c_str(), stderr);
  }
  std::string line;
  Status status;
  for (int c = 0; status.ok() && (c = std::getchar()) != EOF && c != '\n';) {
    line += static_cast<char>(c);
    if (is_terminal && c == before.c_cc[VINTR]) status = absl::CancelledError("The input was interrupted.");
    if (line.size() > kMaxSecretBytes)
      status = absl::InvalidArgumentError("The secret is longer than 64 KiB.");
  }
  if (std::ferror(stdin) != 0) status = ErrnoStatus(errno, "read", "standard input");
  if (is_terminal) {
    ::tcsetattr(STDIN_FILENO, TCSANOW, &before);
    std::fputs("\n", stderr);
  }
  DOHLE_RETURN_IF_ERROR(status);
  if (line.ends_with('\r')) line.pop_back();
  return line;
}

Status Confirm(const std::string& question) {
  std::fflush(stdout);
  std::fprintf(stderr, "%s [yes/no] ", question.c_str());
  std::array<char, 16> line{};
  if (std::fgets(line.data(), line.size(), stdin) == nullptr || ::isatty(STDIN_FILENO) == 0)
    std::fputs("\n", stderr);
  std::string_view answer = line.data();
  if (answer.ends_with('\n')) answer.remove_suffix(1);
  if (answer == "yes" || answer == "y") return OkStatus();
  return MakeStatus(StatusCode::kCancelled, "Nothing was changed. To proceed, answer yes or pass --yes.");
}

}  // namespace dohle::env
