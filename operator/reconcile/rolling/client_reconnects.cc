#include "operator/reconcile/rolling/client_reconnects.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "lib/base/check.h"

namespace dohle::reconcile {
namespace {

// The largest difference between the clocks of a Node and the operator that does not shorten the first wait.
constexpr int64_t kMaxNodeClockSkewMs = 300'000;

}  // namespace

void ClientReconnects::Observe(const ClusterResource& cluster, std::span<const PodState> brokers,
                               int64_t monotonic_ms, int64_t wall_ms) {
  const int64_t wait_ms = cluster.spec.roll.client_reconnect_seconds * int64_t{1000};
  const bool waits = wait_ms > 0 && brokers.size() > 1 && !cluster.spec.hibernated;
  const bool first_pass = !std::exchange(observed_, true);
  const std::map<NodeId, ReadyBroker> before = std::exchange(ready_, {});
  returned_.clear();
  absent_ = waits && !std::ranges::all_of(brokers, &PodState::ready);
  for (const PodState& pod : brokers) {
    if (!pod.ready) continue;
    ReadyBroker broker{pod.uid, pod.ready_since_ms, monotonic_ms};
    const auto known = before.find(pod.id);
    if (known != before.end() && known->second.pod_uid == pod.uid &&
        known->second.transition_ms == pod.ready_since_ms) {
      broker.since_ms = known->second.since_ms;
    } else if (first_pass && pod.ready_since_ms > 0) {
      broker.since_ms -= std::max<int64_t>(wall_ms - pod.ready_since_ms - kMaxNodeClockSkewMs, 0);
    }
    DOHLE_CHECK(broker.since_ms <= monotonic_ms);
    if (waits && monotonic_ms - broker.since_ms < wait_ms) returned_.push_back(pod.id);
    ready_[pod.id] = std::move(broker);
  }
}

void ClientReconnects::Hold(PlannedSteps* steps) const {
  std::vector<PlannedStep*> stops;
  NodeId awaited = kNoNode;
  for (PlannedStep& step : *steps) {
    if (!step.runnable() || step.wish() == nullptr) continue;
    const auto stopped = std::ranges::find_if(
        ready_, [&](const auto& broker) { return broker.second.pod_uid == step.wish()->uid; });
    if (stopped == ready_.end()) continue;
    stops.push_back(&step);
    for (const NodeId id : returned_) {
      if (id != stopped->first) awaited = id;
    }
  }
  if (awaited == kNoNode) return;
  for (PlannedStep* step : stops) {
    // The text has no countdown, because that would rewrite the status in each pass.
    step->obstacle = Obstacle::Brief(fmt::format(
        "clients get time to reconnect to broker {} (spec.roll.clientReconnectSeconds)", awaited.value()));
  }
}

}  // namespace dohle::reconcile
