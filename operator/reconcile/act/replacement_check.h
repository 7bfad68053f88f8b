// Asks Kubernetes whether it would accept a new Pod or claim, before the operator gives up the old one.
//
// If the new object would be refused, the functions return an error for which IsRejection() is true. Any
// other error means that the check itself has failed. The arguments must outlive the returned tasks, which
// run on the client's executor.
#pragma once

#include <optional>

#include "lib/env/task.h"
#include "operator/k8s/client.h"
#include "operator/reconcile/decide/plan/planned_step.h"
#include "operator/reconcile/decide/plan/quota.h"

namespace dohle::reconcile {

// Returns true if the API server has rejected a request, so that retrying it at once would not help.
inline bool IsRejection(const Status& status) {
  return absl::IsInvalidArgument(status) || absl::IsPermissionDenied(status);
}

// Call this before a Pod is deleted for `restart`. Returns OK if the operator can expect to create the
// replacement Pod. That requires that admission accepts the new Pod without changing the operator's labels
// and annotations, and that the ResourceQuotas have room for the new Pod once the old one is deleted.
//
// `room` tracks how much of the quotas the earlier restarts have reserved. Pass the same `room` for all
// restarts of one reconcile pass. The first call initialises it.
env::Task<Status> CheckRestart(k8s::Client* client, const Wish* restart, std::optional<QuotaRoom>* room);

// Refuses `pod` if one of the operator's own Secret volumes names a Secret that does not exist. A Secret that cannot be
// read counts as existing, because the kubelet may still be able to mount it.
env::Task<Status> CheckPodSecrets(k8s::Client* client, const k8s::Json* pod);

// Refuses the new `claim` if admission would change its class or its size.
env::Task<Status> CheckClaimIsNotRewritten(k8s::Client* client, const k8s::Json* claim);

}  // namespace dohle::reconcile
