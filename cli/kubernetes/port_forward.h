// Connects to a port of a Pod through the API server. Each connection has its own `kubectl port-forward`
// process, which ends with the connection or with this program. A shared process would outlive its Pod, and
// kubectl drops all of its connections when one of them fails.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "lib/env/process.h"
#include "lib/env/transport.h"

namespace dohle::cli {

struct PortForward {
  std::vector<std::string> kubectl;  // The program and its flags, which select the namespace.
  std::string pod;
  int32_t port = 0;
};

// Starts kubectl, and connects to its loopback port with `tcp`. Returns kPermissionDenied if Kubernetes refuses
// the user, kFailedPrecondition if kubectl cannot be run, and otherwise kUnavailable or kDeadlineExceeded. The
// task must run on `executor`, and the references must outlive it.
env::Task<StatusOr<std::unique_ptr<env::Connection>>> ConnectToPod(env::ProcessLauncher& launcher,
                                                                   env::Transport& tcp,
                                                                   env::Executor& executor,
                                                                   PortForward forward,
                                                                   absl::Duration timeout);

}  // namespace dohle::cli
