#include "operator/reconcile/rolling/roll_steps.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <utility>

#include "lib/base/check.h"
#include "operator/reconcile/common/message_text.h"

namespace dohle::reconcile {
namespace {

PlannedStep Election(const RollPlan& roll, const ClusterResource& cluster) {
  const auto& [topic, partition] = roll.preferred_elections.front();
  const std::string reason =
      fmt::format("the preferred replica takes over the leadership of {}, such as {}-{}",
                  CountText(roll.preferred_elections.size(), "partition"), topic, partition);
  return {{"ElectLeaders", ObjectText(cluster), reason},
          KafkaAction(ElectPreferredLeaders{roll.preferred_elections})};
}

RestartSteps PlanRestartsOfRole(const RestartInput& input, Role role, std::vector<PendingRestart> pending,
                                const std::string& pause) {
  std::erase_if(pending, [&](const PendingRestart& restart) {
    const int32_t id = restart.action.node.value();
    return resources::RoleOf(id) != role || (role == Role::kController && input.membership.IsLeaving(id));
  });
  const std::vector<RollNode> nodes = RollNodes(WithRole(input.pods, role), pending, input.changing);
  const api::ClusterSpec& spec = input.cluster.spec;
  const RollLimits limits{
      .max_unavailable = MaxUnavailable(spec.roll.max_unavailable, static_cast<int32_t>(nodes.size())),
      .ready_timeout_ms = spec.roll.ready_timeout_seconds * int64_t{1000}};
  const RollPlan roll = PlanRoll(nodes, input.topology, limits, input.now_ms, input.hold, pause);
  DOHLE_CHECK(role == Role::kBroker || !roll.needs_permit || roll.wave.size() == 1);
  return StepsOfRoll(roll, pending, input.cluster, input.now_ms);
}

}  // namespace

RestartSteps PlanRestarts(const RestartInput& input, const std::vector<PendingRestart>& pending) {
  RestartSteps controllers = PlanRestartsOfRole(input, Role::kController, pending, input.pause);
  DOHLE_CHECK(controllers.elections.empty());
  const bool controllers_first = input.pause.empty() && !controllers.restarts.empty();
  RestartSteps steps = PlanRestartsOfRole(
      input, Role::kBroker, pending, controllers_first ? "the controllers are restarted first" : input.pause);
  steps.restarts = Concatenate(std::move(controllers.restarts), std::move(steps.restarts));
  if (steps.halted.empty()) steps.halted = controllers.halted;
  return steps;
}

std::vector<RollNode> RollNodes(std::span<const PodState> pods, const std::vector<PendingRestart>& pending,
                                const std::function<bool(NodeId)>& changing) {
  std::vector<RollNode> nodes;
  for (const PodState& pod : pods) {
    const bool outdated = std::ranges::any_of(
        pending, [&](const PendingRestart& restart) { return restart.action.node == pod.id; });
    nodes.push_back({.id = pod.id,
                     .pod = !pod.name.empty(),
                     .ready = pod.ready,
                     .deleting = pod.deleting,
                     .since_ms = pod.ready_since_ms,
                     .restart = outdated,
                     .changing = changing(pod.id),
                     .problem = pod.problem_message});
  }
  return nodes;
}

RestartSteps StepsOfRoll(const RollPlan& roll, const std::vector<PendingRestart>& pending,
                         const ClusterResource& cluster, int64_t now_ms) {
  std::vector<PendingRestart> wave;
  for (const NodeId id : roll.wave) {
    std::ranges::copy_if(pending, std::back_inserter(wave),
                         [&](const PendingRestart& restart) { return restart.action.node == id; });
  }
  RestartSteps steps{.halted = roll.halted};
  if (!roll.preferred_elections.empty()) steps.elections.push_back(Election(roll, cluster));
  auto next = wave.begin();
  for (const PendingRestart& restart : pending) {
    if (!Has(roll.wave, restart.action.node)) {
      PlannedStep& step = steps.restarts.emplace_back(RestartStep(restart));
      step.waiting = true;
      step.description.blocked_by = roll.wait_reason;
      continue;
    }
    if (!roll.wave_reason.empty()) next->reason += "; " + roll.wave_reason;
    if (roll.needs_permit) next->action.permit = RestartPermit(next->action.node, cluster.spec, now_ms);
    steps.restarts.push_back(RestartStep(std::move(*next++)));
  }
  DOHLE_CHECK(next == wave.end());
  return steps;
}

}  // namespace dohle::reconcile
