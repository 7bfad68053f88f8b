// Builds the complete set of a Cluster's objects, and the individual objects that no other header covers. The
// functions are pure and may be called on any thread.
#pragma once

#include <vector>

#include "operator/resources/cluster_context.h"
#include "operator/resources/desired_object.h"
#include "operator/resources/services.h"

namespace dohle::resources {

// Builds the ConfigMap with the current server.properties. It exists for users, and for Pods that an older
// operator created.
DesiredObject BuildConfigMap(const ClusterContext& subject);
// Builds an immutable ConfigMap with the same content, whose name contains a digest of that content. Pods
// mount this one (see pod_parts.h).
DesiredObject BuildPropertiesMap(const ClusterContext& subject);
// Builds the ServiceAccount of the Pods. It has no permissions, and its token is not mounted.
DesiredObject BuildServiceAccount(const ClusterContext& subject);
// Builds a budget that allows one broker to be unavailable. A broker that is not ready may always be evicted,
// because it serves no clients.
DesiredObject BuildPodDisruptionBudget(const ClusterContext& subject);
// Builds the claim for one volume of a broker. The Cluster owns it only if storage.deletionPolicy is Delete.
DesiredObject BuildClaim(const ClusterContext& subject, const api::StorageVolume& volume,
                         const Member& member);

// Returns the annotations that record the quorum and the state of `member` on a claim.
k8s::Json ClaimAnnotations(const ClusterContext& subject, const Member& member);
// Returns the progress of the removal that is recorded on a claim.
Removal ReadRemoval(const k8s::ObjectMeta& claim);

// Builds all objects of the Cluster, in the order in which they should be created.
std::vector<DesiredObject> BuildObjects(const ClusterContext& subject,
                                        const ServiceAddressesByName& services);

}  // namespace dohle::resources
