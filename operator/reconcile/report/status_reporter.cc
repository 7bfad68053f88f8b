#include "operator/reconcile/report/status_reporter.h"

#include <fmt/core.h>

#include <algorithm>
#include <string_view>
#include <utility>

#include "lib/base/log.h"
#include "operator/reconcile/common/conditions.h"
#include "operator/reconcile/report/cluster_summary.h"
#include "operator/reconcile/report/loss_report.h"
#include "operator/reconcile/report/maintenance_report.h"
#include "operator/reconcile/report/progress.h"
#include "operator/reconcile/report/spec_differences.h"

namespace dohle::reconcile {
namespace {

// A starting node may be unready for kMaxStartMs before the status reports it. A node that the operator
// restarts because it has failed must be reported at once. Such a node is therefore recorded as unready since
// this time, which is far in the past.
constexpr int64_t kFailedNodeSinceMs = INT64_MIN / 2;

bool RepairsFailedNode(Intent intent) {
  return intent == Intent::kRestartHung || intent == Intent::kForceDelete || intent == Intent::kWipe ||
         intent == Intent::kWipeDirectory;
}

// Returns the nodes that the stored `status` reports as failed, each mapped to kFailedNodeSinceMs. The
// operator calls this after its own restart. It would otherwise mistake the Pod that replaces a failed one
// for an ordinary start.
std::map<NodeId, int64_t> FailedNodesIn(const api::ClusterStatus& status, const std::vector<PodState>& pods) {
  static constexpr std::string_view kFailures[] = {kReasonBrokerUnreachable, kReasonNodeDown,
                                                   kReasonPodFailing, kReasonVolumeFailed};
  std::map<NodeId, int64_t> failed;
  if (std::ranges::count(kFailures, DegradedReason(status)) == 0) return failed;
  for (const PodState& pod : pods) failed[pod.id] = kFailedNodeSinceMs;
  for (const api::BrokerStatus& broker : status.brokers) {
    if (broker.ready == api::Observed(true)) failed.erase(NodeId(broker.id));
  }
  for (const api::ControllerStatus& controller : status.controllers) {
    if (controller.ready == api::Observed(true)) failed.erase(NodeId(controller.id));
  }
  return failed;
}

// Returns the nodes that have not been ready for kMaxStartMs, and updates `since_ms`. Unlike the time of a Pod's
// condition, `since_ms` survives the replacement of the Pod. A failed node is added to `dropped_out` until it is
// seen to serve. `now_ms` is the monotonic time.
std::vector<NodeId> FindOverdueNodes(ClusterObservation* observed, int64_t now_ms, int64_t wall_ms,
                                     std::map<NodeId, int64_t>* since_ms) {
  std::map<NodeId, int64_t> before = std::exchange(*since_ms, {});
  std::vector<NodeId> overdue;
  for (const PodState& pod : observed->pods) {
    const bool failed = before.contains(pod.id) && before.at(pod.id) == kFailedNodeSinceMs;
    if (failed && !(observed->observe_status.ok() && observed->serves(pod))) {
      since_ms->emplace(pod.id, kFailedNodeSinceMs);
      observed->dropped_out.push_back(pod.id);
    }
    if (pod.ready) continue;
    const int64_t reported =
        now_ms - (pod.ready_since_ms > 0 && !pod.deleting ? wall_ms - pod.ready_since_ms : 0);
    const int64_t since = before.try_emplace(pod.id, reported).first->second;
    since_ms->emplace(pod.id, since);
    if (now_ms - since >= kMaxStartMs) overdue.push_back(pod.id);
  }
  return overdue;
}

// Keeps a full or failed volume in the status while a broker does not answer. Only the broker can report the
// state of its volumes, and a missing answer is not reported during the grace period. The Cluster would
// therefore look healthy for a moment. After the grace period, the status reports the missing answer instead.
void KeepVolumeProblem(const ClusterObservation& observed, const api::ClusterStatus& previous,
                       api::ClusterStatus* status) {
  const std::string_view reason = DegradedReason(previous);
  if (reason != kReasonVolumeFull && reason != kReasonVolumeFailed) return;
  const bool unanswered =
      !observed.observe_status.ok() || std::ranges::any_of(observed.topology.brokers, &BrokerInfo::silent);
  if (!unanswered || !observed.in_grace_period) return;
  for (api::Condition& condition : status->conditions) {
    const bool degraded = condition.type == kDegradedCondition && condition.status != "True";
    const bool ready = condition.type == kReadyCondition && condition.status == "True";
    const api::Condition* before = api::FindCondition(previous.conditions, condition.type);
    if (!(degraded || ready) || before == nullptr || before->reason != reason) continue;
    condition = *before;
    condition.observed_generation = status->observed_generation;
    if (status->phase != api::ClusterPhase::kDeleting) status->phase = previous.phase;
  }
}

// Derives the conditions Reconciling and Stalled from a result of StatusOf(). Flux and other users of the
// kstatus library read them. They would otherwise look only at Ready, which stays true while a change is in
// progress and while the spec is invalid.
void SetKstatusConditions(int64_t now_ms, api::ClusterStatus* status) {
  const auto set = [&](std::string_view type, bool is_true, std::string_view source) {
    if (!is_true) return api::RemoveCondition(status->conditions, type);
    api::Condition condition = *api::FindCondition(status->conditions, source);
    condition.type = type;
    api::SetCondition(status->conditions, std::move(condition), now_ms);
  };
  // Rebalancing can take hours and leaves the phase Ready, so it does not hold up a deployment.
  const bool progressing = api::FindCondition(status->conditions, kProgressingCondition)->status == "True";
  set(kReconcilingCondition, progressing && !IsReadyApartFromLosses(*status), kProgressingCondition);
  set(kStalledCondition, status->phase == api::ClusterPhase::kInvalid, kDegradedCondition);
}

}  // namespace

api::ClusterStatus StatusReporter::Report(env::MonotonicTime observed_at, ClusterObservation* observed) {
  const ClusterResource& cluster = *observed->cluster;
  const k8s::ObjectName& name = cluster.meta.name;
  History& history = histories_[name];
  // The informer's copy of the status may be older than the last report, so it is used only at first.
  api::ClusterStatus& status = statuses_[name];
  if (history.uid != cluster.meta.uid) {
    history = History{.uid = cluster.meta.uid};
    status = cluster.status;
    if (const api::Condition* differs = api::FindCondition(status.conditions, kDiffersFromSpecCondition))
      history.reported_differences = differs->message;
    history.not_ready_since_ms = FailedNodesIn(status, observed->pods);
  }
  const api::Condition* ready = api::FindCondition(status.conditions, kReadyCondition);
  observed->was_ready = ready != nullptr && ready->status == "True";
  observed->starting = IsStarting(status) || !observed->restore.preparation.empty();
  // The nodes have no Pods until the restore is prepared.
  if (!observed->restore.preparation.empty()) history.not_ready_since_ms.clear();
  const int64_t now_ms = MonotonicMs();
  observed->overdue = FindOverdueNodes(observed, now_ms, clock_.WallTimeMs(), &history.not_ready_since_ms);

  observed->stalled = history.stalls.Observe(*observed, now_ms);
  observed->operation = CurrentOperation(*observed);
  if (std::optional<Operation>& operation = observed->operation) {
    operation->estimate_ms =
        history.estimator.Estimate(*operation, observed->plan.throttle_bytes_per_second, now_ms);
    if (!observed->stalled.empty()) operation->estimate_ms.reset();
  } else {
    history.estimator.Reset();
  }
  history.work.Observe({now_ms, CountDue(observed->plan.steps), observed->operation,
                        observed->observe_status.ok() ? std::optional(observed->plan.moves) : std::nullopt,
                        observed->plan.throttle_bytes_per_second});

  std::optional<env::MonotonicTime>& since = history.transient_problem_since;
  if (!HasTransientProblem(*observed, clock_.WallTimeMs())) {
    since.reset();
  } else if (observed->election_overdue) {
    // The observation has already waited for the problem to clear, so the grace period ends.
    since = clock_.Now() + absl::Milliseconds(-kTransientProblemGraceMs);
  } else if (!since) {
    since = observed_at;
  }
  observed->in_grace_period = since && clock_.Now() - *since < absl::Milliseconds(kTransientProblemGraceMs);

  const api::ClusterStatus previous = std::exchange(status, StatusOf(*observed, clock_.WallTimeMs()));
  KeepVolumeProblem(*observed, previous, &status);
  status.progress = NextProgress(*observed, previous.progress);
  history.unwritable_topics.clear();
  if (observed->observe_status.ok() && !DegradedReason(status).empty())
    history.unwritable_topics = FindUnwritableTopics(observed->topology);
  SetKstatusConditions(clock_.WallTimeMs(), &status);
  EmitEvents(*observed, previous, status, &history);
  return status;
}

void StatusReporter::EmitEvents(const ClusterObservation& observed, const api::ClusterStatus& previous,
                                const api::ClusterStatus& status, History* history) {
  const ClusterResource& cluster = *observed.cluster;
  const k8s::ObjectName& name = cluster.meta.name;
  EmitLossEvents(cluster, previous.conditions, status.conditions, &events_);
  const DeferredWork& deferred = observed.plan.deferred;
  if (std::exchange(history->awaits_window, deferred.restarts > 0 || deferred.rebalancing))
    EmitOpenedWindows(cluster, previous, status, &events_);
  EmitDifferences(cluster, FindDifferences(observed), &history->reported_differences, &events_);
  if (status.phase != previous.phase)
    log::Info("operator", "Cluster {} is in phase {}.", ToString(name), api::PhaseName(status.phase));
  for (const ResourceEvent& event :
       history->event_filter.OnStatus(status, observed.operation, MonotonicMs())) {
    log::Info("operator", "Cluster {}: {}: {}", ToString(name), event.reason, event.note);
    events_.Record(k8s::kClusters, cluster.meta, "Reconcile", event);
  }
  // The event filter above emits an event only for the problem that the Degraded condition names. If that is
  // another problem, a new stall needs its own event.
  const std::vector<StalledStep>& stalled = observed.stalled;
  if (!std::exchange(history->stalled, !stalled.empty()) && history->stalled &&
      DegradedReason(status) != StallReason(stalled))
    events_.Warning(k8s::kClusters, cluster.meta, std::string(StallReason(stalled)), "Reconcile",
                    StallMessage(stalled));
}

api::ClusterStatus StatusReporter::ReportIgnored(const ClusterResource& cluster, std::string why,
                                                 const char* reason) {
  // Start from the status that was reported last, if there is one. The informer's copy may be outdated,
  // because the cache may have dropped the updates of an ignored namespace.
  const auto [entry, is_first] = statuses_.try_emplace(cluster.meta.name, cluster.status);
  api::ClusterStatus& status = entry->second;
  const api::Condition* ready = api::FindCondition(status.conditions, kReadyCondition);
  if (is_first || ready == nullptr || ready->reason != reason)
    events_.Warning(k8s::kClusters, cluster.meta, reason, "Observe", why);
  for (const char* type :
       {kReadyCondition, kProgressingCondition, kDegradedCondition, kFaultTolerantCondition,
        kBalancedCondition, kCertificatesReadyCondition, kObjectStorageCondition}) {
    if (std::string_view(type) != kReadyCondition && api::FindCondition(status.conditions, type) == nullptr)
      continue;
    api::SetCondition(status.conditions, {type, "Unknown", reason, why, cluster.meta.generation},
                      clock_.WallTimeMs());
  }
  status.phase = api::ClusterPhase::kDegraded;
  status.offline_partitions = status.under_replicated_partitions = status.hanging_transactions =
      api::Observed<int64_t>();
  status.ready_replicas = api::Observed<int64_t>();
  status.brokers_summary = fmt::format("?/{}", cluster.spec.brokers);
  for (api::BrokerStatus& broker : status.brokers) {
    broker.ready = api::Observed<bool>();
    broker.leaders = broker.replicas = broker.bytes = api::Observed<int64_t>();
  }
  for (api::ControllerStatus& controller : status.controllers)
    controller.ready = controller.votes = controller.active = api::Observed<bool>();
  // The planner recalls the zones of the nodes from the status.
  status.fault_tolerance = {.zones = std::move(status.fault_tolerance.zones)};
  for (api::ZoneStatus& zone : status.fault_tolerance.zones) {
    zone.partitions_survive = zone.quorum_survives = zone.survives_loss = api::Observed<bool>();
    zone.ready_brokers = api::Observed<int64_t>();
    zone.message = "The operator cannot observe the cluster.";
  }
  status.plan.clear();
  status.progress.reset();
  return status;
}

void StatusReporter::StepDone(const ClusterResource& cluster, const PlannedStep& step) {
  const StepDescription& description = step.description;
  log::Info("operator", "Cluster {}: {} {}: {}", ToString(cluster.meta.name), description.action,
            description.object, description.reason);
  History& history = histories_[cluster.meta.name];
  history.stalls.OnAttempt(step, OkStatus(), MonotonicMs());
  if (const Wish* wish = step.wish(); wish != nullptr && RepairsFailedNode(wish->intent))
    history.not_ready_since_ms[wish->node] = kFailedNodeSinceMs;
  if (!history.event_filter.IsWorthAnEvent(step)) return;
  events_.Normal(k8s::kClusters, cluster.meta, description.action, description.action,
                 fmt::format("{}: {}", description.object, description.reason));
}

void StatusReporter::StepFailed(const ClusterResource& cluster, const PlannedStep& step,
                                const Status& error) {
  log::Info("operator", "Cluster {}: The step {} on {} failed and will be retried: {}",
            ToString(cluster.meta.name), step.description.action, step.description.object, Message(error));
  histories_[cluster.meta.name].stalls.OnAttempt(step, error, MonotonicMs());
}

void StatusReporter::ForgetWaits(const k8s::ObjectName& cluster) {
  if (const auto found = histories_.find(cluster); found != histories_.end())
    found->second.stalls = StallTracker();
}

WorkProgress StatusReporter::ProgressOf(const k8s::ObjectName& cluster) const {
  const auto found = histories_.find(cluster);
  return found == histories_.end() ? WorkProgress() : found->second.work.progress();
}

std::map<std::string, std::string> StatusReporter::UnwritableTopics(const k8s::ObjectName& cluster) const {
  const auto found = histories_.find(cluster);
  if (found == histories_.end()) return {};
  return found->second.unwritable_topics;
}

void StatusReporter::Forget(const k8s::ObjectName& cluster) {
  histories_.erase(cluster);
  statuses_.erase(cluster);
}

}  // namespace dohle::reconcile
