#include "operator/reconcile/rolling/controller_roll.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "operator/reconcile/common/rough_duration.h"
#include "operator/reconcile/healing/heal_safety.h"
#include "operator/reconcile/rolling/roll_steps.h"
#include "operator/reconcile/rolling/wave.h"
#include "operator/resources/names.h"

namespace dohle::reconcile {
namespace {

bool IsRestart(const PlannedStep& step) {
  return step.restarts != kNoNode && resources::IsDedicated(step.restarts.value());
}

class Planner {
 public:
  Planner(const ControllerRollInput& input, const std::vector<PlannedStep>& steps) : input_(input) {
    for (const PlannedStep& step : steps) {
      if (IsRestart(step)) due_.push_back(step.restarts);
    }
    std::sort(due_.begin(), due_.end(), [this](NodeId a, NodeId b) {
      return std::pair(a == Leader(), a) < std::pair(b == Leader(), b);
    });
  }

  // Returns the controllers to restart now. Sets `blocker` to the reason why the others wait, and `needs_permit` to
  // true if the quorum may depend on the returned controller.
  std::vector<NodeId> Next(std::string* blocker, bool* needs_permit) const {
    std::vector<NodeId> now = DownControllers();
    *needs_permit = now.empty();
    if (!now.empty()) {
      *blocker = "the controllers that are not ready restart first";
      return now;
    }
    for (const PodState& pod : input_.pods) {
      *blocker = PodBlocker(pod);
      if (!blocker->empty()) return {};
    }
    if (input_.topology == nullptr) {
      *blocker = "no broker answers, so the operator cannot check the quorum";
      return {};
    }
    *blocker = input_.hold.empty() ? input_.pause : input_.hold;
    if (blocker->empty()) *blocker = QuorumBlocker(due_.front());
    if (!blocker->empty()) return {};
    *blocker = fmt::format("controller {} must restart first (remaining controllers: {})",
                           due_.front().value(), due_.size() - 1);
    return {due_.front()};
  }

  std::string HaltReason() const {
    for (const PodState& pod : input_.pods) {
      if (pod.ready) continue;
      if (!pod.problem_message.empty()) return pod.problem_message;
      const int64_t age_ms = pod.ready_since_ms > 0 ? input_.now_ms - pod.ready_since_ms : 0;
      if (age_ms > input_.ready_timeout_ms)
        return fmt::format("controller {} has not been ready for {}", pod.broker.value(),
                           RoughDuration(age_ms));
    }
    return "";
  }

 private:
  NodeId Leader() const { return input_.topology == nullptr ? kNoNode : input_.topology->quorum.leader; }

  bool IsChanging(const PodState& pod) const {
    return pod.name.empty() || pod.deleting || input_.changing(pod.broker);
  }

  std::string PodBlocker(const PodState& pod) const {
    const int32_t id = pod.broker.value();
    if (pod.deleting) return fmt::format("controller {} is being restarted", id);
    if (input_.changing(pod.broker)) return fmt::format("the Pod of controller {} is changing", id);
    if (pod.name.empty()) return fmt::format("controller {} has no Pod yet", id);
    return pod.ready ? "" : fmt::format("controller {} is not ready", id);
  }

  // Returns true if `id` is a caught-up voter.
  bool IsCaughtUpVoter(NodeId id) const {
    const auto& voters = input_.topology->quorum.voters;
    return std::any_of(voters.begin(), voters.end(), [&](const QuorumVoter& voter) {
      return voter.id == id && CaughtUpWithin(voter, kVoterLagLimitMs);
    });
  }

  // Returns why the quorum cannot spare `id`, or "". A quorum of one or two voters never can, so its voters
  // restart as soon as the others are caught up.
  std::string QuorumBlocker(NodeId id) const {
    const auto& voters = input_.topology->quorum.voters;
    if (voters.size() > 2) return RestartBlocker(*input_.topology, id);
    for (const QuorumVoter& voter : voters) {
      if (voter.id != id && !IsCaughtUpVoter(voter.id))
        return fmt::format("voter {} has not caught up with the quorum leader", voter.id.value());
    }
    return "";
  }

  // Returns the outdated controllers that are neither ready nor caught up. The new configuration may repair
  // them.
  std::vector<NodeId> DownControllers() const {
    std::vector<NodeId> down;
    bool any_ready = false, any_moving = false;
    for (const PodState& pod : input_.pods) {
      any_ready = any_ready || pod.ready;
      any_moving = any_moving || IsChanging(pod);
      const bool due = std::find(due_.begin(), due_.end(), pod.broker) != due_.end();
      if (!due || pod.ready || IsChanging(pod)) continue;
      if (input_.topology == nullptr || !IsCaughtUpVoter(pod.broker)) down.push_back(pod.broker);
    }
    // Without a topology, restart all of them if no controller is ready, and otherwise one at a time.
    if (input_.topology != nullptr || down.empty() || !any_ready) return down;
    if (any_moving) return {};
    down.resize(1);
    return down;
  }

  const ControllerRollInput& input_;
  std::vector<NodeId> due_;  // The controllers that need a restart, with the active one last.
};

}  // namespace

ControllerRoll PlanControllerRoll(const ControllerRollInput& input, std::vector<PlannedStep>* steps) {
  std::erase_if(*steps, [&](const PlannedStep& step) {
    return IsRestart(step) && !input.membership.IsDesiredController(step.restarts.value());
  });
  ControllerRoll roll;
  roll.in_progress = std::any_of(steps->begin(), steps->end(), IsRestart);
  if (!roll.in_progress) return roll;
  const Planner planner(input, *steps);
  std::string blocker;
  bool needs_permit = false;
  const std::vector<NodeId> now = planner.Next(&blocker, &needs_permit);
  roll.pause = "the controllers are restarted first";
  roll.halted = planner.HaltReason();
  if (roll.halted.empty() && now.empty()) roll.halted = input.hold;
  for (PlannedStep& step : *steps) {
    if (!IsRestart(step)) continue;
    step.description.action = "RestartController";
    if (std::find(now.begin(), now.end(), step.restarts) != now.end()) {
      if (needs_permit) step.action = RestartPermit(step.restarts, input.spec, input.now_ms);
      continue;
    }
    step.waiting = true;
    step.description.blocked_by = blocker;
  }
  return roll;
}

}  // namespace dohle::reconcile
