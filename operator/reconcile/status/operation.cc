#include "operator/reconcile/status/operation.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "lib/base/byte_size_text.h"
#include "operator/reconcile/common/message_text.h"
#include "operator/reconcile/kafka/topology_queries.h"
#include "operator/reconcile/plan/planned_step.h"
#include "operator/reconcile/state/pod_state.h"
#include "operator/reconcile/status/cluster_observation.h"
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

int64_t ReplicasOnAll(const Topology& topology, const std::vector<int32_t>& brokers) {
  int64_t replicas = 0;
  for (const int32_t id : brokers) replicas += ReplicasOn(topology, NodeId(id));
  return replicas;
}

std::optional<Operation> RemovalOperation(const ClusterObservation& s) {
  if (!s.membership.leaving.empty()) {
    const std::string brokers = NamedNodes("broker", s.membership.leaving);
    const int64_t replicas = ReplicasOnAll(s.topology, s.membership.leaving);
    if (replicas == 0) return Operation{"DrainingBrokers", "Stopping and unregistering " + brokers};
    return Operation{"DrainingBrokers", "Draining " + brokers, replicas, "replica", s.moves.bytes};
  }
  if (const std::optional<int32_t> id = s.membership.broker_replacement.node) {
    return Operation{"ReplacingVolumes", fmt::format("Replacing the volumes of broker {}", *id),
                     s.moves.replicas, "replica", s.moves.bytes};
  }
  if (const std::optional<int32_t> id = s.membership.controller_replacement.node)
    return Operation{"ReplacingVolumes", fmt::format("Replacing the volume of controller {}", *id)};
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
  return Operation{"StartingBrokers", "Starting " + NamedNodes("broker", ids)};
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

std::optional<Operation> RestartOperation(const ClusterObservation& s) {
  std::vector<int32_t> restarting, blocked;
  std::string cause;
  for (const PlannedStep& step : s.steps) {
    if (step.restart() == nullptr) continue;
    if (cause.empty()) cause = fmt::format("{}: {}", step.description.object, step.description.reason);
    (step.blocked() ? blocked : restarting).push_back(step.restart()->node.value());
  }
  if (restarting.empty() && blocked.empty()) return std::nullopt;
  return Operation{.reason = "RollingRestart",
                   .summary = restarting.empty() ? BlockedRestartSummary(s, blocked)
                                                 : "Restarting " + NamedControllersOrBrokers(restarting),
                   .items_left = std::ssize(restarting) + std::ssize(blocked),
                   .item = "restart",
                   .cause = std::move(cause)};
}

std::optional<Operation> MoveOperation(const ClusterObservation& s) {
  if (s.moves.partitions == 0) return std::nullopt;
  if (s.moves.replicas == 0)
    return Operation{"MovingReplicas", "Reassigning partitions", s.moves.partitions, "partition"};
  return Operation{"MovingReplicas", "Copying replicas to other brokers", s.moves.replicas, "replica",
                   s.moves.bytes};
}

}  // namespace

std::optional<Operation> CurrentOperation(const ClusterObservation& observed) {
  const ClusterResource& cluster = *observed.cluster;
  if (cluster.spec.paused || !cluster.errors.empty()) return std::nullopt;
  if (cluster.spec.hibernated) {
    const int64_t nodes = std::ssize(observed.pods);
    if (nodes == 0) return std::nullopt;
    return Operation{"Hibernating", "Stopping the cluster", nodes, "Pod"};
  }
  for (const auto find : {RemovalOperation, StartOperation, RestartOperation, MoveOperation}) {
    if (std::optional<Operation> operation = find(observed)) return operation;
  }
  return std::nullopt;
}

std::string ProgressMessage(const Operation& operation) {
  std::string message = operation.summary;
  if (operation.items_left == 0) return message;
  message += ": " + CountText(operation.items_left, operation.item);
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

}  // namespace dohle::reconcile
