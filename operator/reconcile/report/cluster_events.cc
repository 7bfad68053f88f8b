#include "operator/reconcile/report/cluster_events.h"

#include <fmt/core.h>
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "operator/reconcile/common/conditions.h"
#include "operator/reconcile/decide/plan/planned_step.h"
#include "operator/reconcile/observe/state/records_lost.h"
#include "operator/reconcile/report/cluster_status.h"

namespace dohle::reconcile {
namespace {

// These are the prefixes of the actions that operations consist of.
constexpr std::string_view kRoutineActions[] = {
    "AddVoter",          "Cordon", "Create",   "ElectLeaders", "MarkClaim",
    "MoveReplicas",      "Prune",  "Reassign", "RemoveVoter",  "RestartBroker",
    "RestartController", "Start",  "Stop",     "Unregister",   "Update"};

}  // namespace

std::vector<ResourceEvent> ClusterEventFilter::OnStatus(const api::ClusterStatus& status,
                                                        const std::optional<Operation>& operation,
                                                        int64_t now_ms) {
  std::vector<ResourceEvent> events;
  if (operation) {
    if (stages_.empty()) started_ms_ = now_ms;
    if (stages_.insert(operation->reason).second) {
      const std::string cause = operation->cause.empty() ? "" : fmt::format(" ({})", operation->cause);
      events.push_back({false, std::string(operation->reason), ProgressMessage(*operation) + cause});
    }
  }
  const api::Condition& ready = *api::FindCondition(status.conditions, kReadyCondition);
  const bool is_ready = ready.status == "True";
  const bool ready_changed = std::exchange(ready_, is_ready).value_or(is_ready) != is_ready;
  const bool recovered = recovering_ && ready.reason == kReasonReady;
  // An unacknowledged loss of records does not count as a problem here, because it has its own events.
  // Operations continue despite a loss, and a problem would suppress the event that reports their end.
  const std::string_view problem = DegradedReason(status) == kReasonRecordsLost ? "" : DegradedReason(status);
  const bool problem_changed = problem != std::exchange(problem_, std::string(problem));
  const api::Condition& progressing = *api::FindCondition(status.conditions, kProgressingCondition);
  const bool idle = !operation && progressing.status != "True";
  // A rolling restart that the end of a maintenance window has interrupted is not finished.
  if (progressing.reason == kReasonWaitingForWindow && stages_.contains(kReasonRollingRestart))
    stages_.clear();
  if (!problem.empty()) {
    if (problem_changed)
      events.push_back({true, problem_, api::FindCondition(status.conditions, kDegradedCondition)->message});
  } else if (idle && !stages_.empty()) {
    events.push_back(
        {false, "OperationFinished",
         fmt::format("Finished after {} s. {}", (now_ms - started_ms_ + 500) / 1000, ready.message)});
    recovering_ = false;
  } else if (problem_changed || (stages_.empty() && (ready_changed || recovered))) {
    const bool outage = ready.reason == kReasonPartitionsOffline || ready.reason == kReasonNoQuorum ||
                        ready.reason == kReasonPartitionsUnwritable;
    events.push_back({outage, ready.reason, ready.message});
    recovering_ = ready.reason == kReasonServing;
  }
  if (idle) stages_.clear();
  return events;
}

bool ClusterEventFilter::IsWorthAnEvent(const PlannedStep& step) const {
  const std::string& action = step.description.action;
  if (action == "Throttle") return !step.background();
  const bool routine = std::ranges::any_of(
      kRoutineActions, [&](std::string_view prefix) { return action.starts_with(prefix); });
  // Elections and writes of ConfigMaps only ever follow another change, which has its own event.
  const bool config_map = step.object() != nullptr && step.object()->resource == k8s::kConfigMaps;
  const bool bookkeeping = step.background() || action == "ElectLeaders" || config_map;
  return !routine || (stages_.empty() && !bookkeeping);
}

}  // namespace dohle::reconcile
