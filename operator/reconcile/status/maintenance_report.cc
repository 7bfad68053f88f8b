#include "operator/reconcile/status/maintenance_report.h"

#include <fmt/format.h>

#include <string>
#include <vector>

#include "operator/reconcile/common/message_text.h"
#include "operator/reconcile/maintenance/window_schedule.h"

namespace dohle::reconcile {
namespace {

// Returns "" if nothing waits.
std::string PendingMessage(const ClusterResource& cluster, const DeferredWork& deferred) {
  std::string message;
  if (deferred.restarts > 0) {
    message += fmt::format("The restart of {} waits until {}. ", CountText(deferred.restarts, "Pod"),
                           WindowBlocker(cluster, deferred.windows->restarts));
  }
  if (deferred.rebalancing)
    message +=
        fmt::format("Rebalancing waits until {}. ", WindowBlocker(cluster, deferred.windows->rebalancing));
  if (message.empty()) return message;
  if (const std::string error = OpenWindowAnnotationError(cluster); !error.empty()) message += error + " ";
  return message + fmt::format("To start now, run `kubectl dohle open-window {}`.", cluster.meta.name.name);
}

}  // namespace

void SetMaintenanceStatus(const ClusterResource& cluster, const DeferredWork& deferred, int64_t now_ms,
                          api::ClusterStatus* status) {
  status->maintenance = deferred.windows;
  const std::string message = PendingMessage(cluster, deferred);
  if (message.empty()) return api::RemoveCondition(status->conditions, kMaintenancePendingCondition);
  api::SetCondition(status->conditions,
                    {std::string(kMaintenancePendingCondition), "True", std::string(kReasonWaitingForWindow),
                     message, cluster.meta.generation},
                    now_ms);
}

void EmitMaintenanceEvents(const ClusterResource& cluster, const api::ClusterStatus& before,
                           const api::ClusterStatus& after, EventSink* events) {
  const api::Condition* earlier = api::FindCondition(before.conditions, kMaintenancePendingCondition);
  const api::Condition* now = api::FindCondition(after.conditions, kMaintenancePendingCondition);
  if (earlier != nullptr && before.maintenance && after.maintenance) {
    std::vector<std::string_view> opened;
    if (!before.maintenance->restarts.open && after.maintenance->restarts.open)
      opened.emplace_back("restarts");
    if (!before.maintenance->rebalancing.open && after.maintenance->rebalancing.open)
      opened.emplace_back("rebalancing");
    if (!opened.empty()) {
      events->Normal(k8s::kClusters, cluster.meta, "WindowOpened", "Reconcile",
                     fmt::format("The maintenance window for {} has opened.", JoinWithAnd(opened)));
    }
  }
  if (now == nullptr || (earlier != nullptr && earlier->message == now->message)) return;
  const bool warning = !OpenWindowAnnotationError(cluster).empty();
  events->Record(k8s::kClusters, cluster.meta, "Reconcile", {warning, now->reason, now->message});
}

}  // namespace dohle::reconcile
