// Compares the desired objects of a Cluster with the existing ones and returns the steps that close the gap.
// Each step has a reason and, if it cannot be taken now, an explanation of what blocks it. status.plan shows
// the steps before they are taken. The planner is pure.
//
// The plan is recomputed in each reconcile pass, so it need not reach the final state. For example, a Pod
// that is deleted now is recreated in a later pass, after it is gone.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "operator/api/cluster.h"
#include "operator/k8s/json.h"
#include "operator/k8s/resource.h"
#include "operator/reconcile/kafka/kafka_action.h"
#include "operator/reconcile/state/live_objects.h"
#include "operator/resources/desired_object.h"

namespace dohle::reconcile {

using resources::DesiredObject;

// The existing objects that carry the Cluster's label, keyed by Resource::plural. The Cluster does not
// necessarily own all of them.
using LiveObjects = std::map<std::string_view, OwnedObjects>;

// One action of the reconciler. A step is executed only if it is neither blocked() nor `waiting`.
struct PlannedStep {
  // kApply and kDelete change a Kubernetes object, and kKafka sends a request to the Kafka cluster.
  enum class Kind { kApply, kDelete, kKafka };
  Kind kind = Kind::kApply;
  // The object to change. For kKafka, `resource` and `name` identify the Cluster.
  k8s::Resource resource;
  k8s::ObjectName name;
  std::shared_ptr<const k8s::Json> body;  // For kApply, the object to apply.
  bool creates = false;                   // For kApply, true if the object does not exist yet.
  std::string uid;                        // For kDelete, the UID that the object must have.
  // For kDelete, a grace period in seconds that overrides the Pod's own. A value of 0 forces the deletion.
  std::optional<int64_t> grace_s;
  // For kKafka, the request to send. For kDelete, an optional request for a restart permit. It is sent first,
  // and the Pod is not deleted if it is refused.
  std::shared_ptr<const KafkaAction> action;
  // For kDelete, the node that this step restarts. The rolling restart decides when (see cluster_roll.h).
  NodeId restarts = kNoNode;
  // For kDelete, the Pod that will replace the deleted one. The old Pod stays if Kubernetes rejects the new
  // one in a dry run.
  std::shared_ptr<const k8s::Json> replacement_pod;
  // True if the step only has to wait, because it was already taken or its obstacle is temporary.
  bool waiting = false;
  // True for a long-running step that does not keep the Cluster from being Ready.
  bool background = false;
  // The reason for the Degraded condition if the step is blocked and not `waiting`. If it is empty, the
  // reason is StepBlocked, and a background step does not degrade the Cluster at all.
  std::string_view degraded_reason;
  // True if the wait is so long that the Cluster need not be reconciled more often than an idle one.
  bool long_wait = false;
  // The description of the step in status.plan.
  api::PlanStep description;

  bool blocked() const { return !description.blocked_by.empty(); }
};

// Returns the steps that turn `live` into `desired`, which must be in creation order. The Cluster owns the
// objects that are controlled by `cluster_uid` and the claims that are labelled with `cluster_name`. Other
// objects are never changed. Steps that restart a broker are only marked (PlannedStep::restarts), and
// cluster_roll.h decides when they run.
std::vector<PlannedStep> PlanCluster(const std::string& cluster_name, const std::string& cluster_uid,
                                     const std::vector<DesiredObject>& desired, const LiveObjects& live);

}  // namespace dohle::reconcile
