// Defines the topic settings that affect a log. All partitions of a topic share one immutable LogConfig.
#pragma once

#include <cstdint>

#include "lib/base/ids.h"
#include "lib/base/status.h"
#include "lib/kafka/compression.h"
#include "lib/kafka/settings/settings.h"

namespace dohle::storage {

using kafka::CompressionPolicy;
using kafka::TimestampType;

// lib/kafka/settings/keys_topic.inc declares and documents the inherited fields. Only Apache Kafka can have set
// `remote_storage_enable`. The local segments may then be only the newest part of the log (KIP-405).
struct LogConfig : kafka::TopicSettings {
  // This is a broker setting, which applies to all topics.
  int64_t producer_id_expiration_ms = kafka::DefaultBrokerSettings().producer_id_expiration_ms;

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
