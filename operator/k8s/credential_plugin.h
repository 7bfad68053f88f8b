// Runs the credential plugins that kubeconfig files configure under `exec`, as EKS, GKE and AKS do. See
// https://kubernetes.io/docs/reference/config-api/client-authentication.v1/
#pragma once

#include <string>

#include "lib/base/status.h"
#include "lib/env/process.h"
#include "operator/k8s/credentials.h"

namespace dohle::k8s {

struct CredentialPlugin {
  std::string api_version;            // Either client.authentication.k8s.io/v1 or its v1beta1.
  env::CommandSpec invocation;        // The command and its environment, without KUBERNETES_EXEC_INFO.
  std::string interactive_mode;       // Never, IfAvailable or Always. Empty means IfAvailable.
  bool provide_cluster_info = false;  // If true, the plugin receives the details of the API server.
  std::string install_hint;           // The text to show if the plugin is not installed.
};

// Describes how this process can run plugins.
struct PluginHost {
  env::CommandRunner run_program;  // Runs a program. If it is null, plugins are not supported.
  bool terminal = false;  // True if standard input is a terminal, so that a plugin can prompt the user.
};

// Runs the plugin and stores the token or client certificate that it returns in `access`. The call blocks for
// as long as the user needs to log in. `access->server` must be set, `plugin.invocation.argv` must not be
// empty, and `host.run_program` must not be null. Error messages are worded for the user and name the
// program.
Status RunCredentialPlugin(const CredentialPlugin& plugin, const PluginHost& host, ServerAccess* access);

}  // namespace dohle::k8s
