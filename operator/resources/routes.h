// Builds the Gateway API routes of a Cluster. The function is pure and may be called on any thread.
//
// A listener of type Gateway has one TCPRoute or TLSRoute for each of its Services (see services.h), with the name of
// that Service. A route selects its listener of the Gateway by port, so the Gateway's owner is free to name
// the listeners.
#pragma once

#include <vector>

#include "operator/k8s/resource.h"
#include "operator/resources/cluster_context.h"
#include "operator/resources/desired_object.h"

namespace dohle::resources {

// Builds the routes of the kind of `resource` for all listeners. `resource` has the version that the API server serves.
std::vector<DesiredObject> BuildRoutes(const ClusterContext& subject, const k8s::Resource& resource);

}  // namespace dohle::resources
