// The parts of the program dohle-broker that need no operating system: how it finds its configuration, how it starts
// its broker, and with which code it exits. main.cc and the simulation of the whole product share them.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "broker/broker.h"
#include "broker/command_line.h"
#include "broker/container/adapter.h"

namespace dohle {

struct ProcessConfig {
  server::LoadedConfig config;
  container::Adapted adapted;
  // The value of DOHLE_EXIT_DELAY_SECONDS. After an orderly shutdown, the process stays for this long with all ports
  // closed. A Pod loses its address as soon as it exits, and a connection that a Service still forwards to that address
  // hangs until the client's timeout instead of being refused.
  absl::Duration exit_delay;
};

// Reads the configuration from the command line, the variables and the files. `mount_info` is the text of
// /proc/self/mountinfo, or empty. The function blocks.
StatusOr<ProcessConfig> LoadProcessConfig(env::FileSystem& file_system, const CommandLine& line,
                                          const server::Environment& environment, std::string mount_info);

// Lowers the default memory budgets, with which one kind of request or state alone could fill a small container.
void FitIntoMemoryLimit(int64_t limit_bytes, server::BrokerConfig& config);

// Returns the exit code of a command that has failed with `error`.
int ExitCodeOfError(const Status& error);

// Implements the command `await-file`, and completes when `file` has content.
env::Task<void> AwaitFile(env::FileSystem* file_system, std::string file);

class BrokerProcess {
 public:
  struct Ending {
    bool restarts = false;  // True if the program must start again at once, to recover the quorum.
    int exit_code = 0;
    Status failure;             // The error to print.
    absl::Duration delay = {};  // The time to wait before exiting.
  };

  // `terminate` is called, on any thread and possibly twice, if the broker cannot start or continue. The owner must
  // then stop the broker, as it does after a signal.
  BrokerProcess(env::Env& env, ProcessConfig config, std::string host_name, std::function<void()> terminate);

  Broker& broker() { return broker_; }
  // Starts the broker. Must run on the first executor.
  env::Task<void> Start();
  // Logs and returns how the process ends. Call it after the broker and all other threads have stopped. It blocks.
  Ending Finish();

 private:
  void OnFailure(const Status& status);

  env::Env& env_;
  const container::Adapted adapted_;
  const absl::Duration exit_delay_;
  const std::vector<std::string> directories_;
  const std::function<void()> terminate_;
  Status started_;
  Status failure_;
  bool restarts_ = false;
  Broker broker_;
};

}  // namespace dohle
