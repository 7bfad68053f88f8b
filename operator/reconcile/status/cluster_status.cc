#include "operator/reconcile/status/cluster_status.h"

#include <fmt/core.h>
#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <span>
#include <utility>

#include "absl/container/flat_hash_set.h"
#include "operator/api/condition.h"
#include "operator/reconcile/common/message_text.h"
#include "operator/reconcile/healing/heal_plan.h"
#include "operator/reconcile/kafka/topology_queries.h"
#include "operator/reconcile/membership/node_racks.h"
#include "operator/reconcile/state/omitted_fields.h"
#include "operator/reconcile/state/pod_state.h"
#include "operator/reconcile/status/cluster_summary.h"
#include "operator/reconcile/status/config_warnings.h"
#include "operator/reconcile/status/fault_tolerance.h"
#include "operator/reconcile/status/operation.h"
#include "operator/reconcile/status/platform_conditions.h"
#include "operator/reconcile/status/security_status.h"
#include "operator/resources/cluster_context.h"
#include "operator/resources/names.h"
#include "operator/resources/options.h"

namespace dohle::reconcile {
namespace {

// The value of one condition.
struct ConditionValue {
  bool is_true = false;
  std::string_view reason;
  std::string message;
  bool transient = false;  // Marks a problem that usually clears without intervention within seconds.
};

// Returns the first step that needs the user's attention. A background step only counts if it sets
// degraded_reason.
const PlannedStep* FirstBlocked(const ClusterObservation& s) {
  const auto it = std::find_if(s.steps.begin(), s.steps.end(), [](const auto& step) {
    return step.blocked() && !step.waiting && (!step.background || !step.degraded_reason.empty());
  });
  return it == s.steps.end() ? nullptr : &*it;
}

const PodState* FirstPodWithProblem(const ClusterObservation& s) {
  for (const std::span<const PodState> pods : {s.controllers(), s.brokers()}) {
    const auto it =
        std::ranges::find_if(pods, [](const PodState& pod) { return !pod.problem_reason.empty(); });
    if (it != pods.end()) return &*it;
  }
  return nullptr;
}

int32_t CountReady(std::span<const PodState> pods) {
  return static_cast<int32_t>(std::ranges::count_if(pods, &PodState::ready));
}
int32_t ReadyPods(const ClusterObservation& s) { return CountReady(s.brokers()); }

bool AllReady(const ClusterObservation& s) { return std::ranges::all_of(s.pods, &PodState::ready); }

// Returns text such as "3 of 3 brokers" or "3 of 3 brokers and 2 of 3 controllers".
std::string ReadyCountText(const ClusterObservation& s) {
  std::string text = fmt::format("{} of {} brokers", ReadyPods(s), s.brokers().size());
  if (!s.controllers().empty())
    text += fmt::format(" and {} of {} controllers", CountReady(s.controllers()), s.controllers().size());
  return text;
}

// Returns true if the operator is in the middle of a change that may take replicas out of sync.
bool IsChangeInProgress(const ClusterObservation& s) {
  return !s.cluster->spec.paused && std::any_of(s.steps.begin(), s.steps.end(), [](const PlannedStep& step) {
    return !step.long_wait && !step.background && (!step.blocked() || step.waiting);
  });
}

// Returns true if all lagging replicas are on recently started brokers, which are expected to catch up.
bool OnlyRestartedBrokersLag(const ClusterObservation& s, int64_t now_ms) {
  constexpr int64_t kMaxCatchUpMs = 60'000;
  if (!s.observe_status.ok() || s.summary.under_replicated_partitions == 0 || s.cluster->spec.paused)
    return false;
  absl::flat_hash_set<NodeId> recently_started;
  for (const PodState& pod : s.brokers()) {
    if (!pod.name.empty() && now_ms - pod.started_ms < kMaxCatchUpMs) recently_started.insert(pod.id);
  }
  const auto follows = [&](const PartitionInfo& partition) {
    return std::all_of(partition.replicas.begin(), partition.replicas.end(), [&](NodeId id) {
      return Has(partition.in_sync, id) || Has(partition.adding, id) || recently_started.contains(id);
    });
  };
  return std::all_of(s.topology.partitions.begin(), s.topology.partitions.end(), follows);
}

// Returns true if no broker is running and none should be.
bool Stopped(const ClusterObservation& s) {
  const bool controllers = s.cluster->spec.hibernated && !s.controllers().empty();
  return s.brokers().empty() && !controllers && s.cluster->errors.empty();
}

ConditionValue StoppedCondition(const ClusterObservation& s) {
  if (s.cluster->spec.hibernated)
    return {false, kReasonHibernated, "All brokers are stopped. Set spec.hibernated to false to start them."};
  return {false, kReasonFenced,
          fmt::format("All brokers are stopped. Remove the annotation {} to start them.",
                      resources::kFenceAnnotation)};
}

ConditionValue Unreachable(const ClusterObservation& s) {
  return {true, kReasonUnreachable,
          fmt::format("{} are ready, but no broker answers the operator: {}", ReadyCountText(s),
                      Message(s.observe_status)),
          /*transient=*/true};
}

ConditionValue PartitionsOffline(const ClusterObservation& s) {
  std::set<int32_t> absent;
  for (const PartitionInfo& partition : s.topology.partitions) {
    if (partition.leader != kNoNode) continue;
    for (const NodeId replica : partition.replicas) absent.insert(replica.value());
  }
  for (const BrokerSummary& broker : s.summary.brokers) absent.erase(broker.id);
  std::string message = fmt::format("The cluster has {} without a leader.",
                                    CountText(s.summary.offline_partitions, "partition"));
  if (!absent.empty()) {
    message += fmt::format(
        " The election is waiting for broker {}, which may have records that no other replica has.",
        fmt::join(absent, " and broker "));
  }
  // A partition with a single replica is offline for as long as its broker restarts.
  return {true, kReasonOffline, std::move(message), /*transient=*/IsChangeInProgress(s) || !AllReady(s)};
}

// Returns true if repeating the request that ended with `failure` may well succeed.
bool IsRetriable(const Status& failure) {
  return absl::IsUnavailable(failure) || absl::IsDeadlineExceeded(failure) || absl::IsAborted(failure) ||
         absl::IsCancelled(failure) || absl::IsNotFound(failure) || absl::IsAlreadyExists(failure);
}

// Returns the most severe problem, or the first one if several are equally severe. `node_problems` must not
// be empty.
const NodeProblem& MostSevere(const std::vector<NodeProblem>& node_problems) {
  // Reasons that are not listed rank last.
  static constexpr std::string_view kBySeverity[] = {
      "RepeatedVolumeFailure", "DiskFailed",       "VolumeLost",          "NodeLost",
      "DataDamaged",           "VolumeUnwritable", "PodStuckTerminating", "BrokerHung"};
  return *std::ranges::min_element(node_problems, {}, [](const NodeProblem& problem) {
    return std::ranges::find(kBySeverity, std::string_view(problem.reason));
  });
}

// Returns everything that is wrong with the Cluster, with the most important problem first.
std::vector<ConditionValue> Problems(const ClusterObservation& s, bool catches_up) {
  std::vector<ConditionValue> problems;
  if (!s.cluster->errors.empty())
    problems.push_back({true, kReasonInvalid, api::ToString(s.cluster->errors)});
  if (!s.step_failure.ok()) {
    problems.push_back(
        {true, kReasonStepFailed, std::string(Message(s.step_failure)), IsRetriable(s.step_failure)});
  }
  // A Secret with which no node can start would also be the cause of most of the following problems.
  if (const CertificateReport& report = s.certificates; !report.unusable_secrets.empty() && !report.ready)
    problems.push_back({true, report.reason, report.message, report.transient});
  if (!s.node_problems.empty()) {
    const NodeProblem& problem = MostSevere(s.node_problems);
    problems.push_back({true, problem.reason, problem.message});
  }
  // A new Pod is unschedulable until its volume has been provisioned.
  if (const PodState* pod = FirstPodWithProblem(s))
    problems.push_back({true, pod->problem_reason, AsSentence(pod->problem_message),
                        pod->problem_reason == "Unschedulable"});
  if (!s.roll_halted.empty()) {
    problems.push_back({true, kReasonRollHalted,
                        AsSentence(fmt::format("The rolling restart has halted: {}", s.roll_halted))});
  }
  // Many steps are blocked for a moment while the controller changes or replicas catch up.
  if (const PlannedStep* step = FirstBlocked(s)) {
    problems.push_back({true, step->degraded_reason.empty() ? kReasonBlocked : step->degraded_reason,
                        AsSentence(fmt::format("The step {} on {} is blocked: {}", step->description.action,
                                               step->description.object, step->description.blocked_by)),
                        !s.observe_status.ok() || s.operation.has_value() || catches_up});
  }
  if (AllReady(s) && !s.brokers().empty() && !s.observe_status.ok()) problems.push_back(Unreachable(s));
  const bool should_serve = !s.starting && !s.cluster->spec.hibernated && !IsChangeInProgress(s);
  if (should_serve && !s.brokers().empty() && ReadyPods(s) == 0 && !s.observe_status.ok()) {
    problems.push_back(
        {true, kReasonNoBrokerReady,
         "No broker is ready. The metadata quorum may lack a majority, for example because voters "
         "have lost their disks. The logs of the brokers name the cause.",
         /*transient=*/true});
  }
  // Partitions go offline while a cluster starts or hibernates, and that is expected.
  const bool partitions_count =
      s.observe_status.ok() && !s.cluster->spec.hibernated && !(s.starting && !AllReady(s));
  if (partitions_count && s.summary.offline_partitions > 0) problems.push_back(PartitionsOffline(s));
  if (partitions_count && s.summary.under_replicated_partitions > 0 && !catches_up &&
      !IsChangeInProgress(s)) {
    problems.push_back({true, kReasonUnderReplicated,
                        fmt::format("The cluster has {} with a replica that is not in sync.",
                                    CountText(s.summary.under_replicated_partitions, "partition")),
                        /*transient=*/true});
  }
  if (s.membership.internal_tls.unsupported)
    problems.push_back({true, kReasonBrokerTooOld, PendingSecurityMessage(s)});
  if (std::string problem = RackProblem(s.racks); !problem.empty())
    problems.push_back({true, kReasonRackUnknown, std::move(problem)});
  if (const auto& routes = s.routes_condition; routes && !routes->ready && routes->reason != "RoutesUnknown")
    problems.push_back({true, routes->reason, routes->message, routes->transient});
  if (const CertificateReport& report = s.certificates; report.unusable_secrets.empty() && !report.ready)
    problems.push_back({true, report.reason, report.message, report.transient});
  return problems;
}

ConditionValue Degraded(const ClusterObservation& s, const std::vector<ConditionValue>& problems) {
  for (const ConditionValue& problem : problems) {
    if (!problem.transient || !s.in_grace_period) return problem;
  }
  return {false, kReasonHealthy, "The operator has found no problem."};
}

ConditionValue Progressing(const ClusterObservation& s, const std::vector<ConditionValue>& problems,
                           bool catches_up) {
  if (s.cluster->meta.deleting()) return {true, kReasonDeleting, "The Cluster is being deleted."};
  if (!s.cluster->errors.empty())
    return {false, kReasonInvalid, "The operator changes nothing until the spec is corrected."};
  if (s.cluster->spec.paused)
    return {false, kReasonPaused, "The operator changes nothing while spec.paused is true."};
  if (s.operation) {
    Operation operation = *s.operation;
    // Earlier progress does not predict when a stuck rolling restart will continue.
    if (operation.reason == "RollingRestart" && (!s.roll_halted.empty() || FirstPodWithProblem(s) != nullptr))
      operation.estimate_ms.reset();
    return {true, operation.reason, ProgressMessage(operation)};
  }
  for (const PlannedStep& step : s.steps) {
    if (step.blocked() && (!step.waiting || step.background)) continue;
    if (step.apply() != nullptr && !step.blocked())
      return {true, kReasonPending, fmt::format("The operator is updating {}.", step.description.object)};
    return {true, kReasonPending,
            fmt::format("The next step is {} on {} ({}). See status.plan for all steps.",
                        step.description.action, step.description.object, step.description.reason)};
  }
  if (!AllReady(s)) return {true, kReasonWaiting, ReadyCountText(s) + " are ready."};
  if (Stopped(s)) return StoppedCondition(s);
  // Balancing starts only when the controller has unfenced every broker.
  if (s.observe_status.ok() && s.summary.brokers.size() < s.brokers().size()) {
    return {true, kReasonWaiting,
            fmt::format("{} of {} brokers have joined the cluster.", s.summary.brokers.size(),
                        s.brokers().size())};
  }
  if (catches_up) {
    return {true, kReasonCatchingUp,
            fmt::format("The replicas of {} are catching up after a restart.",
                        CountText(s.summary.under_replicated_partitions, "partition"))};
  }
  const auto transient = std::ranges::find(problems, true, &ConditionValue::transient);
  if (transient != problems.end() && s.in_grace_period) return *transient;
  if (FirstBlocked(s) != nullptr)
    return {false, kReasonBlocked,
            "The operator cannot apply the spec. The condition Degraded explains why."};
  if (s.deferred.restarts > 0)
    return {false, kReasonWaitingForWindow, "A rolling restart waits for a maintenance window."};
  return {false, kReasonUpToDate, "The cluster matches its spec."};
}

// Returns true if all brokers serve, and only background work such as balancing is left.
bool Converged(const ClusterObservation& s) {
  const bool pending = std::ranges::any_of(s.steps, [](const PlannedStep& step) { return !step.background; });
  return s.cluster->errors.empty() && AllReady(s) && s.observe_status.ok() &&
         (!pending || s.cluster->spec.paused);
}

// Ready means that clients can use the cluster, whatever the operator is doing to it.
ConditionValue Ready(const ClusterObservation& s, const ConditionValue& degraded,
                     const ConditionValue& progressing) {
  if (s.cluster->meta.deleting()) return {false, kReasonDeleting, "The Cluster is being deleted."};
  if (Stopped(s)) return StoppedCondition(s);
  if (s.cluster->spec.hibernated && s.operation) return {false, kReasonHibernated, progressing.message};
  // A script that waits for a new cluster expects to find all of its brokers.
  if (s.starting && !degraded.is_true && !(Converged(s) && s.summary.offline_partitions == 0))
    return {false, kReasonStarting, progressing.message};
  const auto not_ready = [&](const ConditionValue& cause) {
    return degraded.is_true ? ConditionValue{false, degraded.reason, degraded.message}
                            : ConditionValue{false, cause.reason, cause.message};
  };
  if (ReadyPods(s) == 0) return not_ready({true, kReasonWaiting, ReadyCountText(s) + " are ready."});
  if (!s.observe_status.ok()) {
    // One failed request, for example during a change of controller, does not mean that clients are affected.
    if (!s.in_grace_period || !s.was_ready) return not_ready(Unreachable(s));
  } else if (s.summary.offline_partitions > 0) {
    return not_ready(PartitionsOffline(s));
  }
  std::string message = ReadyCountText(s) + " are serving.";
  if (s.operation) message += " " + progressing.message;
  const bool up_to_date = Converged(s) && s.deferred.restarts == 0 && !s.membership.internal_tls.held;
  return {true, up_to_date ? kReasonReady : kReasonServing, std::move(message)};
}

ConditionValue FaultTolerant(const api::FaultToleranceStatus& status) {
  if (status.topics.empty()) return {true, "NoTopicAtRisk", "No topic depends on a single broker."};
  const api::TopicAtRisk& first = status.topics.front();
  const std::string others =
      status.topics_at_risk == 1 ? "" : fmt::format(" and {} more", status.topics_at_risk - 1);
  return {false, "TopicsAtRisk",
          fmt::format(
              "The failure of one broker would make topic {}{} unavailable. {} See status.faultTolerance.",
              first.name, others, first.message)};
}

std::string PhaseOf(const ClusterObservation& s, const ConditionValue& ready,
                    const ConditionValue& progressing, const ConditionValue& degraded, bool recovering) {
  if (s.cluster->meta.deleting()) return "Deleting";
  if (!s.cluster->errors.empty()) return "Invalid";
  if (s.cluster->spec.paused) return "Paused";
  if (Stopped(s) && s.cluster->spec.hibernated) return "Hibernated";
  if (degraded.is_true) return "Degraded";
  if (ready.is_true && Converged(s) && !recovering) return "Ready";
  if (progressing.is_true) return s.cluster->status.cluster_id.empty() ? "Creating" : "Updating";
  return "Pending";
}

std::vector<api::BrokerStatus> BrokersOf(const ClusterObservation& s) {
  std::vector<api::BrokerStatus> brokers;
  for (const PodState& pod : s.brokers()) {
    if (pod.name.empty()) continue;
    api::BrokerStatus broker;
    broker.id = pod.id.value();
    broker.pod = pod.name;
    broker.node = pod.node;
    broker.ready = pod.ready;
    if (const auto reported = s.versions.find(pod.id); reported != s.versions.end())
      broker.version = reported->second;
    for (const BrokerSummary& summary : s.summary.brokers) {
      if (summary.id != broker.id || !s.observe_status.ok()) continue;
      broker.leaders = summary.leaders;
      broker.replicas = summary.replicas;
      broker.bytes = summary.bytes;
    }
    brokers.push_back(std::move(broker));
  }
  return brokers;
}

std::vector<api::ControllerStatus> ControllersOf(const ClusterObservation& s) {
  std::vector<api::ControllerStatus> controllers;
  for (const PodState& pod : s.controllers()) {
    if (pod.name.empty()) continue;
    api::ControllerStatus& controller = controllers.emplace_back();
    controller.id = pod.id.value();
    controller.pod = pod.name;
    controller.node = pod.node;
    controller.ready = pod.ready;
    if (const auto reported = s.versions.find(pod.id); reported != s.versions.end())
      controller.version = reported->second;
    if (!s.observe_status.ok()) continue;
    controller.votes = IsVoter(s.topology, pod.id);
    controller.active = s.topology.quorum.leader == pod.id;
  }
  return controllers;
}

}  // namespace

std::string_view DegradedReason(const api::ClusterStatus& status) {
  const api::Condition* degraded = api::FindCondition(status.conditions, "Degraded");
  return degraded != nullptr && degraded->status == "True" ? std::string_view(degraded->reason)
                                                           : std::string_view();
}

int64_t CountDue(const std::vector<PlannedStep>& steps) {
  return std::count_if(steps.begin(), steps.end(), [](const PlannedStep& step) {
    return !step.long_wait && !(step.background && step.blocked());
  });
}

bool IsStarting(const api::ClusterStatus& status) {
  const api::Condition* ready = api::FindCondition(status.conditions, "Ready");
  if (ready == nullptr) return true;
  if (ready->status == "True") return false;
  return status.cluster_id.empty() || ready->reason == kReasonStarting ||
         ready->reason == kReasonHibernated || ready->reason == kReasonFenced;
}

bool HasTransientProblem(const ClusterObservation& s, int64_t now_ms) {
  if (!s.observe_status.ok() && ReadyPods(s) > 0) return true;
  return std::ranges::any_of(Problems(s, OnlyRestartedBrokersLag(s, now_ms)), &ConditionValue::transient);
}

api::ClusterStatus StatusOf(const ClusterObservation& s, int64_t now_ms) {
  const bool catches_up = OnlyRestartedBrokersLag(s, now_ms);
  const std::vector<ConditionValue> problems = Problems(s, catches_up);
  const ConditionValue degraded = Degraded(s, problems);
  const ConditionValue progressing = Progressing(s, problems, catches_up);
  const ConditionValue ready = Ready(s, degraded, progressing);

  api::ClusterStatus status;
  status.observed_generation = s.cluster->meta.generation;
  status.phase = PhaseOf(s, ready, progressing, degraded, catches_up || !problems.empty());
  status.conditions = s.cluster->status.conditions;
  const auto set = [&](std::string type, const ConditionValue& condition_value) {
    api::Condition condition;
    condition.type = std::move(type);
    condition.status = condition_value.is_true ? "True" : "False";
    condition.reason = condition_value.reason;
    condition.message = condition_value.message;
    condition.observed_generation = s.cluster->meta.generation;
    api::SetCondition(status.conditions, std::move(condition), now_ms);
  };
  set("Ready", ready);
  set("Progressing", progressing);
  set("Degraded", degraded);
  status.replicas = static_cast<int32_t>(
      std::ranges::count_if(s.brokers(), [](const PodState& pod) { return !pod.name.empty(); }));
  status.ready_replicas = ReadyPods(s);
  status.brokers_summary = fmt::format("{}/{}", status.ready_replicas, s.cluster->spec.brokers);
  // The selector matches only brokers, because a HorizontalPodAutoscaler scales by their load.
  const resources::Options any_options;  // The labels do not depend on the options.
  status.selector = resources::SelectorText({s.cluster->meta, s.cluster->spec, any_options});
  // Keep the last known value while the cluster is unreachable.
  status.cluster_id = s.observe_status.ok() ? s.summary.cluster_id : s.cluster->status.cluster_id;
  if (s.observe_status.ok()) {
    status.offline_partitions = s.summary.offline_partitions;
    status.under_replicated_partitions = s.summary.under_replicated_partitions;
  }
  status.fault_tolerance =
      s.observe_status.ok() ? FindTopicsAtRisk(s.topology) : s.cluster->status.fault_tolerance;
  if (s.observe_status.ok()) set("FaultTolerant", FaultTolerant(status.fault_tolerance));
  status.brokers = BrokersOf(s);
  status.controllers = ControllersOf(s);
  status.listeners = s.listeners;
  status.balance = s.balance;
  status.upgrade = s.upgrade;
  status.effective = EffectiveSettings(*s.cluster);
  SetConfigWarnings(*s.cluster, now_ms, &status.conditions);
  SetMaintenanceStatus(*s.cluster, s.deferred, now_ms, &status);
  SetSecurityStatus(s, now_ms, &status);
  SetPlatformConditions(s, now_ms, &status.conditions);
  for (const PlannedStep& step : s.steps) {
    if (status.plan.size() == api::kMaxPlanSteps) break;
    status.plan.push_back(step.description);
  }
  return status;
}

}  // namespace dohle::reconcile
