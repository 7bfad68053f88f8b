// Chooses the nodes that stay stopped at the user's request, because the annotation dohle.dev/stop lists them
// or the Cluster is hibernated. In both functions, `members` lists all nodes, sorted by ID. The functions are
// pure.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "operator/reconcile/common/kafka/topology.h"
#include "operator/reconcile/observe/state/cluster_resource.h"
#include "operator/reconcile/observe/state/node.h"
#include "operator/resources/member.h"

namespace dohle::reconcile {

struct StoppedNodes {
  std::vector<int32_t> nodes;
  std::string refusal;  // The reason why not all controllers in the annotation are stopped, or "".
};

// Returns the nodes that the stop annotation stops. Its value "*" means all brokers. The dedicated
// controllers always keep a majority. If the annotation names too many of them, no further one is stopped.
StoppedNodes ChooseStoppedNodes(const ClusterResource& cluster, const Nodes& nodes,
                                std::span<const resources::Member> members);

// Returns the nodes that must be stopped by now if spec.hibernated is set. They stop in an order that keeps
// the quorum available for as many controlled shutdowns as possible. `topology` is null if the cluster could
// not be observed, and all brokers stop at once in that case.
std::vector<int32_t> ChooseHibernatedNodes(const ClusterResource& cluster, const Nodes& nodes,
                                           std::span<const resources::Member> members,
                                           const Topology* topology);

}  // namespace dohle::reconcile
