// Validates a replacement Pod with a dry run before the old Pod is deleted. An unacceptable toleration,
// resource request or PriorityClass therefore does not cost the user a broker.
#pragma once

#include <memory>
#include <string>

#include "lib/base/status.h"
#include "lib/env/task.h"
#include "operator/k8s/client.h"
#include "operator/reconcile/plan/object_steps.h"

namespace dohle::reconcile {

// Returns OK if Kubernetes would accept `pod`. It also returns OK if the dry run is inconclusive, because a
// quota still counts the old Pod or a webhook does not support dry runs. A rejection is kInvalidArgument or
// kPermissionDenied and quotes the server. Any other error is unrelated to the Pod. `client` must outlive the
// returned task.
env::Task<Status> DryRunPod(k8s::Client* client, std::shared_ptr<const k8s::Json> pod,
                            std::string field_manager);

// Returns true if the API server has rejected a request, so that retrying it would not help.
bool IsRejection(const Status& status);
// Returns true if the remaining steps of the plan should still run after `step` has failed with `failure`.
// That is the case for a rejected Pod, claim or Service, for an invalid Kafka configuration, and for any
// failure to change a PersistentVolume, a PodDisruptionBudget or a route.
bool CanContinueAfter(const PlannedStep& step, const Status& failure);

}  // namespace dohle::reconcile
