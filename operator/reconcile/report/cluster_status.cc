#include "operator/reconcile/report/cluster_status.h"

#include <fmt/core.h>
#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include "lib/kafka/reserved_topics.h"
#include "operator/api/condition.h"
#include "operator/reconcile/common/kafka/topology_queries.h"
#include "operator/reconcile/common/message_text.h"
#include "operator/reconcile/decide/volumes/volume_approval.h"
#include "operator/reconcile/observe/state/omitted_fields.h"
#include "operator/reconcile/observe/state/pod_state.h"
#include "operator/reconcile/report/cluster_summary.h"
#include "operator/reconcile/report/diagnosis.h"
#include "operator/reconcile/report/fault_tolerance.h"
#include "operator/reconcile/report/loss_report.h"
#include "operator/reconcile/report/platform_conditions.h"
#include "operator/reconcile/report/progress.h"
#include "operator/reconcile/report/spec_differences.h"
#include "operator/reconcile/report/stall_tracker.h"
#include "operator/resources/cluster_context.h"
#include "operator/resources/names.h"
#include "operator/resources/node_text.h"
#include "operator/resources/options.h"

namespace dohle::reconcile {
namespace {

// The value of one condition.
struct ConditionValue {
  std::optional<bool> status;  // It is unset if the status is Unknown.
  std::string_view reason;
  std::string message;

