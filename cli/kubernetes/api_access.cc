#include "cli/kubernetes/api_access.h"

#include "cli/core/version.h"
#include "lib/env/posix/environment_variable.h"
#include "lib/env/posix/posix_env.h"
#include "lib/env/posix/posix_process_launcher.h"
#include "operator/k8s/kubeconfig.h"
#include "operator/k8s/rest_client.h"

namespace dohle::cli {
namespace {

std::string SelectedKubeconfig(const Invocation& invocation) {
  return k8s::KubeconfigPath(invocation.Value("--kubeconfig"), env::EnvironmentVariable("KUBECONFIG"),
                             env::EnvironmentVariable("HOME"));
}

}  // namespace

StatusOr<std::string> SelectedNamespace(env::Env& env, const Invocation& invocation) {
  std::string ns = invocation.Value("--namespace");
  if (!ns.empty()) return ns;
  DOHLE_ASSIGN_OR_RETURN(ns, k8s::KubeconfigNamespace(env.file_system, SelectedKubeconfig(invocation),
                                                      invocation.Value("--context")));
  return ns.empty() ? "default" : ns;
}

StatusOr<std::unique_ptr<k8s::Client>> OpenApiClient(env::Env& env, const Invocation& invocation) {
  const k8s::PluginHost plugins{&env::RunAndCaptureOutput, env::StandardInputIsTerminal()};
  DOHLE_ASSIGN_OR_RETURN(const k8s::ServerAccess access,
                         k8s::ReadKubeconfig(env.file_system, SelectedKubeconfig(invocation),
                                             invocation.Value("--context"), plugins));
  k8s::RestClient::Options options{.version = kToolVersion};
  DOHLE_ASSIGN_OR_RETURN(options.request_timeout, invocation.Duration("--timeout", options.request_timeout));
  return k8s::RestClient::Open(access, std::move(options), env);
}

std::vector<std::string> KubectlCommand(const Invocation& invocation, const std::string& ns) {
  std::vector<std::string> words = {"kubectl", "-n", ns};
  for (const char* flag : {"--kubeconfig", "--context"}) {
    if (invocation.Has(flag)) words.insert(words.end(), {flag, invocation.Value(flag)});
  }
  return words;
}

}  // namespace dohle::cli
