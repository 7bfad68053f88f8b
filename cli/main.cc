// The entry point of `dohle`. The same program is the kubectl plugin, and it replaces Kafka's scripts. The
// name under which it runs selects the role.

#include <memory>

#include "cli/core/completion.h"
#include "cli/core/help.h"
#include "cli/core/parser.h"
#include "cli/core/session.h"
#include "cli/core/version.h"
#include "cli/direct/direct_target.h"
#include "cli/kafka_scripts/translation.h"
#include "cli/kubernetes/api_access.h"
#include "cli/kubernetes/kubernetes_target.h"
#include "cli/posix_terminal.h"
#include "cli/profile/profiles.h"
#include "cli/subjects.h"
#include "lib/base/log.h"
#include "lib/env/posix/environment_variable.h"
#include "lib/env/posix/interrupts.h"
#include "lib/env/posix/posix_env.h"
#include "lib/env/posix/private_files.h"

namespace dohle::cli {
namespace {

// `line.invocation` also holds the flags that all commands accept, such as --namespace.
std::unique_ptr<Target> MakeTarget(const CommandLine& line, env::Env& env, Terminal& terminal) {
  if (line.on_kubernetes || line.for_operator)
    return MakeKubernetesTarget(env, line.invocation, line.options.timeout);
  return MakeDirectTarget(line.invocation, env, terminal, env::EnvironmentVariables());
}

Status RunCommand(CommandLine line, Terminal& terminal) {
  DOHLE_RETURN_IF_ERROR(ApplyProfile(line, terminal));
  // Without own_process, Ctrl-C terminates this process and any credential plugin that it runs.
  env::PosixEnv posix({.event_loops = 1, .io_threads = 1, .own_process = false});
  posix.Start();
  Status status = SelectLocalMode(line, posix.env().file_system, terminal);
  const std::unique_ptr<Target> target = MakeTarget(line, posix.env(), terminal);
  if (status.ok()) {
    Session session(posix.env(), terminal, *target, line.options);
    status = line.command->run(line.invocation, session);
  }
  target->Close();
  posix.Stop();
  return status;
}

bool IsKafkaScript(std::string_view name) { return name.starts_with("kafka-"); }

Status RunProgram(std::string_view name, const std::vector<std::string>& words, PosixTerminal& terminal) {
  const std::vector<Subject> subjects = AllSubjects();
  const auto look_up = [&](const CommandLine& lister) {
    // A name lookup or a credential plugin ignores the session's timeout.
    env::RunSilentlyFor(/*seconds=*/2);
    return RunCommand(lister, terminal);
  };
  if (name == "kubectl_complete-dohle") {
    // The last line tells kubectl whether to offer file names (0) or not (4).
    const std::string lines = Completions(kPluginProgram, subjects, words, look_up);
    return terminal.Write(lines + (lines.empty() ? ":0\n" : ":4\n"));
  }
  if (!words.empty() && words[0] == "__complete")
    return terminal.Write(Completions("dohle", subjects, {words.begin() + 1, words.end()}, look_up));
  if (!words.empty() && words[0] == "--list-kafka-scripts") return terminal.Write(KafkaScriptNames());
  const std::string_view program = name == "kubectl-dohle" ? kPluginProgram : "dohle";
  DOHLE_ASSIGN_OR_RETURN(const CommandLine line, IsKafkaScript(name)
                                                     ? TranslateKafkaScript(name, subjects, words)
                                                     : ParseCommandLine(program, subjects, words));
  if (line.version) return terminal.Write(fmt::format("{} {}\n", name, kToolVersion));
  if (line.command == nullptr)
    return terminal.Write(IsKafkaScript(name) ? KafkaScriptHelp(name)
                                              : HelpText(program, subjects, line.path));
  return RunCommand(line, terminal);
}

int Main(std::string_view path, const std::vector<std::string>& words) {
  env::CreateFilesPrivately();  // `user token create` writes a password to a file.
  log::LogToStderr();
  log::SetLevel(log::Level::kWarning);
  const std::string_view name = path.substr(path.rfind('/') + 1);
  PosixTerminal terminal;
  const Status status = RunProgram(name, words, terminal);
  if (absl::IsCancelled(status) && terminal.output_closed()) return 0;
  if (!Message(status).empty())
    terminal.WriteError(PrintableLines(fmt::format("{}: {}", name, Message(status))));
  return IsKafkaScript(name) ? int{!status.ok()} : ExitCodeOf(status);
}

}  // namespace
}  // namespace dohle::cli

int main(int argc, char** argv) { return argc == 0 ? 1 : dohle::cli::Main(argv[0], {argv + 1, argv + argc}); }
