// Gives clients time to reconnect to a broker that has returned, before the next broker stops.
//
// A client waits for its reconnect backoff, which is up to 10 seconds in librdkafka. Brokers restart faster than
// that, so a client could lose its last connection although most brokers are serving. librdkafka 2.16 then
// bootstraps again, and can hang forever.
//
// Use one ClientReconnects for each Cluster. It is not thread-safe and must be used on one executor.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "operator/reconcile/plan/planned_step.h"
#include "operator/reconcile/state/cluster_resource.h"
#include "operator/reconcile/state/pod_state.h"

namespace dohle::reconcile {

class ClientReconnects {
 public:
  // Records which brokers are ready. Call it in each pass before the other methods. The wait is measured on the
  // monotonic clock, because the times in a Pod come from the clock of its Node. After a restart of the operator,
  // the wait therefore starts again, unless a Pod has been ready for much longer according to `wall_ms`.
  void Observe(const ClusterResource& cluster, std::span<const PodState> brokers, int64_t monotonic_ms,
               int64_t wall_ms);

  // Returns true while clients may still be waiting to reconnect to a broker. That includes a broker that is not
  // ready yet, because an eviction could follow its return before the next pass. The result is always false for a
  // single broker and for a hibernating Cluster, whose clients lose all connections anyway.
  bool pending() const { return absent_ || !returned_.empty(); }

  // Makes the runnable steps that delete the Pod of a ready broker wait if another broker has just
  // returned. The steps of a wave must be in one list,
  // so that they stay together.
  void Hold(PlannedSteps* steps) const;

 private:
  struct ReadyBroker {
    std::string pod_uid;
    int64_t transition_ms = 0;  // PodState::ready_since_ms, which reveals a restart between two passes.
    int64_t since_ms = 0;       // The monotonic time at which the wait started.
  };

  bool observed_ = false;
  bool absent_ = false;  // True if a broker is not ready, so that a wait will follow.
  std::map<NodeId, ReadyBroker> ready_;
  std::vector<NodeId> returned_;  // The ready brokers whose wait has not ended.
};

}  // namespace dohle::reconcile
