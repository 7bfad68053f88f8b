#include "operator/reconcile/decide/membership/node_racks.h"

#include <fmt/format.h>

#include <nlohmann/json.hpp>
#include <utility>

#include "operator/reconcile/common/ownership/ownership.h"
#include "operator/reconcile/decide/plan/planned_step.h"
#include "operator/reconcile/observe/state/live_objects.h"
#include "operator/reconcile/observe/state/node.h"
#include "operator/resources/names.h"

namespace dohle::reconcile {
namespace {

using k8s::Json;

// Sets the rack or the problem in `finding` from `node`. Returns false if the rack cannot be determined at
// the moment.
bool ReadNode(const StatusOr<Json>& node, const std::string& label, RackFinding& finding) {
  if (absl::IsPermissionDenied(node.status())) {
    finding.problem =
        "The brokers have no rack, because the operator may not read Nodes. Grant it `get` on Nodes "
        "(rbac.readNodes in the Helm chart), or set spec.rack.topologyKey to \"\".";
    return true;
  }
  if (!node.ok()) {
    finding.problem =
        fmt::format("The broker on Node {} has no rack, because the operator cannot read the Node: {}",
                    finding.node, Message(node.status()));
    return finding.started_without_rack;
  }
  const auto meta = k8s::ReadMeta(*node);
  if (!meta.ok()) return false;
  finding.rack = meta->Label(label);
  if (finding.rack.empty()) {
    finding.problem = fmt::format(
        "The broker on Node {} has no rack, because the Node has no label {}. Label the Node, or change "
        "spec.rack.",
        finding.node, label);
  }
  return true;
}

}  // namespace

env::Task<RackFindings> FindRacks(k8s::Client* client, std::shared_ptr<const ClusterResource> cluster,
                                  LiveObjects live) {
  RackFindings findings;
  const std::string spec_label = cluster->spec.rack_topology_key.value_or("");
  const std::vector<PodState> pods = LivePods(*cluster, live);
  for (const PodState& pod : pods) {
    if (pod.node.empty() || pod.deleting || !pod.owned) continue;
    const bool broker = pod.role() == resources::Role::kBroker;
    // A waiting Pod gets the rack of its own revision, even if spec.rack has been changed or removed since.
    const bool waits = broker && !pod.rack && pod.zone.empty() && !pod.zone_label.empty();
    const std::string& label = waits ? pod.zone_label : spec_label;
    if (label.empty()) continue;
    RackFinding finding;
    finding.pod_uid = pod.uid;
    finding.node = pod.node;
    // A change of spec.rack.topologyKey restarts the brokers, but not the controllers. The zone that a
    // controller's Pod records may therefore refer to the previous label, and is then read again.
    if (broker || pod.zone_label == label) finding.rack = pod.zone;
    if (!broker) finding.label = label;
    finding.started_without_rack = broker && pod.rack && pod.rack->empty();
    bool known = !finding.rack.empty();
    if (!known) {
      const k8s::ObjectName node_name{"", finding.node};
      const StatusOr<Json> node = co_await client->Get(k8s::kNodes, node_name);
      known = ReadNode(node, label, finding);
      if (label != spec_label) finding.problem.clear();  // Its advice would not apply to the current spec.
    }
    // A controller works without a rack, so the status only reports its zone as unknown.
    if (known && (broker || !finding.rack.empty())) findings.emplace(pod.name, std::move(finding));
  }
  co_return findings;
}

void AddRacks(const RackFindings& findings, const Nodes& nodes, NodeDecisions* decisions) {
  for (const auto& [id, node] : nodes.by_id) {
    const auto found = findings.find(node.pod.name);
    if (found == findings.end() || node.pod.uid != found->second.pod_uid) continue;
    const RackFinding& finding = found->second;
    PodDecisions& pod = decisions->pods[id];
    pod.Annotate(resources::kRackNodeAnnotation, finding.node);
    pod.Annotate(resources::kRackAnnotation, finding.rack);
    if (!finding.label.empty()) pod.Annotate(resources::kZoneLabelAnnotation, finding.label);
    // A new Pod may be scheduled on another Node, and must not get this rack.
    pod.uid = finding.pod_uid;
    pod.needs_rack = finding.started_without_rack && !finding.rack.empty();
  }
}

std::string RackProblem(const RackFindings& findings) {
  for (const auto& [pod, finding] : findings) {
    if (!finding.problem.empty()) return finding.problem;
  }
  return "";
}

}  // namespace dohle::reconcile
