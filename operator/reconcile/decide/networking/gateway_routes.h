// Observes the Gateway API routes of a Cluster, and adds the routes that it needs to its desired objects.
//
// The Gateway API is optional, and its CRDs can be installed or removed at any time. The operator therefore
// has no informer for routes. It lists them in each pass, and only for a Cluster that uses them.
#pragma once

#include <array>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/status.h"
#include "lib/env/task.h"
#include "operator/k8s/client.h"
#include "operator/reconcile/common/conditions.h"
#include "operator/reconcile/common/kafka/topology.h"
#include "operator/reconcile/decide/membership/membership.h"
#include "operator/reconcile/decide/plan/node_decisions.h"
#include "operator/reconcile/observe/state/cluster_resource.h"
#include "operator/reconcile/observe/state/live_objects.h"

namespace dohle::reconcile {

struct RoutesOfKind {
  k8s::Resource resource;  // The version in which the routes were listed.
  // The result of listing the routes. It is kNotFound if the API server serves no version of the kind.
  Status status = {};
  OwnedObjects routes = {};
};

// The kinds are independent, because each has its own CRD and its own permission.
struct ObservedRoutes {
  RoutesOfKind tcp{k8s::kTcpRoutes};
  RoutesOfKind tls{k8s::kTlsRoutes};

  std::array<const RoutesOfKind*, 2> kinds() const { return {&tcp, &tls}; }
};

// States whether the Gateway has accepted the routes. A problem appears in the condition Degraded.
struct RoutesCondition {
  bool ready = false;
  std::string_view reason;
  std::string message;
  bool transient = false;  // True if the problem usually clears within seconds.
};

// Returns true if a listener of `spec` has the type Gateway.
bool HasGatewayListener(const api::ClusterSpec& spec);

// Lists the routes that carry the label of `cluster`, in the newest version that the API server serves.
// `client` must outlive the task, which must run on the client's executor.
env::Task<ObservedRoutes> ListRoutes(k8s::Client* client, k8s::ObjectName cluster);

// Adds the routes of all brokers in `membership`, unless their kind could not be listed. The
// function is pure.
//
// The function also blocks the Pod of a new broker while the Gateway has accepted the bootstrap route but not
// that broker's route. Otherwise the broker would receive partitions that external clients cannot reach. A
// broker counts as new only if `topology` is known and does not list it, so a Gateway never keeps an existing
// broker from restarting.
void AddRoutes(const ClusterResource& cluster, const Membership& membership, const ObservedRoutes& observed,
               const Topology* topology, NodeDecisions* decisions);

// Returns the condition, or nullopt if the Cluster neither needs nor has routes. The function is pure.
std::optional<RoutesCondition> RoutesConditionOf(const ClusterResource& cluster, const Membership& membership,
                                                 const ObservedRoutes& observed);

}  // namespace dohle::reconcile
