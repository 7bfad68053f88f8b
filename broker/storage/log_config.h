// Defines the topic settings that affect a log. All partitions of a topic share one immutable LogConfig.
#pragma once

#include <cstdint>
#include <optional>

#include "lib/base/ids.h"
#include "lib/base/status.h"
#include "lib/kafka/compression.h"
#include "lib/kafka/key_order.h"
#include "lib/kafka/settings/settings.h"

namespace dohle::storage {

using kafka::CompressionPolicy;
using kafka::TimestampType;

// lib/kafka/settings/keys_topic.inc declares and documents the inherited fields.
struct LogConfig : kafka::TopicSettings {
  // Returns true if the topic is tiered and its closed segments are being uploaded.
  bool uploads() const {
    return remote_storage_enable && !remote_log_copy_disable && !dohle_remote_log_recall;
  }
  // Returns true if a new follower should not copy the local records that its leader has uploaded.
  bool skips_uploaded() const {
    return remote_storage_enable && followers_skip_uploaded && !dohle_remote_log_recall;
  }
  // Returns true while the topic is being restored from a backup. Clients must not see its logs then.
  bool restoring() const { return !dohle_restore_source.empty(); }
  // Returns true while the link copies the topic from another cluster. Clients may only read it then.
  bool mirrored() const { return !dohle_link_source.empty(); }
  // Returns true in both cases. The log then receives batches with their offsets, and retention is suspended.
  bool copied() const { return restoring() || mirrored(); }
  // Returns true if retention.ms may delete records at the wall time `now_ms`.
  bool expires_by_time(int64_t now_ms) const {
    return cleanup_delete && retention_ms >= 0 && now_ms >= dohle_retention_hold_until_ms;
  }

  // These are broker settings, which apply to all topics.
  int64_t producer_id_expiration_ms = kafka::DefaultBrokerSettings().producer_id_expiration_ms;
  int32_t tiered_segment_bytes = INT32_MAX;  // dohle.object.storage.segment.bytes
  bool has_object_storage = false;           // True if dohle.object.storage.url is set.
  bool followers_skip_uploaded = false;      // follower.fetch.last.tiered.offset.enable

  // It is set if the topic keeps the order of its keys.
  std::optional<kafka::KeyOrder> key_order = std::nullopt;

  friend bool operator==(const LogConfig&, const LogConfig&) = default;
};

// Returns kUnimplemented, with advice for the administrator, if a log with `config` must be neither opened nor
// created, because its topic is tiered and this broker has no object storage.
Status CheckLogCanBeServed(const LogConfig& config);

// Returns the level at which a topic compresses batches with `codec`.
int CompressionLevel(const LogConfig& config, kafka::Codec codec);

// Returns the age in milliseconds at which the segment of `partition` that starts at `base_offset` is rolled.
// That is segment.ms minus a jitter, which differs between segments but is constant for each segment. For a
// compacted topic, max.compaction.lag.ms replaces segment.ms if it is lower (KIP-354).
int64_t SegmentMs(const LogConfig& config, const TopicPartition& partition, Offset base_offset);

}  // namespace dohle::storage
