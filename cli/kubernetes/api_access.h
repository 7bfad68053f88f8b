// Applies the flags --kubeconfig, --context and --namespace as kubectl does. Only the main thread may call these
// functions, because they read files and may run a credential plugin that prompts the user.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "cli/core/command_spec.h"
#include "lib/env/env.h"
#include "operator/k8s/client.h"

namespace dohle::cli {

// Returns the selected namespace without reading any credentials.
StatusOr<std::string> SelectedNamespace(env::Env& env, const Invocation& invocation);

// Returns a client of the selected API server without connecting. The client must be destroyed on the first
// executor of `env`, or after that executor has stopped.
StatusOr<std::unique_ptr<k8s::Client>> OpenApiClient(env::Env& env, const Invocation& invocation);

// Returns the start of a command line that runs kubectl in the namespace `ns` of the selected API server.
std::vector<std::string> KubectlCommand(const Invocation& invocation, const std::string& ns);

}  // namespace dohle::cli
