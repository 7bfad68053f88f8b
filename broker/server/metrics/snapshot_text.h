// Formats a MetricsSnapshot as Prometheus metrics. This can take milliseconds, so it runs on an I/O thread.
#pragma once

#include "broker/server/metrics/metrics_source.h"
#include "lib/base/metrics.h"

namespace dohle::server {

// Writes the metrics of `snapshot` to `out`. As a side effect, it sorts `snapshot.partitions` by topic and
// index.
void WriteSnapshot(MetricsSnapshot& snapshot, metrics::Exposition& out);

}  // namespace dohle::server
