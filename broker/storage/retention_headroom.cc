#include "broker/storage/retention_headroom.h"

#include <algorithm>

#include "broker/storage/log_config.h"
#include "broker/storage/segment/segment_list.h"

namespace dohle::storage {

RetentionHeadroom MeasureRetentionHeadroom(const SegmentList& segments, Offset log_start, Offset log_end,
                                           const LogConfig& config) {
  RetentionHeadroom headroom;
  if (!config.cleanup_delete) return headroom;
  if (config.retention_ms >= 0) headroom.limit_seconds = static_cast<double>(config.retention_ms) / 1000;
  if (log_start >= log_end) return headroom;
  size_t index = segments.IndexOf(log_start);
  while (!segments.is_active(index) && segments.at(index).size() == 0) ++index;
  Segment& oldest = segments.at(index);
  if (oldest.size() == 0) return headroom;

  const std::optional<TimestampOffset>& newest_record = oldest.index().max_timestamp();
  if (headroom.limit_seconds && newest_record && newest_record->timestamp_ms >= 0) {
    headroom.expiry_time_seconds =
        static_cast<double>(newest_record->timestamp_ms) / 1000 + *headroom.limit_seconds;
  }
  if (config.retention_bytes < 0) return headroom;

  double newer_bytes = 0;
  for (size_t i = index + 1; i < segments.size(); ++i)
    newer_bytes += static_cast<double>(segments.at(i).size());
  const bool has_newer = newer_bytes > 0;
  const int64_t records = log_end - (has_newer ? segments.EndOf(index, log_end) : oldest.base_offset());
  if (records <= 0) return headroom;
  const double record_bytes =
      (has_newer ? newer_bytes : static_cast<double>(oldest.size())) / static_cast<double>(records);
  const auto limit_bytes = static_cast<double>(config.retention_bytes);
  headroom.limit_records = limit_bytes / record_bytes;
  headroom.records = std::max(limit_bytes - newer_bytes, 0.0) / record_bytes;
  return headroom;
}

}  // namespace dohle::storage
