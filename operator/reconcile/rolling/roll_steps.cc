#include "operator/reconcile/rolling/roll_steps.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "operator/reconcile/common/message_text.h"
#include "operator/resources/names.h"

namespace dohle::reconcile {
namespace {

// This key exists only in Dohle. The active controller grants or refuses the change.
constexpr const char* kRestartPermit = "dohle.restart.permit.until.ms";
// The duration of a permit in addition to the termination grace period.
constexpr int64_t kPermitMs = 60'000;
constexpr int64_t kMaxPermitDurationMs = 15 * 60'000;  // The controller grants no longer permits.

template <typename Action>
bool HasAction(const PlannedStep& step) {
  return step.action != nullptr && std::holds_alternative<Action>(*step.action);
}

PlannedStep Election(const RollPlan& roll, const ClusterResource& cluster) {
  PlannedStep step;
  step.kind = PlannedStep::Kind::kKafka;
  step.resource = k8s::kClusters;
  step.name = cluster.meta.name;
  step.action = std::make_shared<const KafkaAction>(ElectPreferredLeaders{roll.preferred_elections});
  step.description.action = "ElectLeaders";
  step.description.object = "Cluster/" + cluster.meta.name.name;
  step.description.reason =
      fmt::format("the preferred replica takes over the leadership of {}, such as {}-{}",
                  CountText(roll.preferred_elections.size(), "partition"),
                  roll.preferred_elections.front().first, roll.preferred_elections.front().second);
  return step;
}

// Sorts the steps of `wave` into the wave's order. All other steps keep their positions.
void Order(const std::vector<NodeId>& wave, std::vector<PlannedStep>* steps) {
  const auto wave_position = [&](const PlannedStep& step) {
    return std::find(wave.begin(), wave.end(), step.restarts) - wave.begin();
  };
  std::vector<PlannedStep> wave_steps;
  for (PlannedStep& step : *steps) {
    if (step.restarts != kNoNode && wave_position(step) < std::ssize(wave)) wave_steps.push_back(step);
  }
  std::stable_sort(wave_steps.begin(), wave_steps.end(), [&](const PlannedStep& a, const PlannedStep& b) {
    return wave_position(a) < wave_position(b);
  });
  auto next = wave_steps.begin();
  for (PlannedStep& step : *steps) {
    if (step.restarts != kNoNode && wave_position(step) < std::ssize(wave)) step = std::move(*next++);
  }
}

}  // namespace

std::shared_ptr<const KafkaAction> RestartPermit(NodeId broker, const api::ClusterSpec& spec,
                                                 int64_t now_ms) {
  const int64_t length_ms = std::min(kPermitMs + spec.termination_grace_period_seconds * int64_t{1000},
                                     kMaxPermitDurationMs - kPermitMs);
  AlterConfigs::Change change;
  change.kind = AlterConfigs::Kind::kBroker;
  change.name = fmt::format("{}", broker.value());
  change.key = kRestartPermit;
  change.value = fmt::format("{}", now_ms + length_ms);
  change.forward_to_controller = resources::IsDedicated(broker.value());
  AlterConfigs action;
  action.changes.push_back(std::move(change));
  return std::make_shared<const KafkaAction>(std::move(action));
}

std::vector<RollBroker> RollBrokers(const std::vector<PodState>& pods, const std::vector<PlannedStep>& steps,
                                    const std::function<bool(const std::string& pod)>& changing,
                                    const std::string& cluster_name) {
  std::vector<RollBroker> brokers;
  for (const PodState& pod : pods) {
    RollBroker& broker = brokers.emplace_back();
    broker.id = pod.broker;
    broker.pod = !pod.name.empty();
    broker.ready = pod.ready;
    broker.deleting = pod.deleting;
    broker.since_ms = pod.ready_since_ms;
    broker.problem = pod.problem_message;
    broker.changing = changing(resources::PodName(cluster_name, broker.id.value()));
    broker.restart = std::any_of(steps.begin(), steps.end(),
                                 [&](const PlannedStep& step) { return step.restarts == broker.id; });
  }
  return brokers;
}

RollLimits LimitsOf(const api::ClusterSpec& spec, int32_t brokers) {
  RollLimits limits;
  limits.max_unavailable = MaxUnavailable(spec.roll.max_unavailable, brokers);
  limits.ready_timeout_ms = spec.roll.ready_timeout_seconds * int64_t{1000};
  return limits;
}

void ApplyRoll(const RollPlan& roll, const ClusterResource& cluster, int64_t now_ms,
               std::vector<PlannedStep>* steps) {
  Order(roll.wave, steps);
  for (PlannedStep& step : *steps) {
    if (step.restarts == kNoNode || resources::IsDedicated(step.restarts.value())) continue;
    if (std::find(roll.wave.begin(), roll.wave.end(), step.restarts) != roll.wave.end()) {
      step.description.reason += "; " + roll.wave_reason;
      if (roll.needs_permit) step.action = RestartPermit(step.restarts, cluster.spec, now_ms);
    } else {
      step.waiting = true;
      step.description.blocked_by = roll.wait_reason;
    }
  }
  if (!roll.preferred_elections.empty()) steps->insert(steps->begin(), Election(roll, cluster));
}

void DropMovesDuringRoll(const std::vector<PlannedStep>& steps, bool leaving,
                         std::vector<PlannedStep>* moves) {
  const bool restarts = std::any_of(steps.begin(), steps.end(),
                                    [](const PlannedStep& step) { return step.restarts != kNoNode; });
  const bool elects = std::any_of(steps.begin(), steps.end(), HasAction<ElectPreferredLeaders>);
  std::erase_if(*moves, [&](const PlannedStep& step) {
    if (HasAction<ElectPreferredLeaders>(step)) return elects || (restarts && !leaving);
    return HasAction<ReassignPartitions>(step) && restarts && !leaving;
  });
}

}  // namespace dohle::reconcile
