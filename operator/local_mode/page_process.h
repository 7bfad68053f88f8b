// Runs `dohle ui` as a child process for `dohle-operator --local DIR --ui`. The page shows the first Cluster
// by name. It starts again, with a new address, if the process ends or its way to the brokers changes.
//
// The address contains the page's token, and reaches this process through a pipe. The class is not
// thread-safe and must be used on one executor.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "lib/env/process.h"
#include "lib/env/stop_signal.h"
#include "operator/k8s/client.h"

namespace dohle {

class PageProcess {
 public:
  // `command` starts `dohle ui` for this local mode. The references must outlive this object.
  PageProcess(env::Executor& executor, env::ProcessLauncher& launcher, k8s::Client& store,
              std::vector<std::string> command);

  // Runs until Stop(). Call it only once. This object must outlive the executor's tasks.
  env::Task<void> Run();
  // Ends the process.
  void Stop();

  // Returns a line with the address of the page, or with the reason why it keeps failing. It may be empty.
  const std::string& hint() const { return hint_; }

 private:
  void Launch(const k8s::ObjectName& cluster);
  // Reads the output of the process until it ends.
  env::Task<void> Follow();
  void NoteFailure(std::string_view reason);

  env::Executor& executor_;
  env::ProcessLauncher& launcher_;
  k8s::Client& store_;
  const std::vector<std::string> command_;
  std::unique_ptr<env::Process> process_;
  int failures_ = 0;  // The number of starts since the process last printed an address.
  std::string hint_;
  env::StopSignal stop_;
};

}  // namespace dohle
