// The counters and histograms that the broker updates while it runs. The broker creates one ServerMetrics
// object, and each component copies the handles that it needs. All of them may be used on any thread.
//
//   topic.metrics = server_metrics.ForTopic("orders");  // The topic or partition keeps the handle.
//   topic.metrics.BytesIn(n);                           // This updates the topic's series and the total.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <string>
#include <string_view>

#include "broker/server/metrics/catalogue.h"
#include "broker/server/metrics/close_reason.h"

namespace dohle::server {

// The equivalent of Apache Kafka's BrokerTopicMetrics. Each function updates the series of one topic and the
// total, which is the series without a topic label.
class TopicMetrics {
 public:
  TopicMetrics() = default;  // A default-constructed object discards all updates.

  void BytesIn(uint64_t n) const { Count(bytes_in_, n); }
  void BytesOut(uint64_t n) const { Count(bytes_out_, n); }
  void MessagesIn(uint64_t n) const { Count(messages_in_, n); }
  void BytesRejected(uint64_t n) const { Count(bytes_rejected_, n); }
  void ProduceRequest() const { Count(produce_requests_, 1); }
  void FailedProduceRequest() const { Count(failed_produce_requests_, 1); }
  void FetchRequest() const { Count(fetch_requests_, 1); }
  void FailedFetchRequest() const { Count(failed_fetch_requests_, 1); }

 private:
  friend struct ServerMetrics;
  struct Pair {
    metrics::Counter topic;
    metrics::Counter all;
  };
  static void Count(const Pair& pair, uint64_t n) {
    pair.topic.Increment(n);
    pair.all.Increment(n);
  }
  Pair bytes_in_, bytes_out_, messages_in_, bytes_rejected_;
  Pair produce_requests_, failed_produce_requests_, fetch_requests_, failed_fetch_requests_;
};

// The equivalent of Apache Kafka's RequestMetrics for one API. Times are recorded in microseconds.
struct RequestMetrics {
  metrics::Histogram total_time_us;
  metrics::Histogram request_queue_time_us;
  metrics::Histogram local_time_us;
  metrics::Histogram remote_time_us;
  metrics::Histogram throttle_time_us;
  metrics::Histogram response_queue_time_us;
  metrics::Histogram response_send_time_us;
  metrics::Histogram request_bytes;
};

// The metrics of one listener on one event loop.
struct ListenerMetrics {
  metrics::Counter connections_created;
  metrics::Counter connections_closed;
  metrics::Counter incoming_bytes;
  metrics::Counter outgoing_bytes;
  metrics::Counter successful_authentications;
  metrics::Counter successful_authentications_without_reauth;  // The client does not know KIP-368.
  metrics::Counter failed_authentications;
  metrics::Counter successful_reauthentications;
  metrics::Counter failed_reauthentications;
  metrics::Counter expired_connections_killed;  // All listeners share this series.
  // All event loops of a listener share these series.
  std::array<metrics::Counter, kCloseReasonNames.size()> closed_by_reason;

  void CountClose(CloseReason reason) const { closed_by_reason[static_cast<size_t>(reason)].Increment(); }
};

// The numbers of Fetch requests in a long poll and of Produce requests that wait for replication.
struct WaitingRequests {
  std::atomic<int64_t> fetches{0};
  std::atomic<int64_t> produces{0};
};

// The bytes that one kind of reader has fetched, by the reader's rack in comparison with this broker's.
struct RackBytes {
  metrics::Counter same, other, unknown;
};

struct ServerMetrics {
  // `registry` must outlive this object.
  explicit ServerMetrics(metrics::Registry& metrics_registry);

