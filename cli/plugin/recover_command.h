// Reads the proposal that `kubectl dohle recover-quorum` shows before it approves the plan.
#pragma once

#include <cstdint>
#include <string>

#include "lib/base/status.h"
#include "lib/env/task.h"
#include "operator/k8s/client.h"

namespace dohle::plugin {

struct RecoveryPlan {
  std::string id;
  std::string description;
  int64_t generation = 0;  // The generation of the last finished recovery.
};

// Returns the recovery that the operator proposes for the Cluster `name`. It waits for up to a minute while the
// operator is still comparing the nodes. Returns kFailedPrecondition, with the reason, if there is no proposal. The
// task must run on the executor of `client`, which must outlive it.
env::Task<StatusOr<RecoveryPlan>> AwaitRecoveryPlan(k8s::Client* client, k8s::ObjectName name);

// Waits for up to two minutes until the operator has accepted the approval of `plan`. Returns kAborted if the nodes
// have changed first, which voids the approval, and kDeadlineExceeded if the operator does not react.
env::Task<Status> AwaitRecoveryStart(k8s::Client* client, k8s::ObjectName name, RecoveryPlan plan);

}  // namespace dohle::plugin
