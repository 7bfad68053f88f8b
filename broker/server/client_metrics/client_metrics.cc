#include "broker/server/client_metrics/client_metrics.h"

#include <algorithm>
#include <utility>

#include "broker/server/client_metrics/instance_table.h"
#include "broker/server/client_metrics/samples.h"
#include "broker/server/client_metrics/series_table.h"
#include "broker/server/client_metrics/subscriptions.h"
#include "broker/server/metrics/catalogue.h"
#include "lib/base/log.h"
#include "lib/env/blocking_pool.h"
#include "lib/env/lane.h"

namespace dohle::server {
namespace {

using kafka::Codec;
using kafka::ErrorCode;

// A push within these limits is processed on the event loop. Those of the built-in subscription are.
constexpr size_t kMaxInlinePushBytes = size_t{16} << 10;
constexpr size_t kMaxInlineSamples = 128;
// Each scrape removes the expired series. Pushes also do it at this interval, because there may be no scrapes.
constexpr absl::Duration kSeriesExpiryInterval = absl::Seconds(10);
constexpr int kIntervalsUntilExpiry = 3;

TelemetryClient TelemetryClientOf(const RequestContext& context, const Uuid& instance_id) {
  const auto or_unknown = [](std::string_view text) { return text.empty() ? "unknown" : text; };
  const ConnectionInfo& connection = context.connection;
  return {.instance_id = instance_id,
          .client_id = context.client_id,
          .software_name = or_unknown(connection.client_software_name),
          .software_version = or_unknown(connection.client_software_version),
          .address = connection.client_host,
          .port = connection.client_port,
          .user = connection.principal.name};
}

}  // namespace

struct ClientMetrics::Parts {
  env::Task<StatusOr<Samples>> Read(const kafka::PushTelemetryRequest& request, const TelemetryClient& client,
                                    const ClientSubscription& subscription);
  env::Task<void> Record(const TelemetryClient& client, const Samples& samples, absl::Duration lifetime);

