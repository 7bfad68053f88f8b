// The entry point of kubectl-dohle, the kubectl plugin.

#include <cstdio>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>

#include "lib/base/log.h"
#include "lib/env/posix/environment_variable.h"
#include "lib/env/posix/posix_env.h"
#include "lib/env/posix/posix_process_launcher.h"
#include "lib/env/posix/standard_streams.h"
#include "lib/env/run_and_wait.h"
#include "operator/k8s/kubeconfig.h"
#include "operator/k8s/rest_client.h"
#include "operator/local/yaml_document.h"
#include "operator/plugin/import_command.h"
#include "operator/plugin/plugin.h"
#include "operator/plugin/plugin_command.h"
#include "operator/plugin/recover_command.h"
#include "operator/plugin/status_watch.h"
#include "operator/version.h"

namespace dohle::plugin {
namespace {

constexpr int kUsageError = 2;

int Fail(const Status& status) {
  std::fprintf(stderr, "kubectl-dohle: %.*s\n", static_cast<int>(Message(status).size()),
               Message(status).data());
  return absl::IsInvalidArgument(status) ? kUsageError : 1;
}

std::string OrDefault(const std::string& ns) { return ns.empty() ? "default" : ns; }

// Replaces this process with `kubectl logs`, which connects to the API server with its own credentials.
int ShowLogs(env::FileSystem& files, const std::string& kubeconfig, const PluginCommand& command) {
  StatusOr<std::string> ns = command.ns;
  if (command.ns.empty()) ns = k8s::KubeconfigNamespace(files, kubeconfig, command.context);
  if (!ns.ok()) return Fail(ns.status());
  std::vector<std::string> arguments = {"kubectl"};
  for (std::string& argument : LogsArguments(command, OrDefault(*ns)))
    arguments.push_back(std::move(argument));
  return Fail(env::ExecProgram(arguments));
}

// Returns false if the text could not be written completely.
bool Write(std::FILE* stream, std::string_view text) {
  return std::fwrite(text.data(), 1, text.size(), stream) == text.size() && std::fflush(stream) == 0;
}

int PrintImport(const std::vector<k8s::Json>& objects, const PluginCommand& command) {
  const ImportOutput output = RunImport(objects, command);
  if (!Write(stdout, output.manifests))
    return Fail(MakeStatus(StatusCode::kUnavailable, "cannot write the manifests to standard output"));
  Write(stderr, output.report);
  return output.manifests.empty() ? 1 : 0;
}

// Files are converted without a kubeconfig or an API server.
int ImportFiles(const PluginCommand& command) {
  std::vector<k8s::Json> objects;
  for (const std::string& file : command.files) {
    const StatusOr<std::string> text = env::ReadStream(file, local::kMaxYamlBytes);
    const Status status = text.ok() ? ParseImportFile(file, *text, objects) : text.status();
    if (!status.ok()) return Fail(status);
  }
  return PrintImport(objects, command);
}

std::optional<Screen> CurrentScreen() {
  const std::optional<env::TerminalSize> size = env::StandardOutputTerminal();
  return size ? std::optional(Screen{size->columns, size->rows}) : std::nullopt;
}

Status RecoverQuorum(env::Env& env, k8s::Client* client, PluginCommand command, const std::string& ns) {
  env::Executor& executor = *env.executors[0];
  const k8s::ObjectName name{ns, command.cluster};
  DOHLE_ASSIGN_OR_RETURN(const RecoveryPlan plan, env::RunAndWait(executor, AwaitRecoveryPlan(client, name)));
  Write(stdout, plan.description);
  if (!command.yes) DOHLE_RETURN_IF_ERROR(env::Confirm("Recover the quorum?"));
  DOHLE_ASSIGN_OR_RETURN(const RecoveryPlan now, env::RunAndWait(executor, AwaitRecoveryPlan(client, name)));
  if (now.id != plan.id) {
    return MakeStatus(
        StatusCode::kAborted,
        "Nothing was changed, because the operator now proposes another plan. Run the command again.");
  }
  command.action = PluginCommand::Action::kApprove;
  command.plan_id = plan.id;
  DOHLE_ASSIGN_OR_RETURN(const std::string approved,
                         env::RunAndWait(executor, RunPlugin(client, command, ns, env.clock.WallTimeMs())));
  DOHLE_RETURN_IF_ERROR(env::RunAndWait(executor, AwaitRecoveryStart(client, name, plan)));
  Write(stdout, fmt::format("{}Run `kubectl dohle status {} --watch` to follow the progress.\n", approved,
                            name.name));
  return OkStatus();
}

// Executes a command that needs the API server, and returns the exit code.
int Execute(env::Env& env, k8s::Client* client, const PluginCommand& command, const std::string& ns) {
  env::Executor& executor = *env.executors[0];
  if (command.action == PluginCommand::Action::kImport) {
    const auto objects = env::RunAndWait(executor, ListStrimziResources(client, ns));
    return objects.ok() ? PrintImport(*objects, command) : Fail(objects.status());
  }
  if (command.action == PluginCommand::Action::kRecoverQuorum) {
    const Status status = RecoverQuorum(env, client, command, ns);
    return status.ok() ? 0 : Fail(status);
  }
  if (command.watch) {
    const WatchOutput output{CurrentScreen, [](std::string_view text) { return Write(stdout, text); }};
    const Status status =
        env::RunAndWait(executor, WatchStatus(client, &env.clock, {ns, command.cluster}, output));
    return status.ok() ? 0 : Fail(status);
  }
  const StatusOr<std::string> text =
      env::RunAndWait(executor, RunPlugin(client, command, ns, env.clock.WallTimeMs()));
  if (!text.ok()) return Fail(text.status());
  Write(stdout, *text);
  return 0;
}

int Run(const PluginCommand& command) {
  log::LogToStderr();
  // Without own_process, Ctrl-C terminates this process and any credential plugin that it runs.
  env::PosixEnv posix({.event_loops = 1, .io_threads = 1, .own_process = false});
  env::Env& env = posix.env();
  const std::string kubeconfig = k8s::KubeconfigPath(
      command.kubeconfig, env::EnvironmentVariable("KUBECONFIG"), env::EnvironmentVariable("HOME"));
  if (command.action == PluginCommand::Action::kLogs) return ShowLogs(env.file_system, kubeconfig, command);
  const k8s::PluginHost plugins{&env::RunAndCaptureOutput, env::StandardInputIsTerminal()};
  const auto access = k8s::ReadKubeconfig(env.file_system, kubeconfig, command.context, plugins);
  if (!access.ok()) return Fail(access.status());
  const std::string ns = OrDefault(command.ns.empty() ? access->ns : command.ns);
  auto client = k8s::RestClient::Open(*access, {.version = kOperatorVersion}, env);
  if (!client.ok()) return Fail(client.status());
  posix.Start();
  const int exit_code = Execute(env, client->get(), command, ns);
  posix.Stop();
  return exit_code;
}

int Main(int argc, char** argv) {
  const auto command = ParsePluginCommand({argv + 1, static_cast<size_t>(argc - 1)});
  if (!command.ok()) return Fail(command.status());
  if (command->action == PluginCommand::Action::kVersion) {
    std::printf("kubectl-dohle %s\n", kOperatorVersion);
    return 0;
  }
  if (command->action == PluginCommand::Action::kHelp) {
    std::fwrite(PluginHelpText().data(), 1, PluginHelpText().size(), stdout);
    return 0;
  }
  return command->files.empty() ? Run(*command) : ImportFiles(*command);
}

}  // namespace
}  // namespace dohle::plugin

int main(int argc, char** argv) { return dohle::plugin::Main(argc, argv); }
