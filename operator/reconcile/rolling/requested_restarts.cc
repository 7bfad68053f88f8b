#include "operator/reconcile/rolling/requested_restarts.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>

#include "operator/reconcile/kafka/topology_queries.h"
#include "operator/resources/node_requests.h"
#include "operator/resources/node_text.h"

namespace dohle::reconcile {
namespace {

// Returns why the cluster cannot spare the serving node `id`, or "" if it can.
std::string RequestBlocker(const RestartInput& input, NodeId id) {
  if (!input.pause.empty()) return input.pause;
  for (const PodState& other : input.pods) {
    if (other.id != id && (!other.ready || input.changing(other.id)))
      return fmt::format("{} is not ready", resources::NodeText(other.id.value()));
  }
  if (input.topology == nullptr)
    return "no broker answers, so the operator cannot check whether the replicas are in sync";
  for (const PartitionInfo& partition : input.topology->partitions) {
    if (Has(partition.in_sync, id) && std::ssize(partition.in_sync) < partition.replication_factor())
      return fmt::format("partition {} has other replicas that are not in sync",
                         NameOf(*input.topology, partition));
  }
  // A quorum of one or two voters can never spare a voter, so waiting would not help.
  return input.topology->quorum.voters.size() > 2 ? RestartBlocker(*input.topology, id) : "";
}

}  // namespace

PlannedSteps PlanRequestedRestarts(const RestartInput& input, const PlannedSteps& others) {
  bool busy = std::ranges::any_of(
      others, [](const PlannedStep& step) { return step.runnable() && step.deletion() != nullptr; });
  PlannedSteps steps;
  for (const PodState& pod : input.pods) {
    const std::string annotation = resources::RestartAnnotation(pod.id.value());
    if (pod.uid.empty() || pod.deleting || input.cluster.meta.Annotation(annotation) != pod.uid) continue;
    const bool serves = pod.ready || (input.topology != nullptr && IsServing(*input.topology, pod.id));
    const bool only_broker = pod.role() == Role::kBroker && input.membership.brokers().size() == 1;
    RestartNode restart{.node = pod.id,
                        .pod = {{k8s::kPods, {input.cluster.meta.name.ns, pod.name}}, pod.uid}};
    std::string blocker;
    if (busy) {
      blocker = "another restart comes first";
    } else if (serves && !only_broker) {
      blocker = RequestBlocker(input, pod.id);
      restart.permit = RestartPermit(pod.id, input.cluster.spec, input.now_ms);
    }
    PlannedStep step =
        RestartStep({std::move(restart), fmt::format("the annotation {} requests a restart", annotation)});
    step.description.blocked_by = std::move(blocker);
    step.waiting = step.blocked();
    // A waiting restart must not suspend the moves that may remove its obstacle.
    if (step.waiting) step.action = std::monostate();
    busy = busy || step.runnable();
    steps.push_back(std::move(step));
  }
  return steps;
}

}  // namespace dohle::reconcile
