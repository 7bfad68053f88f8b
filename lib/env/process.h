// The interface for starting other programs. Only the operator's local mode and the kubectl plugin use it.
// The implementations are in posix/posix_process_launcher.h and sim/sim_process_launcher.h.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "lib/base/status.h"
#include "lib/env/executor.h"
#include "lib/env/task.h"
#include "lib/env/transport.h"

namespace dohle::env {

struct ProcessSpec {
  // The path of the program, followed by its arguments. By default, it is not looked up in $PATH.
  std::vector<std::string> argv;
  // The environment of the program. By default, no variables are inherited.
  std::vector<std::pair<std::string, std::string>> environment;
  // If empty, the program inherits the current working directory.
  std::string working_directory;
  // The file to which standard output and standard error are appended. If empty, both are inherited.
  std::string output_file;
  // If true, the program is looked up in $PATH, and it also gets the variables of this process.
  bool inherit_environment = false;
  // If true, standard output and standard error go to Process::output(), and `output_file` is ignored.
  bool capture_output = false;
};

enum class ProcessSignal { kTerminate, kKill };

struct ExitStatus {
  int code = 0;    // The exit code, if the process exited normally.
  int signal = 0;  // The signal that terminated the process, or 0.
};
// Returns a description such as "exit code 1" or "signal 9".
std::string ToString(const ExitStatus& status);

// A child process. All methods must be called on the executor that launched it.
class Process {
 public:
  // Kills the process if it is still running. The POSIX implementation blocks until the process has died.
  virtual ~Process() = default;

  virtual int64_t pid() const = 0;
  // Sends a signal to the process. Does nothing if the process has exited.
  virtual void Signal(ProcessSignal signal) = 0;
  // Waits for the process to exit. It may be called only once, and this object must outlive the wait.
  virtual Task<ExitStatus> Wait() = 0;
  // Returns the captured output, which this object owns. A program that writes much blocks until the caller
  // reads. The result is null without ProcessSpec::capture_output, and in a simulation.
  virtual Connection* output() { return nullptr; }
};

class ProcessLauncher {
 public:
  virtual ~ProcessLauncher() = default;
  // Starts a program in its own process group, so that Ctrl-C in the terminal does not reach it. The program
  // has default signal handling and an empty standard input. It is killed when this process or `executor`
  // ends. Must be called on the thread of `executor`.
  //
  // Returns kNotFound, kPermissionDenied, kResourceExhausted, or kInvalidArgument if the file is not a
  // program.
  virtual StatusOr<std::unique_ptr<Process>> Launch(Executor& executor, const ProcessSpec& spec) = 0;
};

// Describes a helper program that is run to capture its output. It shares the terminal and the environment of
// this process.
struct CommandSpec {
  // The program, followed by its arguments. A name without a slash is looked up in $PATH.
  std::vector<std::string> argv;
  // Variables that are added to the inherited environment, or that override inherited variables.
  std::vector<std::pair<std::string, std::string>> environment;
  // If true, the program inherits standard input and can prompt the user. Otherwise its input is empty.
  bool inherit_stdin = false;
};
// Runs a program, blocks until it exits, and returns its standard output. Returns kNotFound or
// kPermissionDenied if the program cannot be run, and kInvalidArgument if it fails or writes too much output.
using CommandRunner = std::function<StatusOr<std::string>(const CommandSpec&)>;

}  // namespace dohle::env
