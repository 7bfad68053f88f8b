// Builds the NetworkPolicies of a Cluster: one for the brokers, and one for the dedicated controllers. The
// functions are pure and may be called on any thread. docs/security/network-policy.md describes the result.
//
// In Kubernetes, a NetworkPolicy closes all ports of the Pods that it selects except those that it allows,
// and the rules of several policies add up. The operator's policy could therefore cut off clients, or open a
// port that an administrator's policy has restricted. To avoid both, a port for which the spec names no peers
// stays exactly as reachable as it would be without the operator's policy. It is opened to all peers only if
// no other policy isolates the Pods.
#pragma once

#include <vector>

#include "operator/reconcile/observe/state/cluster_resource.h"
#include "operator/reconcile/observe/state/live_objects.h"
#include "operator/resources/options.h"

namespace dohle::reconcile {

// Inserts the policies at the front of `desired`, so that they are applied before the Pods in it. Unlike for
// other kinds, `live` must contain all NetworkPolicies of the namespace.
void AddNetworkPolicies(const ClusterResource& cluster, const LiveObjects& live,
                        const resources::Options& options, std::vector<DesiredObject>* desired);

// Works like ReadOwnedObject(). For a policy without the operator's label, it keeps only podSelector and
// policyTypes to save memory, because a large Kubernetes cluster can have thousands of such policies.
StatusOr<OwnedObject> ReadNetworkPolicy(const k8s::Json& object);

}  // namespace dohle::reconcile