  env::Env& env;
  RecordWorkers& workers;
  const Limits limits;
  metadata::Published<Subscriptions> subscriptions;
  env::Lane instances_lane;  // It guards `instances`, and its holder never waits.
  InstanceTable instances{limits.max_push_bytes};
  env::Lane series_lane;  // It guards the following members. Its holder may wait for an I/O thread.
  SeriesTable series{limits.max_series};
  env::MonotonicTime next_expiry;
};

env::Task<StatusOr<Samples>> ClientMetrics::Parts::Read(const kafka::PushTelemetryRequest& request,
                                                        const TelemetryClient& client,
                                                        const ClientSubscription& subscription) {
  const auto read = [&](const SampleLimits& within) {
    return ReadSamples(*kafka::CodecFromId(request.compression_type), request.metrics, client, subscription,
                       within);
  };
  const size_t max_series = SeriesTable::MaxSeriesPerClient(limits.max_series);
  StatusOr<Samples> samples;
  if (request.metrics.size() <= kMaxInlinePushBytes) {
    samples = read({std::min(kMaxInlinePushBytes, limits.max_push_bytes), max_series, kMaxInlineSamples});
    if (samples.status().code() != StatusCode::kResourceExhausted) co_return samples;
  }
  const auto read_all = [&] { samples = read({limits.max_push_bytes, max_series}); };
  co_await workers.light.Run(std::string(client.address), read_all);
  co_return samples;
}

env::Task<void> ClientMetrics::Parts::Record(const TelemetryClient& client, const Samples& samples,
                                             absl::Duration lifetime) {
  const env::LaneGuard in_lane = co_await series_lane.Enter();
  const env::MonotonicTime now = env.clock.Now();
  const bool expiry_is_due = now >= next_expiry;
  if (expiry_is_due) next_expiry = now + kSeriesExpiryInterval;
  auto record = [&] {
    if (expiry_is_due) series.Expire(now);
    series.Record(client, samples, now + lifetime);
    return true;
  };
  if (expiry_is_due || samples.values.size() > kMaxInlineSamples) {
    co_await env::RunBlocking<bool>(env.blocking_pool, record);
  } else {
    record();
  }
}

ClientMetrics::ClientMetrics(env::Env& env, RecordWorkers& workers, Limits limits)
    : parts_(new Parts{env,
                       workers,
                       {std::min(limits.max_push_bytes, RecordWorkers::kMaxLightBytes), limits.max_series}}) {
}

ClientMetrics::~ClientMetrics() = default;

env::Task<kafka::GetTelemetrySubscriptionsResponse> ClientMetrics::GetSubscriptions(
    RequestContext& context, const kafka::GetTelemetrySubscriptionsRequest& request) {
  Parts& parts = *parts_;
  const Uuid& id = request.client_instance_id;
  const TelemetryClient client = TelemetryClientOf(context, id.is_zero() ? parts.env.random.NextUuid() : id);
  const ClientSubscription subscription = parts.subscriptions.Current()->For(client);
  env::LaneGuard in_lane = co_await parts.instances_lane.Enter();
  const ErrorCode error = parts.instances.AdmitGet(client, subscription, parts.env.clock.Now());
  in_lane.Leave();

  kafka::GetTelemetrySubscriptionsResponse response;
  response.error_code = kafka::ToCode(error);
  if (error != ErrorCode::kNone) co_return response;
  response.client_instance_id = client.instance_id;
  response.subscription_id = subscription.id;
  for (const Codec codec : {Codec::kZstd, Codec::kLz4, Codec::kGzip, Codec::kSnappy})
    response.accepted_compression_types.push_back(static_cast<int8_t>(codec));
  response.push_interval_ms = subscription.interval_ms;
  response.telemetry_max_bytes = static_cast<int32_t>(parts.limits.max_push_bytes);
  response.delta_temporality = true;
  for (std::string& prefix : subscription.RequestedMetrics(client))
    response.requested_metrics.emplace_back(std::move(prefix));
  co_return response;
}

env::Task<kafka::PushTelemetryResponse> ClientMetrics::Push(RequestContext& context,
                                                            const kafka::PushTelemetryRequest& request) {
  Parts& parts = *parts_;
  const TelemetryClient client = TelemetryClientOf(context, request.client_instance_id);
  const ClientSubscription subscription = parts.subscriptions.Current()->For(client);
  env::LaneGuard in_lane = co_await parts.instances_lane.Enter();
  const ErrorCode error = parts.instances.AdmitPush(client, subscription, request, parts.env.clock.Now());
  in_lane.Leave();

  kafka::PushTelemetryResponse response;
  response.error_code = kafka::ToCode(error);
  if (error != ErrorCode::kNone) co_return response;
  const StatusOr<Samples> samples = co_await parts.Read(request, client, subscription);
  if (!samples.ok()) {
    const bool too_large = samples.status().code() == StatusCode::kResourceExhausted;
    log::Debug("server", "Rejected the metrics of a client at {}: {}.", client.address,
               Message(samples.status()));
    response.error_code =
        kafka::ToCode(too_large ? ErrorCode::kTelemetryTooLarge : ErrorCode::kInvalidRecord);
    co_return response;
  }
  if (!context.ChargeMemory(samples->memory_bytes())) co_return response;
  // The last push of a client should reach a scrape, but should not inflate the sums of its successor for long.
  const int intervals = request.terminating ? 1 : kIntervalsUntilExpiry;
  co_await parts.Record(client, *samples, intervals * absl::Milliseconds(subscription.interval_ms));
  co_return response;
}

env::Task<std::string> ClientMetrics::Scrape() {
  Parts& parts = *parts_;
  metrics::Exposition out;
  {
    const env::LaneGuard in_lane = co_await parts.instances_lane.Enter();
    parts.instances.Expire(parts.env.clock.Now());
    WriteMetric(out, "dohle_client_metrics_instances", parts.instances.size());
  }
  const env::LaneGuard in_lane = co_await parts.series_lane.Enter();
  const env::MonotonicTime now = parts.env.clock.Now();
  auto write = [&] {
    parts.series.Expire(now);
    parts.series.Write(out);
    return out.Take();
  };
  co_return co_await env::RunBlocking<std::string>(parts.env.blocking_pool, write);
}

env::Task<void> ClientMetrics::Publish(const metadata::MetadataUpdate& update) {
  constexpr auto kType = metadata::ConfigResourceType::kClientMetrics;
  const auto is_subscription = [](const metadata::ConfigResource& resource) {
    return resource.type == kType;
  };
  if (!update.changes.everything && std::ranges::none_of(update.changes.configs, is_subscription)) co_return;
  Subscriptions::Stored stored;
  for (const auto& [key, settings] : update.after->configs.by_resource) {
    metadata::ConfigResource resource = metadata::ConfigsImage::Resource(key);
    if (is_subscription(resource) && !settings.empty()) stored.emplace(std::move(resource.name), settings);
  }
  parts_->subscriptions.Set(std::make_shared<const Subscriptions>(stored));
}

}  // namespace dohle::server
