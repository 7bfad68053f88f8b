// Remembers when the brokers of one Cluster were fenced, so that FlushObstacle() can give the other brokers
// time to flush their logs. The class does no I/O and is not thread-safe.
#pragma once

#include <map>
#include <utility>
#include <vector>

#include "lib/env/clock.h"
#include "operator/reconcile/kafka/topology.h"
#include "operator/reconcile/state/pod_state.h"

namespace dohle::reconcile {

class FencingTracker {
 public:
  // The other brokers normally begin to flush within a second, and each has at most a few hundred MiB to write.
  static constexpr absl::Duration kFlushTime = absl::Seconds(5);

  // Records a successful observation, and sets BrokerInfo::just_fenced in `topology`.
  void Observe(env::MonotonicTime now, Topology* topology) {
    auto previous = std::exchange(fenced_since_, {});
    for (BrokerInfo& broker : topology->brokers) {
      if (!broker.fenced) continue;
      const env::MonotonicTime since = previous.try_emplace(broker.id, now).first->second;
      fenced_since_.emplace(broker.id, since);
      broker.just_fenced = now - since < kFlushTime;
    }
  }

  // Records a failed observation. A broker that runs in one of `pods` may have served unnoticed, so its wait
  // begins again. The wait of a stopped broker continues, because frequent failures would keep it down.
  void ObserveFailure(const std::vector<PodState>& pods) {
    for (const PodState& pod : pods) {
      if (pod.container_running) fenced_since_.erase(pod.id);
    }
  }

 private:
  std::map<NodeId, env::MonotonicTime> fenced_since_;
};

}  // namespace dohle::reconcile
