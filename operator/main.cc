// The entry point of dohle-operator. It creates the real environment and runs the requested command.

#include <fmt/ranges.h>
#include <malloc.h>

#include <algorithm>
#include <cstdio>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/strings/numbers.h"
#include "lib/base/log.h"
#include "lib/base/log_rewriter.h"
#include "lib/base/screen_text.h"
#include "lib/base/shell_word.h"
#include "lib/base/text_list.h"
#include "lib/env/executor.h"
#include "lib/env/posix/environment_variable.h"
#include "lib/env/posix/posix_env.h"
#include "lib/env/posix/posix_process_launcher.h"
#include "lib/env/posix/private_files.h"
#include "lib/env/posix/socket.h"
#include "lib/env/posix/standard_streams.h"
#include "lib/env/run_and_wait.h"
#include "lib/env/sleep.h"
#include "lib/env/stop_signal.h"
#include "lib/env/with_timeout.h"
#include "operator/api/kinds.h"
#include "operator/api/user.h"
#include "operator/commands/check.h"
#include "operator/commands/command_line.h"
#include "operator/k8s/credentials.h"
#include "operator/k8s/kubeconfig.h"
#include "operator/k8s/rest_client.h"
#include "operator/local_mode/local_advice.h"
#include "operator/local_mode/local_mode.h"
#include "operator/operator.h"
#include "operator/reconcile/common/kafka/lookup_turns.h"
#include "operator/reconcile/common/ownership/finalizers.h"
#include "operator/reconcile/common/ownership/ownership.h"
#include "operator/version.h"

