#include "lib/env/posix/standard_streams.h"

#include <sys/ioctl.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstdio>
#include <memory>

#include "lib/env/posix/environment_variable.h"
#include "lib/env/posix/errno_status.h"

namespace dohle::env {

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

Status Confirm(const std::string& question) {
  std::printf("%s [yes/no] ", question.c_str());
  std::fflush(stdout);
  std::array<char, 16> line{};
  if (std::fgets(line.data(), line.size(), stdin) == nullptr || ::isatty(STDIN_FILENO) == 0) std::puts("");
  std::string_view answer = line.data();
  if (answer.ends_with('\n')) answer.remove_suffix(1);
  if (answer == "yes" || answer == "y") return OkStatus();
  return MakeStatus(StatusCode::kCancelled, "Nothing was changed. To proceed, answer yes or pass --yes.");
}

}  // namespace dohle::env
