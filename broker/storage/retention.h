// Decides how many of a log's oldest segments may be deleted, like Kafka's UnifiedLog.deleteOldSegments.
#pragma once

#include <string_view>

#include "broker/storage/log_config.h"
#include "broker/storage/segment/log_offsets.h"
#include "broker/storage/segment/segment_list.h"

namespace dohle::storage {

struct RetentionPlan {
  // The number of oldest segments to delete. If this includes the active segment, the caller must roll it
  // first.
  size_t segments = 0;
  std::string_view reason;  // A static string for the log message.
};

// Plans the deletion according to retention.ms, retention.bytes and the log start offset. The first two apply
// only if cleanup.policy includes "delete". `now_ms` is the time on the wall clock. The plan never includes
// an empty active segment or a segment with records at or above `high_watermark`. The function deletes
// nothing, but it reads the timestamps of the segments and may block.
StatusOr<RetentionPlan> PlanRetention(const SegmentList& segments, const LogOffsets& offsets,
                                      const LogConfig& config, int64_t now_ms, Offset high_watermark);

}  // namespace dohle::storage
