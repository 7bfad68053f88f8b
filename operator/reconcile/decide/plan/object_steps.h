// Compares the desired objects of a Cluster with the existing ones, and returns the necessary changes. The
// planner is pure.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "operator/reconcile/decide/plan/planned_step.h"
#include "operator/reconcile/observe/state/cluster_resource.h"
#include "operator/reconcile/observe/state/live_objects.h"
#include "operator/resources/desired_object.h"

namespace dohle::reconcile {

struct ObjectSteps {
  // These steps create and update objects, and delete Pods that have terminated. They are in creation order.
  PlannedSteps updates;
  std::vector<PendingRestart> restarts;  // The Pods that run with outdated settings, in creation order.
  PlannedSteps prunes;                   // These steps delete the objects that are no longer desired.
};

// Returns the changes that turn `live` into `desired`, which must be in creation order. The Cluster owns the
// objects for which BelongsToCluster() is true. Other objects are never changed. If one of them has the name
// of a desired object, the step for that object is blocked. Only Pods, Services, routes, ConfigMaps,
// NetworkPolicies and PodDisruptionBudgets are pruned. `removal_reasons` explains for each node ID why the
// removal annotation of its claims changes.
ObjectSteps PlanObjects(const ClusterResource& cluster, const std::vector<DesiredObject>& desired,
                        const LiveObjects& live, const Nodes& nodes,
                        const std::map<int32_t, std::string>& removal_reasons = {});

// Returns the step that applies `desired`. The step waits if `desired.blocked_by` is set.
// ApplyObject::creates is false, so the caller must set it if the object does not exist yet.
PlannedStep ApplyStep(const DesiredObject& desired, std::string reason);

// The operator keeps small records of its own in ConfigMaps of the Cluster. ReadRecord() returns the data of the
// ConfigMap `name`, which is empty if it is missing or belongs to something else. RecordStep() replaces the data.
using RecordData = std::map<std::string, std::string>;
RecordData ReadRecord(const ClusterResource& cluster, const LiveObjects& live, const std::string& name);
PlannedStep RecordStep(const ClusterResource& cluster, const LiveObjects& live, const std::string& name,
                       const RecordData& data, std::string reason);

}  // namespace dohle::reconcile
