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

#include "operator/reconcile/decide/plan/planned_step.h"
#include "operator/reconcile/observe/state/cluster_resource.h"
#include "operator/reconcile/observe/state/pod_state.h"

namespace dohle::reconcile {

class ClientReconnects {
 public:
  // Records which brokers are ready. Call it in each pass before the other methods. `now_ms` is the wall-clock time.
  void Observe(const ClusterResource& cluster, std::span<const PodState> brokers, int64_t now_ms);

  // Returns true while clients may still be waiting to reconnect to a broker. It is also true while a broker
  // is not ready yet, because another Pod could be evicted right after that broker returns and before the
  // next pass. The result is always false for a single broker and for a hibernating Cluster, whose clients
  // lose all connections anyway.
  bool pending() const { return absent_ || !returned_.empty(); }

  // If a broker has just returned, blocks the runnable steps that delete the Pod of another ready broker.
  // Pass all restarts of a wave in one list, so that they are blocked together.
  void Hold(PlannedSteps* steps) const;

 private:
  bool absent_ = false;                  // True if a broker is not ready, so that a wait will follow.
  std::map<std::string, NodeId> ready_;  // The key is the UID of the Pod.
  std::vector<NodeId> returned_;         // The ready brokers whose wait has not ended.
};

}  // namespace dohle::reconcile
