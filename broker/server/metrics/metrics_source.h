// The interface through which MetricsScraper reads the state of the broker, and the samples that it returns.
// Samples are copies, so they can be formatted on another thread. BrokerMetricsSource implements the
// interface.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "lib/base/ids.h"
#include "lib/env/task.h"
#include "lib/kafka/lag/lag_snapshot.h"

namespace dohle::server {

// The state of one replica on this broker. The replication and traffic fields are only reported if
// `is_leader` is true.
struct PartitionSample {
  // The name of the topic, which is never null. Samples of one topic may or may not share the string, so
  // compare the names and not the pointers.
  std::shared_ptr<const std::string> topic;
  PartitionIndex partition;
  int64_t size_bytes = 0;
  int64_t log_start_offset = 0;
  int64_t log_end_offset = 0;
  int64_t high_watermark = 0;
  int64_t last_stable_offset = 0;
  uint64_t bytes_in = 0, bytes_out = 0;  // The bytes that producers wrote and consumers read on this broker.
  int32_t segments = 0;
  NodeId leader = kNoNode;
  bool is_leader = false;
  bool leader_is_preferred = false;
  bool reassigning = false;
  bool offline = false;  // True if the replica's log directory has failed.
  // True if an open transaction has been silent for five minutes longer than transaction.max.timeout.ms.
  bool has_late_transaction = false;
  std::optional<bool> has_keys;  // Whether any record has a key. It is empty if that is unknown.
  int32_t partitions_of_topic = 0;
  int32_t replicas = 0;
  int32_t replication_factor = 0;  // Excludes the replicas that a reassignment is adding.
  int32_t in_sync_replicas = 0;
  int32_t min_insync_replicas = 0;  // The value of min.insync.replicas, but at most `replicas`.
  int32_t producer_ids = 0;         // The number of producers whose state the replica keeps.
  // These fields come from storage::RetentionHeadroom. Each is empty on a follower, or if it does not apply.
  std::optional<double> retention_seconds;  // The value of retention.ms, in seconds.
  std::optional<double> retention_records;  // The number of records that fit into retention.bytes.
  std::optional<double> headroom_seconds;   // The time until the oldest segment expires.
  std::optional<double> headroom_records;   // The records to append until the oldest segment may be deleted.
};

struct GroupCounts {
  int64_t groups = 0, stable = 0, empty = 0, dead = 0, preparing_rebalance = 0, completing_rebalance = 0;
  int64_t offsets = 0;
  int64_t classic = 0, consumer = 0;  // The number of groups that use each protocol.
  // The number of groups of the consumer protocol in each state.
  int64_t consumer_empty = 0, consumer_assigning = 0, consumer_reconciling = 0, consumer_stable = 0;
};

// The groups that this broker coordinates.
struct GroupsSample {
  GroupCounts counts;
  std::shared_ptr<const kafka::lag::LagSnapshot> lag;  // Null means that there are no groups.
  int64_t offsets_partitions = 0;                      // The number of partitions of __consumer_offsets.
  std::vector<int32_t> loaded_partitions;  // The partitions of __consumer_offsets whose groups are in `lag`.
  // The following fields are those of coordinator::CoordinatorStats.
  int64_t memory_bytes = 0;
  int64_t memory_limit_bytes = 0;
  int64_t memory_refusals = 0;
  int64_t unreadable_records = 0;
};

// The amount of one kind of metadata. See controller::MetadataAmount.
struct MetadataSample {
  std::string kind;
  int64_t used = 0;
  int64_t limit = 0;
};

struct ControllerSample {
  bool active = false;
  int64_t active_brokers = 0, fenced_brokers = 0, controlled_shutdown_brokers = 0;
  int64_t topics = 0, partitions = 0, offline_partitions = 0, preferred_replica_imbalance = 0;
  // BrokerMetricsSource reports the epoch of the metadata quorum as `new_active_controllers`.
  int64_t metadata_errors = 0, new_active_controllers = 0, timed_out_broker_heartbeats = 0;
  // These fields describe the last metadata record that this node has applied. The lag is the age of that
  // record, and it is always 0 on the active controller.
  int64_t last_applied_offset = 0, last_applied_timestamp_ms = 0, last_applied_lag_ms = 0;
  int64_t last_committed_offset = 0;
  // BrokerMetricsSource reports the idle ratio of the event loops here. See ServerSample::network_idle_ratio.
  double idle_ratio = 1;
  std::vector<MetadataSample> metadata;
};

// This node's view of the metadata quorum. Rates are in records per second. BrokerMetricsSource does not
// measure every field. It leaves `fetch_records_rate` and `unknown_voter_connections` at 0, and it reports
// the election latencies as NaN. It measures `append_records_rate` only on the leader, as the average since
// the previous scrape. The commit latencies are NaN if there were no recent writes.
struct RaftSample {
  std::string state;  // One of leader, follower, unattached and observer.
  int64_t leader = -1, epoch = 0, vote = -1;
  int64_t high_watermark = 0, log_end_offset = 0, log_end_epoch = 0;
  int64_t voters = 0, observers = 0, unknown_voter_connections = 0;
  // BrokerMetricsSource reports the idle ratio of the event loops as `poll_idle_ratio`. See
  // ServerSample::network_idle_ratio.
  double append_records_rate = 0, fetch_records_rate = 0, poll_idle_ratio = 1;
  double commit_latency_avg_ms = 0, commit_latency_max_ms = 0;
  double election_latency_avg_ms = 0, election_latency_max_ms = 0;
};

struct ListenerSample {
  std::string listener;
  int event_loop = 0;
  int64_t connections = 0;
};

struct MemoryPoolSample {
  std::string pool;
  int64_t used_bytes = 0;
  int64_t limit_bytes = 0;
};

// The state of one replica fetcher.
struct FetcherSample {
  // The name that Apache Kafka's thread would have. "ReplicaFetcherThread-0-2" is fetcher 0 for broker 2.
  std::string client_id;
  int64_t requests = 0;  // The total since the fetcher started.
  int64_t bytes = 0;
  // The distance of each replica from its leader's high watermark, in records.
  std::vector<std::pair<TopicPartition, int64_t>> lags;
};

// The space of the file system that holds a log directory.
struct DiskSample {
  std::string path;
  int64_t capacity_bytes = 0;
  int64_t available_bytes = 0;  // The free space outside the reserve (see storage::DiskReserve).
  int64_t reserve_bytes = 0;    // The free space within the reserve.
};

// The transactions that this broker coordinates. See coordinator::TransactionStats.
struct TransactionsSample {
  int64_t commits = 0, aborts = 0, timeouts = 0;
  int64_t transactional_ids = 0, open = 0, completing = 0;
  double oldest_age_seconds = 0;  // It is 0 if no transaction is open.
  int64_t memory_bytes = 0, memory_limit_bytes = 0, memory_refusals = 0, unreadable_records = 0;
};

struct ServerSample {
  int32_t broker_state = 0;  // Apache Kafka's BrokerState, in which 3 means running.
  int64_t cluster_brokers = 0;
  int32_t broker_id = -1;
  // The first advertised host:port. It is empty if this node is not a registered broker.
  std::string broker_address;
  int64_t invalid_settings = 0;
  int64_t metadata_version = 0;
  // The fraction of time for which the event loops were idle since the previous scrape, between 0 and 1.
  // Apache Kafka measures its network threads and its request handler threads separately. Dohle's event loops
  // do the work of both, so BrokerMetricsSource reports the same value in both fields.
  double network_idle_ratio = 1;
  double handler_idle_ratio = 1;
  // The numbers of requests that wait for memory and of completed responses that have not been sent.
  int64_t request_queue_size = 0, response_queue_size = 0;
  int64_t memory_used_bytes = 0, memory_available_bytes = 0;
  int64_t fetch_sessions = 0, fetch_session_partitions = 0;
  int64_t waiting_produces = 0, waiting_fetches = 0;
  TransactionsSample transactions;
  // The highest dirty ratio of any compacted log at the log cleaner's last check, between 0 and 100.
  double max_dirty_percent = 0;
  // The time since the log cleaner last looked for a log to compact, even if it found none.
  int64_t time_since_last_compaction_ms = 0;
  std::vector<ListenerSample> listeners;
  std::vector<MemoryPoolSample> memory_pools;
  std::vector<FetcherSample> fetchers;
  // The number of follower replicas that cannot be fetched until their leader changes.
  int64_t failed_fetch_partitions = 0;
  int64_t dead_fetchers = 0;     // This is always 0 in Dohle.
  int64_t max_fetch_lag = 0;     // The largest lag of any follower replica on this broker, in records.
  int64_t storage_errors = 0;    // The number of storage failures since the broker started.
  int64_t damaged_replicas = 0;  // The number of replicas with damage that has not been repaired.
  int64_t damage_found = 0;      // The number of damaged ranges that have been found in the logs.
  int64_t repairs = 0;           // The number of segments that have been repaired from other replicas.
  int64_t scrubbed_bytes = 0;
  int64_t scrub_passes = 0;
  // The path of each log directory, and whether it is offline.
  std::vector<std::pair<std::string, bool>> log_directories;
  std::vector<DiskSample> disks;  // Covers the online log directories and the metadata directory.
};

// A scrape calls the functions one at a time, in the order of their declaration, on the executor that serves
// the scrape. They may suspend, for example to enter a lane.
class MetricsSource {
 public:
  virtual ~MetricsSource() = default;
  // Returns at most `max` samples, starting at index `from`. A shorter result marks the end. The order is
  // arbitrary, but it must not change during a scrape. A slice of kScrapeSlice samples should take much less
  // than a millisecond, because the scraper yields only between slices.
  virtual env::Task<std::vector<PartitionSample>> CollectPartitions(size_t from, size_t max) = 0;
  virtual env::Task<GroupsSample> CollectGroups() = 0;
  // Returns nullopt if this node does not have the controller role.
  virtual env::Task<std::optional<ControllerSample>> CollectController() = 0;
  virtual env::Task<RaftSample> CollectRaft() = 0;
  virtual env::Task<ServerSample> CollectServer() = 0;
};

// The number of partitions that the scraper requests at a time.
inline constexpr size_t kScrapeSlice = 256;

// All samples of one scrape.
struct MetricsSnapshot {
  std::vector<PartitionSample> partitions;
  GroupsSample groups;
  std::optional<ControllerSample> controller;
  RaftSample raft;
  ServerSample server;
};

}  // namespace dohle::server
