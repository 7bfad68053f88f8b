// Builds the objects of dedicated controllers (spec.dedicatedControllers). These nodes have only the
// controller role and one volume each. The functions are pure and may be called on any thread.
//
// Controllers use the brokers' image and the brokers' server.properties, because the controller applies many
// of the defaults for topics. Their role is passed as an argument of the container. They have their own
// headless Service, which clients do not use.
#pragma once

#include <vector>

#include "operator/k8s/json.h"
#include "operator/resources/cluster_context.h"
#include "operator/resources/desired_object.h"

namespace dohle::resources {

// Builds the Pod. It has the same annotations as a broker's Pod (see pod.h and pod_settings.h).
DesiredObject BuildControllerPod(const ClusterContext& subject, const Member& member);
// Builds the claim. The Cluster owns it only if storage.deletionPolicy is Delete.
DesiredObject BuildControllerClaim(const ClusterContext& subject, const Member& member);
DesiredObject BuildControllerService(const ClusterContext& subject);
// Builds a PodDisruptionBudget that keeps a majority of the controllers available. A single controller may be
// evicted.
DesiredObject BuildControllerBudget(const ClusterContext& subject);

// Builds all of these objects, with each claim before its Pod. The result is empty if the Cluster has no
// dedicated controllers.
std::vector<DesiredObject> BuildControllers(const ClusterContext& subject);

}  // namespace dohle::resources
