// The typed configuration of a topic. It consists of the topic's own settings and the defaults from the
// broker's configuration.
//
// The functions are pure and may be called on any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/server/config/effective_values.h"

namespace dohle::server {

// The fields have the names and units of Kafka's topic keys. A retention of -1 means no limit.
struct TopicConfig {
  bool cleanup_compact = false;
  bool cleanup_delete = true;
  // One of producer, uncompressed, gzip, snappy, lz4 and zstd.
  std::string compression_type = "producer";
  int32_t compression_gzip_level = -1;
  int32_t compression_lz4_level = 9;
  int32_t compression_zstd_level = 3;
  int64_t delete_retention_ms = 86400000;
  int64_t file_delete_delay_ms = 60000;
  int64_t flush_messages = INT64_MAX;
  int64_t flush_ms = INT64_MAX;
  std::vector<std::string> follower_replication_throttled_replicas;
  std::vector<std::string> leader_replication_throttled_replicas;
  int32_t index_interval_bytes = 4096;
  int64_t max_compaction_lag_ms = INT64_MAX;
  int32_t max_message_bytes = 1048588;
  int64_t message_timestamp_after_max_ms = 3600000;
  int64_t message_timestamp_before_max_ms = INT64_MAX;
  bool message_timestamp_log_append_time = false;
  double min_cleanable_dirty_ratio = 0.5;
  int64_t min_compaction_lag_ms = 0;
  int32_t min_insync_replicas = 1;
  bool preallocate = false;
  int64_t retention_bytes = -1;
  int64_t retention_ms = 604800000;
  int32_t segment_bytes = 1073741824;  // internal.segment.bytes overrides segment.bytes if it is set.
  int32_t segment_index_bytes = 10485760;
  int64_t segment_jitter_ms = 0;
  int64_t segment_ms = 604800000;
  bool unclean_leader_election_enable = false;

  friend bool operator==(const TopicConfig&, const TopicConfig&) = default;
};

// Returns the value of each topic key for a topic that has no settings of its own. Null values are omitted.
ConfigMap TopicDefaults(const EffectiveValues& broker);

// Returns the same defaults as a TopicConfig.
TopicConfig DefaultTopicConfig(const EffectiveValues& broker);

// Applies the stored settings of a topic to `defaults`. Unknown keys and invalid values are skipped. If an
// invalid value concerns retention or compaction, the result neither deletes nor compacts records.
TopicConfig WithOverrides(TopicConfig defaults, const ConfigMap& overrides);

// Validates the complete set of settings that a topic would have after CreateTopics or AlterConfigs. Returns
// kInvalidArgument with Apache Kafka's message, which the caller reports as INVALID_CONFIG.
Status ValidateTopicOverrides(const ConfigMap& overrides, const EffectiveValues& broker);

// Returns the broker keys that provide the default of a topic key, in order of decreasing precedence. For
// example, "retention.ms" yields "log.retention.ms", "log.retention.minutes" and "log.retention.hours". The
// result is empty if the key exists only for topics.
std::vector<std::string_view> BrokerSynonymsOfTopicKey(std::string_view topic_key);

}  // namespace dohle::server