  bool is_true() const { return status == true; }
};

// Returns true if the user has stopped or hibernated the Cluster, and no broker is running. The absence of
// Pods alone is not enough, because deleted claims can also keep all Pods from being created.
bool Stopped(const ClusterObservation& s) {
  const bool controllers = s.cluster->spec.hibernated && !s.controllers().empty();
  const bool requested = s.cluster->spec.hibernated || !s.membership.stopped.empty();
  return requested && s.brokers().empty() && !controllers && s.cluster->errors.empty();
}

ConditionValue StoppedCondition(const ClusterObservation& s) {
  const auto& [ns, name] = s.cluster->meta.name;
  return {
      false, kReasonStopped,
      fmt::format("All brokers are stopped by {}. Run `kubectl dohle start {} all -n {}` to start them.",
                  s.cluster->spec.hibernated ? "spec.hibernated"
                                             : fmt::format("the annotation {}", resources::kStopAnnotation),
                  name, ns)};
}

ConditionValue NotObserved(const ClusterObservation& s) {
  return {std::nullopt, kReasonNotObserved,
          AsSentence(fmt::format("The operator cannot observe the cluster: {}", Message(s.observe_status)))};
}

// Returns the first problem that keeps clients from writing, or null.
const ClusterProblem* FindOutage(const Diagnosis& diagnosis) {
  const auto found = std::ranges::find(diagnosis.problems, true, &ClusterProblem::stops_writes);
  return found == diagnosis.problems.end() ? nullptr : &*found;
}

// Returns the Degraded condition. It is False with the reason Healthy only if the cluster was observed and
// accepts writes.
ConditionValue Degraded(const ClusterObservation& s, const Diagnosis& diagnosis) {
  const ClusterProblem* outage = FindOutage(diagnosis);
  for (const ClusterProblem& problem : diagnosis.problems) {
    if (problem.transient && s.in_grace_period) continue;
    if (outage == nullptr || outage == &problem || problem.self_contained)
      return {true, problem.reason, problem.message};
    return {true, problem.reason,
            problem.message + (problem.message.ends_with('.') ? " " : ". ") + outage->message};
  }
  if (Stopped(s)) return StoppedCondition(s);
  if (!diagnosis.summary.known()) return NotObserved(s);
  if (outage != nullptr) return {std::nullopt, kReasonPartitionsUnwritable, outage->message};
  return {false, kReasonHealthy, "The operator has found no problem."};
}

// Returns `degraded`, or a condition that reports the stalled steps if there is no other problem. Other
// problems take precedence, because a stall is usually their symptom. The Ready condition ignores stalls,
// because they need not affect clients.
ConditionValue WithStall(const ClusterObservation& s, ConditionValue degraded) {
  if (s.stalled.empty() || degraded.is_true() || Stopped(s)) return degraded;
  return {true, StallReason(s.stalled), StallMessage(s.stalled)};
}

api::PlanStep PublishedStep(const ClusterObservation& s, const PlannedStep& step) {
  api::PlanStep published = step.Published();
  for (const StalledStep& stalled : s.stalled) {
    if (published.blocked_by.empty() && stalled.step.action == published.action &&
        stalled.step.object == published.object && stalled.step.reason == published.reason)
      published.blocked_by = stalled.cause;
  }
  return published;
}

// If `degraded` reports a healthy Cluster, replaces it with the unacknowledged `loss` of records, or with
// Unknown if some check could not be made. Every other problem takes precedence, because a past loss stops
// neither clients nor the operator.
ConditionValue WithLosses(const ClusterObservation& s, ConditionValue degraded, const std::string& loss) {
  if (degraded.reason != kReasonHealthy) return degraded;
  if (!loss.empty()) return {true, kReasonRecordsLost, loss};
  if (!s.losses) return {std::nullopt, kReasonNotObserved, "The operator cannot read the list of losses."};
  if (!s.transactions_known)
    return {
        std::nullopt, kReasonNotObserved,
        "The operator cannot search for hanging transactions. Run `kubectl dohle transaction find-hanging`."};
  if (!s.without_metrics.empty())
    return {std::nullopt, kReasonNotObserved,
            fmt::format("The operator cannot read the metrics of broker {}, so it would not notice damaged "
                        "replicas. Check that the operator can reach port {}.",
                        s.without_metrics.front().value(), api::kMetricsPort)};
  return degraded;
}

// Returns true if a broker has no replicas yet, because the balancer is still measuring the cluster.
bool WaitsToFillBroker(const ClusterObservation& s) {
  if (s.plan.balance_verdict.reason != kReasonPending) return false;
  for (const PodState& pod : s.brokers()) {
    if (ReplicasOn(s.topology, pod.id) == 0 && !RejectsNewReplicas(s.topology, pod.id)) return true;
  }
  return false;
}

// Returns the Balanced condition, which is True only if the balancer has found nothing to move. Progressing
// cannot show that, because it also becomes False when the operator is unable to continue.
ConditionValue Balanced(const BalanceVerdict& verdict) {
  if (!verdict.reason.empty()) return {verdict.reason == kReasonUpToDate, verdict.reason, verdict.message};
  return {std::nullopt, kReasonNotObserved,
          "The operator compares the brokers only while all of them are ready and balancing is enabled."};
}

ConditionValue Progressing(const ClusterObservation& s, const Diagnosis& diagnosis) {
  if (s.cluster->meta.deleting()) return {true, kReasonDeleting, "The Cluster is being deleted."};
  if (!s.cluster->errors.empty())
    return {false, kReasonInvalidSpec, "The operator changes nothing until the spec is corrected."};
  if (s.cluster->spec.paused)
    return {false, kReasonPaused, "The operator changes nothing while spec.paused is true."};
  if (s.operation) {
    Operation operation = *s.operation;
    // Earlier progress does not predict when a stuck rolling restart will continue.
    const bool failing =
        std::ranges::any_of(s.pods, [](const PodState& pod) { return !pod.problem_reason.empty(); });
    if (operation.reason == kReasonRollingRestart && (!s.plan.roll_halted.empty() || failing))
      operation.estimate_ms.reset();
    return {true, operation.reason, ProgressMessage(operation)};
  }
  for (const PlannedStep& step : s.plan.steps) {
    if (step.blocked() && (step.needs_user() || step.background())) continue;
    if (step.description.action == "Throttle")
      return {true, kReasonPending, "The operator is adjusting the replication throttle."};
    if (const ApplyObject* apply = step.apply()) {
      const char* doing = apply->creates ? "is creating" : "is updating";
      return {true, kReasonPending,
              fmt::format("The operator {} {}.", step.blocked() ? "is waiting to update" : doing,
                          step.description.object)};
    }
    return {true, kReasonPending,
            fmt::format("The next step concerns {}: {}. Run `kubectl dohle plan {} -n {}` to see all steps.",
                        step.description.object, step.description.reason, s.cluster->meta.name.name,
                        s.cluster->meta.name.ns)};
  }
  if (!s.all_ready()) return {true, kReasonWaitingForBrokers, ReadyCountText(s) + " are ready."};
  if (Stopped(s)) return StoppedCondition(s);
  // Balancing starts only when the controller has unfenced every broker.
  const ClusterSummary* summary = diagnosis.summary.get();
  if (summary != nullptr && summary->unfenced_brokers < s.brokers().size()) {
    return {true, kReasonWaitingForBrokers,
            fmt::format("{} of {} brokers have joined the cluster.", summary->unfenced_brokers,
                        s.brokers().size())};
  }
  if (summary != nullptr && diagnosis.catches_up) {
    return {true, kReasonWaitingForBrokers,
            fmt::format("The replicas of {} are catching up after a restart.",
                        CountText(summary->health.under_replicated_partitions, "partition"))};
  }
  const auto transient = std::ranges::find(diagnosis.problems, true, &ClusterProblem::transient);
  if (transient != diagnosis.problems.end() && s.in_grace_period)
    return {true, transient->reason, transient->message};
  if (std::ranges::any_of(s.plan.steps, &PlannedStep::needs_user))
    return {false, kReasonStepBlocked,
            "The operator cannot apply the spec. The condition Degraded explains why."};
  if (WaitsToFillBroker(s)) return {true, kReasonPending, s.plan.balance_verdict.message};
  if (s.plan.deferred.restarts > 0)
    return {false, kReasonWaitingForWindow, "A rolling restart waits for a maintenance window."};
  if (summary == nullptr) return NotObserved(s);
  return {false, kReasonUpToDate, "The operator has nothing to change."};
}

// Returns true if all brokers serve, and only background work such as balancing is left.
bool Converged(const ClusterObservation& s) {
  const bool pending =
      std::ranges::any_of(s.plan.steps, [](const PlannedStep& step) { return !step.background(); });
  return s.cluster->errors.empty() && s.all_ready() && s.observe_status.ok() &&
         (!pending || s.cluster->spec.paused);
}

// Returns true if the start of a new or resumed cluster is complete. A cluster that was hibernated during a
// drain or a replacement of volumes continues that work afterwards, which can take hours.
bool HasStarted(const ClusterObservation& s) {
  const bool has_long_work = !s.membership.leaving.empty() || s.membership.broker_replacement.node ||
                             s.membership.controller_replacement.node || !s.stalled.empty();
  return Converged(s) || (has_long_work && s.all_ready() && s.observe_status.ok());
}

// Ready means that clients can use the cluster, whatever the operator is doing to it.
ConditionValue Ready(const ClusterObservation& s, const Diagnosis& diagnosis, const ConditionValue& degraded,
                     const ConditionValue& progressing) {
  if (s.cluster->meta.deleting()) return {false, kReasonDeleting, "The Cluster is being deleted."};
  if (Stopped(s)) return StoppedCondition(s);
  if (s.cluster->spec.hibernated && s.operation) return {false, kReasonStopped, progressing.message};
  const ClusterProblem* outage = FindOutage(diagnosis);
  if (s.restore.in_progress() && !degraded.is_true()) return {false, kReasonRestoring, s.restore.message};
  if (s.restore.in_progress()) return {false, degraded.reason, degraded.message};
  // A script that waits for a new cluster expects to find all of its brokers.
  if (s.starting && !degraded.is_true() && !(HasStarted(s) && outage == nullptr))
    return {false, kReasonStarting, progressing.message};
  const auto not_ready = [&](std::string_view reason, const std::string& message) {
    return degraded.is_true() ? ConditionValue{false, degraded.reason, degraded.message}
                              : ConditionValue{false, reason, message};
  };
  if (s.ready_brokers() == 0) return not_ready(kReasonWaitingForBrokers, ReadyCountText(s) + " are ready.");
  if (outage != nullptr) return not_ready(outage->reason, outage->message);
  // During a start, the diagnosis does not list offline partitions as a problem. The Cluster must still not
  // be Ready while it has any, so they are checked here.
  if (const ClusterSummary* summary = diagnosis.summary.get();
      summary != nullptr &&
      summary->health.offline_partitions + summary->health.below_min_in_sync_partitions > 0)
    return not_ready(kReasonWaitingForBrokers, ReadyCountText(s) + " are ready.");
  // One failed request, for example during a change of controller, does not mean that clients are affected.
  if (!diagnosis.summary.known() && !(s.in_grace_period && s.was_ready))
    return not_ready(kReasonBrokerUnreachable, NotObserved(s).message);
  std::string message = ReadyCountText(s) + " are serving.";
  if (s.operation) message += " " + progressing.message;
  const bool up_to_date = Converged(s) && s.plan.deferred.restarts == 0;
  return {true, up_to_date ? kReasonReady : kReasonServing, std::move(message)};
}

std::vector<api::ZoneStatus> ZoneStatuses(const ClusterObservation& s) {
  std::map<std::string, api::ZoneStatus> by_name;
  for (const std::string& name : s.cluster->spec.zones) by_name[name];
  std::map<int32_t, std::string> zone_of;
  std::map<std::string, int64_t> ready_in;
  for (const resources::Member& member : s.membership.members) {
    if (member.zone.empty() || member.removal == resources::Removal::kDone) continue;
    zone_of[member.id] = member.zone;
    api::ZoneStatus& zone = by_name[member.zone];
    zone.nodes.push_back(member.id);
    if (member.role() != Role::kBroker) continue;
    ++zone.brokers;
    if (s.serves(s.membership.nodes[member.id].pod)) ++ready_in[member.zone];
  }
  std::vector<api::ZoneStatus> zones;
  for (auto& [name, zone] : by_name) {
    zone.name = name;
    zone.ready_brokers = api::Observed(ready_in[name]);
    if (!s.observe_status.ok()) zone.message = "The operator cannot observe the cluster.";
    // An invalid spec is decoded only in part.
    if (!name.empty()) zones.push_back(std::move(zone));
  }
  if (s.observe_status.ok()) JudgeZoneLosses(s.topology, zone_of, &zones);
  return zones;
}

// Describes the first Kubernetes Node whose loss the cluster would not survive, or returns "". The cluster must have
// been observed. Local mode has only one machine, so it is not judged.
std::string NodeRisk(const ClusterObservation& s) {
  std::map<int32_t, std::string> host_of;
  std::map<std::string, std::vector<std::string>> guests;
  for (const PodState& pod : s.pods) {
    if (pod.node.empty() || s.local_mode) continue;
    host_of[pod.id.value()] = pod.node;
    guests[pod.node].push_back(resources::NodeText(pod.id.value()));
  }
  std::vector<api::ZoneStatus> hosts;
  for (const auto& entry : guests) hosts.push_back({.name = entry.first});
  JudgeZoneLosses(s.topology, host_of, &hosts);
  const auto host = std::ranges::find(hosts, api::Observed(false), &api::ZoneStatus::survives_loss);
  if (host == hosts.end()) return "";
  std::string text = fmt::format("The cluster would not survive the loss of Node {}, which runs {}. {}",
                                 host->name, JoinWithAnd(guests[host->name]), host->message);
  if (const std::optional<PodMove>& move = s.spreading.move)
    return text + fmt::format(
                      " The operator will restart Pod {}, because Node {} is free. All other restarts in "
                      "status.plan must finish first, even a blocked one.",
                      move->pod.name, move->free_node);
  const auto obstacle = s.spreading.obstacles.find(host->name);
  return obstacle == s.spreading.obstacles.end() ? text : text + " " + obstacle->second;
}

// Returns the condition FaultTolerant of a Cluster in which no topic depends on a single broker.
ConditionValue ZoneAndNodeTolerant(const ClusterObservation& s, const std::vector<api::ZoneStatus>& zones) {
  for (const api::ZoneStatus& zone : zones) {
    if (zone.survives_loss != api::Observed(false)) continue;
    return {false, kReasonSinglePointOfFailure,
            fmt::format("The cluster would not survive the loss of zone {}. {} See status.faultTolerance.",
                        zone.name, zone.message)};
  }
  if (std::string risk = NodeRisk(s); !risk.empty())
    return {false, kReasonSinglePointOfFailure, std::move(risk)};
  if (zones.empty() && s.cluster->spec.rack_topology_key && !s.local_mode)
    return {std::nullopt, kReasonRackUnknown, "The zones of the brokers are unknown."};
  for (const api::ZoneStatus& zone : zones) {
    if (!zone.survives_loss.known()) return {std::nullopt, kReasonRackUnknown, zone.message};
  }
  std::string_view parts = zones.empty() ? "broker or Node" : "broker, Node or zone";
  if (s.local_mode) parts = zones.empty() ? "broker" : "broker or zone";
  return {true, kReasonHealthy, fmt::format("No topic depends on a single {}.", parts)};
}

ConditionValue FaultTolerant(const ClusterObservation& s, const api::FaultToleranceStatus& status) {
  const int64_t* at_risk = status.topics_at_risk.get();
  if (at_risk == nullptr) return NotObserved(s);
  if (status.topics.empty()) return ZoneAndNodeTolerant(s, status.zones);
  const auto own = std::ranges::find_if_not(status.topics, kafka::IsReservedTopic, &api::TopicAtRisk::name);
  const api::TopicAtRisk& first = own == status.topics.end() ? status.topics.front() : *own;
  // Internal topics count only if none of the user's is at risk.
  const int64_t internal =
      std::ranges::count_if(status.topics, kafka::IsReservedTopic, &api::TopicAtRisk::name);
  const int64_t count = *at_risk - (own == status.topics.end() ? 0 : internal);
  const std::string others = count == 1 ? "" : fmt::format(" and {} more", count - 1);
  return {false, kReasonSinglePointOfFailure,
          fmt::format(
              "The failure of one broker would make topic {}{} unavailable. {} See status.faultTolerance.",
              first.name, others, first.message)};
}

api::ClusterPhase PhaseOf(const ClusterObservation& s, const ConditionValue& ready,
                          const ConditionValue& progressing, const ConditionValue& degraded,
                          bool recovering) {
  using enum api::ClusterPhase;
  if (s.cluster->meta.deleting()) return kDeleting;
  if (!s.cluster->errors.empty()) return kInvalid;
  // A paused Cluster that has an outage gets the phase Degraded, so that the pause does not hide the outage.
  // That does not apply to a Cluster that was created paused and has never run.
  const bool has_run = !s.cluster->status.cluster_id.empty() || s.ready_brokers() > 0;
  if (s.cluster->spec.paused) return has_run && degraded.is_true() && !ready.is_true() ? kDegraded : kPaused;
  if (Stopped(s) && s.cluster->spec.hibernated) return kHibernated;
  if (degraded.is_true()) return kDegraded;
  if (ready.is_true() && Converged(s) && !recovering) return kReady;
  if (progressing.is_true()) return s.cluster->status.cluster_id.empty() ? kCreating : kUpdating;
  return kPending;
}

// Returns the fields that brokers and controllers have in common.
template <typename NodeStatus>
NodeStatus NodeStatusOf(const ClusterObservation& s, const PodState& pod) {
  const std::string version = s.versions.contains(pod.id) ? s.versions.at(pod.id) : "";
  return {.id = pod.id.value(),
          .pod = pod.name,
          .node = pod.node,
          .version = version,
          .ready = api::Observed<bool>(s.serves(pod)),
          .rack = s.membership.nodes[pod.id.value()].zone};
}

std::vector<api::BrokerStatus> BrokersOf(const ClusterObservation& s, const ClusterSummary* summary) {
  std::vector<api::BrokerStatus> brokers;
  for (const PodState& pod : s.brokers()) {
    if (pod.name.empty()) continue;
    api::BrokerStatus& broker = brokers.emplace_back(NodeStatusOf<api::BrokerStatus>(s, pod));
    if (summary == nullptr || !summary->brokers.contains(pod.id)) continue;
    const BrokerSummary& figures = summary->brokers.at(pod.id);
    broker.leaders = api::Observed(figures.leaders);
    broker.replicas = api::Observed(figures.replicas);
    broker.bytes = figures.bytes;
  }
  return brokers;
}

std::vector<api::ControllerStatus> ControllersOf(const ClusterObservation& s) {
  std::vector<api::ControllerStatus> controllers;
  for (const PodState& pod : s.controllers()) {
    if (pod.name.empty()) continue;
    api::ControllerStatus& controller = controllers.emplace_back(NodeStatusOf<api::ControllerStatus>(s, pod));
    if (!s.observe_status.ok()) continue;
    controller.votes = api::Observed(IsVoter(s.topology, pod.id));
    controller.active = api::Observed(s.topology.quorum.leader == pod.id);
  }
  return controllers;
}

// Returns status.hangingTransactions. Alerts need this separate figure, because the Degraded condition names
// only the most important problem, which may be another one.
api::Observed<int64_t> CountHangingTransactions(const ClusterObservation& s) {
  const bool known = s.observe_status.ok() && s.transactions_known;
  if (known || !s.hanging_transactions.empty())
    return api::Observed<int64_t>(std::ssize(s.hanging_transactions));
  const api::Observed<int64_t>& previous = s.cluster->status.hanging_transactions;
  return Stopped(s) || previous == api::Observed<int64_t>(0) ? api::Observed<int64_t>() : previous;
}

// Returns the status without its phase and its conditions. `summary` is null if the cluster could not be observed.
api::ClusterStatus FiguresOf(const ClusterObservation& s, const ClusterSummary* summary) {
  api::ClusterStatus status;
  status.observed_generation = s.cluster->meta.generation;
  status.replicas = static_cast<int32_t>(
      std::ranges::count_if(s.brokers(), [](const PodState& pod) { return !pod.name.empty(); }));
  status.ready_replicas = api::Observed<int64_t>(s.ready_brokers());
  status.brokers_summary = fmt::format("{}/{}", s.ready_brokers(), s.cluster->spec.brokers);
  // The selector matches only brokers, because a HorizontalPodAutoscaler scales by their load.
  const resources::Options any_options;  // The labels do not depend on the options.
  status.selector = resources::SelectorText({s.cluster->meta, s.cluster->spec, any_options});
  if (summary != nullptr) {
    status.cluster_id = s.topology.cluster_id;
    for (const QuorumVoter& voter : s.topology.quorum.voters)
      status.last_known_voters.push_back(voter.id.value());
    std::ranges::sort(status.last_known_voters);
    status.offline_partitions = api::Observed(summary->health.offline_partitions);
    status.under_replicated_partitions = api::Observed(summary->health.under_replicated_partitions);
    status.fault_tolerance = FindTopicsAtRisk(s.topology);
  } else {
    // The cluster could not be observed. Its id and its voters are kept from the previous status, but the
    // figures about its health become unknown.
    status.cluster_id = s.cluster->status.cluster_id;
    status.last_known_voters = s.cluster->status.last_known_voters;
  }
  status.hanging_transactions = CountHangingTransactions(s);
  status.fault_tolerance.zones = ZoneStatuses(s);
  status.brokers = BrokersOf(s, summary);
  status.controllers = ControllersOf(s);
  status.listeners = s.listeners;
  status.balance = s.plan.balance;
  status.upgrade = s.plan.upgrade;
  status.quorum_recovery = s.plan.quorum_recovery;
  status.effective = EffectiveSettings(*s.cluster);
  status.volume_plan = ReviewVolumes(*s.cluster, s.membership.members, s.membership.nodes).plan;
  status.maintenance = s.plan.deferred.windows;
  for (const PlannedStep& step : s.plan.steps) {
    if (status.plan.size() == api::kMaxPlanSteps) break;
    status.plan.push_back(PublishedStep(s, step));
  }
  return status;
}

}  // namespace

std::string_view DegradedReason(const api::ClusterStatus& status) {
  const api::Condition* degraded = api::FindCondition(status.conditions, kDegradedCondition);
  return degraded != nullptr && degraded->status == "True" ? std::string_view(degraded->reason)
                                                           : std::string_view();
}

std::string OutageMessage(const api::ClusterStatus& status) {
  const api::Condition* ready = api::FindCondition(status.conditions, kReadyCondition);
  if (ready == nullptr || ready->status == "True" || status.offline_partitions.known()) return "";
  const bool stopped = ready->reason == kReasonStopped;
  if (!stopped && DegradedReason(status).empty()) return "";
  // The text is constant, because each change would rewrite the status of every Topic and User.
  return stopped ? "The brokers of the Cluster are stopped."
                 : "The operator cannot observe the Cluster. Its status names the cause and the next step.";
}

int64_t CountDue(const std::vector<PlannedStep>& steps) {
  return std::ranges::count_if(steps, [](const PlannedStep& step) {
    return !step.long_wait() && !(step.background() && step.blocked());
  });
}

bool IsStarting(const api::ClusterStatus& status) {
  const api::Condition* ready = api::FindCondition(status.conditions, kReadyCondition);
  if (ready == nullptr) return true;
  if (ready->status == "True") return false;
  return status.cluster_id.empty() || ready->reason == kReasonStarting || ready->reason == kReasonRestoring ||
         ready->reason == kReasonStopped;
}

bool HasTransientProblem(const ClusterObservation& s, int64_t now_ms) {
  if (!s.observe_status.ok() && s.ready_brokers() > 0) return true;
  return std::ranges::any_of(Diagnose(s, now_ms).problems, &ClusterProblem::transient);
}

api::ClusterStatus StatusOf(const ClusterObservation& s, int64_t now_ms) {
  const Diagnosis diagnosis = Diagnose(s, now_ms);
  ConditionValue degraded = Degraded(s, diagnosis);
  ConditionValue progressing = Progressing(s, diagnosis);
  const ConditionValue ready = Ready(s, diagnosis, degraded, progressing);
  degraded = WithStall(s, std::move(degraded));
  if (!s.stalled.empty() && progressing.is_true())
    progressing.message = AsSentence(progressing.message) + " " + StallMessage(s.stalled);

  api::ClusterStatus status = FiguresOf(s, diagnosis.summary.get());
  status.phase =
      PhaseOf(s, ready, progressing, degraded, diagnosis.catches_up || !diagnosis.problems.empty());
  status.conditions = s.cluster->status.conditions;
  const auto set = [&](const char* type, const ConditionValue& value) {
    const std::string text(!value.status ? api::kUnknown : *value.status ? "True" : "False");
    api::SetCondition(status.conditions,
                      {type, text, std::string(value.reason), value.message, s.cluster->meta.generation},
                      now_ms);
  };
  set(kReadyCondition, ready);
  set(kProgressingCondition, progressing);
  const std::string loss = LossMessage(s);
  set(kDegradedCondition, WithLosses(s, degraded, loss));
  if (loss.empty()) {
    api::RemoveCondition(status.conditions, kRecordsLostCondition);
  } else {
    set(kRecordsLostCondition, {true, kReasonRecordsLost, loss});
    if (status.phase == api::ClusterPhase::kReady) status.phase = api::ClusterPhase::kDegraded;
  }
  set(kFaultTolerantCondition, FaultTolerant(s, status.fault_tolerance));
  set(kBalancedCondition, Balanced(s.plan.balance_verdict));
  SetDifferences(*s.cluster, FindDifferences(s), now_ms, &status.conditions);
  SetPlatformStatus(s, now_ms, &status);
  return status;
}

}  // namespace dohle::reconcile
