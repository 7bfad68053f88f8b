#include "broker/server/handlers/client_metrics_apis.h"

namespace dohle::server {
namespace {

// Serves GetTelemetrySubscriptions (key 71).
env::Task<kafka::GetTelemetrySubscriptionsResponse> HandleGetTelemetrySubscriptions(
    RequestContext& context, const kafka::GetTelemetrySubscriptionsRequest& request,
    ClientMetrics& client_metrics) {
  return client_metrics.GetSubscriptions(context, request);
}

// Serves PushTelemetry (key 72).
env::Task<kafka::PushTelemetryResponse> HandlePushTelemetry(RequestContext& context,
                                                            const kafka::PushTelemetryRequest& request,
                                                            ClientMetrics& client_metrics) {
  return client_metrics.Push(context, request);
}

}  // namespace

void AddClientMetricsApis(ApiTable& table, ClientMetrics& client_metrics) {
  table.Add(Route::kLocal, {0, 0}, Anyone(), &HandleGetTelemetrySubscriptions, client_metrics);
  table.Add(Route::kLocal, {0, 0}, Anyone(), &HandlePushTelemetry, client_metrics);
}

}  // namespace dohle::server
