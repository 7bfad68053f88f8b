// Determines the rack of each node from the label spec.rack.topologyKey of its Node. The operator reads the
// label once the Pod is scheduled and passes it to the Pod in annotations (see resources/pod.h). Brokers
// therefore need no RBAC permissions, and the operator only needs `get` on Nodes.
//
// If that permission or the label is missing, the broker starts without a rack, and the Cluster's status
// explains why. The broker is restarted as soon as its rack is known. A later change of the label takes
// effect with the next Pod.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "lib/env/task.h"
#include "operator/k8s/client.h"
#include "operator/reconcile/decide/plan/node_decisions.h"
#include "operator/reconcile/decide/plan/object_steps.h"
#include "operator/reconcile/observe/state/cluster_resource.h"

namespace dohle::reconcile {

struct RackFinding {
  std::string pod_uid;
  std::string node;
  std::string rack;                   // It is "" if there is no rack, and `problem` then explains why.
  bool started_without_rack = false;  // True if the Pod's annotations already state that it has no rack.
  std::string problem;     // A description of the problem with its remedy, or "" if none is to be reported.
  std::string label = {};  // The node label that was read. It is only set for a dedicated controller.
};
using RackFindings = std::map<std::string, RackFinding>;  // Keyed by Pod name.

// Returns the racks of the scheduled Pods. A rack is the value of a label of the Pod's Node. For a Pod that
// is still waiting for its rack, the function reads the label that was configured when the Pod was created.
// For the other Pods, it uses spec.rack.topologyKey, and omits them if that is unset.
//
// A Node is read only for a Pod that has no rack yet and is not pinned to a zone. A new Pod is omitted if its
// Node cannot be read at the moment. `client` must outlive the returned task.
env::Task<RackFindings> FindRacks(k8s::Client* client, std::shared_ptr<const ClusterResource> cluster,
                                  LiveObjects live);

// Gives each Pod its rack annotations, unless it was replaced after FindRacks() examined it. A broker that started
// without a rack restarts once its rack is known.
void AddRacks(const RackFindings& findings, const Nodes& nodes, NodeDecisions* decisions);

// Returns the first problem in `findings`, or "" if there is none.
std::string RackProblem(const RackFindings& findings);

}  // namespace dohle::reconcile
