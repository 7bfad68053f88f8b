// The typed configuration of a broker. It is built from the defaults and the static settings, and rebuilt
// when dynamic settings change. A configuration is not modified after it has been built, so it may be read on
// any thread.
//
// Example:
//
//   auto properties = ParseProperties(text);      // An empty map is valid too.
//   auto loaded = LoadBrokerConfig(*properties);  // An error has a message for the user.
//   for (const std::string& warning : loaded->warnings) log::Warning("config", "{}", warning);
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/server/config/consumer_group_config.h"
#include "broker/server/config/effective_values.h"
#include "broker/server/config/listener_config.h"
#include "broker/server/config/topic_config.h"
#include "lib/base/ids.h"
#include "lib/env/transport.h"

namespace dohle::server {

// In the following structs, each field is named after its configuration key and has the same unit.
struct NetworkConfig {
  int32_t max_connections = 0;               // The limit for all listeners together.
  int32_t max_connection_creation_rate = 0;  // The limit for all listeners together, per second.
  int32_t max_connections_per_ip = 0;
  // The keys are addresses as env::AddressBytes() returns them. Entries with a host name are omitted, because
  // Dohle does not resolve them.
  std::map<std::string, int32_t, std::less<>> max_connections_per_ip_overrides;
  int64_t connections_max_idle_ms = 0;
  int32_t socket_request_max_bytes = 0;
  int32_t fetch_max_bytes = 0;
  int32_t max_incremental_fetch_session_cache_slots = 0;
  int32_t max_request_partition_size_limit = 0;
  int32_t request_timeout_ms = 0;
};

struct LogsConfig {
  std::vector<std::string> log_dirs;
  std::vector<std::string> cordoned_log_dirs;  // The entry "*" stands for all directories.
  int32_t num_recovery_threads_per_data_dir = 0;
  int64_t log_retention_check_interval_ms = 0;
  int32_t log_flush_offset_checkpoint_interval_ms = 0;
  int64_t log_initial_task_delay_ms = 0;
  bool log_cleaner_enable = true;
  int32_t log_cleaner_threads = 0;
  int64_t log_cleaner_backoff_ms = 0;
  int64_t log_cleaner_dedupe_buffer_size = 0;
  double log_cleaner_io_max_bytes_per_second = 0;
};

struct ReplicationConfig {
  int32_t num_replica_fetchers = 0;
  int32_t replica_fetch_backoff_ms = 0;
  int32_t replica_fetch_max_bytes = 0;
  int32_t replica_fetch_min_bytes = 0;
  int32_t replica_fetch_response_max_bytes = 0;
  int32_t replica_fetch_wait_max_ms = 0;
  int64_t replica_lag_time_max_ms = 0;
  int32_t replica_socket_timeout_ms = 0;
  bool rack_aware_replica_selector = false;  // True if replica.selector.class selects it.
};

struct QuorumVoter {
  NodeId id;
  env::Endpoint endpoint;
};

struct QuorumConfig {
  // The voters of a static quorum. The list is empty for a dynamic quorum and for a standalone node.
  std::vector<QuorumVoter> voters;
  std::vector<env::Endpoint> bootstrap_servers;
  // True if this node forms a quorum on its own, because it has the controller role and neither voters nor
  // bootstrap servers are configured.
  bool standalone = false;
  bool auto_join_enable = false;
  int32_t election_timeout_ms = 0;
  int32_t election_backoff_max_ms = 0;
  int32_t fetch_timeout_ms = 0;
  int32_t request_timeout_ms = 0;
  int32_t retry_backoff_ms = 0;
};

struct MetadataLogConfig {
  std::string dir;  // The value of metadata.log.dir, or the first of log.dirs if that is not set.
  int32_t segment_bytes = 0;
  int64_t segment_ms = 0;
  int64_t max_record_bytes_between_snapshots = 0;
  int64_t max_snapshot_interval_ms = 0;
  int32_t max_idle_interval_ms = 0;
  int64_t max_retention_bytes = 0;
  int64_t max_retention_ms = 0;
};

struct ControllerConfig {
  int32_t broker_heartbeat_interval_ms = 0;
  int32_t broker_session_timeout_ms = 0;
  // Whether this node sends and watches pings, which detect a silent failure before the timeouts do. It is false
  // if broker.session.timeout.ms or controller.quorum.fetch.timeout.ms is set, even to its default.
  bool pings_enabled = false;
  int32_t initial_broker_registration_timeout_ms = 0;
  int32_t controller_socket_timeout_ms = 0;
  bool controlled_shutdown_enable = true;
  bool auto_leader_rebalance_enable = true;
  int64_t leader_imbalance_check_interval_seconds = 0;
  int64_t unclean_leader_election_interval_ms = 0;
};

struct InternalTopicConfig {
  int32_t num_partitions = 0;
  int16_t replication_factor = 0;
  int32_t segment_bytes = 0;
};

struct GroupsConfig {
  InternalTopicConfig offsets_topic;
  int32_t offsets_topic_compression_codec = 0;
  int32_t offset_metadata_max_bytes = 0;
  int32_t offsets_commit_timeout_ms = 0;
  int64_t offsets_retention_check_interval_ms = 0;
  int32_t offsets_retention_minutes = 0;
  int32_t initial_rebalance_delay_ms = 0;
  int32_t min_session_timeout_ms = 0;
  int32_t max_session_timeout_ms = 0;
  int32_t max_size = 0;
};

struct TransactionsConfig {
  int32_t producer_id_expiration_ms = 0;
  int32_t producer_id_expiration_check_interval_ms = 0;
  InternalTopicConfig state_log;
  int32_t state_log_min_isr = 0;
  int32_t state_log_load_buffer_size = 0;
  int32_t max_timeout_ms = 0;
  int32_t transactional_id_expiration_ms = 0;
  int32_t abort_timed_out_transaction_cleanup_interval_ms = 0;
  int32_t remove_expired_transaction_cleanup_interval_ms = 0;
  bool partition_verification_enable = true;
  int32_t add_partitions_to_txn_retry_backoff_ms = 0;
  int32_t add_partitions_to_txn_retry_backoff_max_ms = 0;
};

struct QuotaWindow {
  int32_t num = 0;
  int32_t size_seconds = 0;
};

struct QuotasConfig {
  QuotaWindow client;
  QuotaWindow controller;
};

// The settings that are specific to Dohle.
struct DohleConfig {
  int32_t metrics_port = 9404;  // -1 disables the endpoint, and 0 lets the system choose a port.
  std::string metrics_host;
  std::string log_level;
  std::string log_format;
  int32_t event_loops = 0;  // 0 means one fewer than the number of cores, but at least one.
  int32_t io_threads = 0;   // 0 selects the broker's default.
};

struct BrokerConfig {
  NodeId node_id;
  // The roles in process.roles. At least one of them is true.
  bool broker_role = true;
  bool controller_role = true;
  std::optional<std::string> rack;
  ListenersConfig listeners;
  int32_t num_partitions = 0;
  int32_t default_replication_factor = 0;
  bool auto_create_topics_enable = true;
  bool delete_topic_enable = true;
  TopicConfig topic_defaults;
  NetworkConfig network;
  LogsConfig logs;
  ReplicationConfig replication;
  QuorumConfig quorum;
  MetadataLogConfig metadata_log;
  ControllerConfig controller;
  GroupsConfig groups;
  ConsumerGroupsConfig consumer_groups;
  TransactionsConfig transactions;
  QuotasConfig quotas;
  DohleConfig dohle;
};

class ConfigProviders;

struct LoadedConfig {
  // The explicit static settings, plus Dohle's own defaults such as node.id, broker.id and those of a
  // standalone node.
  ConfigMap static_values;
  // Messages about ignored settings, such as unknown keys, for the caller to log.
  std::vector<std::string> warnings;
  EffectiveValues values;
  BrokerConfig config;
  // The providers of the static configuration. Only LoadConfigSources() sets this pointer.
  std::shared_ptr<const ConfigProviders> providers = nullptr;
};

// Validates and converts static settings. Unknown keys cause warnings. Returns kInvalidArgument with one line
// for each invalid value and for each key that Dohle can neither honour nor ignore. The program itself calls
// LoadConfigSources(), which adds the place of each mistake and reports the settings that have no effect.
StatusOr<LoadedConfig> LoadBrokerConfig(ConfigMap properties);

// Converts parsed values to a BrokerConfig, and checks the constraints between them. Returns kInvalidArgument
// with the first violation.
StatusOr<BrokerConfig> MakeBrokerConfig(const EffectiveValues& values);

}  // namespace dohle::server
