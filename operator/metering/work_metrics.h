// Writes the metrics that describe the operator's work: operations, reassignments and the autoscalers.
// docs/metrics.md lists them. The series are derived from the arguments during each scrape, so they disappear
// together with their resource. The functions keep no state.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "operator/reconcile/autoscaling/scaler_report.h"
#include "operator/reconcile/status/progress.h"
#include "operator/runtime/metrics.h"

namespace dohle {

// The state of one Cluster at the time of a scrape.
struct ClusterWork {
  struct Claim {
    std::string node_id, name;
  };
  std::string key;  // "NAMESPACE/NAME".
  std::string phase;
  double balance_tolerance = 0;  // A fraction of the mean load.
  reconcile::WorkProgress progress;
  std::vector<Claim> claims;
};

// Writes the families of `clusters`. `now_ms` is the time on the clock of WorkProgress::progressed_ms.
void CollectClusterWork(const std::vector<ClusterWork>& clusters, int64_t now_ms, runtime::MetricSink& sink);

// Writes the families of both autoscalers.
void CollectAutoscalers(const reconcile::autoscaling::ScalerReports& clusters,
                        const reconcile::autoscaling::ScalerReports& topics, runtime::MetricSink& sink);

}  // namespace dohle
