// SimProcessLauncher simulates child processes without running any program. The test observes every launch
// and decides when each process exits. The class is not thread-safe.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "lib/env/one_shot.h"
#include "lib/env/process.h"

namespace dohle::env {

// The state of a simulated process, which the test can inspect and change.
struct SimProcessState {
  int64_t pid = 0;
  ProcessSpec spec;
  bool running = true;
  std::vector<ProcessSignal> signals;
  // The handler for SIGTERM. If it is null, the process exits immediately with code 0.
  std::function<void()> on_terminate;
  // If it is set, it is called after SIGKILL has ended the process.
  std::function<void()> on_killed;
  std::shared_ptr<OneShot<ExitStatus>> done = std::make_shared<OneShot<ExitStatus>>();

  void Exit(ExitStatus status) {
    running = false;
    done->Set(status);
  }
};

class SimProcessLauncher : public ProcessLauncher {
 public:
  // Called for each launch before Launch() returns. An error makes the launch fail.
  using OnLaunch = std::function<Status(const std::shared_ptr<SimProcessState>&)>;
  explicit SimProcessLauncher(OnLaunch on_launch = nullptr) : on_launch_(std::move(on_launch)) {}

  StatusOr<std::unique_ptr<Process>> Launch(Executor& executor, const ProcessSpec& spec) override;

  // Returns the processes of all successful launches in order, including the processes that have exited. A
  // launch that the OnLaunch callback rejected is not listed.
  const std::vector<std::shared_ptr<SimProcessState>>& launched() const { return launched_; }
  // Returns the most recent process whose program path ends with `name`, or null if there is none.
  std::shared_ptr<SimProcessState> Latest(const std::string& name) const;

 private:
  OnLaunch on_launch_;
  std::vector<std::shared_ptr<SimProcessState>> launched_;
};

}  // namespace dohle::env
