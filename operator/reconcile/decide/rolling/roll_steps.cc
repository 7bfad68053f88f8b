#include "operator/reconcile/decide/rolling/roll_steps.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>

#include "lib/base/check.h"
#include "operator/reconcile/common/kafka/topology_queries.h"
#include "operator/reconcile/common/message_text.h"
#include "operator/reconcile/decide/plan/safety.h"
#include "operator/reconcile/decide/rolling/template_trial.h"
#include "operator/resources/names.h"
#include "operator/resources/node_requests.h"
#include "operator/resources/node_text.h"
#include "operator/resources/pod_settings.h"

namespace dohle::reconcile {
namespace {

PlannedStep Election(const RollPlan& roll, const ClusterResource& cluster) {
  const std::string reason = "the preferred replica takes over the leadership of " +
                             CountPartitions(roll.preferred_elections).Text("partition");
  return {{"ElectLeaders", ObjectText(cluster), reason},
          KafkaAction(ElectPreferredLeaders{roll.preferred_elections})};
}

// Plans the trial (template_trial.h) of the Pod template that the `pending` restarts would apply. All of them
// must belong to nodes with `role`.
TemplateTrial TrialOf(const RestartInput& input, Role role, const std::vector<PendingRestart>& pending) {
  for (const PendingRestart& restart : pending) {
    if (restart.wish.replacement == nullptr) continue;
    const StatusOr<k8s::ObjectMeta> meta = k8s::ReadMeta(*restart.wish.replacement);
    if (!meta.ok()) continue;
    return PlanTemplateTrial(
        WithRole(input.pods, role),
        resources::RecordedPodTemplate(meta->Annotation(resources::kPodSettingsAnnotation)),
        resources::PodTemplateOf(input.cluster.spec, role).trial_seconds, input.now_ms);
  }
  return {};
}

RestartSteps PlanRestartsOfRole(const RestartInput& input, Role role, std::vector<PendingRestart> pending,
                                const std::string& pause) {
  std::erase_if(pending, [&](const PendingRestart& restart) {
    const int32_t id = restart.wish.node.value();
    return resources::RoleOf(id) != role || (role == Role::kController && input.membership.IsLeaving(id));
  });
  const TemplateTrial trial = TrialOf(input, role, pending);
  std::vector<RollNode> nodes = RollNodes(WithRole(input.pods, role), pending, input.changing);
  for (RollNode& node : nodes) {
    node.first = Has(trial.restart_first, node.id);
    node.keep = input.kept.contains(node.id.value());
  }
  const api::ClusterSpec& spec = input.cluster.spec;
  const RollLimits limits{
      .max_unavailable = trial.one_at_a_time
                             ? 1
                             : MaxUnavailable(spec.roll.max_unavailable, static_cast<int32_t>(nodes.size())),
      .has_stopped_members = WithRole(input.membership.members, role).size() > nodes.size(),
      .ready_timeout_ms = spec.roll.ready_timeout_seconds * int64_t{1000}};
  const RollPlan roll =
      PlanRoll(nodes, input.topology, limits, input.now_ms, input.hold.empty() ? trial.hold : input.hold,
               pause.empty() ? trial.pause : pause);
  DOHLE_CHECK(role == Role::kBroker || !roll.needs_permit() || roll.wave.size() == 1);
  RestartSteps steps = StepsOfRoll(roll, pending, input.cluster);
  for (PlannedStep& step : steps.restarts) {
    if (step.blocked() && roll.wait_reason == trial.pause) step.obstacle->intended = true;
  }
  return steps;
}

// Returns why the serving node `id` cannot restart now.
std::optional<Obstacle> RequestObstacle(const RestartInput& input, NodeId id) {
  const Node& node = input.membership.nodes[id.value()];
  const resources::Member* member = input.membership.Find(id.value());
  const auto offline = [](const Claim& claim) { return claim.failed || claim.unwritable; };
  // A restart that brings back an offline log directory does not wait for other operations, because a drain
  // may need the replicas or the space in that directory. ClusterPlanner still delays such a restart while
  // the voters change.
  const bool repairs = member != nullptr && member->runs && std::ranges::any_of(node.claims, offline);
  if (!input.pause.empty() && (!repairs || input.membership.controller_replacement.node))
    return Obstacle::Brief(input.pause);
  for (const PodState& other : input.pods) {
    if (other.id != id && (!other.ready || input.changing(other.id)))
      return Obstacle::Brief(fmt::format("{} is not ready", resources::NodeText(other.id.value())));
  }
  return Judge(Intent::kRestart, node, input.topology);
}

// Plans the restarts of single nodes that users request with `kubectl dohle restart`. Unlike a rolling restart,
// such a restart waits neither for a maintenance window nor for the node's own replicas to be in sync, because
// it is often meant to repair them. The function is pure.
//
// Returns a step for each request. At most one is runnable, and none if one of `others` deletes a Pod now.
// RestartInput::hold and RestartInput::kept are ignored.
PlannedSteps PlanRequestedRestarts(const RestartInput& input, const PlannedSteps& others) {
  bool busy = std::ranges::any_of(
      others, [](const PlannedStep& step) { return step.runnable() && step.wish() != nullptr; });
  PlannedSteps steps;
  for (const PodState& pod : input.pods) {
    const std::string annotation = resources::RestartAnnotation(pod.id.value());
    if (pod.uid.empty() || pod.deleting || input.cluster.meta.Annotation(annotation) != pod.uid) continue;
    const bool serves = pod.ready || (input.topology != nullptr && IsServing(*input.topology, pod.id));
    const bool only_broker = pod.role() == Role::kBroker && input.membership.brokers().size() == 1;
    const Intent intent = serves && !only_broker ? Intent::kRestart : Intent::kRestartAtOnce;
    PlannedStep step = RestartStep({{intent, pod.id, PodKey(pod), pod.uid},
                                    fmt::format("the annotation {} requests a restart", annotation)});
    if (busy) {
      step.obstacle = Obstacle::Brief("another restart comes first");
    } else if (intent == Intent::kRestart) {
      step.obstacle = RequestObstacle(input, pod.id);
    }
    // Clear the action of a blocked restart. It would otherwise suspend the movement of replicas, which may
    // be what removes its obstacle.
    if (step.blocked()) step.action = std::monostate();
    busy = busy || step.runnable();
    steps.push_back(std::move(step));
  }
  return steps;
}

}  // namespace

RestartSteps PlanRestarts(const RestartInput& input, const std::vector<PendingRestart>& pending) {
  RestartSteps controllers = PlanRestartsOfRole(input, Role::kController, pending, input.pause);
  DOHLE_CHECK(controllers.elections.empty());
  std::string pause = input.pause;
  if (pause.empty() && !controllers.restarts.empty()) pause = "the controllers are restarted first";
  // Once the old Pod of the last controller is deleted, its restart is no longer pending, although the
  // controller is still down. The brokers therefore also wait until every controller is ready.
  for (const PodState& pod : input.pods) {
    if (pause.empty() && !pending.empty() && pod.role() == Role::kController && !pod.ready &&
        !input.membership.IsLeaving(pod.id.value()))
      pause = fmt::format("controller {} is not ready", pod.id.value());
  }
  RestartSteps steps = PlanRestartsOfRole(input, Role::kBroker, pending, pause);
  steps.restarts = Concatenate(std::move(controllers.restarts), std::move(steps.restarts));
  if (steps.halted.empty()) steps.halted = controllers.halted;
  steps.requested = PlanRequestedRestarts(input, steps.restarts);
  return steps;
}

std::vector<RollNode> RollNodes(std::span<const PodState> pods, const std::vector<PendingRestart>& pending,
                                const std::function<bool(NodeId)>& changing) {
  std::vector<RollNode> nodes;
  for (const PodState& pod : pods) {
    const bool outdated = std::ranges::any_of(
        pending, [&](const PendingRestart& restart) { return restart.wish.node == pod.id; });
    nodes.push_back({pod, outdated, changing(pod.id)});
  }
  return nodes;
}

RestartSteps StepsOfRoll(const RollPlan& roll, const std::vector<PendingRestart>& pending,
                         const ClusterResource& cluster) {
  std::vector<PendingRestart> wave;
  for (const NodeId id : roll.wave) {
    std::ranges::copy_if(pending, std::back_inserter(wave),
                         [&](const PendingRestart& restart) { return restart.wish.node == id; });
  }
  RestartSteps steps{.halted = roll.halted};
  if (!roll.preferred_elections.empty()) steps.elections.push_back(Election(roll, cluster));
  auto next = wave.begin();
  for (const PendingRestart& restart : pending) {
    if (!Has(roll.wave, restart.wish.node)) {
      PlannedStep& step = steps.restarts.emplace_back(RestartStep(restart));
      step.obstacle = roll.wait_reason.empty() ? Obstacle{} : Obstacle::Brief(roll.wait_reason);
      continue;
    }
    if (!roll.wave_reason.empty()) next->reason += "; " + roll.wave_reason;
    next->wish.intent = roll.intent;
    steps.restarts.push_back(RestartStep(std::move(*next++)));
  }
  DOHLE_CHECK(next == wave.end());
  return steps;
}

}  // namespace dohle::reconcile
