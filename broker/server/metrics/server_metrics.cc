#include "broker/server/metrics/server_metrics.h"

#include <fmt/format.h>

namespace dohle::server {
namespace {

constexpr double kMsOfUs = 0.001;

metrics::Labels Request(std::string_view request) { return {{"request", std::string(request)}}; }

metrics::Histogram AddRebalanceTime(metrics::Registry& registry, const char* protocol) {
  constexpr double kSecondsOfUs = 1e-6;
  return AddQuantiles(registry, "dohle_group_coordinator_rebalance_duration_seconds",
                      {{"protocol", protocol}}, kSecondsOfUs);
}

}  // namespace

ServerMetrics::ServerMetrics(metrics::Registry& r)
    : registry(r),
      invalid_magic_records(AddCounter(r, "kafka_server_brokertopicmetrics_invalidmagicnumberrecords_total")),
      invalid_crc_records(AddCounter(r, "kafka_server_brokertopicmetrics_invalidmessagecrcrecords_total")),
      invalid_offset_or_sequence_records(
          AddCounter(r, "kafka_server_brokertopicmetrics_invalidoffsetorsequencerecords_total")),
      no_key_compacted_records(
          AddCounter(r, "kafka_server_brokertopicmetrics_nokeycompactedtopicrecords_total")),
      replication_bytes_in(AddCounter(r, "kafka_server_brokertopicmetrics_replicationbytesin_total")),
      replication_bytes_out(AddCounter(r, "kafka_server_brokertopicmetrics_replicationbytesout_total")),
      reassignment_bytes_in(AddCounter(r, "kafka_server_brokertopicmetrics_reassignmentbytesin_total")),
      reassignment_bytes_out(AddCounter(r, "kafka_server_brokertopicmetrics_reassignmentbytesout_total")),
      isr_shrinks(AddCounter(r, "kafka_server_replicamanager_isrshrinks_total")),
      isr_expands(AddCounter(r, "kafka_server_replicamanager_isrexpands_total")),
      failed_isr_updates(AddCounter(r, "kafka_server_replicamanager_failedisrupdates_total")),
      unclean_leader_elections(
          AddCounter(r, "kafka_controller_controllerstats_uncleanleaderelections_total")),
      elections_from_eligible_leader_replicas(
          AddCounter(r, "kafka_controller_controllerstats_electionfromeligibleleaderreplicas_total")),
      fetch_session_evictions(
          AddCounter(r, "kafka_server_fetchsessioncache_incrementalfetchsessionevictions_total")),
      expired_consumer_fetches(
          AddCounter(r, "kafka_server_delayedfetchmetrics_expires_total", {{"fetcherType", "consumer"}})),
      expired_follower_fetches(
          AddCounter(r, "kafka_server_delayedfetchmetrics_expires_total", {{"fetcherType", "follower"}})),
      expired_produces(AddCounter(r, "kafka_server_delayedproducemetrics_expires_total")),
      expired_connections_killed(AddCounter(r, "kafka_network_socketserver_expiredconnectionskilledcount")),
      log_flush_time_us(AddQuantiles(r, "kafka_log_logflushstats_logflushrateandtimems", {}, kMsOfUs)),
      controller_queue_time_us(
          AddQuantiles(r, "kafka_controller_controllereventmanager_eventqueuetimems", {}, kMsOfUs)),
      controller_processing_time_us(
          AddQuantiles(r, "kafka_controller_controllereventmanager_eventqueueprocessingtimems", {}, kMsOfUs)),
      classic_rebalance_time_us(AddRebalanceTime(r, "classic")),
      consumer_rebalance_time_us(AddRebalanceTime(r, "consumer")),
      totals_(ForTopic("")) {}

TopicMetrics ServerMetrics::ForTopic(std::string_view topic) const {
  const auto counters = [&](std::string_view what) {
    const std::string name = fmt::format("kafka_server_brokertopicmetrics_{}_total", what);
    TopicMetrics::Pair pair{.all = AddCounter(registry, name)};
    if (!topic.empty()) pair.topic = AddCounter(registry, name, {{"topic", std::string(topic)}});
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
  const auto time = [&](std::string_view what) {
    return AddQuantiles(registry, fmt::format("kafka_network_requestmetrics_{}timems", what),
                        Request(request), kMsOfUs);
  };
  RequestMetrics metrics;
  metrics.total_time_us = time("total");
  metrics.request_queue_time_us = time("requestqueue");
  metrics.local_time_us = time("local");
  metrics.remote_time_us = time("remote");
  metrics.throttle_time_us = time("throttle");
  metrics.response_queue_time_us = time("responsequeue");
  metrics.response_send_time_us = time("responsesend");
  metrics.request_bytes =
      AddQuantiles(registry, "kafka_network_requestmetrics_requestbytes", Request(request), 1);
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
