// Reports the work that waits for a maintenance window in the status and in events.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "operator/api/cluster.h"
#include "operator/reconcile/common/conditions.h"
#include "operator/reconcile/common/event_sink.h"
#include "operator/reconcile/state/cluster_resource.h"

namespace dohle::reconcile {

// The windows of a Cluster, and the work that one reconcile pass has deferred because of them.
struct DeferredWork {
  std::optional<api::MaintenanceStatus> windows;  // The result of WindowsAt().
  int64_t restarts = 0;                           // The number of nodes whose restart waits.
  bool rebalancing = false;
};

// Sets status.maintenance, and sets or removes the condition. `now_ms` is the wall-clock time. It is pure.
void SetMaintenanceStatus(const ClusterResource& cluster, const DeferredWork& deferred, int64_t now_ms,
                          api::ClusterStatus* status);

// Emits an event if the waiting work has changed between the two statuses, and one if a window has opened for
// work that was waiting.
void EmitMaintenanceEvents(const ClusterResource& cluster, const api::ClusterStatus& before,
                           const api::ClusterStatus& after, EventSink* events);

}  // namespace dohle::reconcile
