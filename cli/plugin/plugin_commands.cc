#include "cli/plugin/plugin_commands.h"

#include <nlohmann/json.hpp>

#include "cli/core/session.h"
#include "cli/kubernetes/api_access.h"
#include "cli/plugin/import_command.h"
#include "cli/plugin/plugin.h"
#include "cli/plugin/recover_command.h"
#include "cli/plugin/resource_commands.h"
#include "cli/plugin/status_watch.h"
#include "lib/base/text_list.h"
#include "lib/env/posix/posix_env.h"
#include "lib/env/posix/standard_streams.h"
#include "operator/local/pod_plan.h"
#include "operator/local/yaml_document.h"

namespace dohle::cli {
namespace {

using plugin::PluginCommand;
using Verb = PluginCommand::Action;

// Replaces this process with `kubectl logs`, which connects to the API server with its own credentials.
Status ShowLogs(const PluginCommand& command, const std::string& ns) {
  std::vector<std::string> arguments = LogsArguments(command, ns);
  arguments.insert(arguments.begin(), "kubectl");
  return env::ExecProgram(arguments);
}

// Replaces this process with `tail`. Each file of local mode holds all runs of a container, so --previous changes
// nothing, and the command also works while no operator runs.
Status ShowLocalLogs(env::FileSystem& files, const std::string& data_directory, const PluginCommand& command,
                     const std::string& ns) {
  const std::string directory = env::ParentPath(local::ContainerLogFile(data_directory, {}, ""));
  DOHLE_ASSIGN_OR_RETURN(const std::vector<env::DirectoryEntry> entries, files.List(directory));
  std::vector<std::string> paths;
  for (const env::DirectoryEntry& entry : entries) {
    const std::vector<std::string_view> parts = NonEmptyParts(entry.name, '_');
    const auto pod = plugin::SplitPodName(parts.size() == 3 ? parts[1] : "");
    if (!pod || (!command.cluster.empty() && pod->first != command.cluster) ||
        (!command.brokers.empty() && pod->second != command.brokers.front()))
      continue;
    const std::string path =
        local::ContainerLogFile(data_directory, {ns, std::string(parts[1])}, command.container);
    if (path.ends_with("/" + entry.name)) paths.push_back(path);
  }
  if (paths.empty())
    return MakeStatus(StatusCode::kNotFound, "{} has no such log. Run `{} status` to list the nodes",
                      directory, command.program);
  std::vector<std::string> arguments = {"tail", "-n", "+1"};
  if (command.follow) arguments.emplace_back("-F");
  arguments.emplace_back("--");
  arguments.insert(arguments.end(), paths.begin(), paths.end());
  return env::ExecProgram(arguments);
}

Status PrintImport(Terminal& terminal, const std::vector<k8s::Json>& objects, const PluginCommand& command) {
  const plugin::ImportOutput output = RunImport(objects, command);
  DOHLE_RETURN_IF_ERROR(terminal.Write(output.manifests));
  terminal.WriteError(output.report);
  // The report has already explained a failure.
  return output.manifests.empty() ? absl::FailedPreconditionError("") : OkStatus();
}

// Files are converted without a kubeconfig or an API server.
Status ImportFiles(Terminal& terminal, const PluginCommand& command) {
  std::vector<k8s::Json> objects;
  for (const std::string& file : command.files) {
    DOHLE_ASSIGN_OR_RETURN(const std::string text, terminal.ReadFile(file, local::kMaxYamlBytes));
    DOHLE_RETURN_IF_ERROR(plugin::ParseImportFile(file, text, objects));
  }
  return PrintImport(terminal, objects, command);
}

Status RecoverQuorum(Session& session, k8s::Client* client, PluginCommand command, const std::string& ns) {
  const k8s::ObjectName name{ns, command.cluster};
  DOHLE_ASSIGN_OR_RETURN(const auto plan, session.Wait(plugin::AwaitRecoveryPlan(client, name)));
  DOHLE_RETURN_IF_ERROR(session.terminal().Write(plan.description));
  DOHLE_RETURN_IF_ERROR(session.Confirm({}, fmt::format("Recover the quorum of the Cluster {}?", name.name)));
  DOHLE_ASSIGN_OR_RETURN(const auto now, session.Wait(plugin::AwaitRecoveryPlan(client, name)));
  if (now.id != plan.id)
    return absl::AbortedError(
        "Nothing was changed, because the operator now proposes another plan. Run the command again.");
  command.action = Verb::kApprove;
  command.plan_id = plan.id;
  DOHLE_ASSIGN_OR_RETURN(const std::string approved,
                         session.Wait(RunPlugin(client, command, ns, session.env().clock.WallTimeMs())));
  DOHLE_RETURN_IF_ERROR(session.Wait(AwaitRecoveryStart(client, name, plan)));
  return session.terminal().Write(fmt::format("{}Run `{} status {} --watch` to follow the progress.\n",
                                              approved, command.program, name.name));
}

std::optional<plugin::Screen> CurrentScreen() {
  const std::optional<env::TerminalSize> size = env::StandardOutputTerminal();
  return size ? std::optional(plugin::Screen{size->columns, size->rows}) : std::nullopt;
}

Status RunWithClient(Session& session, k8s::Client* client, const PluginCommand& command,
                     const std::string& ns) {
  Terminal& terminal = session.terminal();
  if (command.action == Verb::kImport) {
    DOHLE_ASSIGN_OR_RETURN(const auto objects, session.Wait(plugin::ListStrimziResources(client, ns)));
    return PrintImport(terminal, objects, command);
  }
  if (command.action == Verb::kRecoverQuorum) return RecoverQuorum(session, client, command, ns);
  if (command.watch) {
    // The executor can use the terminal, because the main thread is blocked until the watch ends.
    const plugin::WatchOutput output{CurrentScreen,
                                     [&](std::string_view text) { return terminal.Write(text).ok(); }};
    return session.Wait(WatchStatus(client, &session.env().clock, {ns, command.cluster}, output));
  }
  DOHLE_ASSIGN_OR_RETURN(const std::string text,
                         session.Wait(RunPlugin(client, command, ns, session.env().clock.WallTimeMs())));
  return terminal.Write(text);
}

Status RunVerb(Verb verb, const Invocation& invocation, Session& session) {
  DOHLE_ASSIGN_OR_RETURN(PluginCommand command, plugin::ReadPluginCommand(verb, invocation));
  command.program = session.options().program;
  if (!command.files.empty()) return ImportFiles(session.terminal(), command);
  command.is_local = invocation.Has("--local");
  if (command.is_local && verb == Verb::kImport)
    return absl::InvalidArgumentError(
        "local mode has no resources of Strimzi. Use -f FILE, or `kubectl dohle resource convert strimzi`");
  DOHLE_ASSIGN_OR_RETURN(const std::string ns, SelectedNamespace(session.env(), invocation));
  if (command.is_local && verb == Verb::kLogs)
    return ShowLocalLogs(session.env().file_system, LocalDataDirectory(invocation), command, ns);
  if (command.cluster.empty() && verb != Verb::kImport) {
    DOHLE_ASSIGN_OR_RETURN(const ClusterApi selected, session.Api());
    command.cluster = selected.cluster;
  }
  if (verb == Verb::kLogs) return ShowLogs(command, ns);
  return WithApiClient(session, invocation,
                       [&](k8s::Client* client) { return RunWithClient(session, client, command, ns); });
}

// As with kubectl, every failure has the exit code 1, except that a usage error has 2.
template <Verb verb>
Status Handle(const Invocation& invocation, Session& session) {
  const Status status = RunVerb(verb, invocation, session);
  return status.ok() || absl::IsInvalidArgument(status) ? status : absl::UnknownError(status.message());
}

}  // namespace

Subject PluginCommands() {
  return {
      "",
      "Operates a Cluster on Kubernetes or in local mode.",
      {{"status",
        "[CLUSTER]",
        "Shows the brokers, the conditions and the pending steps.",
        Handle<Verb::kStatus>,
        {{"-w,--watch", "", "Keeps showing the status, with progress bars for restarts and reassignments."}}},
       {"plan", "[CLUSTER]", "Shows the operator's next steps and what blocks them.", Handle<Verb::kPlan>},
       {"approve", "CLUSTER PLAN-ID", "Approves a plan that is waiting for approval.",
        Handle<Verb::kApprove>},
       {"restart",
        "[CLUSTER] BROKER|all",
        "Restarts one broker or controller, or all of them, as soon as that is safe.",
        Handle<Verb::kRestart>,
        {},
        "\"all\" starts a rolling restart, which waits for a maintenance window if the Cluster has any. The "
        "restart of a "
        "single node does not wait for a window."},
       {"stop",
        "[CLUSTER] BROKER...|all",
        "Stops brokers or controllers, and keeps their volumes and configuration.",
        Handle<Verb::kStop>,
        {},
        "The nodes stay stopped until you start them. \"all\" hibernates the Cluster, which also stops its "
        "dedicated controllers. It always needs the name of the Cluster."},
       {"start",
        "[CLUSTER] BROKER...|all",
        "Starts stopped brokers or controllers again.",
        Handle<Verb::kStart>,
        {},
        "\"all\" ends a hibernation, and also starts the nodes that were stopped individually."},
       {"replace-volumes", "[CLUSTER] BROKER",
        "Gives one broker or controller empty volumes if no data is lost.", Handle<Verb::kReplaceVolumes>},
       {"open-window", "CLUSTER [TIME]", "Opens the maintenance windows once, for 1h or a time such as 30m.",
        Handle<Verb::kOpenWindow>},
       {"recover-quorum",
        "CLUSTER",
        "Rebuilds a metadata quorum that has lost its majority.",
        Handle<Verb::kRecoverQuorum>,
        {},
        "It shows what may be lost, and asks for confirmation unless you pass --yes."},
       EventsCommand(),
       {"logs",
        "[CLUSTER] [BROKER]",
        "Prints the logs of one broker or of all brokers.",
        Handle<Verb::kLogs>,
        {{"-f,--follow", "", "Keeps printing new lines."},
         {"-p,--previous", "", "Prints the log of the previous run. In local mode, every log includes it."},
         {"-c,--container", "NAME", "Selects another container than that of the broker."}},
        "The name of a Pod, such as main-broker-0, may replace both arguments."},
       {"report", "[CLUSTER]", "Prints a JSON report for support requests, with secrets redacted.",
        Handle<Verb::kReport>}},
      /*for_operator=*/true};
}

CommandSpec ConvertStrimziCommand() {
  return {"convert strimzi",
          "[KAFKA]",
          "Prints Strimzi's resources as Clusters, Topics and Users. It changes nothing.",
          Handle<Verb::kImport>,
          {{"-f,--filename", "FILE",
            "Reads a file instead of the namespace. Repeat it for more. \"-\" is standard input."},
           {"--name", "NAME", "Gives the Cluster another name than the Kafka resource has."},
           {"--allow-plaintext", "",
            "Drops the protections that cannot be converted, instead of refusing to lose them."}}};
}

}  // namespace dohle::cli
