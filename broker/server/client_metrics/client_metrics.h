// Collects the metrics that clients push to this broker (KIP-714), and publishes them in the Prometheus format.
// The class follows the subscriptions in the metadata. It is thread-safe, and no caller may be in a lane.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>

#include "broker/metadata/publisher.h"
#include "broker/server/api/record_workers.h"
#include "broker/server/network/request_context.h"
#include "lib/env/env.h"
#include "lib/env/task.h"
#include "lib/kafka/messages/get_telemetry_subscriptions_request.h"
#include "lib/kafka/messages/get_telemetry_subscriptions_response.h"
#include "lib/kafka/messages/push_telemetry_request.h"
#include "lib/kafka/messages/push_telemetry_response.h"

namespace dohle::server {

class ClientMetrics final : public metadata::MetadataPublisher {
 public:
  // Both limits must be positive.
  struct Limits {
    // The size of one push, both as it is sent and after decompression (telemetry.max.bytes). A larger value
    // than RecordWorkers::kMaxLightBytes is reduced to that limit.
    size_t max_push_bytes = 0;
    size_t max_series = 0;  // The value of dohle.client.metrics.max.series.
  };

  // `env` and `workers` must outlive this object.
  ClientMetrics(env::Env& env, RecordWorkers& workers, Limits limits);
  ~ClientMetrics() override;

  // Returns the metrics that the client should push. A client without an instance id receives a new one.
  env::Task<kafka::GetTelemetrySubscriptionsResponse> GetSubscriptions(
      RequestContext& context, const kafka::GetTelemetrySubscriptionsRequest& request);
  // Records the pushed metrics. A push with an error records nothing. Series that exceed a limit are dropped
  // without an error, because the client could do nothing about it. If the memory of the connection is
  // exhausted, nothing is recorded either, and the connection is closed instead of receiving the response.
  env::Task<kafka::PushTelemetryResponse> Push(RequestContext& context,
                                               const kafka::PushTelemetryRequest& request);

  // Returns the text to append to the broker's metrics page.
  env::Task<std::string> Scrape();

  std::string_view name() const override { return "client metrics"; }
  env::Task<void> Publish(const metadata::MetadataUpdate& update) override;

 private:
  struct Parts;
  const std::unique_ptr<Parts> parts_;
};

}  // namespace dohle::server
