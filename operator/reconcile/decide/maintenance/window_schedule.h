// Computes whether the maintenance windows of a Cluster are open. The result depends only on the Cluster, the
// time and the time zone database, so a restarted operator reaches the same result. The functions may be
// called on any thread. All times are milliseconds since the Unix epoch.
//
// Windows follow the wall clock of their time zone. A time of day that daylight saving time skips means the
// moment of the jump, and a time that occurs twice means its first occurrence.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "operator/api/maintenance.h"
#include "operator/reconcile/observe/state/cluster_resource.h"

namespace dohle::reconcile {

// Returns the state of the windows at `now_ms` for each of the two scopes, restarts and rebalancing. Returns
// nothing if the Cluster has no spec.maintenance. The spec must be valid.
//
// If no window applies to a scope, that work is always allowed, and the scope is reported as open. Windows
// that overlap or touch are merged, including the period that resources::kOpenWindowAnnotation opens.
std::optional<api::MaintenanceStatus> WindowsAt(const ClusterResource& cluster, int64_t now_ms);

// Returns the next time at which a window opens or closes, or nothing if that never happens.
std::optional<int64_t> NextWindowChangeMs(const api::MaintenanceStatus& windows);

// Returns "" if `window` is open. Otherwise returns a clause for api::PlanStep::blocked_by, such as "the next
// maintenance window opens on Sat 2027-01-02 at 02:00 CET". `window` must come from WindowsAt(cluster).
std::string WindowBlocker(const ClusterResource& cluster, const api::WindowStatus& window);

// Returns a sentence that explains why resources::kOpenWindowAnnotation is ignored, or "" if it is valid or
// absent.
std::string OpenWindowAnnotationError(const ClusterResource& cluster);

}  // namespace dohle::reconcile
