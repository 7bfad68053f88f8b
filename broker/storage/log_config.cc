#include "broker/storage/log_config.h"

#include <algorithm>

namespace dohle::storage {

Status CheckLogCanBeServed(const LogConfig& config) {
  if (!config.remote_storage_enable || config.has_object_storage) return OkStatus();
  return MakeStatus(
      StatusCode::kUnimplemented,
      "the topic has remote.storage.enable=true, but this broker has no dohle.object.storage.url. "
      "If Dohle has tiered the topic, restore that setting. Dohle cannot read the records in Apache "
      "Kafka's remote storage. In that case, start Apache Kafka on this node again, and follow the "
      "advice of `dohle-broker migrate check`");
}

int CompressionLevel(const LogConfig& config, kafka::Codec codec) {
  switch (codec) {
    case kafka::Codec::kGzip:
      return config.compression_gzip_level < 0 ? kafka::kDefaultCompressionLevel
                                               : config.compression_gzip_level;
    case kafka::Codec::kLz4:
      return config.compression_lz4_level;
    case kafka::Codec::kZstd:
      return config.compression_zstd_level;
    default:
      return kafka::kDefaultCompressionLevel;
  }
}

int64_t SegmentMs(const LogConfig& config, const TopicPartition& partition, Offset base_offset) {
  // The active segment is never compacted, so it must be rolled within max.compaction.lag.ms (KIP-354).
  const bool compacts_in_time = config.cleanup_compact && config.max_compaction_lag_ms > 0;
  const int64_t segment_ms =
      compacts_in_time ? std::min(config.segment_ms, config.max_compaction_lag_ms) : config.segment_ms;
  const int64_t bound = std::min(config.segment_jitter_ms, segment_ms);
  if (bound <= 0) return segment_ms;
  const uint64_t mixed =
      (std::hash<std::string>()(partition.topic) + static_cast<uint64_t>(base_offset.value()) +
       static_cast<uint64_t>(partition.partition.value()) * 31) *
      0x9e3779b97f4a7c15u;
  return segment_ms - static_cast<int64_t>((mixed >> 16) % static_cast<uint64_t>(bound));
}

}  // namespace dohle::storage
