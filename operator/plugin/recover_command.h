// Reads the proposal that `kubectl dohle recover-quorum` shows before it approves the plan.
#pragma once

#include <string>

#include "lib/base/status.h"
#include "lib/env/task.h"
#include "operator/k8s/client.h"

namespace dohle::plugin {

struct RecoveryPlan {
  std::string id;
  std::string description;
};

// Returns the recovery that the operator proposes for the Cluster `name`. It waits for up to a minute while the
// operator is still comparing the nodes. Returns kFailedPrecondition, with the reason, if there is no proposal. The
// task must run on the executor of `client`, which must outlive it.
env::Task<StatusOr<RecoveryPlan>> AwaitRecoveryPlan(k8s::Client* client, k8s::ObjectName name);

}  // namespace dohle::plugin
