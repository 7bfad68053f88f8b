// The entry point of `dohle`. The same program is the kubectl plugin, and it stands in for Kafka's scripts. The
// name under which it runs selects the role.

#include <memory>

#include "cli/core/parser.h"
#include "cli/core/session.h"
#include "cli/direct/direct_target.h"
#include "cli/posix_terminal.h"
#include "cli/subjects.h"
#include "cli/version.h"
#include "lib/env/posix/environment_variable.h"
#include "lib/env/posix/posix_env.h"

namespace dohle::cli {
namespace {

// `line.invocation` also holds the flags that all commands accept, such as --namespace.
std::unique_ptr<Target> MakeTarget(const CommandLine& line, env::Env& env, Terminal& terminal) {
  if (line.on_kubernetes) return nullptr;
  return MakeDirectTarget(line.invocation, env, terminal, env::EnvironmentVariables());
}

Status RunCommand(const CommandLine& line, Terminal& terminal) {
  // Without own_process, Ctrl-C terminates this process and any credential plugin that it runs.
  env::PosixEnv posix({.event_loops = 1, .io_threads = 1, .own_process = false});
  posix.Start();
  Status status;
  {
    const std::unique_ptr<Target> target = MakeTarget(line, posix.env(), terminal);
    Session session(posix.env(), terminal, *target, line.options);
    status = line.command->run(line.invocation, session);
  }
  posix.Stop();
  return status;
}

}  // namespace
}  // namespace dohle::cli

int main() {}
