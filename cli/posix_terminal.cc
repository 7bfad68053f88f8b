#include "cli/posix_terminal.h"

#include <cstdio>

#include "lib/env/posix/environment_variable.h"
#include "lib/env/posix/interrupts.h"
#include "lib/env/posix/posix_env.h"
#include "lib/env/posix/standard_streams.h"

namespace dohle::cli {

Status PosixTerminal::Write(std::string_view text) {
  const Status status = env::WriteStandardOutput(text);
  output_closed_ |= absl::IsCancelled(status);
  return status;
}

void PosixTerminal::WriteError(std::string_view text) { std::fwrite(text.data(), 1, text.size(), stderr); }

StatusOr<size_t> PosixTerminal::Read(std::span<char> buffer) { return env::ReadStandardInput(buffer); }

StatusOr<std::string> PosixTerminal::ReadFile(const std::string& path, size_t max_bytes) {
  return env::ReadStream(path, max_bytes);
}

StatusOr<std::string> PosixTerminal::ReadSecret(std::string_view prompt) {
  return env::ReadSecret(std::string(prompt));
}

Status PosixTerminal::Confirm(std::string_view question) { return env::Confirm(std::string(question)); }

bool PosixTerminal::InputIsTerminal() { return env::StandardInputIsTerminal(); }

bool PosixTerminal::OutputIsTerminal() { return env::StandardOutputIsTerminal(); }

std::optional<Terminal::Size> PosixTerminal::OutputSize() {
  const std::optional<env::TerminalSize> size = env::StandardOutputTerminal();
  if (!size) return std::nullopt;
  return Size{static_cast<int>(size->columns), static_cast<int>(size->rows)};
}

void PosixTerminal::CatchInterrupts() { env::CatchInterrupts(/*grace_seconds=*/10); }

bool PosixTerminal::Interrupted() { return env::WasInterrupted(); }

std::string PosixTerminal::Variable(const char* name) { return env::EnvironmentVariable(name); }

}  // namespace dohle::cli
