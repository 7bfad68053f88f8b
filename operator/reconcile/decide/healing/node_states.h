// Fetches the state of the Nodes behind Pods that are down or unschedulable. Nodes are read individually and
// only in those cases, so the operator needs no permission to read Nodes while the cluster is healthy.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "lib/env/task.h"
#include "operator/k8s/client.h"
#include "operator/reconcile/decide/plan/node_decisions.h"
#include "operator/reconcile/observe/state/node.h"

namespace dohle::reconcile {

struct NodeStates {
  std::map<std::string, NodeState> by_name;  // The state of a Node that is not listed is unknown.
  // The claims whose volumes are accessible only on Claim::host. A network volume is not listed, because it
  // outlives that Node.
  std::set<std::string> local_claims;
  std::set<std::string> cordoned;  // The Nodes among `by_name` that accept no new Pods.

  // Sets PodState::node_state and Claim::host_state. If its volume keeps a Pod from being scheduled, this also adds the
  // cause and the remedy to PodState::problem_message.
  void AddTo(Nodes* nodes) const;
};

// Converts the result of getting a Node. NotFound means kGone, and any other error means kUnknown.
NodeState ReadNodeState(const StatusOr<k8s::Json>& node);

// Returns true if the node affinity of the PersistentVolume `volume` allows only `node`.
bool IsOnlyOn(const k8s::Json& volume, std::string_view node);

// Kubernetes does not record the Node of a claim that was bound to an existing volume, such as a static or
// reattached one. This function records the Node of the claim's Pod in kHostAnnotation instead. The Node
// cannot be derived from the volume's node affinity, because that refers to a label, whose value need not be
// the Node's name.
void RecordHosts(const Nodes& nodes, NodeDecisions* decisions);

// Fetches the Nodes of the Pods that are kStuckMs past their deletion deadline, have not been ready for that
// long or have a silent kubelet, and the Nodes of the local volumes of unschedulable Pods.
// `now_ms` is the wall-clock time. `client` must outlive the returned task. The task never fails. A Node that
// cannot be read is kUnknown, and a PersistentVolume that cannot be read does not count as local.
env::Task<NodeStates> FindNodeStates(k8s::Client* client, Nodes nodes, int64_t now_ms);

}  // namespace dohle::reconcile