namespace dohle {
namespace {

constexpr int kUsageError = 2;
constexpr absl::Duration kTableInterval = absl::Milliseconds(500);
constexpr absl::Duration kMaxTableInterval = absl::Seconds(10);

int Fail(const Status& status) {
  std::fprintf(stderr, "dohle-operator: %.*s\n", static_cast<int>(Message(status).size()),
               Message(status).data());
  return absl::IsInvalidArgument(status) ? kUsageError : 1;
}

void SetUpLog(const OperatorCommand& command) {
  if (command.log_format == "json") log::SetFormat(log::Format::kJson);
  if (command.log_level == "debug") log::SetLevel(log::Level::kDebug);
  if (command.log_level == "warn" || command.log_level == "warning") log::SetLevel(log::Level::kWarning);
  if (command.log_level == "error") log::SetLevel(log::Level::kError);
}

void AllowBootstrapServers(const OperatorCommand& command, Operator::Options& options) {
  for (const std::string_view ns : NonEmptyParts(command.bootstrap_servers_namespaces))
    options.bootstrap_servers_namespaces.emplace(Trimmed(ns));
}

// The chart sets this variable to the container's limit in bytes.
size_t MemoryLimit(size_t fallback) {
  size_t limit = 0;
  return absl::SimpleAtoi(env::EnvironmentVariable("MEMORY_LIMIT"), &limit) && limit > 0 ? limit : fallback;
}

// Running on Kubernetes.

StatusOr<k8s::ServerAccess> Access(env::FileSystem& files, const OperatorCommand& command) {
  const std::string host = env::EnvironmentVariable("KUBERNETES_SERVICE_HOST");
  if (command.kubeconfig.empty() && !host.empty()) {
    return k8s::InClusterAccess(files, host, env::EnvironmentVariable("KUBERNETES_SERVICE_PORT"));
  }
  return k8s::ReadKubeconfig(files,
                             k8s::KubeconfigPath(command.kubeconfig, env::EnvironmentVariable("KUBECONFIG"),
                                                 env::EnvironmentVariable("HOME")));
}

StatusOr<Operator::Options> OptionsOnKubernetes(env::Env& env, const OperatorCommand& command,
                                                const k8s::ServerAccess& access) {
  Operator::Options options;
  const std::string pod = env::EnvironmentVariable("POD_NAME");
  options.identity = (pod.empty() ? env::LocalHostName() : pod) + "_" + ToString(env.random.NextUuid());
  options.namespaces = command.watch_namespaces;
  options.http = {command.metrics_host, command.metrics_port};
  options.partition_metrics = command.partition_metrics;
  options.resources.broker_image = command.broker_image;
  options.memory_limit = MemoryLimit(k8s::kDefaultMemoryLimit);
  if (command.platform_user_ids) options.resources.user_ids = api::UserIds::kPlatform;
  AllowBootstrapServers(command, options);
  if (const size_t equals = command.own_pod_label.find('='); equals != std::string::npos) {
    const std::string own_namespace = env::EnvironmentVariable("POD_NAMESPACE");
    if (own_namespace.empty())
      return absl::InvalidArgumentError("--own-pod-label requires the environment variable POD_NAMESPACE");
    options.resources.operator_pods = resources::OperatorPods{
        own_namespace, command.own_pod_label.substr(0, equals), command.own_pod_label.substr(equals + 1)};
    if (!pod.empty()) options.pod = k8s::ObjectName{own_namespace, pod};
  }
  std::string ns = command.lease_namespace;
  if (ns.empty()) ns = env::EnvironmentVariable("POD_NAMESPACE");
  if (ns.empty()) ns = access.ns;
  if (!ns.empty()) options.own_ns = ns;
  if (!command.leader_election) return options;
  if (ns.empty()) {
    return InvalidArgumentError(
        "cannot determine the namespace for the leader election Lease. Set --lease-namespace, "
        "or use --no-leader-election");
  }
  options.election = command.election;
  options.lease = k8s::ObjectName{ns, LeaseName(command)};
  return options;
}

// Deleting the namespace of the operator's Pod uninstalls the operator without running the chart's Job. No successor
// would remove the finalizers, so the stopped operator does that itself.
env::Task<void> RemoveFinalizersIfUninstalled(k8s::Client* client, std::string own_ns,
                                              std::vector<std::string> watched) {
  // A Lease is the only kind that every operator may create in its own namespace.
  const StatusOr<bool> uninstalled =
      co_await env::WithTimeout(absl::Seconds(3), reconcile::IsTornDown(client, k8s::kLeases, own_ns));
  if (!uninstalled.value_or(false)) co_return;
  log::Info("operator", "The operator's namespace {} is being deleted, so its finalizers are removed.",
            own_ns);
  const Status removed = co_await reconcile::RemoveAllFinalizers(client, std::move(watched));
  if (!removed.ok())
    log::Warning("operator", "Run `dohle-operator remove-finalizers`, because the operator {}",
                 Message(removed));
}

int ServeOnKubernetes(env::PosixEnv& posix, const OperatorCommand& command, reconcile::LookupTurns& lookups) {
  env::Env& env = posix.env();
  const auto access = Access(env.file_system, command);
  if (!access.ok()) return Fail(access.status());
  auto options = OptionsOnKubernetes(env, command, *access);
  if (!options.ok()) return Fail(options.status());
  options->lookups = &lookups;
  auto client = k8s::RestClient::Open(*access, {.version = kOperatorVersion}, env);
  if (!client.ok()) return Fail(client.status());
  const std::optional<k8s::ObjectName> pod = options->pod;
  posix.Start();
  Operator dohle(env, **client, std::move(*options));
  const Status started = env::RunAndWait(*env.executors[0], dohle.Start());
  if (!started.ok()) {
    posix.Stop();
    return Fail(started);
  }
  const std::string watched = fmt::format("{}", fmt::join(command.watch_namespaces, ", "));
  log::Info(
      "operator", "Started dohle-operator {} for {} on {}. It serves metrics and health on http://{}/metrics",
      kOperatorVersion, watched.empty() ? "all namespaces" : watched, access->server, ToString(dohle.http()));
  posix.WaitForTermination();
  log::Info("operator", "Stopping the operator.");
  env::RunAndWait(*env.executors[0], dohle.Stop());
  if (pod) {
    env::RunAndWait(*env.executors[0],
                    RemoveFinalizersIfUninstalled(client->get(), pod->ns, command.watch_namespaces));
  }
  lookups.Forget();
  // This thread may destroy the client only after the client's executor has stopped.
  posix.Stop();
  return 0;
}

int RemoveFinalizers(env::PosixEnv& posix, const OperatorCommand& command) {
  env::Env& env = posix.env();
  const auto access = Access(env.file_system, command);
  if (!access.ok()) return Fail(access.status());
  auto client = k8s::RestClient::Open(*access, {.version = kOperatorVersion}, env);
  if (!client.ok()) return Fail(client.status());
  posix.Start();
  const Status failure = env::RunAndWait(
      *env.executors[0], reconcile::RemoveAllFinalizers(client->get(), command.watch_namespaces));
  posix.Stop();
  return failure.ok() ? 0 : Fail(failure);
}

// Running in local mode.

void LogLines(const std::vector<std::string>& lines) {
  for (const std::string& line : lines) log::Info("operator", "{}", line);
}

// A refresh visits all Topics on the reconcilers' thread. Returns a pause that leaves them 90 % of the time.
absl::Duration PauseAfterConsoleRefresh(env::MonotonicTime began) {
  const absl::Duration length = env::Executor::Current()->clock().Now() - began;
  return std::clamp(9 * length, kTableInterval, kMaxTableInterval);
}

env::Task<void> ShowLines(const LocalMode* local, const Operator* dohle, env::StopSignal* stop) {
  ChangedLines cluster_lines, topic_lines;
  // There may be thousands of Topics, so they are compared only when their change counter has moved.
  std::optional<uint64_t> logged_topic_changes;
  while (!stop->stopped()) {
    const env::MonotonicTime began = env::Executor::Current()->clock().Now();
    LogLines(cluster_lines.Update({dohle->clusters(), {}, local->errors(), local->hints()}));
    if (const uint64_t changes = dohle->topic_changes(); changes != logged_topic_changes) {
      logged_topic_changes = changes;
      LogLines(topic_lines.Update({{}, dohle->topics(), {}}));
    }
    co_await stop->SleepFor(PauseAfterConsoleRefresh(began));
  }
}

constexpr std::string_view kStopping =
    "Stopping the brokers. Press Ctrl-C again to terminate them immediately.";

// Writes `text` on an I/O thread. A terminal that is paused with Ctrl-S blocks the write, which must not stop
// the operator from managing the brokers.
env::Task<bool> Show(env::BlockingPool* pool, std::string text) {
  absl::AnyInvocable<bool()> write = [&text] {
    return std::fwrite(text.data(), 1, text.size(), stdout) == text.size() && std::fflush(stdout) == 0;
  };
  co_return co_await env::RunBlocking<bool>(*pool, std::move(write));
}

env::Task<void> ShowTable(env::BlockingPool* pool, const LocalMode* local, const Operator* dohle,
                          std::function<std::string(std::string_view)> adapt_advice, env::StopSignal* stop) {
  std::string drawn;
  while (!stop->stopped()) {
    const env::MonotonicTime began = env::Executor::Current()->clock().Now();
    TableInput input = {dohle->clusters(), dohle->topics(), local->errors(), local->hints(), adapt_advice};
    input.hints.emplace_back("Press Ctrl-C to stop the brokers. Their data is kept.");
    const env::TerminalSize size = env::StandardOutputTerminal().value_or(env::TerminalSize());
    std::string frame = Repaint(StatusTable(input, size.columns, size.rows), size.columns);
    const absl::Duration rest = PauseAfterConsoleRefresh(began);
    // Drawing the same text again would undo a selection that the user is about to copy.
    if (frame != drawn) {
      drawn = frame;
      const bool shown = co_await Show(pool, std::move(frame));
      if (!shown) co_return;
    }
    co_await stop->SleepFor(rest);
  }
  co_await Show(pool, fmt::format("{}\n", kStopping));
}

// Makes another signal terminate the process, but only after a second. Some senders, such as timeout(1) or a
// shell and its terminal, deliver one request as two signals.
env::Task<void> ExitOnNextSignal() {
  co_await env::Sleep(absl::Seconds(1));
  env::PosixEnv::ExitOnNextSignal();
}

std::string DataDirectory(const OperatorCommand& command, const std::string& directory) {
  return command.data_directory.empty() ? env::JoinPath(directory, ".dohle")
                                        : env::AbsolutePath(command.data_directory);
}

// Starts local mode, and creates and starts the operator that runs on its store.
env::Task<Status> StartLocally(env::Env* env, const OperatorCommand* command, LocalMode* local,
                               std::optional<Operator>* dohle) {
  DOHLE_CO_ASSIGN_OR_RETURN(k8s::Client* const store, local->OpenStore());
  Operator::Options options;
  options.identity = "local";
  options.memory_limit = MemoryLimit(SIZE_MAX);
  options.http = {"127.0.0.1", command->metrics_port};
  options.partition_metrics = command->partition_metrics;
  if (!command->broker_image.empty()) options.resources.broker_image = command->broker_image;
  options.resources.addressing = resources::Addressing::kPodIp;
  options.resources.data_directory = DataDirectory(*command, env::AbsolutePath(*command->local_directory));
  AllowBootstrapServers(*command, options);
  options.routes = local->Routes();
  dohle->emplace(*env, *store, std::move(options));
  DOHLE_CO_RETURN_IF_ERROR(co_await (*dohle)->Start());
  co_return local->Start((*dohle)->http());
}

env::Task<void> StopLocally(LocalMode* local, Operator* dohle) {
  local->StopApplyingManifests();
  co_await dohle->Stop();
  co_await local->Stop();
}

// Returns the path of `dohle` in the form in which the user has started this program as `own_name`.
std::string ToolPath(env::FileSystem& files, std::string_view own_name,
                     const std::string& program_directory) {
  if (own_name.find('/') == std::string_view::npos) return "dohle";
  const std::string beside = env::JoinPath(env::ParentPath(own_name), "dohle");
  return files.Exists(beside) ? beside : env::JoinPath(program_directory, "dohle");
}

int ServeLocally(env::PosixEnv& posix, const OperatorCommand& command, std::string_view own_name) {
  env::Env& env = posix.env();
  LocalMode::Options options;
  options.directory = env::AbsolutePath(*command.local_directory);
  // Creating the directory would turn a misspelt name into an empty installation.
  if (!env.file_system.Exists(options.directory)) {
    return Fail(InvalidArgumentError(
        "the directory {} does not exist. Correct the value of --local, or create the directory",
        options.directory));
  }
  options.data_directory = DataDirectory(command, options.directory);
  options.program_directory = env::ParentPath(env::OwnProgramPath());
  options.tool = ShellWord(ToolPath(env.file_system, own_name, options.program_directory));
  options.ui = command.ui;
  options.is_own_connection = env::IsOwnUsersConnection;
  options.tool_flags = LocalModeFlags(*command.local_directory, command.data_directory);
  const auto adapt_advice = [tool = options.tool + " " + options.tool_flags](std::string_view text) {
    return LocalAdvice(text, tool);
  };
  log::SetRewriter(adapt_advice);
  const bool table = !command.plain && env::StandardOutputTerminal().has_value();
  if (table) log::SetLevel(log::Level::kError);
  env::PosixProcessLauncher launcher;
  posix.Start();
  LocalMode local(env, launcher, options);
  std::optional<Operator> dohle;
  const Status started = env::RunAndWait(*env.executors[0], StartLocally(&env, &command, &local, &dohle));
  if (!started.ok()) {
    posix.Stop();
    return Fail(started);
  }
  log::Info("operator",
            "Started dohle-operator {} for the manifests in {}. "
            "It serves metrics and health on http://{}/metrics",
            kOperatorVersion, options.directory, ToString(dohle->http()));
  env::StopSignal stop;
  env::Spawn(*env.executors[0], table ? ShowTable(&env.blocking_pool, &local, &*dohle, adapt_advice, &stop)
                                      : ShowLines(&local, &*dohle, &stop));
  posix.WaitForTermination();
  stop.Stop();
  log::Info("operator", "{}", kStopping);
  // A hung broker may take more than a minute to stop, so let the user cut the wait short.
  env::Spawn(*env.executors[0], ExitOnNextSignal());
  env::RunAndWait(*env.executors[0], StopLocally(&local, &*dohle));
  posix.Stop();
  return 0;
}

int Check(env::PosixEnv& posix, const OperatorCommand& command) {
  log::LogToStderr();
  posix.Start();
  env::Env& env = posix.env();
  const StatusOr<std::string> text = env::RunAndWait(*env.executors[0], RunCheck(&env, command));
  posix.Stop();
  if (!text.ok()) return Fail(text.status());
  std::fwrite(text->data(), 1, text->size(), stdout);
  return 0;
}

// Makes glibc return large blocks, such as a metrics page or a snapshot of thousands of topics, to the kernel
// as soon as they are freed. By default, glibc raises its thresholds after the first such block and keeps the
// later ones.
void ConfigureMalloc() {
  constexpr int kBlockBytes = 128 << 10;
  mallopt(M_MMAP_THRESHOLD, kBlockBytes);
  mallopt(M_TRIM_THRESHOLD, kBlockBytes);
}

int Main(int argc, char** argv) {
  ConfigureMalloc();
  const auto command = ParseOperatorCommand({argv + 1, static_cast<size_t>(argc - 1)});
  if (!command.ok()) return Fail(command.status());
  if (command->action == OperatorCommand::Action::kHelp) {
    std::fwrite(OperatorHelpText().data(), 1, OperatorHelpText().size(), stdout);
    return 0;
  }
  if (command->action == OperatorCommand::Action::kVersion) {
    std::printf("dohle-operator %s\n", kOperatorVersion);
    return 0;
  }
  SetUpLog(*command);
  // The stored objects hold Secrets, and another file holds the token that gives access to them.
  if (command->local_directory) env::CreateFilesPrivately();
  const auto lookups = std::make_shared<reconcile::LookupTurns>();
  const auto resolve = [lookups](const env::Endpoint& endpoint) {
    auto addresses = env::Resolve(endpoint);
    lookups->Finished(endpoint);
    return addresses;
  };
  // The whole operator runs on one executor, so one event loop is enough.
  env::PosixEnv posix({.event_loops = 1, .io_threads = 2, .resolve = resolve});
  if (command->action == OperatorCommand::Action::kRemoveFinalizers) return RemoveFinalizers(posix, *command);
  if (command->action == OperatorCommand::Action::kCheck) return Check(posix, *command);
  return command->local_directory ? ServeLocally(posix, *command, argv[0])
                                  : ServeOnKubernetes(posix, *command, *lookups);
}

}  // namespace
}  // namespace dohle

int main(int argc, char** argv) { return dohle::Main(argc, argv); }
