#include "operator/reconcile/cluster/controller_roll.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "operator/reconcile/cluster/cluster_roll.h"
#include "operator/reconcile/healing/heal_safety.h"
#include "operator/reconcile/rolling/wave.h"
#include "operator/reconcile/rough_duration.h"
#include "operator/resources/names.h"

namespace dohle::reconcile {
namespace {

bool IsRestart(const PlannedStep& step) {
  return step.restarts != kNoNode && resources::IsDedicated(step.restarts.value());
}

class Planner {
 public:
  Planner(const ControllerRollSight& sight, const std::vector<PlannedStep>& steps) : sight_(sight) {
    for (const PlannedStep& step : steps) {
      if (IsRestart(step)) due_.push_back(step.restarts);
    }
    std::sort(due_.begin(), due_.end(), [this](NodeId a, NodeId b) {
      return std::pair(a == Leader(), a) < std::pair(b == Leader(), b);
    });
  }

  // Returns the controllers to restart now. Sets `why` to the reason why the others wait, and `serves` to
  // true if the quorum may depend on the returned controller.
  std::vector<NodeId> Next(std::string* why, bool* serves) const {
    std::vector<NodeId> now = Unserving();
    *serves = now.empty();
    if (!now.empty()) {
      *why = "the controllers that are not ready restart first";
      return now;
    }
    for (const PodState& pod : sight_.pods) {
      *why = WhyNotSettled(pod);
      if (!why->empty()) return {};
    }
    if (sight_.topology == nullptr) {
      *why = "no broker answers, so the operator cannot check the quorum";
      return {};
    }
    *why = sight_.hold.empty() ? sight_.pause : sight_.hold;
    if (why->empty()) *why = WhyMissed(due_.front());
    if (!why->empty()) return {};
    *why = fmt::format("controller {} must restart first (remaining controllers: {})", due_.front().value(),
                       due_.size() - 1);
    return {due_.front()};
  }

  std::string WhyHalted() const {
    for (const PodState& pod : sight_.pods) {
      if (pod.ready) continue;
      if (!pod.trouble_message.empty()) return pod.trouble_message;
      const int64_t age_ms = pod.ready_since_ms > 0 ? sight_.now_ms - pod.ready_since_ms : 0;
      if (age_ms > sight_.ready_patience_ms)
        return fmt::format("controller {} has not been ready for {}", pod.broker.value(),
                           RoughDuration(age_ms));
    }
    return "";
  }

 private:
  NodeId Leader() const { return sight_.topology == nullptr ? kNoNode : sight_.topology->quorum.leader; }

  bool Moving(const PodState& pod) const {
    return pod.name.empty() || pod.deleting || sight_.changing(pod.broker);
  }

  std::string WhyNotSettled(const PodState& pod) const {
    const int32_t id = pod.broker.value();
    if (pod.deleting) return fmt::format("controller {} is being restarted", id);
    if (sight_.changing(pod.broker)) return fmt::format("the Pod of controller {} is changing", id);
    if (pod.name.empty()) return fmt::format("controller {} has no Pod yet", id);
    return pod.ready ? "" : fmt::format("controller {} is not ready", id);
  }

  // Returns true if `id` is a caught-up voter.
  bool Counts(NodeId id) const {
    const auto& voters = sight_.topology->quorum.voters;
    return std::any_of(voters.begin(), voters.end(), [&](const QuorumVoter& voter) {
      return voter.id == id && CaughtUpWithin(voter, kVoterLagLimitMs);
    });
  }

  // Returns why the quorum cannot spare `id`, or "". A quorum of one or two voters never can, so its voters
  // restart as soon as the others are caught up.
  std::string WhyMissed(NodeId id) const {
    const auto& voters = sight_.topology->quorum.voters;
    if (voters.size() > 2) return WhyNoRestart(*sight_.topology, id);
    for (const QuorumVoter& voter : voters) {
      if (voter.id != id && !Counts(voter.id))
        return fmt::format("voter {} has not caught up with the quorum leader", voter.id.value());
    }
    return "";
  }

  // Returns the outdated controllers that are neither ready nor caught up. The new configuration may repair
  // them.
  std::vector<NodeId> Unserving() const {
    std::vector<NodeId> unserving;
    bool any_ready = false, any_moving = false;
    for (const PodState& pod : sight_.pods) {
      any_ready = any_ready || pod.ready;
      any_moving = any_moving || Moving(pod);
      const bool due = std::find(due_.begin(), due_.end(), pod.broker) != due_.end();
      if (!due || pod.ready || Moving(pod)) continue;
      if (sight_.topology == nullptr || !Counts(pod.broker)) unserving.push_back(pod.broker);
    }
    // Without a topology, restart all of them if no controller is ready, and otherwise one at a time.
    if (sight_.topology != nullptr || unserving.empty() || !any_ready) return unserving;
    if (any_moving) return {};
    unserving.resize(1);
    return unserving;
  }

  const ControllerRollSight& sight_;
  std::vector<NodeId> due_;  // The controllers that need a restart, with the active one last.
};

}  // namespace

ControllerRoll PlanControllerRoll(const ControllerRollSight& sight, std::vector<PlannedStep>* steps) {
  std::erase_if(*steps, [&](const PlannedStep& step) {
    return IsRestart(step) && !sight.formation.StaysController(step.restarts.value());
  });
  ControllerRoll roll;
  roll.under_way = std::any_of(steps->begin(), steps->end(), IsRestart);
  if (!roll.under_way) return roll;
  const Planner planner(sight, *steps);
  std::string why;
  bool serves = false;
  const std::vector<NodeId> now = planner.Next(&why, &serves);
  roll.pause = "the controllers are restarted first";
  roll.halted = planner.WhyHalted();
  if (roll.halted.empty() && now.empty()) roll.halted = sight.hold;
  for (PlannedStep& step : *steps) {
    if (!IsRestart(step)) continue;
    step.shown.action = "RestartController";
    if (std::find(now.begin(), now.end(), step.restarts) != now.end()) {
      if (serves) step.action = RestartPermit(step.restarts, sight.spec, sight.now_ms);
      continue;
    }
    step.awaited = true;
    step.shown.blocked_by = why;
  }
  return roll;
}

}  // namespace dohle::reconcile
