// Builds the complete set of a Cluster's objects. The functions are pure and may be called on any thread.
#pragma once

#include <vector>

#include "operator/resources/cluster_context.h"
#include "operator/resources/desired_object.h"
#include "operator/resources/member.h"
#include "operator/resources/services.h"

namespace dohle::resources {

// Builds all objects of the Cluster, in the order in which they should be created. Every member gets its
// claims, but only a member that runs gets a Pod. `services` contains the addresses that Kubernetes has
// assigned to the existing Services.
std::vector<DesiredObject> BuildObjects(const ClusterContext& subject,
                                        const ServiceAddressesByName& services);

// Builds the nodes' ServiceAccount. It has no permissions, and its token is not mounted.
DesiredObject BuildServiceAccount(const ClusterContext& subject);

// Returns the progress of the removal that is recorded on a claim.
Removal ReadRemoval(const k8s::ObjectMeta& claim);

}  // namespace dohle::resources