  // Returns handles to the series of `topic`. The series are removed when their last handle is destroyed.
  // The handles for an empty name update only the totals.
  TopicMetrics ForTopic(std::string_view topic) const;
  // `request` is Apache Kafka's name for the request type. That is the name of an API, "FetchConsumer" or
  // "FetchFollower".
  RequestMetrics ForRequest(std::string_view request) const;
  metrics::Counter Requests(std::string_view request, int16_t version) const;
  // `error` is the name of an error code, for example "NONE".
  metrics::Counter Errors(std::string_view request, std::string_view error) const;
  ListenerMetrics ForListener(std::string_view listener, int event_loop) const;

  metrics::Registry& registry;

  metrics::Counter invalid_magic_records = TopicCounter("invalidmagicnumberrecords");
  metrics::Counter invalid_crc_records = TopicCounter("invalidmessagecrcrecords");
  metrics::Counter invalid_offset_or_sequence_records = TopicCounter("invalidoffsetorsequencerecords");
  metrics::Counter no_key_compacted_records = TopicCounter("nokeycompactedtopicrecords");
  metrics::Counter replication_bytes_in = TopicCounter("replicationbytesin");
  metrics::Counter replication_bytes_out = TopicCounter("replicationbytesout");
  metrics::Counter reassignment_bytes_in = TopicCounter("reassignmentbytesin");
  metrics::Counter reassignment_bytes_out = TopicCounter("reassignmentbytesout");
  RackBytes consumer_rack_bytes = RackBytesOf("consumer");
  RackBytes follower_rack_bytes = RackBytesOf("follower");
  metrics::Counter isr_shrinks = AddCounter(registry, "kafka_server_replicamanager_isrshrinks_total");
  metrics::Counter isr_expands = AddCounter(registry, "kafka_server_replicamanager_isrexpands_total");
  metrics::Counter failed_isr_updates =
      AddCounter(registry, "kafka_server_replicamanager_failedisrupdates_total");
  metrics::Counter unclean_leader_elections =
      AddCounter(registry, "kafka_controller_controllerstats_uncleanleaderelections_total");
  metrics::Counter elections_from_eligible_leader_replicas =
      AddCounter(registry, "kafka_controller_controllerstats_electionfromeligibleleaderreplicas_total");
  metrics::Counter fetch_session_evictions =
      AddCounter(registry, "kafka_server_fetchsessioncache_incrementalfetchsessionevictions_total");
  // These three counters count the requests that timed out in a long poll or in a wait for replication.
  metrics::Counter expired_consumer_fetches =
      AddCounter(registry, "kafka_server_delayedfetchmetrics_expires_total", {{"fetcherType", "consumer"}});
  metrics::Counter expired_follower_fetches =
      AddCounter(registry, "kafka_server_delayedfetchmetrics_expires_total", {{"fetcherType", "follower"}});
  metrics::Counter expired_produces =
      AddCounter(registry, "kafka_server_delayedproducemetrics_expires_total");
  metrics::Counter expired_connections_killed =
      AddCounter(registry, "kafka_network_socketserver_expiredconnectionskilledcount");
  metrics::Histogram log_flush_time_us = TimeInMs("kafka_log_logflushstats_logflushrateandtimems");
  metrics::Histogram controller_queue_time_us =
      TimeInMs("kafka_controller_controllereventmanager_eventqueuetimems");
  metrics::Histogram controller_processing_time_us =
      TimeInMs("kafka_controller_controllereventmanager_eventqueueprocessingtimems");
  metrics::Histogram classic_rebalance_time_us = RebalanceTime("classic");
  metrics::Histogram consumer_rebalance_time_us = RebalanceTime("consumer");

 private:
  metrics::Counter TopicCounter(std::string_view what, metrics::Labels labels = {}) const;
  RackBytes RackBytesOf(const char* reader) const;
  // These histograms record microseconds. The first is served in milliseconds, and the second in seconds.
  metrics::Histogram TimeInMs(std::string_view name, metrics::Labels labels = {}) const;
  metrics::Histogram RebalanceTime(const char* protocol) const;

  // Handles that keep the totals alive when all topics have been deleted.
  TopicMetrics totals_ = ForTopic("");
};

}  // namespace dohle::server
