// Decides when a node tries the new revision again after it had to return to the proven one (see proven_revision.h).
//
// Each attempt costs a restart, so the operator first needs evidence that the cause was removed. If
// Kubernetes rejected the new Pod, it must accept a real copy of that Pod (see Wish::distrusts_dry_run). If
// the Pod was unschedulable, the scheduler must find a Node for a trial Pod. That evidence can be wrong, so
// the operator also waits between attempts: a minute at first, and ten times as long after each further
// failure. The functions are pure.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>

#include "operator/reconcile/observe/state/cluster_resource.h"
#include "operator/reconcile/observe/state/pod_state.h"
#include "operator/resources/desired_object.h"

namespace dohle::reconcile {

// The failed attempts to give one node the current spec.
struct RevisionRefusal {
  std::set<std::string> attempts;  // Each attempt is identified by the UID of a Pod that resulted from it.
  std::string cause;               // A clause that explains the last failure.
  bool awaits_room = false;        // True until a trial Pod has been scheduled.

  // These convert from and to a value of the ConfigMap. Invalid text yields no attempts.
  static RevisionRefusal Parse(std::string_view text);
  std::string Text() const;

  // Returns true if the wait before the next attempt is over. `returned` is the Pod with which the node has
  // returned to the proven revision. `now_ms` is the wall-clock time.
  bool IsDue(const PodState& returned, int64_t now_ms) const;
  // Returns why the node may not try again yet, or "".
  std::string Hold(const PodState& returned, int64_t now_ms) const;
};

// Returns true if the scheduler could treat the two Pods differently.
bool DifferInScheduling(const k8s::Json& one, const k8s::Json& other);

// Returns a trial Pod, which tests whether the scheduler can place `next`. It has the same scheduling
// requirements, but never starts. `returned` is the running Pod that `next` would replace, and `proven` is
// the manifest from which that Pod was created.
DesiredObject RoomTrialPod(const ClusterResource& cluster, const DesiredObject& next,
                           const PodState& returned, const k8s::Json& proven);

}  // namespace dohle::reconcile
