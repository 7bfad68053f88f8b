// Reaches a Cluster through the API server of Kubernetes, so that the Cluster needs no external listener.
//
// The Kafka client dials the addresses that the brokers advertise, and the target forwards each connection to the
// Pod with that address. TLS therefore verifies the real host names. The credentials come from the Secret of the User
// that --as-user names, or else from the Secret of the nodes, which are super users. They stay in memory. Every
// request to Kubernetes carries the caller's own identity, so RBAC decides who gets access.
//
// With --local, the target reads the same resources from the store of local mode, and connects to the Pods directly.
#pragma once

#include <memory>

#include "absl/time/time.h"
#include "cli/core/command_spec.h"
#include "cli/core/target.h"
#include "lib/env/env.h"

namespace dohle::cli {

// Returns the target that --local, --kubeconfig, --context, --namespace, --cluster and --as-user select. `env` must belong to
// a PosixEnv. Destroy the target after the executors have stopped, and before `env` is destroyed.
// `kubectl_timeout` limits the time that kubectl may take to reach a ready Pod.
std::unique_ptr<Target> MakeKubernetesTarget(env::Env& env, Invocation invocation,
                                             absl::Duration kubectl_timeout);

}  // namespace dohle::cli
