#include "broker/server/metrics/server_metrics.h"

#include <fmt/format.h>

namespace dohle::server {

ServerMetrics::ServerMetrics(metrics::Registry& metrics_registry) : registry(metrics_registry) {}

metrics::Counter ServerMetrics::TopicCounter(std::string_view what, metrics::Labels labels) const {
  return AddCounter(registry, fmt::format("kafka_server_brokertopicmetrics_{}_total", what),
                    std::move(labels));
}

RackBytes ServerMetrics::RackBytesOf(const char* reader) const {
  const auto counter = [&](const char* location) {
    return AddCounter(registry, "dohle_rack_bytes_out_total", {{"reader", reader}, {"location", location}});
  };
  return {counter("same"), counter("other"), counter("unknown")};
}

metrics::Histogram ServerMetrics::TimeInMs(std::string_view name, metrics::Labels labels) const {
  return AddQuantiles(registry, name, std::move(labels), /*scale=*/1e-3);
}

metrics::Histogram ServerMetrics::RebalanceTime(const char* protocol) const {
  return AddQuantiles(registry, "dohle_group_coordinator_rebalance_duration_seconds",
                      {{"protocol", protocol}}, /*scale=*/1e-6);
}

TopicMetrics ServerMetrics::ForTopic(std::string_view topic) const {
  const auto counters = [&](std::string_view what) {
    TopicMetrics::Pair pair{.all = TopicCounter(what)};
    if (!topic.empty()) pair.topic = TopicCounter(what, {{"topic", std::string(topic)}});
    return pair;
  };
  TopicMetrics metrics;
  metrics.bytes_in_ = counters("bytesin");
  metrics.bytes_out_ = counters("bytesout");
  metrics.messages_in_ = counters("messagesin");
  metrics.bytes_rejected_ = counters("bytesrejected");
  metrics.produce_requests_ = counters("totalproducerequests");
  metrics.failed_produce_requests_ = counters("failedproducerequests");
  metrics.fetch_requests_ = counters("totalfetchrequests");
  metrics.failed_fetch_requests_ = counters("failedfetchrequests");
  return metrics;
}

RequestMetrics ServerMetrics::ForRequest(std::string_view request) const {
  const metrics::Labels labels = {{"request", std::string(request)}};
  const auto time = [&](std::string_view what) {
    return TimeInMs(fmt::format("kafka_network_requestmetrics_{}timems", what), labels);
  };
  RequestMetrics metrics;
  metrics.total_time_us = time("total");
  metrics.request_queue_time_us = time("requestqueue");
  metrics.local_time_us = time("local");
  metrics.remote_time_us = time("remote");
  metrics.throttle_time_us = time("throttle");
  metrics.response_queue_time_us = time("responsequeue");
  metrics.response_send_time_us = time("responsesend");
  metrics.request_bytes = AddQuantiles(registry, "kafka_network_requestmetrics_requestbytes", labels, 1);
  return metrics;
}

metrics::Counter ServerMetrics::Requests(std::string_view request, int16_t version) const {
  return AddCounter(registry, "kafka_network_requestmetrics_requests_total",
                    {{"request", std::string(request)}, {"version", std::to_string(version)}});
}

metrics::Counter ServerMetrics::Errors(std::string_view request, std::string_view error) const {
  return AddCounter(registry, "kafka_network_requestmetrics_errors_total",
                    {{"request", std::string(request)}, {"error", std::string(error)}});
}

ListenerMetrics ServerMetrics::ForListener(std::string_view listener, int event_loop) const {
  const auto counter = [&](std::string_view what) {
    return AddCounter(
        registry, fmt::format("kafka_server_socket_server_metrics_{}_total", what),
        {{"listener", std::string(listener)}, {"networkProcessor", std::to_string(event_loop)}});
  };
  ListenerMetrics metrics{counter("connection_creation"),
                          counter("connection_close"),
                          counter("incoming_byte"),
                          counter("outgoing_byte"),
                          counter("successful_authentication"),
                          counter("successful_authentication_no_reauth"),
                          counter("failed_authentication"),
                          counter("successful_reauthentication"),
                          counter("failed_reauthentication"),
                          expired_connections_killed,
                          {}};
  for (size_t i = 0; i < kCloseReasonNames.size(); ++i) {
    metrics.closed_by_reason[i] =
        AddCounter(registry, "dohle_connections_closed_total",
                   {{"listener", std::string(listener)}, {"reason", std::string(kCloseReasonNames[i])}});
  }
  return metrics;
}

}  // namespace dohle::server
