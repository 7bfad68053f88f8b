#include "cli/kubernetes/api_access.h"

#include "cli/core/version.h"
#include "lib/env/posix/environment_variable.h"
#include "lib/env/posix/posix_env.h"
#include "lib/env/posix/posix_process_launcher.h"
#include "lib/env/posix/private_files.h"
#include "operator/k8s/kubeconfig.h"
#include "operator/k8s/rest_client.h"
#include "operator/local_mode/local_api.h"

namespace dohle::cli {
namespace {

// Fails if nothing suggests that the user means Kubernetes. The user may be running local mode and be in the wrong
// directory, and an error about a missing kubeconfig would then be misleading.
StatusOr<std::string> SelectedKubeconfig(env::Env& env, const Invocation& invocation) {
  const std::string variable = env::EnvironmentVariable("KUBECONFIG");
  std::string path =
      k8s::KubeconfigPath(invocation.Value("--kubeconfig"), variable, env::EnvironmentVariable("HOME"));
  if (invocation.Has("--kubeconfig") || invocation.Has("--context") || !variable.empty() ||
      env.file_system.Exists(path))
    return path;
  return FailedPreconditionError(
      "No cluster is selected. For local mode, run `dohle` in the directory that contains dohle-local, or "
      "pass "
      "--local DIR. For Kubernetes, create {} or pass --kubeconfig FILE.",
      path);
}

}  // namespace

Status SelectLocalMode(CommandLine& line, env::FileSystem& files, Terminal& terminal) {
  if (line.invocation.Has("--local")) {
    const std::string directory = line.invocation.Value("--local");
    if (files.Exists(directory)) return OkStatus();
    return InvalidArgumentError(
        "the directory {} does not exist. Correct the value of --local, or create the directory", directory);
  }
  constexpr char kDirectoryOfMakeRun[] = "dohle-local";
  if (line.options.program.starts_with(kPluginProgram) || !files.Exists(kDirectoryOfMakeRun))
    return OkStatus();
  // These commands use no cluster.
  if (line.path.starts_with("profile ") || line.path.starts_with("log ") || line.path == "completion")
    return OkStatus();
  for (const char* flag : {"--kubeconfig", "--context", "--bootstrap-server"}) {
    if (line.invocation.Has(flag)) return OkStatus();
  }
  Invocation with_flag = line.invocation;
  with_flag.flags["--local"] = {kDirectoryOfMakeRun};
  if (!line.on_kubernetes && !line.for_operator) {
    const bool names_brokers = with_flag.Has("--command-config") || with_flag.Has("-X") ||
                               with_flag.Has("--controllers") ||
                               !terminal.Variable("DOHLE_BOOTSTRAP_SERVER").empty() ||
                               !terminal.Variable("DOHLE_COMMAND_CONFIG").empty();
    if (names_brokers || !files.Exists(ApiAccessFile(LocalDataDirectory(with_flag)))) return OkStatus();
  }
  // Any user can create the directory in a place such as /tmp, and would then receive the records and passwords.
  if (env::BelongsToAnotherUser(kDirectoryOfMakeRun)) {
    return FailedPreconditionError(
        "./{0} belongs to another user. Pass --local {0} if you trust it, or select another cluster.",
        kDirectoryOfMakeRun);
  }
  line.invocation = std::move(with_flag);
  line.on_kubernetes = true;
  return OkStatus();
}

std::string LocalDataDirectory(const Invocation& invocation) {
  return invocation.Value("--data", env::JoinPath(invocation.Value("--local"), ".dohle"));
}

std::string LocalToolCommand(const Invocation& invocation) {
  return "dohle " + LocalModeFlags(invocation.Value("--local"), invocation.Value("--data"));
}

StatusOr<std::string> SelectedNamespace(env::Env& env, const Invocation& invocation) {
  std::string ns = invocation.Value("--namespace");
  if (!ns.empty()) return ns;
  if (invocation.Has("--local")) return "default";
  DOHLE_ASSIGN_OR_RETURN(const std::string kubeconfig, SelectedKubeconfig(env, invocation));
  DOHLE_ASSIGN_OR_RETURN(
      ns, k8s::KubeconfigNamespace(env.file_system, kubeconfig, invocation.Value("--context")));
  return ns.empty() ? "default" : ns;
}

std::string DescribeSelectedApi(env::Env& env, const Invocation& invocation) {
  if (invocation.Has("--local")) return "the local mode of " + env::AbsolutePath(invocation.Value("--local"));
  const std::string current =
      k8s::KubeconfigCurrentContext(env.file_system, SelectedKubeconfig(env, invocation).value_or(""))
          .value_or("(unknown)");
  return fmt::format("the namespace {} of the Kubernetes context {}",
                     SelectedNamespace(env, invocation).value_or("(unknown)"),
                     invocation.Value("--context", current));
}

StatusOr<std::unique_ptr<k8s::Client>> OpenApiClient(env::Env& env, const Invocation& invocation) {
  if (invocation.Has("--local")) {
    LocalApiOptions options{.directory = invocation.Value("--local"),
                            .data_directory = LocalDataDirectory(invocation),
                            .tool = LocalToolCommand(invocation)};
    DOHLE_ASSIGN_OR_RETURN(options.timeout, invocation.Duration("--timeout", options.timeout));
    return MakeLocalApiClient(env, std::move(options));
  }
  if (invocation.Has("--data")) return absl::InvalidArgumentError("--data needs --local");
  DOHLE_ASSIGN_OR_RETURN(const std::string kubeconfig, SelectedKubeconfig(env, invocation));
  const k8s::PluginHost plugins{&env::RunAndCaptureOutput, env::StandardInputIsTerminal()};
  DOHLE_ASSIGN_OR_RETURN(
      const k8s::ServerAccess access,
      k8s::ReadKubeconfig(env.file_system, kubeconfig, invocation.Value("--context"), plugins));
  k8s::RestClient::Options options{.version = kToolVersion};
  DOHLE_ASSIGN_OR_RETURN(options.request_timeout, invocation.Duration("--timeout", options.request_timeout));
  return k8s::RestClient::Open(access, std::move(options), env);
}

Status WithApiClient(Session& session, const Invocation& invocation,
                     const std::function<Status(k8s::Client*)>& use) {
  if (session.options().api != nullptr) return use(session.options().api);
  DOHLE_ASSIGN_OR_RETURN(auto client, OpenApiClient(session.env(), invocation));
  const Status status = use(client.get());
  session.OnExecutor([&] { client.reset(); });
  return status;
}

std::vector<std::string> KubectlCommand(const Invocation& invocation, const std::string& ns) {
  std::vector<std::string> words = {"kubectl", "-n", ns};
  for (const char* flag : {"--kubeconfig", "--context"}) {
    if (invocation.Has(flag)) words.insert(words.end(), {flag, invocation.Value(flag)});
  }
  return words;
}

}  // namespace dohle::cli
