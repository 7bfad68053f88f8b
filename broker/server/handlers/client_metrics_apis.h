// Serves GetTelemetrySubscriptions and PushTelemetry, with which clients report their metrics (KIP-714).
#pragma once

#include "broker/server/api/api_table.h"
#include "broker/server/client_metrics/client_metrics.h"

namespace dohle::server {

// Adds the APIs to `table`. `client_metrics` must outlive its dispatchers.
void AddClientMetricsApis(ApiTable& table, ClientMetrics& client_metrics);

}  // namespace dohle::server
