// Checks that the Secrets of a Pod exist before the Pod is created or its predecessor is deleted. A misspelled
// name then costs no broker, and the status names the missing Secret.
#pragma once

#include <memory>

#include "lib/base/status.h"
#include "lib/env/task.h"
#include "operator/k8s/client.h"

namespace dohle::reconcile {

// Returns kInvalidArgument if one of the operator's own Secret volumes in `pod` names a Secret that does not
// exist. A Secret that cannot be read counts as existing, because the kubelet may still be able to mount it.
// `client` must outlive the returned task.
env::Task<Status> CheckPodSecrets(k8s::Client* client, std::shared_ptr<const k8s::Json> pod);

}  // namespace dohle::reconcile
