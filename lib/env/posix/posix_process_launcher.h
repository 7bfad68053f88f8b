// PosixProcessLauncher implements env::ProcessLauncher with fork and exec. It detects the exit of a child
// through a pidfd (Linux 5.3 or newer), so it needs no SIGCHLD handler. The executors must belong to a
// PosixEnv.
#pragma once

#include <memory>
#include <string>

#include "lib/env/process.h"

namespace dohle::env {

class PosixProcessLauncher : public ProcessLauncher {
 public:
  StatusOr<std::unique_ptr<Process>> Launch(Executor& executor, const ProcessSpec& spec) override;
};

// Implements CommandRunner (process.h). Runs the program and returns its complete standard output. If the
// program writes more than 1 MiB, the call fails with kInvalidArgument and returns no output. The program
// inherits standard error. The function blocks, so call it from main() before a PosixEnv is started.
StatusOr<std::string> RunAndCaptureOutput(const CommandSpec& command);

// Returns the path of this process's executable, or an empty string if it is unavailable.
std::string OwnProgramPath();

}  // namespace dohle::env
