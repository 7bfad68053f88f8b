// Defines the topic settings that affect a log. All partitions of a topic share one immutable LogConfig. The
// names and defaults are those of Kafka 4.3's topic configs, and -1 means "no limit" wherever it does in
// Kafka.
#pragma once

#include <cstdint>

#include "lib/base/ids.h"
#include "lib/base/status.h"
#include "lib/kafka/compression.h"

namespace dohle::storage {

enum class TimestampType : uint8_t { kCreateTime, kLogAppendTime };

// The values of compression.type. kProducer keeps the producer's codec. With any other value, the broker
// stores all batches with that codec.
enum class CompressionPolicy : int8_t {
  kProducer = -1,
  kNone = 0,
  kGzip = 1,
  kSnappy = 2,
  kLz4 = 3,
  kZstd = 4
};

struct LogConfig {
  // Segments
  int32_t segment_bytes = 1 << 30;                     // segment.bytes
  int64_t segment_ms = int64_t{7} * 24 * 3600 * 1000;  // segment.ms
  int64_t segment_jitter_ms = 0;                       // segment.jitter.ms
  int32_t segment_index_bytes = 10 << 20;              // segment.index.bytes
  int32_t index_interval_bytes = 4096;                 // index.interval.bytes

  // Flushing. With INT64_MAX, only the background flush syncs the log.
  int64_t flush_messages = INT64_MAX;  // flush.messages
  int64_t flush_ms = INT64_MAX;        // flush.ms

  // Retention
  bool cleanup_delete = true;                            // True if cleanup.policy contains "delete".
  bool cleanup_compact = false;                          // True if cleanup.policy contains "compact".
  int64_t retention_ms = int64_t{7} * 24 * 3600 * 1000;  // retention.ms, or -1 for no limit
  int64_t retention_bytes = -1;                          // retention.bytes, or -1 for no limit
  int64_t file_delete_delay_ms = 60'000;                 // file.delete.delay.ms

  // Compaction
  int64_t delete_retention_ms = int64_t{24} * 3600 * 1000;  // delete.retention.ms
  int64_t min_compaction_lag_ms = 0;                        // min.compaction.lag.ms
  int64_t max_compaction_lag_ms = INT64_MAX;                // max.compaction.lag.ms
  double min_cleanable_dirty_ratio = 0.5;                   // min.cleanable.dirty.ratio

  // Records
  int32_t max_message_bytes = 1024 * 1024 + 12;                  // max.message.bytes
  CompressionPolicy compression = CompressionPolicy::kProducer;  // compression.type
  int gzip_level = -1;                                           // compression.gzip.level
  int lz4_level = 9;                                             // compression.lz4.level
  int zstd_level = 3;                                            // compression.zstd.level
  TimestampType timestamp_type = TimestampType::kCreateTime;     // message.timestamp.type
  int64_t timestamp_before_max_ms = INT64_MAX;                   // message.timestamp.before.max.ms
  int64_t timestamp_after_max_ms = 3'600'000;                    // message.timestamp.after.max.ms

  // producer.id.expiration.ms, which is a broker setting in Kafka and applies to all topics.
  int64_t producer_id_expiration_ms = 86'400'000;

  // Replication
  int32_t min_in_sync_replicas = 1;  // min.insync.replicas

  // remote.storage.enable, which only Apache Kafka can have set. The local segments may then be only the newest
  // part of the log (KIP-405).
  bool remote_storage = false;

  friend bool operator==(const LogConfig&, const LogConfig&) = default;
};

// Returns kUnimplemented, with advice for the administrator, if a log with `config` must be neither opened nor
// created, because consumers would miss the records in the remote storage.
Status CheckLogIsLocal(const LogConfig& config);

// Returns the level at which a topic compresses batches with `codec`.
int CompressionLevel(const LogConfig& config, kafka::Codec codec);

// Returns the age in milliseconds at which the segment of `partition` that starts at `base_offset` is rolled.
// That is segment.ms minus a jitter, which differs between segments but is constant for each segment. For a
// compacted topic, max.compaction.lag.ms replaces segment.ms if it is lower (KIP-354).
int64_t SegmentMs(const LogConfig& config, const TopicPartition& partition, Offset base_offset);

}  // namespace dohle::storage
