// Selects the API that holds the resources. That is the store of local mode if the invocation has the flag --local.
// Otherwise the flags --kubeconfig, --context and --namespace apply as they do for kubectl. Only the main thread may call these
// functions, because they read files and may run a credential plugin that prompts the user.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "cli/core/parser.h"
#include "lib/env/env.h"
#include "operator/k8s/client.h"

namespace dohle::cli {

// Adds `--local dohle-local` to `line` if that directory exists and nothing selects another cluster. A command for
// brokers that has no flag for a Cluster uses the directory only while an operator runs for it. Returns an error
// instead of selecting a directory that belongs to another user. If `line` already has --local, the function only
// checks that its directory exists, so that no command acts on a misspelt name.
Status SelectLocalMode(CommandLine& line, env::FileSystem& files, Terminal& terminal);

// These two require --local. They return the data directory, and the start of a command line that runs this tool
// for the same local mode.
std::string LocalDataDirectory(const Invocation& invocation);
std::string LocalToolCommand(const Invocation& invocation);

// Returns the selected namespace without reading any credentials.
StatusOr<std::string> SelectedNamespace(env::Env& env, const Invocation& invocation);

// Names the selected API for a person, as in "the namespace kafka of the Kubernetes context production".
std::string DescribeSelectedApi(env::Env& env, const Invocation& invocation);

// Returns a client of the selected API server without connecting. The client must be destroyed on the first
// executor of `env`, or after that executor has stopped.
StatusOr<std::unique_ptr<k8s::Client>> OpenApiClient(env::Env& env, const Invocation& invocation);
// Opens such a client, and calls `use` with it on the main thread.
Status WithApiClient(Session& session, const Invocation& invocation,
                     const std::function<Status(k8s::Client*)>& use);

// Returns the start of a command line that runs kubectl in the namespace `ns` of the selected API server.
std::vector<std::string> KubectlCommand(const Invocation& invocation, const std::string& ns);

}  // namespace dohle::cli
