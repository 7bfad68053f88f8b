// The Terminal of the process.
#pragma once

#include "cli/core/terminal.h"

namespace dohle::cli {

class PosixTerminal : public Terminal {
 public:
  Status Write(std::string_view text) override;
  void WriteError(std::string_view text) override;
  StatusOr<size_t> Read(std::span<char> buffer) override;
  StatusOr<std::string> ReadFile(const std::string& path, size_t max_bytes) override;
  StatusOr<std::string> ReadSecret(std::string_view prompt) override;
  Status Confirm(std::string_view question) override;
  bool InputIsTerminal() override;
  bool OutputIsTerminal() override;
  std::optional<Size> OutputSize() override;
  void CatchInterrupts() override;
  bool Interrupted() override;
  std::string Variable(const char* name) override;

  // Returns whether a write has failed because the reader, such as `head`, had closed the pipe.
  bool output_closed() const { return output_closed_; }

 private:
  bool output_closed_ = false;
};

}  // namespace dohle::cli
