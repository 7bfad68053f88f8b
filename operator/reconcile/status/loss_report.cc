#include "operator/reconcile/status/loss_report.h"

#include <fmt/format.h>

#include <algorithm>

#include "operator/reconcile/kafka/canary.h"

namespace dohle::reconcile {

static_assert(kafka::HasDisposableRecords(kCanaryTopic));

std::string LossMessage(const ClusterObservation& observation) {
  const ClusterResource& cluster = *observation.cluster;
  if (!observation.observe_status.ok() || !observation.losses) {
    const api::Condition* stored = api::FindCondition(cluster.status.conditions, kRecordsLost);
    return stored == nullptr ? "" : stored->message;
  }
  int64_t count = 0;
  const kafka::Loss* shown = nullptr;
  for (const kafka::Loss& loss : *observation.losses) {
    if (loss.acknowledged()) continue;
    count += loss.count;
    if (shown == nullptr) shown = &loss;
  }
  if (shown == nullptr) return "";
  // The advice comes first, because a long path can make the message exceed its limit.
  const std::string command = observation.local_mode
                                  ? "dohle cluster losses"
                                  : fmt::format("kubectl dohle cluster losses --cluster {} -n {}",
                                                cluster.meta.name.name, cluster.meta.name.ns);
  std::string description = DescribeLoss(*shown);
  std::ranges::replace_if(description, [](char c) { return c < ' ' || c > '~'; }, '?');
  return fmt::format("{} unacknowledged. Run `{}`, and follow the runbook DohleRecordsLost. {}",
                     count == 1 ? "1 loss of records is" : fmt::format("{} losses of records are", count),
                     command, description);
}

void EmitLossEvents(const ClusterResource& cluster, const std::vector<api::Condition>& before,
                    const std::vector<api::Condition>& after, EventSink* events) {
  const api::Condition* earlier = api::FindCondition(before, kRecordsLost);
  const api::Condition* now = api::FindCondition(after, kRecordsLost);
  if (now != nullptr && (earlier == nullptr || earlier->message != now->message)) {
    events->Warning(k8s::kClusters, cluster.meta, kRecordsLost, "Reconcile", now->message);
  } else if (now == nullptr && earlier != nullptr) {
    events->Normal(k8s::kClusters, cluster.meta, "LossesAcknowledged", "Reconcile",
                   "All losses of records are acknowledged.");
  }
}

}  // namespace dohle::reconcile
