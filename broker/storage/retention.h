// Decides how many of a log's oldest segments may be deleted, like Kafka's UnifiedLog.deleteOldSegments. The
// function is pure.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "broker/storage/log_config.h"
#include "lib/base/ids.h"

namespace dohle::storage {

struct SegmentRetentionInfo {
  Offset base_offset;
  uint64_t bytes = 0;
  // It is INT64_MAX if the segment is empty or if retention by time does not apply.
  int64_t largest_timestamp_ms = INT64_MAX;
};

struct RetentionPlan {
  // The number of oldest segments to delete. If this includes the active segment, the caller must roll it
  // first.
  int segments = 0;
  std::string_view reason;  // A static string for the log message.
};

// Plans the deletion for a log with `segment_count` segments and a size of `log_bytes`. `facts` describes its
// oldest segments, and need not cover all of them. The plan never includes an empty last segment or a segment
// with records at or above `high_watermark`.
RetentionPlan PlanRetention(std::span<const SegmentRetentionInfo> facts, size_t segment_count,
                            const LogConfig& config, int64_t now_ms, Offset high_watermark,
                            Offset log_start_offset, Offset log_end_offset, uint64_t log_bytes);

}  // namespace dohle::storage
