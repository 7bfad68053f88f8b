#include "operator/reconcile/report/progress.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "lib/base/byte_size_text.h"
#include "operator/reconcile/common/conditions.h"
#include "operator/reconcile/common/kafka/topology_queries.h"
#include "operator/reconcile/common/message_text.h"
#include "operator/reconcile/decide/plan/planned_step.h"
#include "operator/reconcile/observe/state/pod_state.h"
#include "operator/reconcile/report/cluster_observation.h"
#include "operator/resources/names.h"

namespace dohle::reconcile {
namespace {

// The estimate is based on the progress within this period.
constexpr int64_t kProgressWindowMs = 60'000;
// A rate that was measured over a shorter period is mostly noise.
constexpr int64_t kMinProgressWindowMs = 2'000;
// Below this size, the number of replicas says more about the remaining time than their bytes do.
constexpr int64_t kSignificantBytes = 1 << 20;

// Returns "broker 3", "brokers 3 and 4" or "brokers 3, 4 and 5". `ids` must not be empty.
std::string NamedNodes(std::string_view noun, const std::vector<int32_t>& ids) {
  return fmt::format("{}{} {}", noun, ids.size() == 1 ? "" : "s", JoinWithAnd(ids));
}

std::string EstimateText(int64_t ms) {
  const int64_t seconds = (ms + 999) / 1000;
  if (seconds < 90) return fmt::format("{} s", std::max<int64_t>((seconds + 4) / 5 * 5, 5));
  if (seconds < 90 * 60) return fmt::format("{} min", (seconds + 30) / 60);
  return fmt::format("{:.1f} h", static_cast<double>(seconds) / 3600);
}

// Returns an operation that moves the partitions or replicas in `left`. `noun` names them in the singular.
Operation CopyOperation(const ClusterObservation& s, std::string_view reason, std::string summary,
                        const UserFirstCount& left, std::string_view noun) {
  return {.reason = reason,
          .summary = std::move(summary),
          .items_left = left.shown(),
          .item = noun,
          .bytes_left = s.plan.moves.bytes,
          .only_internal = left.only_internal()};
}

std::optional<Operation> RemovalOperation(const ClusterObservation& s) {
  if (!s.membership.leaving.empty()) {
    const std::string brokers = NamedNodes("broker", s.membership.leaving);
    const std::vector<NodeId> leaving(s.membership.leaving.begin(), s.membership.leaving.end());
    const UserFirstCount replicas = CountReplicasOn(s.topology, leaving);
    const bool waits = std::ranges::any_of(s.plan.steps, [](const PlannedStep& step) {
      return step.description.action == "DeleteClaim" && step.blocked() && !step.background();
    });
    if (replicas.total() == 0 && waits)
      return Operation{kReasonDrainingBrokers, "Waiting until no last copy of records remains on " + brokers};
    if (replicas.total() == 0)
      return Operation{kReasonDrainingBrokers, "Stopping and unregistering " + brokers};
    return CopyOperation(s, kReasonDrainingBrokers, "Draining " + brokers, replicas, "replica");
  }
  if (const std::optional<int32_t> id = s.membership.broker_replacement.node) {
    return CopyOperation(s, kReasonReplacingVolumes, fmt::format("Replacing the volumes of broker {}", *id),
                         s.plan.moves.replicas, "replica");
  }
  if (const std::optional<int32_t> id = s.membership.controller_replacement.node)
    return Operation{kReasonReplacingVolumes, fmt::format("Replacing the volume of controller {}", *id)};
  return std::nullopt;
}

// A broker that is not ready is new if the cluster has never registered it.
std::optional<Operation> StartOperation(const ClusterObservation& s) {
  std::vector<int32_t> ids;
  for (const PodState& pod : s.brokers()) {
    const bool is_new = s.observe_status.ok() && FindBroker(s.topology, pod.id) == nullptr;
    if (!pod.ready && (s.starting || is_new)) ids.push_back(pod.id.value());
  }
  if (ids.empty()) return std::nullopt;
  return Operation{kReasonStarting, "Starting " + NamedNodes("broker", ids)};
}

// Names the dedicated controllers among `ids`, because they restart first. Names the brokers if there are no
// such controllers. `ids` must not be empty.
std::string NamedControllersOrBrokers(const std::vector<int32_t>& ids) {
  std::vector<int32_t> brokers, controllers;
  for (const int32_t id : ids) (resources::IsDedicated(id) ? controllers : brokers).push_back(id);
  std::ranges::sort(brokers);
  std::ranges::sort(controllers);
  return controllers.empty() ? NamedNodes("broker", brokers) : NamedNodes("controller", controllers);
}

// Describes a rolling restart in which the restarts of all nodes in `blocked` have to wait.
std::string BlockedRestartSummary(const ClusterObservation& s, const std::vector<int32_t>& blocked) {
  std::vector<int32_t> not_ready;
  for (const PodState& pod : s.pods) {
    if (!pod.ready && std::ranges::count(blocked, pod.id.value()) == 0) not_ready.push_back(pod.id.value());
  }
  if (not_ready.empty()) return "Waiting to restart " + NamedControllersOrBrokers(blocked);
  return fmt::format("Waiting for {} to become ready before restarting {}",
                     NamedControllersOrBrokers(not_ready), NamedControllersOrBrokers(blocked));
}

// Returns true if `step` restarts a node. PlannedStep::restart() also covers a controller that the user
// stops, because the same safety rules apply. That step is excluded here, since the controller does not start
// again.
bool IsRestart(const PlannedStep& step) {
  return step.restart() != nullptr && step.restart()->intent != Intent::kStopController;
}

std::optional<Operation> RestartOperation(const ClusterObservation& s) {
  std::vector<int32_t> restarting, blocked;
  std::string cause;
  for (const PlannedStep& step : s.plan.steps) {
    if (!IsRestart(step)) continue;
    if (cause.empty()) cause = fmt::format("{}: {}", step.description.object, step.description.reason);
    (step.blocked() ? blocked : restarting).push_back(step.restart()->node.value());
  }
  if (restarting.empty() && blocked.empty()) return std::nullopt;
  return Operation{.reason = kReasonRollingRestart,
                   .summary = restarting.empty() ? BlockedRestartSummary(s, blocked)
                                                 : "Restarting " + NamedControllersOrBrokers(restarting),
                   .items_left = std::ssize(restarting) + std::ssize(blocked),
                   .item = "restart",
                   .cause = std::move(cause)};
}

std::optional<Operation> MoveOperation(const ClusterObservation& s) {
  const RemainingMoves& moves = s.plan.moves;
  if (moves.partitions.total() == 0) return std::nullopt;
  if (moves.replicas.total() == 0)
    return CopyOperation(s, kReasonMovingReplicas, "Reassigning partitions", moves.partitions, "partition");
  return CopyOperation(s, kReasonMovingReplicas, "Copying replicas to other brokers", moves.replicas,
                       "replica");
}

int64_t CountUnfinishedRestarts(const ClusterObservation& observed) {
  return std::ranges::count_if(observed.pods, [&](const PodState& pod) {
    return !pod.ready || std::ranges::any_of(observed.plan.steps, [&](const PlannedStep& step) {
      return IsRestart(step) && step.restart()->node == pod.id;
    });
  });
}

}  // namespace

std::optional<Operation> CurrentOperation(const ClusterObservation& observed) {
  const ClusterResource& cluster = *observed.cluster;
  if (cluster.spec.paused || !cluster.errors.empty()) return std::nullopt;
  if (cluster.spec.hibernated) {
    const int64_t nodes = std::ssize(observed.pods);
    if (nodes == 0) return std::nullopt;
    return Operation{kReasonStopping, "Stopping the cluster", nodes, "Pod"};
  }
  if (const RestoreReport& restore = observed.restore; restore.in_progress())
    return Operation{kReasonRestoring, "Restoring the backup", restore.partitions_left, "partition",
                     restore.bytes_left};
  for (const auto find : {RemovalOperation, StartOperation, RestartOperation, MoveOperation}) {
    if (std::optional<Operation> operation = find(observed)) return operation;
  }
  return std::nullopt;
}

std::string ProgressMessage(const Operation& operation) {
  std::string message = operation.summary;
  if (operation.items_left == 0) return message;
  message +=
      ": " + CountText(operation.items_left,
                       fmt::format("{}{}", operation.only_internal ? "internal " : "", operation.item));
  if (operation.bytes_left > 0) message += " and " + BytesText(static_cast<double>(operation.bytes_left));
  message += " left";
  if (operation.estimate_ms) message += ", about " + EstimateText(*operation.estimate_ms);
  return message;
}

std::optional<int64_t> OperationEstimator::Estimate(const Operation& operation,
                                                    int64_t throttle_bytes_per_second, int64_t now_ms) {
  // More items than before mean that new work was planned, so the earlier samples no longer apply.
  const bool new_work = !samples_.empty() && operation.items_left > samples_.back().items_left;
  if (operation.reason != reason_ || new_work) samples_.clear();
  reason_ = operation.reason;
  samples_.push_back({now_ms, operation.items_left, operation.bytes_left});
  while (samples_.size() > 2 && now_ms - samples_[1].time_ms >= kProgressWindowMs) samples_.pop_front();

  const Sample& oldest = samples_.front();
  const int64_t elapsed_ms = now_ms - oldest.time_ms;
  const bool by_bytes = operation.bytes_left >= kSignificantBytes;
  const auto left = static_cast<double>(by_bytes ? operation.bytes_left : operation.items_left);
  const double done = static_cast<double>(by_bytes ? oldest.bytes_left : oldest.items_left) - left;
  if (done > 0 && elapsed_ms >= kMinProgressWindowMs)
    return static_cast<int64_t>(left / done * static_cast<double>(elapsed_ms));
  if (operation.bytes_left > 0 && throttle_bytes_per_second > 0 && elapsed_ms < kProgressWindowMs)
    return operation.bytes_left * 1000 / throttle_bytes_per_second;
  return std::nullopt;
}

std::optional<api::ProgressStatus> NextProgress(const ClusterObservation& observed,
                                                const std::optional<api::ProgressStatus>& previous) {
  api::ProgressStatus progress;
  if (const std::optional<Operation>& operation = observed.operation) {
    progress.operation = operation->reason;
    progress.unit = operation->item;
    progress.remaining = operation->reason == kReasonRollingRestart ? CountUnfinishedRestarts(observed)
                                                                    : operation->items_left;
    progress.remaining_bytes = operation->bytes_left;
  } else if (previous && previous->operation == kReasonRollingRestart && !observed.cluster->spec.paused) {
    // The operation ends when the last Pods are deleted, but their nodes have not restarted yet.
    progress = *previous;
    progress.remaining = std::min(previous->remaining, CountUnfinishedRestarts(observed));
  }
  if (progress.remaining == 0) return std::nullopt;
  const bool continues =
      previous && previous->operation == progress.operation && previous->unit == progress.unit;
  if (observed.operation && observed.operation->only_internal) {
    if (!continues) return std::nullopt;
    progress.remaining = 0;
  }
  progress.total = std::max(progress.remaining, continues ? previous->total : 0);
  progress.total_bytes = std::max(progress.remaining_bytes, continues ? previous->total_bytes : 0);
  return progress;
}

void WorkTracker::Observe(const WorkObservation& observed) {
  const bool moved = observed.moves && ObserveMoves(observed);
  const bool stepped = ObserveSteps(observed);
  progress_.operation = observed.operation;
  if (observed.due_steps == 0) {
    progress_.progressed_ms.reset();
  } else if (moved || stepped) {
    progress_.progressed_ms = observed.time_ms;
  }
}

bool WorkTracker::ObserveSteps(const WorkObservation& observed) {
  if (!progress_.progressed_ms || observed.due_steps < fewest_steps_) {
    fewest_steps_ = observed.due_steps;
    return true;
  }
  const std::optional<Operation>& before = progress_.operation;
  return before && observed.operation && before->reason == observed.operation->reason &&
         observed.operation->items_left < before->items_left;
}

bool WorkTracker::ObserveMoves(const WorkObservation& observed) {
  const RemainingMoves now = *observed.moves;
  const RemainingMoves before = std::exchange(progress_.remaining, now);
  const int64_t partitions = now.partitions.total(), added = partitions - before.partitions.total();
  if (partitions == 0) {
    progress_.planned_partitions = progress_.planned_bytes = 0;
    progress_.reassignment_estimate_ms.reset();
    estimator_.Reset();
    return added < 0;
  }
  if (added > 0 || now.replicas.total() > before.replicas.total()) {
    // More moves were planned. The work that is complete remains part of the total.
    progress_.planned_partitions += std::max<int64_t>(added, 0);
    progress_.planned_bytes += std::max<int64_t>(now.bytes - before.bytes, 0);
    fewest_bytes_ = now.bytes;
  }
  // Producers enlarge the partitions while they are copied.
  progress_.planned_bytes = std::max(progress_.planned_bytes, now.bytes);
  const Operation copying{.reason = kReasonMovingReplicas, .items_left = partitions, .bytes_left = now.bytes};
  progress_.reassignment_estimate_ms =
      estimator_.Estimate(copying, observed.throttle_bytes_per_second, observed.time_ms);
  const bool progressed = now.bytes < fewest_bytes_ || added < 0;
  fewest_bytes_ = std::min(fewest_bytes_, now.bytes);
  return progressed;
}

}  // namespace dohle::reconcile
